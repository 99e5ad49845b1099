//! A plain run may drop the records of its disks, and pack entries and tasks. A run with an event log keeps everything. Both must
//! have the same outcome.

use seedbed_runner::common::event_log::EventLog;
use seedbed_runner::execution::prepared_run::Options;

use super::drawn::Drawn;
use super::ran::experiment;
use super::{Draw, for_each_draw};

fn assert_same_outcome(scenario: &Drawn) {
    let ready = &experiment(scenario).points[0].ready;
    let mut log = EventLog::new(Box::new(std::io::sink()));
    let whole = ready.run(0, Options { log: Some(&mut log), ..Options::default() });
    let plain = ready.run(0, Options::default());
    assert!(whole.failure.is_none(), "{scenario}{:?}", whole.failure);
    assert_eq!((plain.digest, &plain.failure), (whole.digest, &whole.failure), "{scenario}");
    assert!(format!("{plain:?}") == format!("{whole:?}"), "{scenario}");
}

/// A scheduler with enough tasks for packed pages, and with enough checkpoints to save and forget some of them.
fn busy_scheduler(draw: &mut Draw<'_>) -> Drawn {
    let mut scenario = std::iter::repeat_with(|| Drawn::new(draw)).find(|it| it.protocol == "tasks").unwrap();
    for section in
        ["fault", "workload", "params", "policy", "class", "disk", "cpu", "network", "cluster.start"]
    {
        scenario.remove(section);
    }
    let checkpoint = draw.one_of(&["8kB", "64kB", "4MB"]);
    let remembered = draw.one_of(&[450, 100_000]);
    let trust = draw.one_of(&["none", "quorum"]);
    scenario.add(&format!(
        "policy.trust = '{trust}'\nparams = {{ log.checkpoint = '{checkpoint}', remembered = {remembered} }}"
    ));
    let [count, tasks] = draw.one_of(&[[700, 1], [100, 7], [4, 200]]);
    let every = 5.0 / f64::from(count);
    scenario.add(&format!(
        "workload = [{{ kind = 'constant', every = '{every:.4}t', count = {count}, to = '0', command = {{ tasks = {tasks}, work = '0.001t' }} }}]"
    ));
    if draw.number(0..=1) == 1 {
        scenario.add(&format!("fault = [{{ {}, at = '4t', lasts = '1t' }}]", scenario.lasting_fault(draw)));
    }
    scenario
}

#[test]
fn savings_change_no_outcome() {
    for_each_draw(|draw| {
        let mut scenario = Drawn::new(draw);
        assert_same_outcome(&scenario);
        scenario.remove("fault");
        assert_same_outcome(&scenario);
    });
}

#[test]
fn packed_tasks_and_entries_change_no_outcome() {
    for_each_draw(|draw| assert_same_outcome(&busy_scheduler(draw)));
}
