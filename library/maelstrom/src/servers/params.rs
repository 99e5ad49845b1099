//! What a scenario says of the program of a node.

use std::collections::BTreeMap;

use seedbed_contract::Duration;
use seedbed_contract::settings::Spanned;
use seedbed_runner::scenario::Several;

const DAY: Duration = Duration::from_secs(86_400);

seedbed_contract::settings! {
    /// The program of each node. A class can have its own. Texts may hold `{index}`, `{member}`, `{nodes}`, `{name}`, `{address}`,
    /// `{folder}`, `{peers}`, and sums such as `{8001+index}`.
    pub(super) struct Params {
        /// The command, with quotes as in a shell. A word that names a file beside the scenario becomes an absolute path. The
        /// nodes of a class without one, or with an empty one, send the HTTP requests of `[workload]`.
        pub run: Option<Spanned<String>> = None, in 0..=65_536;
        /// Further variables of its environment, each as `NAME=VALUE`.
        pub env: Vec<Spanned<String>> = Vec::new(), in 0..=1000;
        /// Files that its disk has at first: each path with its text.
        pub files: BTreeMap<String, Spanned<String>> = BTreeMap::new();
        /// Files and folders beside the scenario of which its working folder has a copy at first.
        pub copy: Vec<Spanned<String>> = Vec::new(), in 0..=1000;
        /// Further folders of its own disk, such as `/data`.
        pub folders: Vec<Spanned<String>> = Vec::new(), in 0..=100;
        /// Whether a power failure undoes each creation, rename, link and removal whose directory was not synced, or none. Default:
        /// as on ext4, it undoes those of the last 5 s that no sync has followed.
        pub lose_unsynced_names: Option<bool> = None;
        /// The folder in which `run` and `copy` find their files, relative to the scenario's. A class cannot have its own.
        pub folder: Spanned<String> = String::from(".").into(), in 1..=4096;
        /// Lines that are typed into it at each start.
        pub input: Several<String> = Several::default();
        /// Its IPv4 address within the simulation, or a list with one for each node of the class. Default: 127.1.0.1, 127.1.0.2, ...
        pub address: Several<Spanned<String>> = Several::default();
        /// Lists of nodes, each for the placeholder with its name. `peers` exists without an entry.
        pub lists: BTreeMap<String, Spanned<List>> = BTreeMap::new();
        /// The date in UTC at which the run begins on its wall clock, such as `2027-03-01` or `2027-03-01 12:00:00`. Default: 2026-01-01.
        pub date: Option<Spanned<String>> = None, in 1..=40;
        /// Its loopback reaches no other node, and that of no other node reaches it. Default: a port leads to the node that has it.
        pub private_loopback: bool = false;
        /// Its host name is `localhost`, for programs that differ by their ports and find each other by the name of their computer.
        pub one_computer: bool = false;
        /// For each role, the patterns of the output by which the node takes it. `*` stands for any text, and `{term}` for a number.
        pub roles: BTreeMap<String, Several<Spanned<String>>> = BTreeMap::new();
        /// Patterns that violate the check `never-printed`.
        pub never: Vec<Spanned<String>> = Vec::new(), in 0..=100;
        /// For each metric, the patterns of its lines. `{value}` stands for the number to measure. Without it, the lines are counted.
        pub metrics: BTreeMap<String, Several<Spanned<String>>> = BTreeMap::new();
        /// Its delay from the start of the run.
        pub start: Duration = Duration::ZERO, in Duration::ZERO..=DAY;
        /// If it fails, it starts again after this time. Default: its failure violates `no-panic`.
        pub restart: Option<Duration> = None, in Duration::from_millis(10)..=DAY;
        /// It is a client that must exit with 0: 1 violates the check `scripts-pass`. A hunt does not crash it.
        pub script: bool = false;
        /// Its threads take turns in a seeded order. A hunt sets this in some runs, unless the scenario sets it.
        pub shuffle_threads: bool = false;
        /// A read from TCP may get a part of a write, or several writes. A hunt sets this in some runs, unless the scenario sets it.
        pub cut_reads: bool = false;
    }
}

seedbed_contract::settings! {
    /// A placeholder that lists the nodes of one class.
    pub(super) struct List {
        /// The class. Default: that of the node itself.
        pub class: Option<Spanned<String>> = None;
        /// The text for each node, with its placeholders.
        pub each: String = "{name}".into(), in 1..=1000;
        /// What stands between two of them.
        pub separator: String = ",".into(), in 0..=100;
        /// Whether the node itself is among them.
        pub itself: bool = false;
    }
}
