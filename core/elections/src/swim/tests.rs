use proptest::prelude::*;
use seedbed_contract::{CommandId, Effect, EffectOf};

use super::*;
use crate::testing::{Bench, node, notices, sends};

const MS: Duration = Duration::from_millis(1);

fn bench(nodes: u32, parameters: Parameters) -> Bench<Swim> {
    let mut bench = Bench::new(Config::new(&parameters, nodes).unwrap(), 0);
    bench.start(Vec::new());
    bench
}

fn lifeguard() -> Parameters {
    Parameters { awareness: true, dogpile: true, buddy: true, ..Parameters::default() }
}

fn news(about: u32, incarnation: u32, standing: Standing, by: u32) -> News {
    News { about: NodeId(about), incarnation, standing, by: NodeId(by) }
}

fn gossip(news: &[News]) -> Message {
    Message { body: Body::Gossip, news: news.to_vec() }
}

/// The times of the timers that were set.
fn timers(effects: &[EffectOf<Swim>]) -> Vec<(Timer, u64)> {
    let timer = |effect: &EffectOf<Swim>| match effect {
        Effect::SetTimer { timer, after } => Some((*timer, after.as_millis())),
        _ => None,
    };
    effects.iter().filter_map(timer).collect()
}

/// Begins a period, and returns the probed member and the number of the ping.
fn probe(bench: &mut Bench<Swim>) -> (u32, u32) {
    let sent = sends::<Swim>(&bench.timer(Timer::Period));
    match sent[0].1.body {
        Body::Ping { number } => (sent[0].0, number),
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_member_is_probed_once_before_any_is_probed_again() {
    let mut bench = bench(6, Parameters::default());
    for _ in 0..3 {
        let mut round: Vec<u32> = (0..5)
            .map(|_| {
                let (target, number) = probe(&mut bench);
                bench.hear(target, Message { body: Body::Ack { number }, news: Vec::new() });
                target
            })
            .collect();
        round.sort_unstable();
        assert_eq!(round, [1, 2, 3, 4, 5]);
    }
}

#[test]
fn a_silent_member_is_probed_by_others_then_suspected_then_dead() {
    let mut bench = bench(6, Parameters::default());
    let (target, number) = probe(&mut bench);
    let asked = sends::<Swim>(&bench.timer(Timer::Reply));
    assert_eq!(asked.len(), 3);
    let body = Body::PingFor { number, target: NodeId(target) };
    assert!(asked.iter().all(|(to, message)| message.body == body && ![0, target].contains(to)));
    let effects = bench.timer(Timer::Period);
    let changed = |standing| Notice::Changed { about: NodeId(target), standing };
    assert_eq!(notices::<Swim>(&effects), [changed(Standing::Suspect)]);
    let suspicion = Timer::Suspicion(NodeId(target));
    assert!(timers(&effects).contains(&(suspicion, 4_000)));
    assert_eq!(notices::<Swim>(&bench.timer(suspicion)), [changed(Standing::Dead)]);
    // If it is back, it hears that it counts as dead, and refutes it.
    let ping = Message { body: Body::Ping { number: 9 }, news: Vec::new() };
    let answer = sends::<Swim>(&bench.hear(target, ping));
    assert_eq!(answer[0].1.news[0], news(target, 0, Standing::Dead, 0));
    bench.hear(target, gossip(&[news(target, 1, Standing::Alive, target)]));
    assert_eq!(bench.node.standing(NodeId(target)), Standing::Alive);
}

#[test]
fn an_answer_through_a_helper_is_an_answer() {
    let mut bench = bench(6, Parameters::default());
    let (target, number) = probe(&mut bench);
    let helper = sends::<Swim>(&bench.timer(Timer::Reply))[0].0;
    bench.hear(helper, Message { body: Body::Ack { number }, news: Vec::new() });
    assert_eq!(notices::<Swim>(&bench.timer(Timer::Period)), []);
    assert_eq!(bench.node.standing(NodeId(target)), Standing::Alive);
}

#[test]
fn a_helper_passes_the_answer_on_or_says_that_there_is_none() {
    for (parameters, is_told) in [(Parameters::default(), false), (lifeguard(), true)] {
        let mut bench = bench(6, parameters);
        let mut ask = |number| {
            let ask = Message { body: Body::PingFor { number, target: NodeId(2) }, news: Vec::new() };
            match sends::<Swim>(&bench.hear(1, ask))[..] {
                [(2, Message { body: Body::Ping { number }, .. })] => number,
                ref other => panic!("{other:?}"),
            }
        };
        let (first, second) = (ask(70), ask(71));
        let answer = bench.hear(2, Message { body: Body::Ack { number: first }, news: Vec::new() });
        assert_eq!(sends::<Swim>(&answer), [(1, Message { body: Body::Ack { number: 70 }, news: vec![] })]);
        let silence = sends::<Swim>(&bench.timer(Timer::Helped(second)));
        let nack = (1, Message { body: Body::Nack { number: 71 }, news: vec![] });
        assert_eq!(silence, if is_told { vec![nack] } else { vec![] });
        bench.pass(MS * 900);
        let late = Message { body: Body::Ack { number: second }, news: Vec::new() };
        let relayed = (1, Message { body: Body::Ack { number: 71 }, news: vec![] });
        assert_eq!(sends::<Swim>(&bench.hear(2, late.clone())), [relayed]);
        assert_eq!(sends::<Swim>(&bench.hear(2, late)), []);
    }
}

#[test]
fn a_helper_forgets_a_request_after_a_period() {
    let mut bench = bench(6, Parameters::default());
    for number in 0..5 {
        bench.hear(1, Message { body: Body::PingFor { number, target: NodeId(2) }, news: Vec::new() });
        bench.timer(Timer::Helped(bench.node.next));
        bench.pass(MS * 600);
    }
    assert_eq!(bench.node.overdue.len(), 2);
}

#[test]
fn who_is_suspected_refutes_with_a_higher_incarnation() {
    let mut bench = bench(6, Parameters::default());
    let effects = bench.hear(1, gossip(&[news(0, 4, Standing::Suspect, 2)]));
    assert_eq!(notices::<Swim>(&effects), [Notice::Refuted { incarnation: 5 }]);
    let sent = sends::<Swim>(&bench.timer(Timer::Gossip));
    assert_eq!((sent.len(), sent[0].1.news.as_slice()), (3, &[news(0, 5, Standing::Alive, 0)][..]));
    while bench.node.is_gossiping {
        bench.timer(Timer::Gossip);
    }
    // A node that has missed this hears it when it tells the old news.
    let ping = Message { body: Body::Ping { number: 1 }, news: vec![news(0, 4, Standing::Dead, 2)] };
    let answer = bench.hear(1, ping);
    assert_eq!(notices::<Swim>(&answer), []);
    assert_eq!(sends::<Swim>(&answer)[0].1.news, [news(0, 5, Standing::Alive, 0)]);
}

#[test]
fn news_are_passed_on_a_bounded_number_of_times() {
    let mut bench = bench(6, Parameters::default());
    bench.hear(1, gossip(&[news(2, 0, Standing::Dead, 1)]));
    let mut sent = 0;
    while bench.node.is_gossiping {
        sent += sends::<Swim>(&bench.timer(Timer::Gossip)).len();
    }
    assert_eq!(sent, 4);
}

#[test]
fn with_the_first_switch_a_node_whose_probes_fail_waits_longer() {
    let mut bench = bench(9, lifeguard());
    let mut periods = Vec::new();
    for _ in 0..6 {
        let effects = bench.timer(Timer::Period);
        periods.extend(timers(&effects).iter().find(|(timer, _)| *timer == Timer::Period).map(|(_, ms)| *ms));
        bench.timer(Timer::Reply);
    }
    // Each failure counts twice, because no helper answers either.
    assert_eq!(periods, [1_000, 3_000, 5_000, 7_000, 8_000, 8_000]);
    let (target, number) = probe(&mut bench);
    bench.hear(target, Message { body: Body::Ack { number }, news: Vec::new() });
    assert_eq!(bench.node.slowness, 6);
}

#[test]
fn with_the_second_switch_each_further_suspicion_shortens_the_time_to_refute() {
    let mut bench = bench(9, lifeguard());
    let mut left = Vec::new();
    for by in [1, 2, 2, 3, 4, 5] {
        let effects = bench.hear(1, gossip(&[news(8, 0, Standing::Suspect, by)]));
        left.extend(timers(&effects).into_iter().filter(|(timer, _)| *timer == Timer::Suspicion(NodeId(8))));
        bench.pass(MS * 1_000);
    }
    let left: Vec<u64> = left.into_iter().map(|(_, ms)| ms).collect();
    assert_eq!(left, [24_000, 13_000, 5_150, 0]);
}

#[test]
fn with_the_third_switch_the_suspected_member_is_always_told() {
    for (parameters, is_told) in [(Parameters::default(), false), (lifeguard(), true)] {
        let mut bench = bench(6, parameters);
        let suspicion = news(2, 0, Standing::Suspect, 1);
        bench.hear(1, gossip(&[suspicion]));
        while bench.node.is_gossiping {
            bench.timer(Timer::Gossip);
        }
        let ping = Message { body: Body::Ping { number: 1 }, news: Vec::new() };
        let answer = sends::<Swim>(&bench.hear(2, ping));
        assert_eq!(!answer[0].1.news.is_empty(), is_told);
    }
}

fn message() -> impl Strategy<Value = Message> {
    let standing = || prop::sample::select(vec![Standing::Alive, Standing::Suspect, Standing::Dead]);
    let incarnation = || prop_oneof![4 => 0..4u32, 1 => Just(u32::MAX), 1 => Just(u32::MAX - 1)];
    let news = (node(), incarnation(), standing(), node())
        .prop_map(|(about, incarnation, standing, by)| News { about, incarnation, standing, by });
    let body = (0..5, 0..4u32, node()).prop_map(|(kind, number, target)| match kind {
        0 => Body::Ping { number },
        1 => Body::Ack { number },
        2 => Body::PingFor { number, target },
        3 => Body::Nack { number },
        _ => Body::Gossip,
    });
    (body, prop::collection::vec(news, 0..4)).prop_map(|(body, news)| Message { body, news })
}

fn input() -> impl Strategy<Value = InputOf<Swim>> {
    let timer = prop_oneof![
        Just(Timer::Period),
        Just(Timer::Reply),
        Just(Timer::Gossip),
        node().prop_map(Timer::Suspicion),
        (0..4u32).prop_map(Timer::Helped),
    ];
    let members = (0..3u64, prop::collection::vec(node(), 0..5), prop::collection::vec(node(), 0..3));
    prop_oneof![
        20 => (node(), message()).prop_map(|(from, message)| Input::Message { from, message, blob: None }),
        8 => timer.prop_map(|timer| Input::Timer { timer }),
        1 => Just(Input::Command { id: CommandId(1), command: Command::Members }),
        1 => Just(Input::Start { log: Vec::new() }),
        1 => members.prop_map(|(epoch, voters, others)| {
            Input::Members(Members { epoch, voters: voters.into(), others: others.into() })
        }),
    ]
}

proptest! {
    #[test]
    fn any_input_is_survived_and_a_node_never_buries_itself(
        nodes in 1..6u32,
        is_careful: bool,
        inputs in prop::collection::vec((0..3_000u64, input()), 0..80),
    ) {
        let parameters = if is_careful { lifeguard() } else { Parameters { suspicion: 0, ..Parameters::default() } };
        let mut bench = bench(nodes, parameters);
        for (ms, input) in inputs {
            bench.pass(MS * ms);
            bench.step(input);
            prop_assert_eq!(bench.node.standing(NodeId(0)), Standing::Alive);
            prop_assert!(bench.node.slowness < 8);
        }
    }
}
