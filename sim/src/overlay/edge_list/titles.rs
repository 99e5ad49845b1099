//! The titles of a list of edges, and the columns that hold the ends.

use seedbed_contract::import::ImportError;
use seedbed_contract::table::{excerpt, words};

use super::{Row, is_number};

/// Words in the titles of both ends.
const ENDS: [&[&str]; 2] = [
    &["source", "src", "from", "origin", "sender", "parent", "start", "u", "node1", "id1", "fromnodeid"],
    &[
        "target",
        "destination",
        "dst",
        "dest",
        "tgt",
        "to",
        "receiver",
        "recipient",
        "child",
        "end",
        "v",
        "node2",
        "id2",
        "tonodeid",
    ],
];
/// Words that may stand beside those.
const FILLERS: [&str; 9] = ["node", "id", "name", "vertex", "peer", "host", "ip", "label", "index"];
/// Words in the title of a column that numbers the edges.
const COUNTERS: [&str; 8] = ["id", "edge", "link", "index", "row", "no", "unnamed", "0"];
/// The rows among which the titles may be.
const TITLES_MAX: usize = 10;

/// Where the edges are.
pub(super) struct Layout {
    /// The first row after the titles.
    pub(super) first: usize,
    pub(super) ends: [usize; 2],
    /// The titles or positions of both ends.
    pub(super) names: [String; 2],
    /// Whether the titles say that these columns are the ends of edges.
    pub(super) is_certain: bool,
}

/// `comment` has the cells of the last comment above the rows, of which there is at least one.
pub(super) fn find(rows: &[Row<'_>], comment: &[&str]) -> Result<Layout, ImportError> {
    // A caption above the titles fills fewer or more cells than they do.
    for (place, row) in rows.iter().enumerate().take(TITLES_MAX) {
        let below = &rows[place + 1..];
        let filled = |row: &Row<'_>| row.cells.iter().filter(|cell| !cell.is_empty()).count();
        let is_first =
            rows[..place].iter().all(|above| filled(above) != filled(row) || above.cell(0).ends_with(':'));
        if is_first
            && let Some(ends) = named_ends(&row.cells, below).or_else(|| paired_ends(&row.cells, below))
        {
            return Ok(titled(rows, place, ends, true));
        }
    }
    let first = &rows[0];
    let below = &rows[1..];
    if comment.len() == first.cells.len()
        && let Some(ends) = named_ends(comment, rows)
    {
        return Ok(Layout { first: 0, ends, names: names(comment, ends), is_certain: true });
    }
    let has_counter = first.cells.len() > 2
        && words(first.cell(0)).iter().all(|word| is_among(word, &COUNTERS))
        && !is_number(first.cell(0));
    let ends = if has_counter { [1, 2] } else { [0, 1] };
    let is_word = |column: &usize| !first.cell(*column).is_empty() && !is_number(first.cell(*column));
    let has_numbers =
        |column: &usize| below.iter().all(|row| is_number(row.cell(*column)) || row.cell(*column).is_empty());
    let is_above_numbers =
        !below.is_empty() && (0..first.cells.len()).filter(is_word).any(|column| has_numbers(&column));
    if has_counter
        && first.cell(0).is_empty()
        && first.cells.len() == rows.len()
        && first.cells[1..].iter().zip(below).all(|(title, row)| *title == row.cell(0))
    {
        return Err(first.wrong("this is an adjacency matrix, expected one edge on each line"));
    }
    let are_new = ends.iter().all(|column| is_word(column) && !occurs(first.cell(*column), below));
    if has_counter && (first.cell(0).is_empty() || are_new) || are_new && is_above_numbers {
        return Ok(titled(rows, 0, ends, false));
    }
    // Unknown titles above names would be two nodes that are linked with nothing else.
    let is_like_others = below.iter().any(|row| stem(row.cell(0)) == stem(first.cell(0)));
    if are_new && !below.is_empty() && !is_like_others {
        return Err(first.wrong(
            "this line may hold titles or an edge: begin the list with the titles `source` and `target`, in its place or above it",
        ));
    }
    Ok(Layout { first: 0, ends: [0, 1], names: ["1".into(), "2".into()], is_certain: false })
}

fn titled(rows: &[Row<'_>], place: usize, ends: [usize; 2], is_certain: bool) -> Layout {
    let titles = &rows[place].cells;
    let below = &rows[place + 1..];
    // R and pandas write no title above the numbers of their rows. R quotes them, and pandas leaves a gap.
    let is_shifted = below.iter().all(|row| row.cells.len() == titles.len() + 1)
        && below.iter().map(|row| row.integer(0)).is_sorted_by(|one, next| one.is_some() && one < next)
        && below.first().is_some_and(|row| row.is_quoted || rows[place].is_indented);
    let is_whole = is_shifted || below.iter().all(|row| row.cells.len() <= titles.len());
    Layout {
        first: place + 1,
        ends: ends.map(|column| column + usize::from(is_shifted)),
        names: names(titles, ends),
        is_certain: is_certain && is_whole,
    }
}

fn names(titles: &[&str], ends: [usize; 2]) -> [String; 2] {
    ends.map(|column| format!("{:?}", excerpt(titles[column])))
}

fn is_among(word: &str, known: &[&str]) -> bool {
    known.iter().any(|known| known.eq_ignore_ascii_case(word))
}

fn occurs(cell: &str, rows: &[Row<'_>]) -> bool {
    rows.iter().any(|row| row.cells.contains(&cell))
}

/// The columns with titles such as `source` and `target`. A title that comes again below is the name of a node.
fn named_ends(titles: &[&str], below: &[Row<'_>]) -> Option<[usize; 2]> {
    let names = |title: &str, known: &str| {
        let words = words(title);
        let own: Vec<&str> = words.iter().copied().filter(|word| !is_among(word, &FILLERS)).collect();
        [words, own].iter().any(|words| words.concat().eq_ignore_ascii_case(known))
    };
    let [from, to] =
        ENDS.map(|known| known.iter().find_map(|known| titles.iter().position(|title| names(title, known))));
    let ends = [from?, to?];
    // `start` and `end` after other columns are rather times.
    let may_be_times = titles[ends[0]].eq_ignore_ascii_case("start") && ends[0] > 1;
    let is_usual =
        titles[ends[0]].eq_ignore_ascii_case("source") && titles[ends[1]].eq_ignore_ascii_case("target");
    (is_usual || !may_be_times && ends.iter().all(|column| !occurs(titles[*column], below))).then_some(ends)
}

/// The columns with titles such as `V1` and `V2`, or `peer_a` and `peer_b`, unless the nodes have such names.
fn paired_ends(titles: &[&str], below: &[Row<'_>]) -> Option<[usize; 2]> {
    let is_pair = |pair: &[&str]| {
        let differs_by =
            |[one, other]: [&str; 2]| pair[0].contains(one) && pair[0].replace(one, other) == pair[1];
        pair[0].starts_with(char::is_alphabetic)
            && [["1", "2"], ["_a", "_b"], ["A", "B"]].into_iter().any(differs_by)
    };
    let first = titles.windows(2).position(is_pair)?;
    let own = stem(titles[first]).trim_end_matches(['a', 'A']);
    let is_node = below.iter().any(|row| {
        [first, first + 1].iter().any(|column| {
            row.cell(*column).starts_with(own) && row.cell(*column).len() <= titles[first].len() + 1
        })
    });
    (!below.is_empty() && !is_node).then_some([first, first + 1])
}

/// A name up to its first digit.
fn stem(name: &str) -> &str {
    name.split(|letter: char| letter.is_ascii_digit()).next().unwrap_or_default()
}
