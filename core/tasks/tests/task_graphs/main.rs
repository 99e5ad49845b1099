//! Published task graphs and logs, against what is published of them; and the same, damaged.

#![expect(clippy::disallowed_methods, reason = "files stand beside the project, not in a scenario's folder")]

mod damage;
mod generations;
mod released;
mod standard;
mod workflows;

use std::fs;
use std::io::Read;
use std::path::Path;

/// The contents of a file of the public data, which a clone alone does not have; unpacked, if it is
/// packed as `.xz`.
fn shared(name: &str) -> Vec<u8> {
    let folder =
        std::env::var_os("SEEDBED_TEST_DATA").expect("SEEDBED_TEST_DATA names the folder of the public data");
    let path = Path::new(&folder).join(name);
    let bytes = fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    if !name.ends_with(".xz") {
        return bytes;
    }
    let mut unpacked = Vec::new();
    lzma_rust2::XzReader::new(bytes.as_slice(), false).read_to_end(&mut unpacked).expect("packed by xz");
    unpacked
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).expect("UTF-8")
}
