//! Node policies: the choice of a worker for a task.
//!
//! Sources: the thesis "Components for a Decentralized Cloud" (Dragos) for `districloud`; Nomad's bin-packing
//! score for `best-fit` and `spread`; Dask's worker objective for `locality`; Mitzenmacher, "The power of two
//! choices in randomized load balancing" (2001), and Sparrow (2013) for `power-of-d`. Of equally good
//! workers, `choose` takes the one with the lowest identity. Under the policies that balance load, the hub draws one instead.

use seedbed_contract::choice;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Dice, Duration};

use smallvec::SmallVec;

use crate::hub::entry::Needs;
use crate::trust::{Fixed, Identity};

choice! {
    /// The choice of a worker for a task, among those that have room.
    pub enum NodePolicy {
        /// DistriCloud's rule: the worker whose free cores and memory fit the task most closely; of equals,
        /// the one with most trust.
        Districloud,
        /// The worker with the fewest copies.
        ShortestQueue,
        /// The worker with the smallest share of its cores in use.
        LeastLoaded,
        /// The least loaded of a few random workers.
        PowerOfD,
        /// Nomad's bin-packing: the worker that the task fills most.
        BestFit,
        /// The worker that stays emptiest with the task.
        Spread,
        /// Dask's rule: the worker where the task can start first, given the work before it and the missing
        /// data.
        Locality,
        /// A random worker.
        Random,
        /// The next worker after the one that got the last task.
        RoundRobin,
    }
}

/// A worker that can take a task.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Candidate {
    /// The identity of the worker.
    pub who: Identity,
    /// The number of the worker's cores; at least one.
    pub cores: u32,
    /// The number of cores that neither a copy nor a task in the worker's queue needs.
    pub free_cores: u32,
    /// The number of cores that copies and waiting tasks need. Can exceed the worker's cores.
    pub taken_cores: u64,
    /// The amount of the worker's memory.
    pub ram: Bytes,
    /// The memory that neither a copy nor a task in the worker's queue needs.
    pub free_ram: Bytes,
    /// The number of the worker's copies and queued tasks.
    pub copies: u32,
    /// The trust in the worker, by DistriCloud's rule.
    pub trust: Fixed,
    /// The time until the worker's current and waiting work is done, if spread evenly over its cores.
    pub occupied: Duration,
    /// The time to transfer the task's data to the worker.
    pub transfer: Duration,
    /// The time that the task's work takes on the worker.
    pub takes: Duration,
}

impl Candidate {
    /// The approximate time that a task waits at this worker: zero if it has enough free capacity.
    pub(in crate::hub) fn wait_time(&self, needs: &Needs) -> Duration {
        let has_room = self.free_cores >= needs.cores && self.free_ram >= needs.ram;
        if has_room { Duration::ZERO } else { self.occupied + Duration::from_nanos(1) }
    }
}

impl NodePolicy {
    /// The worker that gets the task; none if there is no candidate. `last` is the worker that got the
    /// previous task, and `choices` the number of workers that `power-of-d` draws.
    #[must_use]
    pub fn choose(
        self,
        needs: &Needs,
        candidates: &[Candidate],
        choices: u32,
        last: Option<Identity>,
        dice: &mut Dice<'_>,
    ) -> Option<Identity> {
        let best = |score: &dyn Fn(&Candidate) -> (u128, u64)| {
            candidates.iter().min_by_key(|candidate| (score(candidate), candidate.who)).map(|best| best.who)
        };
        // If no worker has free capacity, fit does not matter: the task goes to the one with the shortest wait.
        let fitting = |score: &dyn Fn(&Candidate) -> (u128, u64)| {
            let rated = candidates.iter().min_by_key(|it| (it.wait_time(needs), score(it), it.who));
            rated.map(|best| best.who)
        };
        match self {
            Self::Districloud => fitting(&|it| (fit_distance(needs, it), u64::MAX - it.trust.0)),
            Self::ShortestQueue => best(&|it| (it.copies.into(), 0)),
            Self::LeastLoaded => best(&|it| (load(it), 0)),
            Self::PowerOfD => {
                let drawn = (0..choices).filter_map(|_| draw_candidate(candidates, dice));
                drawn.min_by_key(|it| (load(it), it.who)).map(|it| it.who)
            }
            Self::BestFit => fitting(&|it| (emptiness_score(needs, it).into(), 0)),
            Self::Spread => fitting(&|it| (u128::from(u64::MAX - emptiness_score(needs, it)), 0)),
            Self::Locality => best(&|it| ((it.occupied + it.transfer).as_nanos().into(), 0)),
            Self::Random => draw_candidate(candidates, dice).map(|it| it.who),
            Self::RoundRobin => {
                let all = || candidates.iter().map(|it| it.who);
                all().filter(|who| Some(*who) > last).min().or_else(|| all().min())
            }
        }
    }

    /// Chooses a worker under a policy that balances load, like [`choose`](Self::choose), but breaks ties uniformly at random.
    pub(in crate::hub) fn choose_with_random_ties(
        self,
        candidates: &[Candidate],
        choices: u32,
        dice: &mut Dice<'_>,
    ) -> Option<Identity> {
        if self == Self::PowerOfD {
            return (0..choices)
                .filter_map(|_| draw_candidate(candidates, dice))
                .min_by_key(|it| load(it))
                .map(|it| it.who);
        }
        if let [only] = candidates {
            return Some(only.who);
        }
        let score = |it: &Candidate| if self == Self::ShortestQueue { it.copies.into() } else { load(it) };
        let best = candidates.iter().map(score).min()?;
        let mut ties: SmallVec<Identity, 16> =
            candidates.iter().filter(|it| score(it) == best).map(|it| it.who).collect();
        // A custom policy sees the workers in this order, and so can make the same choice.
        ties.sort_unstable();
        Some(ties[if ties.len() > 1 { dice.below(ties.len() as u64) as usize } else { 0 }])
    }
}

fn draw_candidate<'a>(candidates: &'a [Candidate], dice: &mut Dice<'_>) -> Option<&'a Candidate> {
    candidates.get(dice.below(candidates.len() as u64) as usize)
}

const BILLION: u128 = 1_000_000_000;
const GIB: u128 = 1 << 30;

/// DistriCloud's measure of fit in billionths, 0 for a perfect fit: |free - needed| / max(needed, 1) for the cores, plus the same for the
/// memory in GiB. Memory is compared in bytes, so that rounding errors are billionths.
fn fit_distance(needs: &Needs, it: &Candidate) -> u128 {
    let part = |free: u128, needed: u128, one: u128| free.abs_diff(needed) * BILLION / needed.max(one);
    part(it.free_cores.into(), needs.cores.into(), 1) + part(it.free_ram.0.into(), needs.ram.0.into(), GIB)
}

/// The share of the cores that are in use or waited for, in billionths.
fn load(it: &Candidate) -> u128 {
    share_in_use(it.taken_cores, it.cores)
}

pub(in crate::hub) fn share_in_use(taken_cores: u64, cores: u32) -> u128 {
    u128::from(taken_cores) * BILLION / u128::from(cores.max(1))
}

/// A worker's emptiness in billionths, between 2 and 20: 10^(free cores) + 10^(free memory), where both are the shares that stay free with
/// the task. Nomad's bin-packing score is 20 minus this, and its spreading score this minus 2.
fn emptiness_score(needs: &Needs, it: &Candidate) -> u64 {
    let left = |free: u64, needed: u64, all: u64| {
        let share =
            u128::from(free.saturating_sub(needed)) * u128::from(WHOLE_SHARE) / u128::from(all.max(1));
        pow10_of_share(share.min(WHOLE_SHARE.into()) as u64)
    };
    left(it.free_cores.into(), needs.cores.into(), it.cores.into())
        + left(it.free_ram.0, needs.ram.0, it.ram.0)
}

/// The number of bits of a share: a whole machine is 2^20.
const SHARE_BITS: usize = 20;
const WHOLE_SHARE: u64 = 1 << SHARE_BITS;

/// 10^(2^-1), 10^(2^-2), ... in billionths of billionths: each is the square root of the one before it.
const ROOTS_OF_TEN: [u128; SHARE_BITS] = {
    let mut roots = [0; SHARE_BITS];
    let (mut at, mut power) = (0, 10 * BILLION * BILLION);
    while at < SHARE_BITS {
        power = (power * BILLION * BILLION).isqrt();
        roots[at] = power;
        at += 1;
    }
    roots
};

/// 10 to the power of a share, in billionths. It uses integers, because decisions must be the same on every machine.
fn pow10_of_share(share: u64) -> u64 {
    if share >= WHOLE_SHARE {
        return (10 * BILLION) as u64;
    }
    let bits = ROOTS_OF_TEN.iter().enumerate().filter(|(at, _)| share >> (SHARE_BITS - 1 - at) & 1 == 1);
    (bits.fold(BILLION * BILLION, |power, (_, root)| power * root / (BILLION * BILLION)) / BILLION) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::{Keys, Life, NodeId};

    fn needs(cores: u32, gib: u64) -> Needs {
        Needs { cores, ram: Bytes(gib << 30), tags: Vec::new() }
    }

    /// A candidate with these cores and GiB of memory, each as `[free, total]`.
    fn worker(who: u64, cores: [u32; 2], gib: [u64; 2]) -> Candidate {
        Candidate {
            who: Identity(who),
            cores: cores[1],
            free_cores: cores[0],
            taken_cores: u64::from(cores[1] - cores[0]),
            ram: Bytes(gib[1] << 30),
            free_ram: Bytes(gib[0] << 30),
            copies: cores[1] - cores[0],
            trust: Fixed::ONE,
            occupied: Duration::ZERO,
            transfer: Duration::ZERO,
            takes: Duration::ZERO,
        }
    }

    /// Who gets tasks one after the other, if each leaves the list when it gets one.
    fn order(policy: NodePolicy, needs: &Needs, candidates: &[Candidate]) -> Vec<u64> {
        let (keys, mut left, mut order) = (Keys::from_seed(3), candidates.to_vec(), Vec::new());
        let mut dice = Dice::new(&keys, NodeId(0), Life(0), 0);
        while let Some(who) =
            policy.choose(needs, &left, 2, order.last().map(|who| Identity(*who)), &mut dice)
        {
            left.retain(|other| other.who != who);
            order.push(who.0);
        }
        order
    }

    #[test]
    fn each_policy_has_its_order() {
        let all = [
            worker(0, [2, 2], [2, 2]),
            worker(1, [4, 8], [2, 8]),
            worker(2, [4, 4], [8, 8]),
            worker(3, [3, 6], [3, 6]),
            worker(4, [2, 16], [2, 16]),
        ];
        let of = |policy| order(policy, &needs(2, 2), &all);
        // S: 0, 1, 1 + 3, 0.5 + 0.5, 0.
        assert_eq!(of(NodePolicy::Districloud), [0, 4, 1, 3, 2]);
        // Copies: 0, 4, 0, 3, 14.
        assert_eq!(of(NodePolicy::ShortestQueue), [0, 2, 3, 1, 4]);
        // Reserved: 0, 1/2, 0, 1/2, 7/8.
        assert_eq!(of(NodePolicy::LeastLoaded), [0, 2, 1, 3, 4]);
        // Left free: 0 and 0, 1/4 and 0, 1/2 and 3/4, 1/6 and 1/6, 0 and 0.
        assert_eq!(of(NodePolicy::BestFit), [0, 4, 1, 3, 2]);
        assert_eq!(of(NodePolicy::Spread), [2, 3, 1, 0, 4]);
        assert_eq!(of(NodePolicy::RoundRobin), [0, 1, 2, 3, 4]);
        for drawn in [NodePolicy::Random, NodePolicy::PowerOfD] {
            let mut order = of(drawn);
            order.sort_unstable();
            assert_eq!(order, [0, 1, 2, 3, 4]);
        }
    }

    #[test]
    fn ties_of_the_closest_fit_fall_to_the_most_trusted() {
        let mut all = [worker(0, [2, 2], [2, 2]), worker(1, [2, 2], [2, 2]), worker(2, [2, 2], [2, 2])];
        all[1].trust = Fixed::of(7.0);
        all[2].trust = Fixed::of(3.0);
        assert_eq!(order(NodePolicy::Districloud, &needs(2, 2), &all), [1, 2, 0]);
    }

    #[test]
    fn locality_weighs_work_against_transfer() {
        let mut all = [worker(0, [2, 2], [2, 2]), worker(1, [2, 2], [2, 2]), worker(2, [2, 2], [2, 2])];
        all[0].transfer = Duration::from_secs(5);
        all[1].occupied = Duration::from_secs(3);
        all[2].occupied = Duration::from_secs(3);
        all[2].transfer = Duration::from_secs(1);
        assert_eq!(order(NodePolicy::Locality, &needs(1, 1), &all), [1, 2, 0]);
    }

    #[test]
    fn round_robin_goes_on_after_the_last_and_begins_again() {
        let keys = Keys::from_seed(1);
        let all = [1, 4, 6].map(|who| worker(who, [1, 1], [1, 1]));
        let after = |last: u64| {
            let mut dice = Dice::new(&keys, NodeId(0), Life(0), 0);
            NodePolicy::RoundRobin.choose(&needs(1, 1), &all, 2, Some(Identity(last)), &mut dice)
        };
        assert_eq!([0, 1, 5, 6, 9].map(after), [1, 4, 6, 1, 1].map(|who| Some(Identity(who))));
    }

    #[test]
    fn of_two_drawn_the_less_loaded_is_taken() {
        let keys = Keys::from_seed(1);
        let all = [worker(0, [1, 10], [1, 1]), worker(1, [9, 10], [1, 1])];
        let taken = (0..400).filter(|step| {
            let mut dice = Dice::new(&keys, NodeId(0), Life(0), *step);
            NodePolicy::PowerOfD.choose(&needs(1, 1), &all, 2, None, &mut dice) == Some(Identity(0))
        });
        // Only if both draws hit it: a quarter of 400, within five standard deviations of 8.7.
        assert!(taken.count().abs_diff(100) < 44);
    }

    /// Nomad's documented scores: 18 of a full machine, 0 of an empty one, 13.675 of a half full one.
    #[test]
    fn bin_packing_scores_are_those_of_nomad() {
        let score = |free: u32| {
            let it = worker(0, [free, 1_000], [u64::from(free), 1_000]);
            20_000_000_000 - emptiness_score(&needs(0, 0), &it)
        };
        assert_eq!([0, 1_000].map(score), [18_000_000_000, 0]);
        assert!(score(500).abs_diff(13_675_444_680) < 20);
        assert!(pow10_of_share(1 << 18).abs_diff(1_778_279_410) < 10);
    }
}
