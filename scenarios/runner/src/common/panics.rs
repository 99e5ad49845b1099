//! The panics of protocols: what they say, and where in the user's code they happen.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, resume_unwind, set_hook, take_hook};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, Once, PoisonError};

use seedbed_contract::policy::Failure;

use super::panic_places::PanicPlaces;
use super::run_failure::RunGuarantee;

/// What a panic says to end a run on purpose.
pub(super) const ON_PURPOSE: &str = "the run is to end here";
/// The functions of these crates are not the user's code. The built-in protocols are, for those who work on them.
const FRAMEWORK: [&str; 11] = [
    "seedbed_settings::",
    "seedbed_history::",
    "seedbed_contract::",
    "seedbed_sim::",
    "seedbed_runner::",
    "seedbed_framework::",
    "seedbed_transport::",
    "seedbed_real::",
    "seedbed_library::",
    "seedbed_isolate::",
    "seedbed_tokio::",
];

thread_local! {
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    static FIRST: RefCell<Option<Panic>> = const { RefCell::new(None) };
    static LAST: RefCell<Option<Panic>> = const { RefCell::new(None) };
}

static KEEPS_BACKTRACE: AtomicBool = AtomicBool::new(false);
static BACKTRACE: Mutex<Option<String>> = Mutex::new(None);

/// What has ended a run from within a step: a panic, the exception of a guest, or the failure of a program.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Panic {
    /// What the run violates.
    pub owed: RunGuarantee,
    /// Where it has happened, such as `src/main.rs:4:9`. A hunt keeps one finding for each place.
    pub place: Option<String>,
    /// The whole text for people, which should name the place, too.
    pub message: String,
}

impl Panic {
    /// A violation of `no-panic` at an unknown place.
    #[must_use]
    pub fn new(message: impl Into<String>) -> Self {
        Self { owed: RunGuarantee::NoPanic, place: None, message: message.into() }
    }

    /// The same at this place.
    #[must_use]
    pub fn at(self, place: impl Into<String>) -> Self {
        Self { place: Some(place.into()), ..self }
    }

    /// The same as a violation of another guarantee.
    #[must_use]
    pub fn violating(self, owed: RunGuarantee) -> Self {
        Self { owed, ..self }
    }

    /// Ends the run on this thread.
    pub fn raise(self) -> ! {
        let payload = Box::new(self.message.clone());
        LAST.set(Some(self));
        resume_unwind(payload)
    }

    /// Adds the call of a policy to its panic. An illegal answer has no panic before it, and brings its own place.
    fn of_policy(mut failure: Failure, last: Option<Self>) -> Self {
        match last {
            Some(panic) if failure.place.is_none() => {
                failure.cause = panic.message;
                Self { message: failure.to_string(), ..panic }
            }
            _ => Self { owed: RunGuarantee::NoPanic, message: failure.to_string(), place: failure.place },
        }
    }
}

/// Does something. It returns a panic instead of printing it, so that it is reported with the run, and not in the midst of a
/// progress bar.
///
/// # Errors
/// The panic.
pub fn catch<T>(act: impl FnOnce() -> T) -> Result<T, Panic> {
    listen();
    let was_catching = IS_CATCHING.replace(true);
    let done = catch_unwind(AssertUnwindSafe(act));
    IS_CATCHING.set(was_catching);
    done.map_err(|payload| match payload.downcast::<Failure>() {
        Ok(failure) => Panic::of_policy(*failure, LAST.take()),
        Err(_) => LAST.take().unwrap_or_else(|| Panic::new("")),
    })
}

/// Like [`catch`], but a panic also counts if the code has caught it itself, as an executor does for its tasks.
///
/// # Errors
/// The first panic.
pub fn catch_even_if_handled(act: impl FnOnce()) -> Result<(), Panic> {
    FIRST.take();
    let done = catch(act);
    // A later panic is mostly a consequence of the first, such as a poisoned lock.
    FIRST.take().map_or(done, Err)
}

/// [`catch`] for a caller that needs only a text.
///
/// # Errors
/// The words of the panic.
pub fn caught<T>(act: impl FnOnce() -> T) -> Result<T, String> {
    catch(act).map_err(|panic| panic.message)
}

/// From now on, the first panic that is caught in any thread leaves its backtrace for [`take_backtrace`].
pub fn keep_backtrace() {
    KEEPS_BACKTRACE.store(true, Ordering::Relaxed);
}

/// The backtrace from the panic down to the engine, with the innermost call first.
pub fn take_backtrace() -> Option<String> {
    BACKTRACE.lock().unwrap_or_else(PoisonError::into_inner).take()
}

pub(super) fn listen() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = take_hook();
        set_hook(Box::new(move |info| {
            if IS_CATCHING.get() {
                note(info);
            } else {
                PanicPlaces::note(info);
                usual(info);
            }
        }));
    });
}

fn note(info: &PanicHookInfo<'_>) {
    let said = info.payload_as_str().unwrap_or("a panic without a message");
    let mut panic = Panic::new(said);
    if let Some(place) = info.location().filter(|_| said != ON_PURPOSE) {
        let mut whole_place = from_package(&place.to_string()).to_owned();
        let keeps_backtrace = KEEPS_BACKTRACE.load(Ordering::Relaxed);
        // A backtrace takes milliseconds, so a panic whose place is in the user's own files goes without one.
        let is_elsewhere = is_foreign(place.file()) || std::path::Path::new(place.file()).is_absolute();
        if keeps_backtrace || is_elsewhere {
            let frames = frames(&Backtrace::force_capture().to_string());
            let caller =
                frames.iter().find(|frame| frame.is_users()).and_then(|frame| frame.place.as_deref());
            if let Some(caller) = caller.filter(|caller| is_elsewhere && !caller.contains(place.file())) {
                whole_place += &format!(", called from {caller}");
            }
            if keeps_backtrace {
                BACKTRACE.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_with(|| show(&frames));
            }
        }
        panic = Panic::new(format!("{said}, at {whole_place}")).at(whole_place);
    }
    FIRST.with_borrow_mut(|first| _ = first.get_or_insert_with(|| panic.clone()));
    LAST.set(Some(panic));
}

/// Shortens a place in a package from a registry to `raft-0.6.0/src/log.rs:1:1`, which is the same on every machine.
pub(super) fn from_package(place: &str) -> &str {
    let in_registry = place.split_once("/registry/src/").or_else(|| place.split_once("\\registry\\src\\"));
    in_registry.and_then(|(_, rest)| rest.split_once(['/', '\\'])).map_or(place, |(_registry, rest)| rest)
}

/// Whether a file belongs to the standard library or to a dependency that cargo has fetched.
fn is_foreign(file: &str) -> bool {
    let file = file.replace('\\', "/");
    ["/rustc/", "/rustlib/", "/rust/deps/", "/registry/src/", "/git/checkouts/"]
        .iter()
        .any(|part| file.contains(part))
        || file.starts_with("library/std/")
        || file.starts_with("library/core/")
        || file.starts_with("library/alloc/")
}

/// A call in a backtrace.
struct Frame {
    function: String,
    /// The file and the line, if the program has debug information.
    place: Option<String>,
}

impl Frame {
    fn is_of_framework(&self) -> bool {
        FRAMEWORK.iter().any(|name| self.function.trim_start_matches('<').starts_with(name))
    }

    fn is_users(&self) -> bool {
        // The outermost frames of a thread are in the C library.
        let is_own_rust = |place: &String| place.contains(".rs:") && !is_foreign(place);
        self.place.as_ref().is_some_and(is_own_rust) && !self.is_of_framework()
    }
}

/// Reads the text of a backtrace, from the call that has panicked on. The standard library offers no other access to the frames.
fn frames(backtrace: &str) -> Vec<Frame> {
    let mut frames: Vec<Frame> = Vec::new();
    for line in backtrace.lines().map(str::trim) {
        match (line.strip_prefix("at "), frames.last_mut()) {
            (Some(place), Some(frame)) => frame.place = Some(place.trim_start_matches("./").into()),
            _ => {
                let function = line.split_once(": ").filter(|(number, _)| number.parse::<u32>().is_ok());
                frames.push(Frame { function: function.map_or(line, |(_, name)| name).into(), place: None });
            }
        }
    }
    let machinery = frames.iter().position(|frame| frame.function.contains("rust_begin_unwind"));
    frames.split_off(machinery.map_or(0, |last| last + 1))
}

fn show(frames: &[Frame]) -> String {
    let is_engine = |frame: &&Frame| {
        ["seedbed_sim::world", "seedbed_runner::common::panics"].iter().any(|it| frame.function.contains(it))
    };
    // The panic itself may be in the engine.
    let shown = frames.iter().take_while(|frame| !is_engine(frame)).count();
    let mut text = String::new();
    for (number, frame) in frames.iter().take(shown + 1).enumerate() {
        text += &format!("{number:4}: {}\n", frame.function);
        text.extend(frame.place.iter().map(|place| format!("          at {place}\n")));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_caught_with_its_words_and_its_place() {
        assert_eq!(caught(|| 5), Ok(5));
        let words = caught(|| -> u8 { panic!("not {}", 7) }).unwrap_err();
        assert!(words.starts_with("not 7, at ") && words.contains("panics.rs:"), "{words}");
    }

    #[test]
    fn a_handled_panic_counts_only_on_request() {
        let handle = || drop(catch_unwind(|| panic!("in a task")));
        assert_eq!(caught(handle), Ok(()));
        assert!(caught(|| panic!("the next one")).unwrap_err().starts_with("the next one"));
        let words = catch_even_if_handled(handle).unwrap_err().message;
        assert!(words.starts_with("in a task, at "), "{words}");
    }

    #[test]
    fn a_raised_panic_keeps_its_fields_whatever_its_message_says() {
        let panic = Panic::new("late, at noon").at("main.py:3").violating(RunGuarantee::Machine);
        assert_eq!(catch(|| panic.clone().raise()), Err::<(), _>(panic));
    }

    #[test]
    fn a_place_in_a_fetched_package_begins_with_that_package() {
        assert_eq!(
            from_package("/home/a/.cargo/registry/src/x/raft-0.6.0/src/log.rs:1:1"),
            "raft-0.6.0/src/log.rs:1:1"
        );
        assert_eq!(
            from_package(r"C:\a\registry\src\x\raft-0.6.0\src\log.rs:1:1"),
            r"raft-0.6.0\src\log.rs:1:1"
        );
        assert_eq!(from_package("src/glue.rs:3:3"), "src/glue.rs:3:3");
    }

    #[test]
    fn the_users_frame_is_the_innermost_one_outside_dependencies_and_seedbed() {
        let text = "   0: seedbed_runner::common::panics::note\n   1: __rustc::rust_begin_unwind\n   2: raft::log::commit\n      \
                    at /home/a/.cargo/registry/src/x/raft-0.6.0/src/log.rs:1:1\n   3: <seedbed_library::Io>::agree\n      \
                    at /a/seedbed/library/src/io.rs:2:2\n   4: glue::step\n      at ./src/glue.rs:3:3\n   5: glue::main\n      \
                    at ./src/main.rs:4:4\n";
        let frames = frames(text);
        assert_eq!(frames[0].function, "raft::log::commit");
        assert!(
            !Frame { function: "start_thread".into(), place: Some("nptl/pthread_create.c:442:8".into()) }
                .is_users()
        );
        assert_eq!(
            frames.iter().find(|frame| frame.is_users()).unwrap().place.as_deref(),
            Some("src/glue.rs:3:3")
        );
    }
}
