//! `report.md`: the opening, the charts and the tables of the page, in the same order.

use crate::CheckRole;
use crate::chart::Figure;
use crate::grid::{Grid, markdown_text};
use crate::preview::Preview;
use crate::render::Report;
use crate::reproduce::{self, Command};
use crate::rows::Section;

/// The report as GitHub's Markdown. Its charts are the files beside it.
pub(crate) fn report(report: &Report<'_, '_>) -> String {
    let (experiment, opening) = (report.data.experiment, &report.opening);
    let here = |it: &Figure| figure("", it);
    let mut blocks =
        vec![format!("# {}", prose(&opening.title)), format!("**Question:** {}", prose(&opening.question))];
    blocks.extend(opening.alerts.failed_as_markdown());
    blocks.push(prose(&opening.alerts.unfinished.join(" ")));
    if let Some(preview) = Preview::of(experiment) {
        blocks.push(format!("**Preview:** {}", prose(&preview.sentences())));
        blocks.push(format!("    {}", preview.whole_command.replace(char::is_control, " ")));
    }
    for (at, part) in opening.answer.iter().enumerate() {
        let text = prose(&part.text);
        blocks.push(if at == 0 { format!("**Answer:** {text}") } else { text });
        blocks.extend(part.table.as_ref().map(Grid::markdown_without_title));
    }
    let warnings = experiment.warnings().chain(report.chart_warning.as_deref());
    blocks.extend(warnings.map(|warning| format!("**Warning:** {}.", prose(warning))));
    blocks.push(prose(&opening.caveats.join(" ")));
    blocks.push(prose(&opening.verdict));
    for check in report.verdicts.others().filter(|check| check.role == CheckRole::Unchecked) {
        blocks.push(format!("**Left out:** {}. {}", markdown_text(&check.check), prose(&check.reason)));
    }
    blocks.extend(report.main_chart().map(here));
    let mut notes: Vec<String> =
        experiment.inputs().map(|input| format!("**Input:** {}.", prose(input))).collect();
    for note in experiment.about.iter().filter(|row| row.section == Section::Note) {
        match note.key.as_str() {
            _ if note.is_warning()
                || note.is_caveat()
                || note.is_input()
                || crate::model_notes::has_own_place(note) => {}
            "" => notes.push(prose(&note.value)),
            key => notes.push(format!("{}: {}", prose(key), prose(&note.value))),
        }
    }
    let mut section = |name: &str, parts: Vec<String>| {
        if !parts.is_empty() {
            blocks.push(format!("## {name}"));
            blocks.extend(parts);
        }
    };
    let tables =
        |is_long: bool| report.grids.iter().filter(move |grid| grid.is_long() == is_long).map(Grid::markdown);
    section("Tables", tables(false).collect());
    section("Charts", report.other_charts().map(here).collect());
    section(
        "Overlay",
        report.overlay.iter().map(Grid::markdown).chain(report.graphs.iter().map(here)).collect(),
    );
    section("Notes", notes);
    section("Long tables", tables(true).collect());
    let command =
        |Command { what, line }| format!("{}\n\n    {}", prose(what), line.replace(char::is_control, " "));
    section("Reproduce", reproduce::commands(experiment).into_iter().map(command).collect());
    let blocks: Vec<&str> =
        blocks.iter().map(|block| block.trim_end()).filter(|block| !block.is_empty()).collect();
    blocks.join("\n\n") + "\n"
}

/// The file of a chart has its title, caption and notes. `way` leads to the result folder.
pub(crate) fn figure(way: &str, figure: &Figure) -> String {
    format!("![{}]({way}charts/{}.svg)", markdown_text(&figure.words.title), figure.name)
}

/// Text that stays text, but for its `code`.
pub(crate) fn prose(text: &str) -> String {
    let parts: Vec<&str> = text.trim().split('`').collect();
    let is_code = |at: usize| at % 2 == 1 && parts.len() % 2 == 1 && !parts[at].is_empty();
    let mut prose = String::new();
    for (at, part) in parts.iter().enumerate() {
        match at {
            _ if is_code(at) => prose += &format!("`{}`", part.replace(char::is_control, " ")),
            _ if at == 0 || is_code(at - 1) => prose += &markdown_text(part),
            _ => prose += &format!("\\`{}", markdown_text(part)),
        }
    }
    prose
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_code_is_markup() {
        assert_eq!(prose("`a<b` is <i>*not*</i>\n# x"), "`a<b` is \\<i\\>\\*not\\*\\</i\\> \\# x");
        assert_eq!(prose("$5/h to 10$, 2^3^ @me --- {x}"), "\\$5/h to 10\\$, 2\\^3\\^ \\@me -\\-\\- \\{x}");
        assert_eq!(prose("one ` <b>"), "one \\` \\<b\\>");
    }
}
