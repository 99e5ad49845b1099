//! Distri's database as a subject of experiments.

use seedbed_contract::{
    Answer, Check, Declarations, Dice, Directions, Duration, FaultKind, Metric, NodeId, Store, Subject, Turn,
    UnusedKey,
};

use super::{Command, Config, Distri, DistriProbe, Load, Parameters, Reply, RequestFailure};

impl Subject for Distri {
    type Settings = Parameters;
    type Load = Load;
    type Probe = DistriProbe;
    const ABOUT: &'static str =
        "replicated documents that servers sync by overwriting; all clients run on the last node";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        if nodes < 2 {
            return Err("needs at least 2 nodes: a server, and the node of the clients".into());
        }
        Ok(Config { parameters: parameters.clone(), nodes })
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let mut keys = vec![
            UnusedKey::new("overlay", "the protocol never asks for its neighbours"),
            UnusedKey::new("cpu.cores", "a node of `distri` does one thing at a time"),
        ];
        // `false` is what merging does anyway.
        if !parameters.overwrite && parameters.equal_versions {
            keys.push(UnusedKey::new(
                "params.equal_versions",
                "with `overwrite = false`, servers merge all states",
            ));
        }
        keys
    }

    fn metrics() -> Vec<Metric> {
        let metric = Metric::number;
        vec![
            metric(
                "documents",
                "",
                "documents at the end, on one replica: the first that is up, or in `distri` that with the highest version",
            ),
            Metric::total("acknowledged", "", "requests whose clients were told that the document is saved"),
            metric(
                "lost",
                "",
                "acknowledged writes that no replica holds at the end; `documents` excuses later writes and the loss of all their disks",
            ),
            metric("diverged", "", "documents that differ between servers at the end"),
            metric(
                "converged",
                "",
                "1 if all replicas hold the same documents, and any tombstones, at the end, else 0",
            ),
            Metric::total("syncs", "", "states that servers adopted from others"),
            Metric::total(
                "overwritten",
                "",
                "documents, or later revisions of them, that servers lost when they adopted another state",
            ),
            Metric::total("no_answer", "", "requests that failed because no server answered OK in time"),
            Metric::total(
                "not_taken",
                "",
                "requests that failed because no server acknowledged the document",
            ),
            Metric::total(
                "no_result",
                "",
                "requests that failed because the result did not arrive completely",
            ),
            Metric::total(
                "wrong_sender",
                "",
                "requests that failed because the result of another server arrived first",
            ),
            Metric::total(
                "nameless",
                "",
                "requests that failed because the client's first request had failed",
            ),
            Metric::total("overflowed", "", "datagrams lost because the buffer of a public socket was full"),
            Metric::total("expired", "", "requests that servers dropped because they were too old"),
            Metric::total("waited_in_vain", "", "how often a worker waited for data that never arrived"),
            Metric::samples("response_ms", "ms", "time that all requests of a client took together"),
            Metric::samples("request_s", "s", "time until a request to `encrypt` was answered or failed"),
            metric(
                "published_request_s",
                "s",
                "its mean in the published run with as many servers and clients",
            ),
            Metric::samples("server_received", "", "requests that have reached each server since its start"),
            Metric::samples("server_accepted", "", "requests whose data each server has got since its start"),
            Metric::samples(
                "server_completed",
                "",
                "requests that each server has completed since its start",
            ),
            Metric::samples(
                "server_time_s",
                "s",
                "mean time of the requests to `encrypt` that each server has completed",
            ),
            metric(
                "published_documents",
                "",
                "documents saved in the published run with as many servers and clients",
            ),
            metric(
                "published_failed",
                "",
                "requests that failed in the published run with as many servers and clients",
            ),
            metric(
                "published_response_ms",
                "ms",
                "mean time of a client's requests in the published run with as many servers and clients",
            ),
        ]
    }

    fn declarations() -> Declarations<Self> {
        let directions = Directions::new()
            .lower(&[
                "lost",
                "diverged",
                "overwritten",
                "no_answer",
                "not_taken",
                "no_result",
                "wrong_sender",
                "nameless",
                "overflowed",
                "expired",
                "waited_in_vain",
                "response_ms",
                "request_s",
                "server_time_s",
            ])
            .higher(&["converged"])
            .neither(&[
                "documents",
                "acknowledged",
                "syncs",
                "published_request_s",
                "server_received",
                "server_accepted",
                "server_completed",
                "published_documents",
                "published_failed",
                "published_response_ms",
            ]);
        let mut declarations = Declarations::default().with_directions(directions);
        declarations.whole_run_metrics = &["lost", "server_received", "server_accepted", "server_completed"];
        declarations
    }

    fn checks() -> Vec<Check> {
        vec![Check {
            name: "nothing-acknowledged-is-lost",
            about: "at the end, no document is missing that a client was told is saved",
        }]
    }

    fn conditions() -> Vec<Check> {
        vec![Check { name: "converged", about: "all servers are up and hold the same documents" }]
    }

    fn bears(_: &Config) -> Vec<FaultKind> {
        use FaultKind::{ClockJump, Cut, Lossy, Message, Partition, Pause, Slow};
        // Servers keep their documents in memory only, so any crash may lose some.
        vec![Pause, Partition, Cut, Lossy, Slow, ClockJump, Message]
    }

    fn roles() -> &'static [&'static str] {
        &["server", "clients"]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        match self {
            Self::Server(server) => vec![
                ("documents", server.database().len().to_string()),
                ("version", server.database().version().to_string()),
                ("requests waiting", server.waiting().to_string()),
            ],
            Self::Clients(clients) => vec![
                ("clients", clients.count().to_string()),
                ("requests under way", clients.requests().to_string()),
            ],
        }
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "A server that syncs replaces its documents by those of a higher version, and loses saved \
             documents.",
            "Servers with equal versions never converge, even if their documents differ.",
            "Every server answers every request, so more servers do not share the load.",
            "Servers keep documents in memory only.",
            "A node does one thing at a time: the speed of its CPU counts, and the number of its cores does not.",
        ]
    }

    fn command(load: &Load, turn: Turn, _: &mut Dice<'_>) -> Option<Command> {
        let service = *load.script.get(usize::try_from(turn.nth).ok()?)?;
        Some(Command { client: u32::try_from(turn.client).ok()?, service })
    }

    /// The node of the clients has timeouts and retries of its own.
    fn may_repeat(_: &Command) -> bool {
        false
    }

    fn serving_nodes(config: &Config, _: &Load, _: u32) -> Option<Vec<NodeId>> {
        Some(vec![config.clients()])
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        Some(command.service.name())
    }

    fn cost(_: &Config, takes: &Duration) -> Duration {
        *takes
    }

    fn perform(_: &Config, _: &Duration, _: &dyn Store) -> Option<()> {
        Some(())
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        let Reply::Failed(failure) = reply else { return None };
        let reason = match failure {
            RequestFailure::NoAnswer => "no server answered in time",
            RequestFailure::NotTaken => "no server acknowledged the data",
            RequestFailure::NoResult => "the result did not arrive completely",
            RequestFailure::WrongSender => "the result of another server arrived first",
            RequestFailure::Nameless => "the client's first request had failed",
            RequestFailure::NoClient => "the node runs no clients, or too many",
        };
        Some(reason.into())
    }

    fn answer(reply: &Reply) -> Answer {
        match reply {
            Reply::Failed(_) => Answer::Failed,
            Reply::Saved { .. } | Reply::Collection { .. } | Reply::Nameless | Reply::Image => Answer::Done,
        }
    }
}
