//! The parameters of validation.

use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::settings::Probability;

use super::answer::Decimal;

choice! {
    /// A validation policy: which of several answers the hub accepts, and when.
    pub enum Validation {
        /// The first answer.
        None,
        /// DistriCloud's rule: once all `overlap` answers have arrived, the one whose workers have at least
        /// `threshold` of the trust. Without such an answer, the attempt fails.
        Districloud,
        /// The first answer that `matches` workers give.
        MFirst,
        /// The answer of more than half of `overlap` workers. Without such an answer, the attempt fails.
        Quorum,
        /// BOINC's rule: `quorum` workers run a task. A worker with enough valid answers in a row runs it
        /// alone most of the time.
        BoincAdaptive,
        /// Sarmenta's rule: the first answer that is right with the probability `confidence`, given the
        /// spot-checks that its workers have passed.
        Credibility,
        /// The first answer whose workers have a reputation of at least `weight` together, and at least
        /// `threshold` of all reputation. Reputation fades with time.
        BetaReputation,
    }
}

choice! {
    /// The comparison of answers.
    pub enum Comparison {
        /// Answers are equal if their bytes are.
        Exact,
        /// Answers are equal if their numbers are, up to `absolute` and `relative`.
        Tolerance,
    }
}

settings! {
    /// Parameters of validation.
    pub struct Parameters {
        /// Policy that decides which answer the hub accepts.
        pub validation: Validation = Validation::None;
        /// Number of workers that run a task, unless the task sets its own (`districloud`, `quorum`).
        pub overlap: u32 = 3, in 1..=64;
        /// Number of equal answers that end a vote (`m-first`).
        pub matches: u32 = 2, in 1..=64;
        /// Number of workers that run a replicated task (`boinc-adaptive`).
        pub quorum: u32 = 2, in 1..=64;
        /// Share of trust or reputation that an answer needs (`districloud`, `beta-reputation`).
        pub threshold: Probability = Probability::of(0.6);
        /// Probability of being right that an answer needs (`credibility`). The accepted error is 1 minus
        /// this.
        pub confidence: Probability = Probability::of(0.99), in 0.5..=0.999_999;
        /// Assumed share of saboteurs among the workers (`credibility`).
        pub prior: Probability = Probability::of(0.2), in 0.0..=0.9;
        /// Probability that a worker gets a spot-check instead of work: a task that the hub has computed
        /// itself (`credibility`).
        pub spot_checks: Probability = Probability::of(0.1), in 0.0..=0.9;
        /// If true, a worker that fails a spot-check gets no more work. If false, it loses the credit of its
        /// earlier checks (`credibility`).
        pub blacklist: bool = true;
        /// Reputation that an answer needs. A new worker has 0.5 (`beta-reputation`).
        pub weight: f64 = 0.95, in 0.0..=64.0;
        /// Factor for old evidence when new evidence arrives (`beta-reputation`).
        pub memory: Probability = Probability::of(0.98);
        /// Probability that a task goes to two workers even if one would be enough (`beta-reputation`).
        pub audits: Probability = Probability::of(0.1);
        /// Trust in a new worker.
        pub trust: f64 = 5.0, in 0.0..=1000.0;
        /// Trust that a worker gains by a valid answer.
        pub gain: f64 = 0.1, in 0.0..=1000.0;
        /// Trust that a worker loses by an invalid answer.
        pub loss: f64 = 0.2, in 0.0..=1000.0;
        /// Lowest trust.
        pub lowest: f64 = 1.0, in 0.0..=1000.0;
        /// Highest trust.
        pub highest: f64 = 10.0, in 0.0..=1000.0;
        /// Number of jobs per day that a new worker may get (`boinc-adaptive`).
        pub quota: u32 = 100, in 1..=1_000_000;
        /// Maximum number of workers that get a task. After that, its attempt fails.
        pub copies: u32 = 32, in 1..=1024;
        /// Maximum number of workers that the hub remembers. Any more get no work.
        pub identities: u32 = 1_000_000, in 1..=10_000_000;
        /// Comparison of answers.
        pub compare: Comparison = Comparison::Exact;
        /// Maximum difference of two equal numbers (`tolerance`).
        pub absolute: Decimal = Decimal::default();
        /// Additional difference, as a share of the larger absolute value (`tolerance`).
        pub relative: Probability = Probability::NEVER, in 0.0..=0.5;
    }
    verify = Parameters::consistent;
}

impl Parameters {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        let Self { lowest, trust, highest, copies, .. } = self;
        if !(lowest <= trust && trust <= highest) {
            return Err(("trust", format!("must be between `lowest` = {lowest} and `highest` = {highest}")));
        }
        let needed = match self.validation {
            Validation::Districloud | Validation::Quorum => ("overlap", self.overlap),
            Validation::MFirst => ("matches", self.matches),
            Validation::BoincAdaptive => ("quorum", self.quorum),
            Validation::None | Validation::Credibility | Validation::BetaReputation => return Ok(()),
        };
        match needed {
            (key, workers) if workers > *copies => Err((
                key,
                format!("must not exceed `copies` = {copies}, the maximum number of workers of a task"),
            )),
            _ => Ok(()),
        }
    }
}
