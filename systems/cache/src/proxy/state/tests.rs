//! The decisions of an edge, as tables of cases. Times are seconds since the stored response arrived.

use std::time::SystemTime;

use axum::http::StatusCode;
use bytes::Bytes;
use seedbed_contract::{Machine, Moment};
use seedbed_core_cache::{Answer, Entry, Parameters, Purge, Purges};

use super::*;
use crate::proxy::stored::{Arrival, Staleness};

const KEY: &str = "/page";
const ME: NodeId = NodeId(0);
const LEASE_END: u64 = 1000;
const FRESH: &str = "cache-control: max-age=60";
const REVALIDATING: &str = "cache-control: max-age=60, stale-while-revalidate=30";
const ON_ERROR: &str = "cache-control: max-age=60, stale-if-error=30";
const VARYING: &str = "cache-control: max-age=60\nvary: accept-language";
const WITH_COOKIE: &str = "cookie: user=1";

/// A [`Plan`] without its data.
#[derive(Debug, Eq, PartialEq)]
enum Planned {
    Ready(Source),
    Alone,
    Lead,
    Wait,
    Refresh,
}

fn at(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn fields(lines: &str) -> HeaderMap {
    let pairs = lines.lines().map(|line| line.split_once(": ").unwrap());
    pairs.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()
}

fn response(asked: &str, answered: &str, age: u64) -> Arc<Stored> {
    let arrival = Arrival { at: at(0), date: SystemTime::UNIX_EPOCH + at(1_700_000_000), age: at(age) };
    let parameters = Parameters::default();
    Stored::new(&fields(asked), StatusCode::OK, &fields(answered), Bytes::new(), arrival, &parameters).into()
}

fn empty_edge() -> State {
    let mut state = State::new(ME, Store::new(1 << 20), Status::default());
    state.lease_end = at(LEASE_END);
    state.owners = vec![ME];
    state
}

fn edge_with(asked: &str, answered: &str) -> State {
    let mut state = empty_edge();
    fill(&mut state, asked, Some(answered));
    state
}

/// The miss of a request that accepts no stored response.
fn miss(state: &mut State, asked: &str) -> Box<Miss> {
    let mut asked = fields(asked);
    asked.insert("cache-control", "no-cache".parse().unwrap());
    match state.plan(&Lookup::new(KEY, &asked, Asker::Client, false), at(0)) {
        Plan::Alone(miss) => miss,
        _ => panic!("a request that may not wait goes alone"),
    }
}

/// A miss ends with a response that has these fields, or with one that cannot be stored.
fn fill(state: &mut State, asked: &str, answered: Option<&str>) {
    let miss = miss(state, asked);
    state.keep(&miss, answered.map(|answered| response(asked, answered, 0)).as_ref(), at(0));
}

fn plan(state: &mut State, asked: &str, asker: Asker, now: u64) -> Plan {
    state.plan(&Lookup::new(KEY, &fields(asked), asker, true), at(now))
}

fn planned(state: &mut State, asked: &str, now: u64) -> Planned {
    match plan(state, asked, Asker::Client, now) {
        Plan::Ready(whole) => Planned::Ready(whole.source),
        Plan::Alone(_) => Planned::Alone,
        Plan::Lead { .. } => Planned::Lead,
        Plan::Wait(_) => Planned::Wait,
        Plan::Refresh { .. } => Planned::Refresh,
    }
}

/// Starts the flight of a client's request. It is under way until the result is dropped.
fn take_off(state: &mut State, asked: &str, now: u64) -> watch::Sender<Landing> {
    let (Plan::Lead { name, .. } | Plan::Refresh { name, .. }) = plan(state, asked, Asker::Client, now)
    else {
        panic!("the request starts no flight");
    };
    let (landing, flight) = watch::channel(Landing::Nothing);
    state.flights.insert(name, flight);
    landing
}

/// Applies the first purge of a new log.
fn purge(state: &mut State, path: &str) {
    let mut log = Purges::default();
    let lease = seedbed_contract::Duration::from_secs(2);
    for entry in [Entry::Join(ME, lease), Entry::Purge(Purge::Path(path.into()))] {
        log.apply(Moment::default(), &entry, &mut Vec::new());
    }
    // Only its JSON can make a query outside its crate: the node, its version and the length of the lease.
    let query = serde_json::from_value(serde_json::json!([ME, 0, lease])).unwrap();
    let Some(Answer::Lease(Some(history))) = log.query(&query, true) else { panic!("no history") };
    state.store.purge(&history);
}

#[test]
fn the_plan_follows_from_freshness_lease_and_request() {
    let hit = || Planned::Ready(Source::Store);
    for (answered, asked, now, expected) in [
        (FRESH, "", 59, hit()),
        (FRESH, "", 60, Planned::Lead),
        (FRESH, "cache-control: no-cache", 1, Planned::Lead),
        (FRESH, "cache-control: max-age=10", 9, hit()),
        (FRESH, "cache-control: max-age=10", 11, Planned::Lead),
        (FRESH, "cache-control: min-fresh=30", 40, Planned::Lead),
        (FRESH, "cache-control: max-stale=30", 80, hit()),
        (FRESH, "cache-control: max-stale=30", 95, Planned::Alone),
        (FRESH, "cache-control: no-store", 60, Planned::Alone),
        (FRESH, "authorization: Bearer word", 60, Planned::Alone),
        (FRESH, WITH_COOKIE, 60, Planned::Lead),
        ("cache-control: max-age=60, must-revalidate", "cache-control: max-stale=30", 80, Planned::Alone),
        ("cache-control: max-age=9999", "", LEASE_END - 1, hit()),
        ("cache-control: max-age=9999", "", LEASE_END, Planned::Alone),
        (REVALIDATING, "", 59, hit()),
        (REVALIDATING, "", 89, Planned::Refresh),
        (REVALIDATING, "", 90, Planned::Lead),
        (REVALIDATING, "cache-control: min-fresh=0", 70, Planned::Lead),
        (REVALIDATING, "authorization: Bearer word", 70, Planned::Alone),
        (ON_ERROR, "", 70, Planned::Lead),
        (VARYING, "", 1, hit()),
        (VARYING, "accept-language: de", 1, Planned::Lead),
    ] {
        let case = format!("{answered:?}, asked with {asked:?} at {now} s");
        let mut state = edge_with("", answered);
        assert_eq!(planned(&mut state, asked, now), expected, "{case}");
        let is_hit = state.hit(KEY, &Method::GET, &fields(asked), at(now)).is_some();
        assert_eq!(is_hit, expected == hit(), "{case}");
    }
}

#[test]
fn only_equal_requests_wait_for_a_flight() {
    for (answered, leader, follower, expected) in [
        (FRESH, "", "", Planned::Wait),
        (FRESH, "", "accept-language: de", Planned::Wait),
        (FRESH, "", "authorization: Bearer word", Planned::Alone),
        (VARYING, "accept-language: de", "accept-language: DE", Planned::Wait),
        (VARYING, "accept-language: de", "accept-language: fr", Planned::Lead),
        (REVALIDATING, "", "", Planned::Ready(Source::Stale)),
        (REVALIDATING, "", "cache-control: no-cache", Planned::Wait),
    ] {
        let mut state = edge_with("", answered);
        let _flight = take_off(&mut state, leader, 70);
        assert_eq!(
            planned(&mut state, follower, 70),
            expected,
            "{answered:?}: {follower:?} after {leader:?}"
        );
    }
}

#[test]
fn no_request_waits_for_a_flight_that_has_died_or_is_invalidated() {
    let mut state = empty_edge();
    drop(take_off(&mut state, "", 0));
    assert_eq!(planned(&mut state, "", 0), Planned::Lead);

    let _flight = take_off(&mut state, "", 0);
    state.invalidate(&[KEY.into()]);
    assert_eq!(planned(&mut state, "", 0), Planned::Lead);
}

#[test]
fn two_nodes_that_take_each_other_for_the_owner_do_not_wait_for_each_other() {
    let mut state = empty_edge();
    state.owners = vec![NodeId(1)];
    assert_eq!(miss(&mut state, "").owner, Some(NodeId(1)));
    let _flight = take_off(&mut state, "", 0);
    assert!(matches!(plan(&mut state, "", Asker::Peer, 0), Plan::Lead { miss, .. } if miss.owner.is_none()));
}

#[test]
fn a_response_that_cannot_be_shared_lets_requests_pass_for_a_while() {
    let hit = || Planned::Ready(Source::Store);
    let pass = PASS.as_secs();
    // The first request gets a response that cannot be stored.
    for (was_stored, first, second, now, expected) in [
        (false, "", "", pass - 1, Planned::Alone),
        (false, "", WITH_COOKIE, pass - 1, Planned::Alone),
        (false, "", "", pass, Planned::Lead),
        (false, WITH_COOKIE, WITH_COOKIE, pass - 1, Planned::Alone),
        (false, WITH_COOKIE, WITH_COOKIE, pass, Planned::Lead),
        (false, WITH_COOKIE, "", 0, Planned::Lead),
        (true, "", "", 0, Planned::Alone),
        (true, WITH_COOKIE, "", 0, hit()),
    ] {
        let mut state = if was_stored { edge_with("", FRESH) } else { empty_edge() };
        fill(&mut state, first, None);
        assert_eq!(planned(&mut state, second, now), expected, "{second:?} at {now} s after {first:?}");
    }
}

#[test]
fn a_response_that_can_be_shared_ends_the_passing() {
    let mut state = empty_edge();
    fill(&mut state, "", None);
    fill(&mut state, "", Some("cache-control: max-age=1"));
    assert_eq!(planned(&mut state, "", 2), Planned::Lead);
    assert_eq!(planned(&mut state, WITH_COOKIE, 2), Planned::Lead);
}

#[test]
fn a_response_is_not_kept_if_its_url_was_purged_or_invalidated_on_its_way() {
    type Event = fn(&mut State);
    let cases: [(&str, Event, bool); 4] = [
        ("its purge", |state| purge(state, KEY), false),
        ("another purge", |state| purge(state, "/other"), true),
        ("its invalidation", |state| state.invalidate(&[KEY.into()]), false),
        ("another invalidation", |state| state.invalidate(&["/other".into()]), true),
    ];
    for (name, event, is_kept) in cases {
        let mut state = empty_edge();
        let miss = miss(&mut state, "");
        event(&mut state);
        state.keep(&miss, Some(&response("", FRESH, 0)), at(0));
        assert_eq!(state.store.peek(KEY).is_some(), is_kept, "after {name}");
    }
}

#[test]
fn a_response_replaces_its_own_variant_and_the_oldest_variant_leaves() {
    let language = |number: usize| format!("accept-language: l{number}");
    let mut state = edge_with(&language(0), VARYING);
    fill(&mut state, &language(1), Some(VARYING));
    fill(&mut state, &language(1), Some(VARYING));
    assert_eq!(state.store.peek(KEY).unwrap().responses.len(), 2);
    for number in 2..=VARIANTS_MAX {
        fill(&mut state, &language(number), Some(VARYING));
    }
    assert_eq!(planned(&mut state, &language(0), 0), Planned::Lead);
    assert_eq!(planned(&mut state, &language(1), 0), Planned::Ready(Source::Store));
}

#[test]
fn a_stale_response_may_be_used_for_as_long_as_the_origin_says() {
    let both = "max-age=60, stale-while-revalidate=10, stale-if-error=30";
    for (directives, age_on_arrival, now, is_allowed_while_revalidating, is_allowed_on_error) in [
        (both, 0, 69, true, true),
        (both, 0, 70, false, true),
        (both, 0, 89, false, true),
        (both, 0, 90, false, false),
        (both, 50, 20, false, true),
        ("max-age=60", 0, 1, false, false),
        (&format!("{both}, must-revalidate"), 0, 61, false, false),
        (&format!("{both}, proxy-revalidate"), 0, 61, false, false),
        (&format!("{both}, no-cache"), 0, 1, false, false),
        (&format!("{both}, private"), 0, 61, false, false),
    ] {
        let stored = response("", &format!("cache-control: {directives}"), age_on_arrival);
        let expected = Staleness { is_allowed_while_revalidating, is_allowed_on_error };
        assert_eq!(stored.staleness(at(now)), expected, "{directives} at {now} s");
    }
}

#[test]
fn a_stale_response_replaces_an_error_only_with_a_lease_and_without_a_purge() {
    for (now, lease_end, purged, is_served) in [
        (70, LEASE_END, "/other", true),
        (90, LEASE_END, "/other", false),
        (70, 70, "/other", false),
        (70, LEASE_END, KEY, false),
    ] {
        let mut state = edge_with("", ON_ERROR);
        let miss = miss(&mut state, "");
        state.lease_end = at(lease_end);
        purge(&mut state, purged);
        let stale = state.stale_on_error(&miss, at(now));
        assert_eq!(
            stale.is_some(),
            is_served,
            "at {now} s, with a lease until {lease_end} s, {purged} purged"
        );
    }
}

#[test]
fn an_edge_whose_policy_has_failed_has_no_lease() {
    let mut state = State::new(ME, Store::new(1 << 20), Status::default());
    state.lease_end = Duration::MAX;
    state.store.insert(KEY, Variants::default(), false);
    state.change_store::<()>(|_| panic!("the policy has a bug"));
    assert!(!state.is_leased(Duration::ZERO) && state.store.peek(KEY).is_none());
}
