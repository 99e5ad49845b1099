//! Writes the names of the diagram into the texts of a trace, in which the simulator has called each node by its number.

use super::event::Sort;
use super::trace::Trace;

/// `trace.nodes` must still have a name for each number of the simulator. The text of an input is left as the node got it.
pub(super) fn name_nodes(trace: &mut Trace) {
    let Trace { nodes, events, story, violation, .. } = trace;
    if nodes.iter().enumerate().all(|(number, name)| *name == format!("n{number}")) {
        return;
    }
    let rename = |text: &mut String| *text = renamed(text, nodes);
    for event in events {
        if matches!(event.sort, Sort::Fault | Sort::Sync) {
            rename(&mut event.text);
            rename(&mut event.told);
        }
        event.deeds.iter_mut().map(|deed| &mut deed.text).chain(&mut event.effects).for_each(rename);
    }
    story.iter_mut().map(|sentence| &mut sentence.text).chain(violation).for_each(rename);
}

/// A word between quotes is a value, such as a key, and not a node.
fn renamed(text: &str, names: &[String]) -> String {
    let (mut result, mut is_quoted) = (String::with_capacity(text.len()), false);
    for piece in text.split_inclusive(|letter: char| !letter.is_alphanumeric() && letter != '_') {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let name = word.strip_prefix('n').and_then(|digits| names.get(digits.parse::<usize>().ok()?));
        result += name.filter(|_| !is_quoted).map_or(word, String::as_str);
        result += &piece[word.len()..];
        // A value that is cut may lack its closing quote.
        is_quoted = !piece.ends_with('…') && is_quoted != (piece.ends_with('"') && !result.ends_with("\\\""));
    }
    result
}
