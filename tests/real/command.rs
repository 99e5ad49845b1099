//! `seedbed up` and `seedbed down` as a user meets them.

use rustix::process::Signal;

use crate::fixture::{FIVE, Fixture, within};

#[test]
fn what_is_up_is_not_started_twice_and_what_is_down_stays_so() {
    let fixture = Fixture::up("twice", &[]);
    let before = fixture.leader(&[0, 1, 2, 3, 4], |_, _| true);
    let processes = fixture.home().running().unwrap();
    let again = fixture.seedbed(["up", "five.toml", "--dir", "five", "--detach"]);
    assert_eq!(again.code, Some(2), "{again:?}");
    assert!(again.err.contains("is running already: node 0 is process"), "{again:?}");
    assert!(again.err.contains("seedbed down --dir five"), "{again:?}");
    // A busy machine may cause an election at any time, so the leader need not be the same.
    assert_eq!(fixture.home().running().unwrap(), processes);
    fixture.leader(&[0, 1, 2, 3, 4], |_, _| true);

    let down = fixture.seedbed(["down", "--dir", "five"]);
    assert_eq!((down.code, down.out.contains("5 nodes stopped")), (Some(0), true), "{down:?}");
    assert_eq!(fixture.home().running().unwrap(), []);
    assert!((0..5).all(|node| !fixture.path(&format!("five/n{node}/pid")).exists()));
    let down = fixture.seedbed(["down", "--dir", "five"]);
    assert_eq!((down.code, down.out.contains("no node runs")), (Some(0), true), "{down:?}");

    let up = fixture.seedbed(["up", "five.toml", "--dir", "five", "--detach"]);
    assert_eq!(up.code, Some(0), "{up:?}");
    let (_, term) = fixture.leader(&[0, 1, 2, 3, 4], |_, _| true);
    assert!(term > before.1, "what was kept is lost: term {term} after {}", before.1);
    assert_eq!(fixture.status(0).unwrap()["life"], 1);
}

#[test]
fn up_starts_the_nodes_that_have_ended_and_down_stops_all() {
    let mut fixture = Fixture::up("dead", &[]);
    let others = [0, 1, 3, 4].map(|node| fixture.process(node).unwrap());
    fixture.kill(2);
    let up = fixture.seedbed(["up", "five.toml", "--dir", "five", "--detach"]);
    assert_eq!((up.code, up.out.contains("n2 "), up.out.contains("n1 ")), (Some(0), true, false), "{up:?}");
    assert_eq!([0, 1, 3, 4].map(|node| fixture.process(node).unwrap()), others);
    assert_eq!(fixture.status(2).unwrap()["life"], 1);

    fixture.kill(3);
    let node = fixture.spawn(["node", "five/n3/NODE.toml"], "by-hand");
    within("the node that was started by hand", || fixture.status(3));
    let down = fixture.seedbed(["down", "--dir", "five"]);
    assert!(down.out.contains("5 nodes stopped"), "{down:?}");
    assert_eq!(fixture.end(node), Some(0));
}

#[test]
fn down_spares_a_process_that_has_got_the_number_of_a_node() {
    let mut fixture = Fixture::new("stranger");
    fixture.write_cluster("five.toml", FIVE);
    fixture.succeed(&["up", "five.toml", "--dir", "five", "--only"]);
    let mut sleep = std::process::Command::new("sleep");
    sleep.arg("600");
    let stranger = fixture.launch(sleep, "shown");
    let stranger = fixture.child(stranger);
    // A note without a start time, as on macOS.
    fixture.write("five/n0/pid", &format!("{} 0", stranger.pid()));
    assert!(fixture.succeed(&["down", "--dir", "five"]).contains("no node runs"));
    assert!(stranger.is_alive() && !fixture.path("five/n0/pid").exists());
}

#[test]
fn the_addresses_of_another_cluster_are_refused() {
    let fixture = Fixture::up("taken", &["--set", "api_port=27810"]);
    fixture.write_cluster("other.toml", &FIVE.replace("name = \"five\"", "name = \"other\""));
    let up = fixture.seedbed(["up", "other.toml", "--dir", "other", "--detach", "--set", "api_port=27810"]);
    assert_eq!((up.code, up.err.contains("Address already in use")), (Some(2), true), "{up:?}");
}

#[test]
fn who_votes_changes_with_a_new_epoch_only() {
    let fixture = Fixture::up("epochs", &[]);
    fixture.seedbed(["down", "--dir", "five"]);
    let up = |sets: &[&str]| {
        let start = ["up", "five.toml", "--dir", "five", "--detach"].into_iter();
        fixture.seedbed(start.chain(sets.iter().flat_map(|set| ["--set", set])))
    };
    let refused = up(&["nodes=3"]);
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert!(refused.err.contains("write `epoch = 2` to change the voters"), "{refused:?}");
    let fewer = up(&["nodes=3", "epoch=2"]);
    assert_eq!(fewer.code, Some(0), "{fewer:?}");
    fixture.leader(&[0, 1, 2], |_, _| true);
    fixture.seedbed(["down", "--dir", "five"]);
    let old = up(&[]);
    assert_eq!(old.code, Some(2), "{old:?}");
    assert!(old.err.contains("epoch 1 is out of date") && old.err.contains("five.toml"), "{old:?}");
}

#[test]
fn a_cluster_in_the_foreground_is_shown_and_stops_with_ctrl_c() {
    let mut fixture = Fixture::new("foreground");
    fixture.write_cluster("five.toml", FIVE);
    let up = fixture.spawn(["up", "five.toml", "--dir", "five"], "shown");
    within("a leader to be shown", || fixture.read("shown").contains("  leader, ").then_some(()));
    fixture.kill(3);
    within("the dead node to be shown", || {
        fixture.read("shown").contains("n3  killed by signal 9").then_some(())
    });
    assert!(fixture.process(3).is_none(), "nobody asked for it to be started again");
    signal(&fixture, up, Signal::INT);
    assert_eq!(fixture.end(up), Some(0), "{}", fixture.read("shown"));
    assert_eq!(fixture.home().running().unwrap(), []);
}

#[test]
fn a_node_that_dies_is_started_again_if_asked() {
    let mut fixture = Fixture::new("restarts");
    fixture.write_cluster("five.toml", FIVE);
    let up = fixture.spawn(["up", "five.toml", "--dir", "five", "--restart", "--set", "nodes=3"], "shown");
    within("a leader to be shown", || fixture.read("shown").contains("  leader, ").then_some(()));
    fixture.kill(1);
    within("its next life", || fixture.status(1).filter(|status| status["life"] == 1));
    signal(&fixture, up, Signal::TERM);
    assert_eq!(fixture.end(up), Some(0), "{}", fixture.read("shown"));
}

#[test]
fn a_wrong_file_is_shown_where_it_is_wrong_and_nothing_is_made() {
    let fixture = Fixture::new("wrong");
    fixture.write("five.toml", &FIVE.replace("heartbeat =", "heartbaet ="));
    let told = fixture.seedbed(["up", "five.toml", "--dir", "five", "--detach"]);
    assert_eq!(told.code, Some(2), "{told:?}");
    assert!(told.err.contains("five.toml:7:1") && told.err.contains("did you mean `heartbeat`?"), "{told:?}");
    assert!(!fixture.path("five").exists());
    let told = fixture.seedbed(["down"]);
    assert_eq!((told.code, told.err.contains("name the file of the cluster")), (Some(2), true), "{told:?}");
}

pub(crate) fn signal(fixture: &Fixture, child: usize, signal: Signal) {
    let pid = rustix::process::Pid::from_raw(fixture.child(child).pid() as i32).expect("a number");
    rustix::process::kill_process(pid, signal).expect("it runs");
}
