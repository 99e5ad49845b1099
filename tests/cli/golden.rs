//! Golden digests: what these eleven scenarios come to, event by event, is fixed. Debug and release builds and every
//! machine must give the same; CI runs this test in both builds.
//!
//! The digests change only in a commit that raises `MODEL_VERSION` and says why. A failure prints the table as it would
//! have to be: `cargo test --test cli golden`.

use std::fmt::Write as _;
use std::path::Path;

use crate::fixture::Fixture;

/// The model version that the digests belong to.
const MODEL_VERSION: u32 = 10;

/// For each scenario of `tests/golden/` its digests: all seeds of the first point, then of the next.
const GOLDEN: [(&str, &[&str]); 12] = [
    ("cloud", &["58d3d13ff976ba32", "8deb1c4db913e26e", "799cc759be704fbb", "0630092679a1d509"]),
    ("raft", &["acfbcaa9799540c8", "3df7b249134af6bd"]),
    ("regions", &["c4280ba948bbb294", "6f6f4f6fa900e5c7", "10a8220e6e86c4f0", "41d3efc3a98e44f1"]),
    ("documents", &["9058e2165d6326ea", "e8a08e8b8adfe3ed", "89ca12e3ac5696b2", "2119f59d1aaa450e"]),
    ("chunks", &["7868a4348c4d92bc", "ae3344177db26ae7"]),
    ("network", &["25499dc0b63022b1", "5f7e988a0add0dc1"]),
    ("clocks", &["bd405219f00c50e8", "9838a0c9154a725b"]),
    ("distri", &["7bd401439c22e190", "5ffbd1f8157aa3c3", "9e198ede76a29090", "6b0219386f61be68"]),
    (
        "districloud",
        &["de1e6340f159a1db", "afe5f7d668682251", "59f98df58ca45deb", "e222ead04b7ffbc4", "e0b8de96530066f6"],
    ),
    ("kv", &["ce8c3f94cb322b1c", "54f6ad9bb485e589"]),
    ("hubs", &["50bbe38a9a8bc186", "922dff1cbd107901"]),
    (
        "scheduler",
        &[
            "4d7ffb43c39789fc",
            "43f9f3e7b3e7adfb",
            "e6fc7cd92dd97c6d",
            "8833f19d683f8cb5",
            "6a100d67d9a0dc45",
            "c23a84234a34e0d5",
            "9f35315c9b732184",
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
