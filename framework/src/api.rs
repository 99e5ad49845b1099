//! What programs can name of the crates below the framework. The rest of those crates may change in any release.

/// Draws the charts and the report of a result folder.
pub mod reports {
    pub use seedbed_reports::{
        CheckRole, CheckVerdict, Drawing, Error, Rendered, Result, RunResult, RunVerdict, RunWarning,
        Verdicts, draw, render,
    };
}

/// Loads and runs scenario files.
pub mod scenarios {
    /// Searches for violations.
    pub mod hunt {
        pub use seedbed_runner::hunt::{Case, Target};
    }

    /// The scenarios and clusters that are built into a program.
    pub mod library {
        pub use seedbed_runner::library::{Builtin, Library};
    }

    /// Experiments, and the protocols that they can name.
    pub mod run {
        pub use seedbed_runner::batch::judgement::CheckOutcome;
        pub use seedbed_runner::batch::judgement::JudgedCheck;
        pub use seedbed_runner::batch::judgement::Judgement;
        pub use seedbed_runner::common::run_outcome::RunOutcome;
        pub use seedbed_runner::common::scratch::Scratch;
        pub use seedbed_runner::execution::prepared_run::Options;
        pub use seedbed_runner::experiment::Experiment;
        pub use seedbed_runner::experiment::Point;
        pub use seedbed_runner::experiment::Request;
        pub use seedbed_runner::experiment::Seeds;
        pub use seedbed_runner::registry::Registry;
    }
}

/// The simulator, for programs that drive a world themselves.
pub mod sim {
    pub use seedbed_sim::{
        CpuModel, CrashPoint, DiskModel, Down, Drop, JobRunner, Loss, MODEL_VERSION, Setup, Tally, Usage,
        Watch, World, distribution,
    };

    /// The clocks of nodes.
    pub mod clock {
        pub use seedbed_sim::clock::Clocks;
    }

    /// What goes wrong.
    pub mod fault {
        pub use seedbed_sim::fault::{Action, Timed};
    }

    /// The links between nodes.
    pub mod network {
        pub use seedbed_sim::network::{Burst, Disturbance, Link, Network, NodeSet, Reorder, Traffic};
    }
}
