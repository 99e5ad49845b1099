//! The audit finds damage, and blames only this code for it.

use super::*;

fn without_the_chunk_of_a_file() -> Fixture {
    let mut fixture = Fixture::new();
    let chunk = fixture.stored(1);
    let id = chunk.id;
    fixture.put_chunk("a", chunk).unwrap();
    fixture.catalogue.chunks.remove(id);
    fixture
}

#[test]
#[cfg(debug_assertions)]
#[should_panic(expected = "the chunks are those of the parts")]
fn the_next_entry_finds_a_broken_invariant() {
    without_the_chunk_of_a_file().wait(Duration::ZERO);
}

#[test]
fn unsound_pages_cause_no_panic() {
    let mut fixture = without_the_chunk_of_a_file();
    let page = fixture.catalogue.page(&[]);
    fixture.catalogue = Catalogue::new(&fixture.parameters);
    assert!(fixture.catalogue.load(&page.bytes));
    fixture.put("b", 1).unwrap();
    fixture.put("c", 1).unwrap();
    assert!(fixture.catalogue.check_invariants().is_err());
}
