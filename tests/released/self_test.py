"""Tests the generator: the guard of `fixture.rs` must refuse each breaking change, and accept each compatible one."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from api import Api
from generate import HERE, RUSTDOC_FLAGS, guard

# Each change is a text of the fixture, and what replaces it.
BREAKING = {
    "new variant": ("Red, Green", "Red, Green, Blue"),
    "order of variants": ("Red, Green", "Green, Red"),
    "lost variant of an open enum": ("First", "Second"),
    "new field": ("pub x: u32", "pub x: u32, pub y: u32"),
    "first private field": ("pub x: u32", "pub x: u32, y: u32"),
    "new field of a variant": ("radius: u8", "radius: u8, filled: bool"),
    "boxed field": ("Line(u16)", "Line(Box<u16>)"),
    "non-exhaustive enum": ("pub enum Shape", "#[non_exhaustive] pub enum Shape"),
    "non-exhaustive struct": ("pub struct Point", "#[non_exhaustive] pub struct Point"),
    "default of a parameter": ("T = u8", "T = u16"),
    "type without Send": ("secret: i8", "secret: *const i8"),
    "new lifetime": ("<T = u8> { pub value: T,", "<'a, T = u8> { pub value: T, name: &'a str,"),
    "alias": ("Id = u64", "Id = u32"),
    "type of a constant": ("LIMIT: usize", "LIMIT: u32"),
    "removed function": ("pub fn unused() {}", ""),
    "removed hidden function": ("pub fn hidden", "fn hidden"),
    "unsafe function": ("pub fn unused", "pub unsafe fn unused"),
    "function without const": ("const fn", "fn"),
    "new bound": ("T: Clone", "T: Copy"),
    "new bound of impl Trait": ("Into<u64>", "Into<u64> + Send"),
    "future without Send": ("async {}.await", "let _held = std::rc::Rc::new(0); async {}.await"),
    "result that coerces": ("-> &str", "-> &String"),
    "longer borrow": ("name(&self, _: &str) -> &str", "name<'a>(&'a self, _: &'a str) -> &'a str"),
    "required method": ("fn see(&self);", "fn see(&self); fn end(&self);"),
    "receiver of a provided method": ("provided(&mut self)", "provided(&self)"),
    "new supertrait": ("Node: Clone", "Node: Clone + Send"),
    "lost supertrait": ("Node: Clone", "Node: Sized"),
    "new bound of an associated type": ("Message: Copy", "Message: Copy + Send"),
    "lost bound of an associated type": ("Message: Copy", "Message"),
    "no trait object": ("fn see(&self);", "fn see(&self); fn generic<T>(&self) {}"),
    "lost impl": ("impl Node for Point { type Message = i32; }", ""),
    "associated type": ("Message = i32", "Message = i64"),
    "lost re-export": ("pub use crate::Point;", ""),
    "lost macro": ("make, shout", "make"),
    "module without its function": ("pub use crate::{make, shout};", "pub use crate::shout; pub mod make {}"),
    "re-export of another type": ("pub use crate::Point;", "pub struct Point { pub x: u32 }"),
    "re-export of another trait": ("Node as Member", "Watch as Member"),
}
COMPATIBLE = {
    "nothing": ("", ""),
    "moved item": ("pub fn unused() {}", "mod elsewhere { pub fn unused() {} } pub use elsewhere::unused;"),
    "new variant of an open enum": ("First", "First, Second(u8)"),
    "new field beside a private one": ("secret: i8", "secret: i8, pub more: u8"),
    "provided method": ("fn see(&self);", "fn see(&self); fn end(&self) {}"),
    "removed plumbing": ("pub mod __private", "mod __private"),
    "new field of plumbing": ("pub width: u8", "pub width: u8, pub length: u8"),
    "weaker bound": ("T: Clone", "T"),
}
LIBRARY = ["--edition=2024", "--crate-type=lib", "-Awarnings"]


def main() -> None:
    # On one line, the fixture has the texts of the changes, however rustfmt has laid it out.
    lines = (HERE / "fixture.rs").read_text(encoding="utf-8").splitlines()
    fixture = " ".join(line.strip() for line in lines if line and not line.startswith("//")).replace(", }", " }")
    failures = []
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        write_guard(folder)
        for name, (old, new) in (COMPATIBLE | BREAKING).items():
            assert old in fixture, f"the fixture lacks the text for the change '{name}'"
            compiled = compile_guard(folder, fixture.replace(old, new, 1))
            if name in COMPATIBLE and compiled.returncode != 0:
                failures.append(f"the guard refuses a compatible change: {name}\n{compiled.stderr}")
            if name in BREAKING and compiled.returncode == 0:
                failures.append(f"the guard accepts a breaking change: {name}")
    if failures:
        raise SystemExit("\n".join(failures))
    print(f"{len(BREAKING)} breaking changes refused, {len(COMPATIBLE)} compatible ones accepted")


def write_guard(folder: Path) -> None:
    command = ["rustdoc", *LIBRARY, *RUSTDOC_FLAGS, "--out-dir", str(folder), str(HERE / "fixture.rs")]
    subprocess.run(command, env={**os.environ, "RUSTC_BOOTSTRAP": "1"}, check=True)
    guard(Api([folder / "fixture.json"])).write(folder / "generated", "fixture")
    shutil.copy(HERE / "src/checks.rs", folder)
    (folder / "guard.rs").write_text("#[macro_use] mod checks; mod generated;", encoding="utf-8")


def compile_guard(folder: Path, fixture: str) -> subprocess.CompletedProcess[str]:
    rustc = ["rustc", *LIBRARY, "--emit=metadata"]
    (folder / "fixture.rs").write_text(fixture, encoding="utf-8")
    # The changed fixture itself must compile, or the failure of the guard would prove nothing.
    subprocess.run([*rustc, "fixture.rs"], cwd=folder, check=True)
    return subprocess.run([*rustc, "--extern=fixture=libfixture.rmeta", "guard.rs"], cwd=folder, capture_output=True, text=True)


if __name__ == "__main__":
    main()
