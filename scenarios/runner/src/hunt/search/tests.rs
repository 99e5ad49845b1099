//! The rules by which the search draws its runs.

use seedbed_contract::FaultKind;
use seedbed_sim::fault::Selector;

use super::*;
use crate::hunt::Line;
use crate::hunt::novelty::Danger;
use crate::scenario::{DiskLoss, What};
use crate::testing::Command::{Take, Write};
use crate::testing::{CHECK, target};

const DRAWS: u64 = 2000;
const MOMENT: Duration = Duration::from_millis(300);
const SIGHTING: Sighting = Sighting { feature: 7, at: MOMENT, node: NodeId(1), danger: None };

/// The share of seeded draws for which `holds` is true, in percent.
fn percent(mut holds: impl FnMut(&mut Dice<'_>) -> bool) -> u64 {
    let keys = Keys::from_seed(1);
    let count = (0..DRAWS).filter(|nth| holds(&mut Dice::new(&keys, NodeId(0), Life(0), *nth))).count();
    count as u64 * 100 / DRAWS
}

#[track_caller]
fn assert_about(percent: u64, expected: u64) {
    assert!(percent.abs_diff(expected) <= 3, "{percent} %, but expected about {expected} %");
}

fn moment(case: &Case, seen: u64) -> Moment {
    Moment { case: Arc::new(case.clone()), sighting: SIGHTING, seen, tried: 0, tried_before: 0 }
}

fn pause(at: Duration) -> Line {
    Line::Fault(What::Pause { target: Selector::Index(2).into() }.into(), at, None)
}

fn is_branch(case: &Case) -> bool {
    case.lines.iter().any(|line| line.is_draw() && line.at() > MOMENT)
}

#[test]
fn three_quarters_of_the_runs_are_branches_once_there_is_a_moment() {
    let target = target(&[], &[], "");
    let mut search = Search::new(&target, 0);
    assert_eq!(percent(|dice| is_branch(&search.draw(dice))), 0);
    search.rare.all.push(moment(&target.case, 1));
    assert_about(percent(|dice| is_branch(&search.draw(dice))), 75);
}

#[test]
fn a_run_with_too_many_lines_has_no_branches() {
    let target = target(&[], &[], "");
    let (mut search, mut coverage, keys) = (Search::new(&target, 0), Coverage::new(3, 0), Keys::from_seed(0));
    coverage.features.push(SIGHTING);
    for (lines, moments) in [(LINES_MAX, 0), (LINES_MAX - 1, 1)] {
        let case = Arc::new(target.case.with(vec![pause(MOMENT); lines]));
        search.learn(&case, &coverage, &mut Dice::new(&keys, NodeId(0), Life(0), 0));
        assert_eq!(search.rare.all.len(), moments);
    }
}

#[test]
fn a_rare_moment_mostly_wins_and_a_common_one_has_a_chance() {
    let case = target(&[], &[], "").case;
    let mut moments = Moments { all: vec![moment(&case, 100), moment(&case, 1)], ..Moments::default() };
    assert_about(percent(|dice| moments.choose(dice, |it| it.seen).unwrap().seen == 1), 85);
}

#[test]
fn about_a_quarter_of_the_fresh_runs_are_halved_up_to_three_times() {
    let target = target(&[], &[], "");
    let search = Search::new(&target, 0);
    // The whole length: 1/16 + 15/16 * 3/4. Each other one: 15/16 * 1/12.
    for (length_ms, expected) in [(1000, 76), (500, 8), (250, 8), (125, 8)] {
        assert_about(percent(|dice| search.fresh(dice).duration.as_millis() == length_ms), expected);
    }
}

#[test]
fn a_run_that_heals_keeps_its_length() {
    let search = Search::new(&target(&[], &[], "run.heal = \"1s\""), 0);
    assert_eq!(percent(|dice| search.fresh(dice).duration.as_millis() == 1000), 100);
}

#[test]
fn a_run_has_only_the_kinds_that_the_file_names_or_the_protocol_claims() {
    let drawn = |more: &str| {
        let target = target(&[], &[], &format!("run.heal = '1s'\n{more}"));
        let (mut search, mut kinds) = (Search::new(&target, 0), std::collections::BTreeSet::new());
        for kind in [RiskKind::FurtherWrite, RiskKind::Unsynced] {
            let sighting =
                Sighting { danger: Some(Danger { kind, step: 1, effects: 1, reached: 0 }), ..SIGHTING };
            search.dangers.all.push(Moment { sighting, ..moment(&target.case, 1) });
        }
        percent(|dice| {
            kinds.extend(search.draw(dice).kinds());
            true
        });
        Vec::from_iter(kinds)
    };
    assert_eq!(drawn(""), FaultKind::USUAL);
    assert_eq!(drawn("hunt.faults = ['pause']"), [FaultKind::Pause]);
    let more = [FaultKind::LostDisk, FaultKind::MinorityDown];
    assert_eq!(drawn("hunt.faults = ['claimed', 'lost-disk', 'minority-down']"), FaultKind::usual_and(&more));
}

#[test]
fn one_run_loses_the_disk_of_one_node_only() {
    let search = Search::new(&target(&[], &[], "hunt.faults = ['lost-disk']"), 0);
    let victims = |case: Case| {
        let victim = |line: &Line| match line {
            Line::Fault(what, ..) if let What::Crash { target, disk: DiskLoss::Everything } = &**what => {
                Some(target.value.clone())
            }
            _ => None,
        };
        let mut victims: Vec<_> = case.lines.iter().filter_map(victim).collect();
        victims.dedup();
        victims.len()
    };
    assert!(percent(|dice| victims(search.fresh(dice)) == 1) > 50);
    assert_eq!(percent(|dice| victims(search.fresh(dice)) <= 1), 100);
}

#[test]
fn a_branch_changes_nothing_up_to_its_moment() {
    let mut case = target(&[], &[(100, 0, Take(1))], "").seed(5);
    case.lines.push(pause(MOMENT));
    let past = |case: Case| case.only(|line| line.at() <= MOMENT).lines;
    assert_eq!(percent(|dice| past(branch(dice, &case, &SIGHTING, &[])) == case.lines), 100);
}

#[test]
fn a_branch_keeps_later_commands_drops_later_draws_and_keeps_later_faults_half_of_the_time() {
    let later = Duration::from_millis(900);
    let mut case = target(&[], &[(900, 0, Take(1))], "").case;
    case.lines.extend([Line::draw(later, 5, false), pause(later)]);
    let kept =
        |index: usize| percent(|dice| branch(dice, &case, &SIGHTING, &[]).lines.contains(&case.lines[index]));
    assert_eq!((kept(0), kept(1)), (100, 0));
    assert_about(kept(2), 50);
}

#[test]
fn a_feature_keeps_its_earliest_moment_and_counts_all_runs() {
    let target = target(&[], &[], "");
    let (mut search, keys) = (Search::new(&target, 0), Keys::from_seed(0));
    for (at_ms, node) in [(20, 0), (10, 1), (30, 2)] {
        let mut coverage = Coverage::new(3, 0);
        coverage.features.push(Sighting { at: Duration::from_millis(at_ms), node: NodeId(node), ..SIGHTING });
        search.learn(&Arc::new(target.case.clone()), &coverage, &mut Dice::new(&keys, NodeId(0), Life(0), 0));
    }
    let [moment] = &search.rare.all[..] else { panic!("{:?}", search.rare) };
    assert_eq!((moment.sighting.at.as_millis(), moment.sighting.node, moment.seen), (10, NodeId(1), 3));
}

#[test]
fn a_search_finds_a_failure_that_needs_a_crash_and_its_seed_repeats_it() {
    let target = target(&[1], &[(1, 0, Write(1))], "");
    assert_eq!(target.case.failure(), None);
    let found = |seed| {
        let mut search = Search::new(&target, seed);
        while search.advance(64) {}
        let [finding] = &search.findings[..] else { panic!("{:?}", search.findings) };
        assert_eq!(finding.failure.check, CHECK);
        assert_eq!(finding.case.failure().as_ref(), Some(&finding.failure));
        assert!(target.changes(&finding.case).is_empty(), "a run with the file's settings shows it, too");
        (finding.run, finding.count, finding.case.lines.clone())
    };
    assert_eq!(found(1), found(1));
    assert_ne!(found(1), found(2));
}
