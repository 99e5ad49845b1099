//! Golden digests: what these scenarios come to, event by event, is fixed. Debug and release builds and every
//! machine must give the same. The step `scenarios` of CI compares the builds.
//!
//! The digests change only in a commit that raises `MODEL_VERSION` and says why. A failure prints the table as it would
//! have to be: `cargo test --test cli golden`.

use std::fmt::Write as _;
use std::path::Path;

use crate::fixture::Fixture;

/// The model version that the digests belong to.
const MODEL_VERSION: u32 = 28;

/// For each scenario of `tests/golden/` its digests: all seeds of the first point, then of the next.
const GOLDEN: [(&str, &[&str]); 12] = [
    ("cloud", &["ed92cf09047abfb6", "2cd3f99093799483", "706cc99e1ccc18b3", "42c3167ee50b94b5"]),
    ("raft", &["4e5d0461a45abd8a", "3b2d742bd3a8e83e"]),
    ("regions", &["c4280ba948bbb294", "6f6f4f6fa900e5c7", "8bd17099cfab6546", "00b4ba3a27bbd78f"]),
    ("documents", &["862fb295e9167976", "c9f50807575bcc93", "45231015315f6850", "7e3e5edd5297b5b9"]),
    ("chunks", &["7868a4348c4d92bc", "ae3344177db26ae7"]),
    ("network", &["a4be435e04db0ef8", "f26e5b55cc767e26"]),
    ("clocks", &["517ce4bae7c38264", "ebd89de319249030"]),
    ("distri", &["7f713a26c6c614e1", "85164a509eb74491", "f9a7243843ee9c6b", "7faf1ac9be83b92e"]),
    (
        "districloud",
        &["2aa5c6428758c175", "79f60b410aca70cc", "f9124b357faf3357", "49127d780b06fb16", "439a3a0c60b77138"],
    ),
    ("kv", &["50475352103aa972", "52121c353ac2acf7"]),
    ("hubs", &["a57c7346634b8b76", "cf6c9371c80372f6"]),
    (
        "scheduler",
        &[
            "9520571f872b90a7",
            "1f0c5c7bee325b53",
            "d25cb9f4c90d5d4c",
            "10122db40abb1d7c",
            "90aec2a608b9905b",
            "a1d734c49eea7436",
            "e415e0ec8b6b1edb",
        ],
    ),
];

#[test]
fn digests_are_golden() {
    let fixture = Fixture::new("golden");
    let mut table = String::new();
    for (name, _) in GOLDEN {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/{name}.toml"));
        fixture.run(&file.display().to_string(), name, &[]);
        let runs = fixture.table(&format!("{name}/runs.csv"));
        let digests: Vec<&str> = runs.iter().map(|run| run.get("digest")).collect();
        let _ = writeln!(table, "    (\"{name}\", &{digests:?}),");
    }
    let expected: String =
        GOLDEN.iter().map(|(name, digests)| format!("    (\"{name}\", &{digests:?}),\n")).collect();
    let note: serde_json::Value =
        serde_json::from_str(&fixture.read("raft/run.json")).expect("run.json is JSON");
    assert_eq!(note["model"], MODEL_VERSION, "digests belong to a model version");
    assert!(table == expected, "the table as it would have to be:\n{table}");
}
