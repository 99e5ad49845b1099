//! `tasks`, `functions` and `users` mean the same as `scheduler`, `services` and `access`, unless a user has taken the name.

use std::path::{Path, PathBuf};

use seedbed_core_elections::raft::Raft;
use seedbed_real::deploy::{ClusterPlan, Home, NodePlan, ServiceTable};
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;

fn pairs(sets: &[&str]) -> Vec<(String, String)> {
    sets.iter()
        .map(|set| set.split_once('=').expect("KEY=VALUE"))
        .map(|(key, value)| (key.into(), value.into()))
        .collect()
}

fn read_with(registry: &Registry, text: &str, sets: &[&str]) -> Result<Experiment, String> {
    let text = format!("run.duration = '1s'\ncluster.nodes = 3\n{text}");
    let source = Source::of(Document::parse("test.toml", &text).expect("it is TOML"), Path::new("test.toml"));
    let request = Request { sets: pairs(sets), is_quick: true, ..Request::default() };
    Experiment::read(&source, registry, request).map_err(|report| report.to_string())
}

fn read(text: &str, sets: &[&str]) -> Result<Experiment, String> {
    read_with(&seedbed_full::protocols::built_in(), text, sets)
}

/// The value of a parameter at each point.
fn values(experiment: &Experiment, parameter: &str) -> Vec<String> {
    let lines = experiment.points.iter().flat_map(|point| point.ready.parameters().lines());
    lines.filter_map(|line| line.strip_prefix(&format!("{parameter} = "))).map(str::to_owned).collect()
}

/// A text for each way to spell the scheduler in the places `ONE` and `TWO`.
fn spellings(text: &str) -> [String; 3] {
    [("tasks", "scheduler"), ("scheduler", "tasks"), ("tasks", "tasks")]
        .map(|(one, two)| text.replace("ONE", one).replace("TWO", two))
}

#[test]
fn a_parameter_is_set_under_either_name() {
    let file = r#"
        protocol = "ONE"
        params.TWO = { choices = 3, phi = 3, window = 3, active = 3 }
        quick.params.ONE.phi = 4
    "#;
    for text in spellings(file) {
        let experiment =
            read(&text, &["params.tasks.window=5", "params.active=6", "params.tasks=7"]).unwrap();
        assert_eq!(experiment.scenario().protocol.value, "scheduler");
        for (name, value) in
            [("choices", "3"), ("phi", "4"), ("window", "5"), ("active", "6"), ("tasks", "7")]
        {
            assert_eq!(values(&experiment, name), [value], "{name} in {text}");
        }
    }
}

#[test]
fn an_axis_over_a_parameter_answers_to_either_name() {
    let file = r#"
        protocol = "tasks"
        sweep = [{ key = "params.ONE.choices", values = [2, 3], set.params.phi = "{params.TWO.choices + 1}" }]
        chart = [{ name = "sent", kind = "line", x = "params.TWO.choices", y = "sent / params.TWO.choices" }]
    "#;
    for text in spellings(file) {
        assert_eq!(values(&read(&text, &[]).unwrap(), "phi"), ["3", "4"]);
        assert_eq!(values(&read(&text, &["params.tasks.choices=7"]).unwrap(), "phi"), ["8"]);
    }
}

#[test]
fn a_value_of_an_axis_over_protocols_answers_to_either_name() {
    let file = r#"
        protocol = "raft"
        answer = "It sends {sent[protocol = TWO]} messages."
        sweep = [{ key = "protocol", values = ["ONE", "raft"] }]
        table = [{ name = "sent", rows = "protocol", cell = "sent", baseline = "TWO" }]
        check = [{ metric = "sent <= sent[protocol = TWO]", protocol = ["TWO"], only.protocol = "TWO" }]
    "#;
    for text in spellings(file) {
        let all = read(&text, &[]).unwrap();
        assert_eq!(all.warnings(), [""; 0]);
        assert_eq!(read(&text, &["protocol=tasks"]).unwrap().points[0].labels, all.points[0].labels);
    }
}

#[test]
fn both_spellings_at_once_are_refused() {
    let tables = "params = { tasks.phi = 3, scheduler.phi = 4 }";
    let axes = "sweep = [{ key = 'params.tasks.phi', values = [1] }, { key = 'params.scheduler.phi', values = [2] }]";
    for (text, expected) in [(tables, "name the same protocol"), (axes, "two axes set")] {
        let refusal = read(text, &["protocol=tasks"]).unwrap_err();
        assert!(refusal.contains(expected), "{refusal}");
    }
}

#[test]
fn a_protocol_of_ones_own_keeps_its_name() {
    let registry = seedbed_full::protocols::built_in().with::<Raft>("tasks");
    let experiment = read_with(&registry, "params.tasks.pre_vote = false", &["protocol=tasks"]).unwrap();
    assert_eq!(experiment.scenario().protocol.value, "tasks");
    assert_eq!(values(&experiment, "pre_vote"), ["false"]);
}

#[test]
fn an_axis_of_ones_own_keeps_its_name() {
    let file = r#"
        protocol = "tasks"
        sweep = [{ name = "users", key = "params.tasks", values = [2, 3], set.params.phi = "{users + 1}" }]
    "#;
    assert_eq!(values(&read(file, &["users=5"]).unwrap(), "phi"), ["6"]);
}

fn empty_folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("a folder for the test");
    folder
}

fn cloud(folder: &Path, services: &str, sets: &[&str]) -> Result<ClusterPlan, String> {
    let path = folder.join("cloud.toml");
    std::fs::write(&path, format!("nodes = 3\nservice = {{ {services} }}")).expect("a file of the test");
    ClusterPlan::load(&path, &pairs(sets), &seedbed_full::protocols::built_in())
        .map_err(|report| report.to_string())
}

fn names(services: &ServiceTable) -> Vec<String> {
    services.iter().map(|(name, service)| format!("{name}: {}", service.protocol.value)).collect()
}

#[test]
fn services_get_stored_names_unless_they_are_ones_own() {
    let folder = empty_folder("aliases-services");
    let services = |text: &str, sets: &[&str]| names(&cloud(&folder, text, sets).unwrap().file.service);
    assert_eq!(
        services("functions = {}, users.protocol = 'users'", &[]),
        ["access: access", "services: services"]
    );
    assert_eq!(services("tasks.protocol = 'tasks'", &[]), ["tasks: scheduler"]);
    let heartbeat = "service.users.heartbeat=20ms";
    assert_eq!(services("access = {}", &[heartbeat]), ["access: access"]);
    assert_eq!(
        services("access = {}", &[heartbeat, "service.users.protocol=kv"]),
        ["access: access", "users: kv"]
    );
    let refusal = cloud(&folder, "functions = {}, services = {}", &[]).unwrap_err();
    assert!(refusal.contains("runs `services` already"), "{refusal}");
}

#[test]
fn a_service_keeps_the_name_that_its_data_have() {
    let folder = empty_folder("aliases-data");
    let registry = seedbed_full::protocols::built_in();
    let home = Home::at(&folder);
    for services in ["services = {}", "functions.protocol = 'functions'"] {
        home.settle(&cloud(&folder, services, &[]).unwrap(), &registry).unwrap();
        assert_eq!(names(&home.nodes(&registry).unwrap()[0].file.service), ["services: services"]);
    }
    let data = folder.join("n0/data/services/functions");
    std::fs::create_dir_all(&data).unwrap();
    let load_with_data_of = |protocol: &str| {
        std::fs::write(data.join("format"), format!("seedbed data 1\n{protocol} 1\n")).unwrap();
        NodePlan::load(&folder.join("n0/NODE.toml"), &registry).map(|node| names(&node.file.service))
    };
    assert_eq!(load_with_data_of("kv").unwrap(), ["services: services"]);
    let refusal = load_with_data_of("services").unwrap_err().to_string();
    assert!(refusal.contains("[service.functions]"), "{refusal}");
}
