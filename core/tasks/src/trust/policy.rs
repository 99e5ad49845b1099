//! The policies: they decide which workers to ask and when to accept an answer, and judge the workers by it.

use seedbed_contract::Dice;
use serde::{Deserialize, Serialize};

use super::answer::{Comparator, Group, TaskAnswer};
use super::book::{Identity, Rates, Standing, TrustBook};
use super::fixed::Fixed;
use super::parameters::{Parameters, Validation};
use super::votes::{AcceptedAnswer, Seat, Votes};

/// With fewer confirmed answers in a row than this, BOINC replicates every job of a host.
const STREAK_TRUSTED: u32 = 10;
/// The maximum odds of an answer, in billionths, so that products of odds stay below 2^128.
const ODDS_MAX: u128 = 1_000_000_000_000_000_000;
const UNIT: u128 = Fixed::ONE.0 as u128;

/// A validation policy, with its parameters in fixed point.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Policy {
    validation: Validation,
    overlap: u32,
    matches: u32,
    quorum: u32,
    threshold: Fixed,
    confidence: Fixed,
    prior: Fixed,
    spot_checks: Fixed,
    blacklist: bool,
    weight: Fixed,
    audits: Fixed,
    rates: Rates,
    trust: Fixed,
    quota: u32,
    copies: u32,
}

/// The decision about a task.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Verdict {
    /// Accept this answer.
    Accept(AcceptedAnswer),
    /// Ask this number of further workers, besides those that have the task. 0 means to wait for them. If no
    /// worker has had the task, these are the first copies.
    Ask(u32),
    /// Give up: no answer will be accepted.
    Fail(Reason),
}

/// The reason why no answer will be accepted.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum Reason {
    /// All workers have answered, but no answer has enough support.
    #[error("the answers differ too much")]
    Divided,
    /// All workers have answered, but only with empty answers.
    #[error("no worker gave an answer")]
    Silent,
    /// The task went to the maximum number of workers.
    #[error("the task went to the maximum number of workers")]
    Exhausted,
}

/// The work of a worker that the hub chose for a task.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Draw {
    /// The task. The worker has a seat in the votes now.
    Work,
    /// A job whose answer the hub knows; the worker cannot tell it from the task. The task still needs a
    /// worker.
    SpotCheck,
    /// Nothing. The votes are unchanged.
    Refused(DrawRefusal),
}

/// The reason why a worker gets nothing.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum DrawRefusal {
    /// The worker is blacklisted.
    #[error("the worker is blacklisted")]
    Blacklisted,
    /// The worker has or had this task.
    #[error("the worker has had this task")]
    Seated,
    /// The worker has used up its jobs of the day.
    #[error("the worker has used up its quota of the day")]
    Quota,
    /// The task went to the maximum number of workers, or is decided.
    #[error("the task needs no more workers")]
    Closed,
    /// The hub already remembers the maximum number of workers.
    #[error("the hub remembers no more workers")]
    Full,
}

/// The judgement of a worker's answer, once a task is decided.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Judgement {
    /// The answer agrees with the accepted one, and so do others.
    Confirmed,
    /// The answer is the accepted one, but no other worker gave it. It counts as valid, but is not evidence
    /// for the worker.
    Unconfirmed,
    /// The answer differs from the accepted one, or is empty.
    Refuted,
}

/// The votes of workers that are not blacklisted.
struct VoteCounts {
    /// The groups of equal answers, the largest first.
    groups: Vec<Group>,
    /// The number of workers that have the task.
    out: u32,
    /// The number of answers, including empty ones.
    answered: u32,
    /// The number of answers that are not empty.
    useful: u32,
}

impl Policy {
    /// The policy that the parameters define.
    #[must_use]
    pub fn new(parameters: &Parameters) -> Self {
        let share = |share: seedbed_contract::settings::Probability| Fixed::of(share.value());
        let Parameters { overlap, matches, quorum, quota, copies, blacklist, .. } = *parameters;
        Self {
            validation: parameters.validation,
            overlap,
            matches,
            quorum,
            threshold: share(parameters.threshold),
            confidence: share(parameters.confidence),
            prior: share(parameters.prior),
            spot_checks: share(parameters.spot_checks),
            blacklist,
            weight: Fixed::of(parameters.weight),
            audits: share(parameters.audits),
            rates: Rates {
                lowest: Fixed::of(parameters.lowest),
                highest: Fixed::of(parameters.highest.max(parameters.lowest)),
                gain: Fixed::of(parameters.gain),
                loss: Fixed::of(parameters.loss),
                memory: share(parameters.memory),
                identities: parameters.identities as usize,
            },
            trust: Fixed::of(parameters.trust),
            quota,
            copies,
        }
    }

    /// An empty book for this policy.
    #[must_use]
    pub fn book(&self) -> TrustBook {
        TrustBook::new(self.newcomer())
    }

    /// Applies this policy's record of new workers and its bounds to the book of an earlier policy.
    pub(crate) fn take_over(&self, book: &mut TrustBook) {
        book.change_rules(self.newcomer(), &self.rates);
    }

    fn newcomer(&self) -> Standing {
        let trust = self.trust.clamp(self.rates.lowest, self.rates.highest);
        Standing::newcomer(trust, self.quota.max(1))
    }

    /// Sets the initial trust in a worker, within the bounds. Returns false if the book is full.
    pub fn introduce(&self, book: &mut TrustBook, who: Identity, trust: Fixed) -> bool {
        let standing = book.enter(who, &self.rates);
        standing.map(|standing| standing.trust = trust.clamp(self.rates.lowest, self.rates.highest)).is_some()
    }

    /// The policy's confidence in a worker, from 0 to 1: for choosing among workers, and for charts.
    #[must_use]
    pub fn rating(&self, standing: &Standing) -> Fixed {
        if standing.blacklisted {
            return Fixed::ZERO;
        }
        match self.validation {
            Validation::BoincAdaptive if standing.streak < STREAK_TRUSTED => Fixed::ZERO,
            Validation::BoincAdaptive => Fixed::ONE.minus(Fixed(Fixed::ONE.0 / u64::from(standing.streak))),
            Validation::Credibility => self.credibility(standing),
            Validation::BetaReputation => standing.reputation(),
            Validation::None | Validation::Districloud | Validation::MFirst | Validation::Quorum => {
                standing.trust.per(self.rates.highest).min(Fixed::ONE)
            }
        }
    }

    /// Gives a worker a seat at a task, a spot-check, or nothing. `day` is the number of the day for the
    /// daily quota.
    pub fn draw(
        &self,
        book: &mut TrustBook,
        votes: &mut Votes,
        who: Identity,
        day: u64,
        dice: &mut Dice<'_>,
    ) -> Draw {
        if votes.seats.contains(who) {
            return Draw::Refused(DrawRefusal::Seated);
        }
        if votes.accepted.is_some() || votes.seats.len() >= self.copies as usize {
            return Draw::Refused(DrawRefusal::Closed);
        }
        let Some(standing) = book.enter(who, &self.rates) else { return Draw::Refused(DrawRefusal::Full) };
        if standing.blacklisted {
            return Draw::Refused(DrawRefusal::Blacklisted);
        }
        match self.validation {
            Validation::Credibility if happens(dice, self.spot_checks) => return Draw::SpotCheck,
            Validation::BoincAdaptive => {
                if !standing.spend(day) {
                    return Draw::Refused(DrawRefusal::Quota);
                }
                // Also applies when a second host takes over the only copy from one that failed to return it.
                if votes.need.is_none_or(|need| need == 1) {
                    let alone = standing.streak >= STREAK_TRUSTED && !dice.chance(1, standing.streak.into());
                    votes.need = Some(if alone { 1 } else { self.wanted(votes, self.quorum) });
                }
            }
            Validation::BetaReputation if votes.need.is_none() => {
                votes.need = Some(if happens(dice, self.audits) { 2.min(self.copies) } else { 1 });
            }
            _ => {}
        }
        votes.seats.insert(who, Seat::Asked);
        Draw::Work
    }

    /// Whether this policy uses the results of spot-checks. If so, a hub may also give spot-checks without a
    /// task: to idle workers, or to those who voted on a task for which no other worker is left. These checks
    /// either make them credible enough, or expose them.
    #[must_use]
    pub(crate) fn learns_from_checks(&self) -> bool {
        self.validation == Validation::Credibility
    }

    /// Records the result of a spot-check.
    ///
    /// If the policy has a blacklist and the answer was wrong, the verdicts of all undecided tasks may
    /// change: the worker's votes no longer count, and it is excluded for ever.
    pub fn check(&self, book: &mut TrustBook, who: Identity, right: bool) {
        let Some(standing) = book.change(who).filter(|standing| !standing.blacklisted) else { return };
        if right {
            standing.passed = standing.passed.saturating_add(1);
            standing.confirmed(&self.rates);
        } else {
            standing.passed = 0;
            standing.blacklisted |= self.blacklist;
            standing.refuted(&self.rates);
        }
    }

    /// Records that a worker failed, or had the task for too long. Has no effect if it does not have the
    /// task.
    pub fn lapse(&self, book: &mut TrustBook, votes: &mut Votes, who: Identity) {
        if let Some(seat @ Seat::Asked) = votes.seats.get_mut(who) {
            *seat = Seat::Lapsed;
            if let Some(standing) = book.change(who) {
                standing.lapsed(&self.rates);
            }
        }
    }

    /// The verdict on a task. It no longer changes once an answer is accepted.
    ///
    /// `none`, `m-first`, `boinc-adaptive`, `credibility` and `beta-reputation` accept an answer as soon as
    /// it has enough support, so the order of answers can matter. `districloud` waits for all answers, and
    /// with a fixed overlap only one answer can have a majority: the results of `districloud` and `quorum` do
    /// not depend on the order.
    #[must_use]
    pub fn verdict(&self, book: &TrustBook, votes: &Votes, comparator: &Comparator) -> Verdict {
        if let Some(accepted) = votes.accepted {
            return Verdict::Accept(accepted);
        }
        let tally = VoteCounts::of(book, votes, comparator);
        match self.validation {
            Validation::None => match tally.groups.first() {
                Some(group) => accept(group, share(size(group).into(), tally.useful.into())),
                None => self.ask(votes, &tally, 1),
            },
            Validation::MFirst => self.most_votes(votes, &tally, self.matches, self.matches),
            Validation::BoincAdaptive => {
                let need = votes.need.unwrap_or(1);
                self.most_votes(votes, &tally, need, need / 2 + 1)
            }
            Validation::Quorum => self.majority(votes, &tally),
            Validation::Districloud => self.trusted(book, votes, &tally),
            Validation::Credibility => self.credible(book, votes, &tally),
            Validation::BetaReputation => self.reputed(book, votes, &tally),
        }
    }

    /// Whether the workers that have the task cannot decide it, whatever they answer.
    pub(crate) fn needs_further_worker(
        &self,
        book: &TrustBook,
        votes: &Votes,
        comparator: &Comparator,
    ) -> bool {
        if self.validation == Validation::Quorum {
            // It asks the whole overlap, but a majority of that is enough.
            let tally = VoteCounts::of(book, votes, comparator);
            return tally.groups.first().map_or(0, size) + tally.out <= self.wanted(votes, self.overlap) / 2;
        }
        matches!(self.verdict(book, votes, comparator), Verdict::Ask(1..))
    }

    /// Accepts a worker's answer, and judges all workers that have answered so far. Later calls judge those
    /// that have answered since; each worker is judged once. Returns the judgements, in ascending order of
    /// workers; none if that worker has not answered.
    ///
    /// An accepted answer stays accepted: only the first call uses `accepted`.
    pub fn settle(
        &self,
        book: &mut TrustBook,
        votes: &mut Votes,
        accepted: AcceptedAnswer,
        comparator: &Comparator,
    ) -> Vec<(Identity, Judgement)> {
        let accepted = votes.accepted.unwrap_or(accepted);
        let right = votes.answer(accepted.answer).filter(|right| **right != TaskAnswer::Nothing);
        let Some(right) = right.cloned() else { return Vec::new() };
        votes.accepted = Some(accepted);
        let agrees = |seat: &Seat| match seat {
            Seat::Answered { answer, .. } => comparator.agree(&right, answer),
            Seat::Asked | Seat::Lapsed => false,
        };
        let agreeing =
            votes.seats().filter(|(who, seat)| agrees(seat) && !book.standing(*who).blacklisted).count();
        // DistriCloud also rewards a worker that ran a task alone.
        let confirmed = agreeing > 1 || self.validation == Validation::Districloud;
        let mut judgements = Vec::new();
        for (who, seat) in votes.seats.iter_mut() {
            let agrees = agrees(seat);
            let Seat::Answered { judged: judged @ false, .. } = seat else { continue };
            *judged = true;
            let judgement = match agrees {
                true if confirmed => Judgement::Confirmed,
                true => Judgement::Unconfirmed,
                false => Judgement::Refuted,
            };
            judgements.push((who, judgement));
            let Some(standing) = book.change(who) else { continue };
            match judgement {
                Judgement::Confirmed => standing.confirmed(&self.rates),
                Judgement::Unconfirmed => standing.accepted(),
                Judgement::Refuted => standing.refuted(&self.rates),
            }
        }
        judgements
    }

    /// The number of workers that a task asks for, within bounds.
    fn wanted(&self, votes: &Votes, default: u32) -> u32 {
        votes.overlap.unwrap_or(default).clamp(1, self.copies.max(1))
    }

    /// Asks for as many workers as are needed for `missing` more answers, within the maximum.
    fn ask(&self, votes: &Votes, tally: &VoteCounts, missing: u32) -> Verdict {
        self.ask_beside(votes, tally.out, missing)
    }

    /// The same while `pending` workers have the task.
    pub(crate) fn ask_beside(&self, votes: &Votes, pending: u32, missing: u32) -> Verdict {
        let room = self.copies.saturating_sub(u32::try_from(votes.seats.len()).unwrap_or(u32::MAX));
        match missing.saturating_sub(pending).min(room) {
            0 if pending == 0 => Verdict::Fail(Reason::Exhausted),
            more => Verdict::Ask(more),
        }
    }

    /// Accepts the commonest of at least `need` answers, if at least `matches` workers gave it. A tie
    /// asks for one more.
    fn most_votes(&self, votes: &Votes, tally: &VoteCounts, need: u32, matches: u32) -> Verdict {
        let most = tally.groups.first().map_or(0, size);
        match tally.leader() {
            Some(group) if tally.useful >= need && most >= matches => {
                accept(group, share(most.into(), tally.useful.into()))
            }
            _ => {
                let missing = need.saturating_sub(tally.useful).max(matches.saturating_sub(most)).max(1);
                self.ask(votes, tally, missing)
            }
        }
    }

    /// Accepts the answer of more than half of the overlap.
    fn majority(&self, votes: &Votes, tally: &VoteCounts) -> Verdict {
        let wanted = self.wanted(votes, self.overlap);
        // Late answers of replaced workers can exceed the overlap.
        let all = wanted.max(tally.useful);
        match tally.leader() {
            Some(group) if size(group) > all / 2 => {
                accept(group, share(size(group).into(), tally.useful.into()))
            }
            _ if tally.useful >= wanted => Verdict::Fail(Reason::Divided),
            _ => self.ask(votes, tally, wanted - tally.useful),
        }
    }

    /// DistriCloud's rule: once all answers have arrived, W_max / sum of W >= threshold. Empty answers count
    /// as answers, but have no weight.
    fn trusted(&self, book: &TrustBook, votes: &Votes, tally: &VoteCounts) -> Verdict {
        let wanted = self.wanted(votes, self.overlap);
        if tally.answered < wanted {
            return self.ask(votes, tally, wanted - tally.answered);
        }
        if tally.out > 0 {
            return Verdict::Ask(0);
        }
        match tally.heaviest(|who| book.standing(who).trust) {
            None => Verdict::Fail(Reason::Silent),
            Some((group, weight, all)) if all > 0 && self.suffices(weight, all) => {
                accept(group, share(weight, all))
            }
            Some(_) => Verdict::Fail(Reason::Divided),
        }
    }

    /// Sarmenta's rule: P(group a is right) = O_a / (1 + sum of O). O is the product of the odds of its
    /// workers, c / (1 - c) for a credibility of c. This is his formula with both sides divided by the
    /// product of all P(bad).
    fn credible(&self, book: &TrustBook, votes: &Votes, tally: &VoteCounts) -> Verdict {
        let odds = |group: &Group| {
            let each = group.members.iter().map(|who| odds(self.credibility(book.standing(*who))));
            each.fold(UNIT, |all, one| (all * one / UNIT).min(ODDS_MAX))
        };
        let all: Vec<u128> = tally.groups.iter().map(odds).collect();
        let sum = UNIT + all.iter().sum::<u128>();
        let best = tally.groups.iter().zip(&all).rev().max_by_key(|(_, odds)| **odds);
        match best.map(|(group, odds)| (group, share(*odds, sum))) {
            Some((group, right)) if right >= self.confidence => accept(group, right),
            _ => self.ask(votes, tally, 1),
        }
    }

    /// Accepts the answer whose workers have enough reputation, in total and as a share of all.
    fn reputed(&self, book: &TrustBook, votes: &Votes, tally: &VoteCounts) -> Verdict {
        let need = votes.need.unwrap_or(1);
        match tally.heaviest(|who| book.standing(who).reputation()) {
            Some((group, weight, all))
                if tally.useful >= need && weight >= self.weight.0.into() && self.suffices(weight, all) =>
            {
                accept(group, share(weight, all))
            }
            _ => self.ask(votes, tally, need.saturating_sub(tally.useful).max(1)),
        }
    }

    /// Whether a weight is at least the share `threshold` of all, exact to a billionth.
    fn suffices(&self, weight: u128, all: u128) -> bool {
        weight * UNIT >= all * u128::from(self.threshold.0)
    }

    /// The probability that a worker's answer is right, given its passed spot-checks.
    fn credibility(&self, standing: &Standing) -> Fixed {
        /// 1 / e.
        const PER_E: Fixed = Fixed(367_879_441);
        let honest = Fixed::ONE.minus(self.prior);
        let doubt = match (standing.passed, self.blacklist) {
            (0, _) => return honest,
            (passed, true) => Fixed(self.prior.per(honest).times(PER_E).0 / u64::from(passed)),
            (passed, false) => Fixed(self.prior.0 / u64::from(passed)),
        };
        // A passed check never lowers the credibility, as the bound would if most workers were saboteurs.
        Fixed::ONE.minus(doubt).max(honest)
    }
}

impl VoteCounts {
    fn of(book: &TrustBook, votes: &Votes, comparator: &Comparator) -> Self {
        let (mut out, mut answered) = (0, 0);
        let mut answers = Vec::new();
        for (who, seat) in votes.seats().filter(|(who, _)| !book.standing(*who).blacklisted) {
            match seat {
                Seat::Asked => out += 1,
                Seat::Lapsed => {}
                Seat::Answered { answer, .. } => {
                    answered += 1;
                    answers.push((who, answer));
                }
            }
        }
        let groups = comparator.groups(&answers);
        let useful = groups.iter().map(size).sum();
        Self { groups, out, answered, useful }
    }

    /// The group with the greatest weight (of equals, the larger one), its weight, and the total weight.
    fn heaviest(&self, weight: impl Fn(Identity) -> Fixed) -> Option<(&Group, u128, u128)> {
        let weigh = |group: &Group| group.members.iter().map(|who| u128::from(weight(*who).0)).sum::<u128>();
        let weighed: Vec<_> = self.groups.iter().map(|group| (group, weigh(group))).collect();
        let all = weighed.iter().map(|(_, weight)| weight).sum();
        let (group, weight) = weighed.into_iter().rev().max_by_key(|(_, weight)| *weight)?;
        Some((group, weight, all))
    }

    /// The largest group; none if two groups are equally large.
    fn leader(&self) -> Option<&Group> {
        match &self.groups[..] {
            [first, second, ..] if size(first) == size(second) => None,
            groups => groups.first(),
        }
    }
}

fn size(group: &Group) -> u32 {
    u32::try_from(group.members.len()).unwrap_or(u32::MAX)
}

const fn accept(group: &Group, confidence: Fixed) -> Verdict {
    Verdict::Accept(AcceptedAnswer { answer: group.centre, confidence })
}

fn share(part: u128, of: u128) -> Fixed {
    Fixed(u64::try_from(part * UNIT / of.max(1)).unwrap_or(u64::MAX))
}

fn odds(credibility: Fixed) -> u128 {
    let doubt = u128::from(Fixed::ONE.minus(credibility).0);
    (u128::from(credibility.0) * UNIT).checked_div(doubt).map_or(ODDS_MAX, |odds| odds.min(ODDS_MAX))
}

fn happens(dice: &mut Dice<'_>, probability: Fixed) -> bool {
    dice.chance(probability.0, Fixed::ONE.0)
}
