//! Byzantine faults, and hunts with them. All messages take 1 ms.

use seedbed_core_elections::raft::Raft;
use seedbed_core_elections::swim::Swim;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::explain::Side;
use seedbed_runner::hunt::shrink;
use seedbed_runner::registry::Registry;

use crate::fixture::{Setting, violations};
use crate::voting::{assert_refused, lines, run, setting};

/// Four nodes, of which node 0 proposes 7 at 1 s.
fn with_faults(faults: &str) -> RunOutcome {
    run(&format!("cluster.nodes = 4\ncommand = [{{ at = '1s', to = 0, what = 7 }}]\nfault = [{faults}]"))
}

fn with_first_node(conduct: &str) -> RunOutcome {
    with_faults(&format!("{{ kind = 'byzantine', target = 0, {conduct} }}"))
}

#[test]
fn a_liar_withholds_delays_and_repeats_messages_to_the_chosen_peers() {
    let proposals = |conduct| {
        let outcome = with_first_node(conduct);
        lines(&outcome, "gets Propose").iter().map(|line| line[..9].to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(proposals("behaviour = 'silent', to = '2..3'"), ["1001ms n1"]);
    assert_eq!(proposals("behaviour = 'silent', lasts = '500ms'"), ["1001ms n1", "1001ms n2", "1001ms n3"]);
    assert_eq!(proposals("behaviour = 'delay', to = 1, by = '2s'"), ["1001ms n2", "1001ms n3", "3001ms n1"]);
    assert_eq!(
        proposals("behaviour = 'replay', to = 2, by = '2s'"),
        ["1001ms n1", "1001ms n2", "1001ms n3", "3001ms n2"]
    );
}

#[test]
fn a_liar_lies_from_its_first_step_on_and_after_healing() {
    let silent = "fault = [{ kind = 'byzantine', target = 'random(1, 1..2)', behaviour = 'silent' }]";
    for greeting in ["0s", "70s"] {
        let outcome = run(&format!(
            "cluster.nodes = 3\nrun.heal = '20s'\nparams.greets_after = '{greeting}'\n{silent}"
        ));
        assert_eq!(lines(&outcome, "n0 gets Hello").len(), 2, "from n0 itself, and from one other node");
    }
}

#[test]
fn a_node_that_forgets_votes_again() {
    let replay = "{ kind = 'byzantine', target = 0, behaviour = 'replay', by = '2s' }";
    let votes =
        |more: &str| lines(&with_faults(&format!("{replay}, {more}")), "n3 gets Vote(7) from n1").len();
    assert_eq!(votes("{ kind = 'crash', target = 1, at = '2s', lasts = '1ms' }"), 1);
    assert_eq!(votes("{ kind = 'byzantine', target = 1, behaviour = 'forget', at = '2s' }"), 2);
}

#[test]
fn the_hook_rewrites_messages_in_the_name_of_the_liar() {
    let lie = |target| {
        with_faults(&format!(
            "{{ kind = 'byzantine', target = '{target}', behaviour = 'lie', lie = 'parity' }}"
        ))
    };
    let one = lie("0");
    assert_eq!(lines(&one, "n2 gets Propose"), ["1001ms n2 gets Propose(0) from n0"]);
    assert!(violations(&one).is_empty());
    assert_eq!(violations(&lie("0..1")), ["round 0 is 1 at n3, but was 0 at n2"]);
}

#[test]
fn checks_judge_only_the_correct_nodes() {
    let outcome = with_faults("{ kind = 'byzantine', target = '0..2', behaviour = 'lie', lie = 'parity' }");
    assert!(violations(&outcome).is_empty());
    assert_eq!(lines(&outcome, "Decided"), ["1002ms n3 Decided(1)"]);
    let marked_later = with_faults("{ kind = 'byzantine', target = 2, at = '500ms' }");
    assert_eq!(lines(&marked_later, "ms n2"), ["0ms n2 Started { has_voted: false }", "500ms n2 is down"]);

    let cut_off = |more: &str| {
        let faults = format!("fault = [{{ kind = 'partition', sides = [3], at = '0s' }}{more}]");
        let start = "run.heal = '1s'\ncheck = [{ eventually = 'all-voted' }]\ncommand = [{ at = '1s', to = 0, what = 7 }]";
        run(&format!("{start}\n{faults}")).broken.len()
    };
    assert_eq!([cut_off(""), cut_off(", { kind = 'byzantine', target = 3 }")], [1, 0]);
}

#[test]
fn the_panic_of_a_liar_only_halts_it() {
    let class = "class = [{ name = 'odd', count = 1, params.panics = true }]\ncommand = [{ at = '1s', to = 0, what = 7 }]";
    let outcome = run(&format!("{class}\nfault = [{{ kind = 'byzantine', target = 'odd' }}]"));
    assert_eq!((outcome.findings.numbers["halts"], lines(&outcome, "Decided").len()), (1.0, 4));
}

/// The first twins talk to node 2, and the second ones to node 3.
const SPLIT: &str = "cluster.nodes = 4
command = [{ at = '1s', to = 0, what = 7 }, { at = '1s', to = 0, twin = true, what = 8 }]
fault = [{ kind = 'byzantine', target = '0..1', behaviour = 'twins' }, { kind = 'partition', sides = ['twin(0..1) + 3'], at = '0s' }]";

#[test]
fn twins_have_their_own_state_and_commands_under_one_identity() {
    for more in ["", "run.wire = true", "network.uplink = '1Gbit/s'", "disk.sync = '1us'\ncpu.step = '1us'"] {
        let outcome = run(&format!("{SPLIT}\n{more}"));
        assert_eq!(lines(&outcome, "Decided"), ["1002ms n2 Decided(7)", "1002ms n3 Decided(8)"], "{more}");
        assert_eq!(lines(&outcome, "n3 gets Propose"), ["1001ms n3 gets Propose(8) from n0"]);
    }
}

#[test]
fn a_message_to_an_identity_reaches_each_twin_that_is_reachable() {
    let votes = |more: &str| {
        let outcome = with_faults(&format!(
            "{{ kind = 'byzantine', target = 1, behaviour = 'twins', at = '10ms' }}{more}"
        ));
        lines(&outcome, "n2 gets Vote(7) from n1").len()
    };
    assert_eq!(votes(""), 2);
    assert_eq!(votes(", { kind = 'cut', from = 0, to = 'twin(1)', at = '500ms' }"), 1);
    assert_eq!(votes(", { kind = 'cut', from = 0, to = 'twin(1)', at = '500ms', lasts = '100ms' }"), 2);
    assert_eq!(votes(", { kind = 'crash', target = 1, at = '500ms' }"), 1);
    assert_eq!(
        votes(", { kind = 'cut', from = 0, to = 1, at = '0s' }"),
        0,
        "a later twin has the cuts of its node"
    );
}

fn hunted(hunt: &str) -> Setting {
    let clients = "workload = { kind = 'constant', every = '100ms', to = 0 }";
    setting(&format!("cluster.nodes = 4\nrun.duration = '1s'\n{clients}\nhunt = {{ {hunt} }}")).unwrap()
}

#[test]
fn a_hunt_finds_nothing_with_as_many_liars_as_the_protocol_tolerates() {
    assert!(hunted("").hunt(300).is_none());
    assert!(hunted("liars = 1").hunt(1000).is_none());
}

#[test]
fn one_more_liar_is_found_by_twins_alone_and_shrunk_to_a_file_that_fails() {
    let setting_of_hunt = hunted("liars = 2, behaviours = ['twins'], faults = []");
    let finding = setting_of_hunt.hunt(1000).unwrap();
    let shrunk =
        shrink(&setting_of_hunt.target(), &finding.case, &finding.failure, &Default::default(), &|_| ());
    assert!(shrunk.lines <= 6 && shrunk.text.contains("behaviour = \"twins\""), "{}", shrunk.text);
    let again = run(&shrunk.text.replace("protocol = \"it\"", ""));
    assert_eq!(violations(&again).first(), Some(&shrunk.failure.message.as_str()));
}

#[test]
fn a_hunt_tells_the_protocols_own_lies() {
    assert!(hunted("liars = 2, behaviours = ['lie'], faults = []").hunt(1000).is_some());
}

#[test]
fn a_trace_gives_each_twin_a_lane() {
    let setting = setting(SPLIT).unwrap();
    let diagram = Side::Run(setting.target().seed(0)).end().unwrap().shiviz();
    assert!(
        diagram.contains("\nn0' {") && diagram.contains("\nn1' {") && !diagram.contains("\nn4 {"),
        "{diagram}"
    );
}

#[test]
fn wrong_byzantine_faults_are_refused() {
    for (keys, reason) in [
        ("behaviour = 'delay'", "needs `by`"),
        ("behaviour = 'lie', lie = 'party'", "did you mean `parity`?"),
        ("behaviour = 'twins', lasts = '1s'", "works only with the behaviours"),
        ("to = 1", "works only with the behaviours"),
    ] {
        assert_refused(&format!("fault = [{{ kind = 'byzantine', target = 0, {keys} }}]"), reason);
    }
    assert_refused("hunt.liars = 5", "leaves none of the 5 nodes");
    assert_refused(
        "hunt.liars = 1\nfault = [{ kind = 'byzantine', target = '0..1' }]",
        "make 2 nodes Byzantine",
    );
    assert_refused(
        "hunt.liars = 1\nfault = [{ kind = 'byzantine', target = 'any' }]",
        "must know beforehand",
    );
}

#[test]
fn shrinking_keeps_a_mark_of_the_file_that_the_failure_does_not_need() {
    let setting = setting(
        &SPLIT
            .replace("nodes = 4", "nodes = 5")
            .replace("'0..1'", "'0..2'")
            .replace("twin(0..1)", "twin(0..2)")
            .replace("fault = [", "fault = [{ kind = 'byzantine', target = 0 }, "),
    )
    .unwrap();
    let (target, case) = (setting.target(), setting.target().seed(0));
    let shrunk = shrink(&target, &case, &case.failure().unwrap(), &Default::default(), &|_| ());
    assert!(shrunk.text.contains("kind = \"byzantine\"\ntarget = \"0\"\n\n"), "{}", shrunk.text);
}

#[test]
fn the_built_in_checks_blame_nobody_for_a_liar_that_follows_the_protocol() {
    for (registry, target, checks) in [
        (
            Registry::default().with::<Raft>("it"),
            "leader",
            "{ eventually = 'one-leader' }, { check = 'one-vote-per-term' }",
        ),
        (
            Registry::default().with::<Swim>("it"),
            "0",
            "{ eventually = 'members-known' }, { check = 'crashes-are-found' }, { check = 'incarnations-are-own' }",
        ),
    ] {
        let faults = format!(
            "{{ kind = 'byzantine', target = '{target}', at = '5s' }}, {{ kind = 'lossy', loss = 0.01, at = '6s', lasts = '9s' }}"
        );
        let outcome =
            Setting::new(registry, &format!("run.heal = '5s'\ncheck = [{checks}]\nfault = [{faults}]"))
                .run(Engine::Sim);
        assert_eq!((violations(&outcome), outcome.faults[0].action.kind()), (vec![], "byzantine"));
    }
}

#[test]
fn the_entries_that_a_marked_leader_commits_are_not_lost() {
    let scenario = "run = { duration = '3s', heal = '2s' }
        workload = { kind = 'closed', clients = 3, think = '50ms', stop = '3s' }
        check = [{ check = 'nothing-lost' }, { eventually = 'has-leader' }, { eventually = 'caught-up' }]
        fault = [{ kind = 'byzantine', target = 'leader', at = '1s' }]";
    let outcome =
        Setting::new(Registry::default().with::<seedbed_core_kv::Kv>("it"), scenario).run(Engine::Sim);
    assert_eq!((violations(&outcome), outcome.faults[0].action.kind()), (vec![], "byzantine"));
}
