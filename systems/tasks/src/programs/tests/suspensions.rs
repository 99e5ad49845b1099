//! Runs whose permits end.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration as Span, Instant};

use rustix::process::Signal;
use seedbed_transport::clock::since_boot;

use super::*;

/// One of its processes leaves the group. Both end when the file `open` exists.
const SCRIPT: &str = r#"trap ': >$OUT/warned' TERM
    setsid sh -c 'echo $$ >>$OUT/pids; until [ -e $OUT/open ]; do sleep 0.02; done' &
    echo $$ >>$OUT/pids
    until [ -e $OUT/open ]; do sleep 0.02; done
    echo done"#;

#[derive(Default)]
struct Permitted {
    until: AtomicU64,
    is_cancelled: AtomicBool,
}

impl Store for Permitted {
    fn blob(&self, _: BlobId) -> Option<Blob> {
        None
    }

    fn is_cancelled(&self) -> bool {
        self.is_cancelled.load(Ordering::Relaxed)
    }

    fn permitted_until(&self) -> Option<u64> {
        Some(self.until.load(Ordering::Relaxed))
    }
}

impl Permitted {
    fn renew(&self) {
        self.until.store(since_boot() + 500_000_000, Ordering::Relaxed);
    }
}

/// Cancels the run when its test fails. Otherwise, the test would wait for ever for a run that stays suspended.
struct CancelAtEnd<'a>(&'a Permitted);

impl Drop for CancelAtEnd<'_> {
    fn drop(&mut self) {
        self.0.is_cancelled.store(true, Ordering::Relaxed);
    }
}

fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + Span::from_secs(60);
    while !holds() {
        assert!(Instant::now() < end, "waited in vain until {what}");
        thread::sleep(Span::from_millis(10));
    }
}

impl Bench {
    fn is_suspended(&self) -> bool {
        // A shell that has just forked waits for its stopped child, and stops only afterwards. SIGCHLD may be pending, too.
        let is_stopped = |pid| {
            let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
            let pending = status.lines().find_map(|line| line.strip_prefix("ShdPnd:\t")).unwrap();
            let stop_bit = 1 << (Signal::STOP.as_raw() - 1);
            status.contains("T (stopped)") || u64::from_str_radix(pending, 16).unwrap() & stop_bit != 0
        };
        self.read("pids").lines().all(is_stopped)
    }

    /// Starts the run, lets its permit end, and then calls `then`.
    fn after_suspension(&self, then: impl FnOnce(&Permitted)) -> JobOutcome {
        let (permit, call) = (Permitted::default(), call(&[]));
        let job = Job {
            copy: CopyId(7),
            call: Arc::new(Call::Program(call.clone(), Limits::default())),
            work: Duration::ZERO,
        };
        thread::scope(|scope| {
            let _cancel = CancelAtEnd(&permit);
            let run = scope.spawn(|| self.programs.run(&job, &call, &permit));
            wait_until("it is watched", || !self.files("permits").is_empty());
            assert_eq!(self.read("pids"), "", "it has started without a permit");
            wait_until("it runs", || {
                permit.renew();
                self.read("pids").lines().count() == 2
            });
            wait_until("it is suspended", || self.is_suspended());
            then(&permit);
            run.join().unwrap()
        })
    }
}

#[test]
fn a_suspended_run_continues_and_has_used_none_of_its_time() {
    let bench = Bench::of_script(SCRIPT, "time = '10s'");
    let outcome = bench.after_suspension(|permit| {
        fs::write(bench.scratch.path().join("open"), "").unwrap();
        thread::sleep(Span::from_secs(10));
        assert!(bench.is_suspended());
        wait_until("it has ended", || {
            permit.renew();
            bench.files("permits").is_empty()
        });
    });
    assert_eq!(outcome, JobOutcome::Answered("done\n".into()));
    assert_eq!(bench.dead(), 2);
}

#[test]
fn a_suspended_run_is_killed_without_waking_and_then_cleaned_up() {
    let bench = Bench::of_script(
        SCRIPT,
        "grace = '10min'\ncleanup = ['/bin/sh', '-c', 'echo cleaned >$OUT/cleaned']",
    );
    bench.after_suspension(|permit| permit.is_cancelled.store(true, Ordering::Relaxed));
    assert_eq!((bench.dead(), bench.read("cleaned")), (2, "cleaned\n".into()));
    assert!(!bench.scratch.path().join("warned").exists());
}
