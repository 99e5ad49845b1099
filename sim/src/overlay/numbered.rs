//! Formats that declare how many nodes they have, and number them from 1: Matrix Market, Pajek and DIMACS.

use seedbed_contract::import::{ImportError, excerpt};
use seedbed_contract::ordered::OrderedSet;

use super::GraphFile;

/// No cluster has more nodes.
const NODES_MAX: usize = 10_000_000;

/// A line that is neither empty nor a comment.
struct Line<'a> {
    number: usize,
    text: &'a str,
    words: Vec<&'a str>,
}

fn lines(text: &str, comment: char) -> impl Iterator<Item = Line<'_>> {
    let lines = text
        .lines()
        .map(str::trim)
        .zip(1..)
        .filter(move |(text, _)| !text.is_empty() && !text.starts_with(comment));
    lines.map(|(text, number)| Line { number, text, words: text.split_whitespace().collect() })
}

impl Line<'_> {
    fn expected(&self, what: &str) -> ImportError {
        ImportError::text(self.number, 1, format!("{}, expected {what}", excerpt(self.text)))
    }

    fn integer(&self, word: usize) -> Option<usize> {
        self.words.get(word)?.parse().ok()
    }

    /// A graph without links, with as many nodes as this word says.
    fn graph(&self, word: usize, form: &'static str) -> Result<GraphFile, ImportError> {
        let nodes = self.integer(word).filter(|nodes| *nodes <= NODES_MAX);
        let nodes = nodes
            .ok_or_else(|| self.expected(&format!("the number of nodes in {form}, at most {NODES_MAX}")))?;
        let mut file = GraphFile::default().in_form(form);
        (1..=nodes).for_each(|node| _ = file.add(&node.to_string()));
        Ok(file)
    }

    /// The place of the node that this word names.
    fn node(&self, word: usize, file: &GraphFile) -> Result<usize, ImportError> {
        let node = self.integer(word).filter(|node| (1..=file.nodes()).contains(node));
        Ok(node.ok_or_else(|| self.expected(&format!("nodes from 1 to {}", file.nodes())))? - 1)
    }
}

/// `None` if the text has none of these formats.
pub(super) fn read(text: &str) -> Option<Result<GraphFile, ImportError>> {
    let banner = text.trim_start().lines().next()?.to_lowercase();
    // Some files of the Network Repository have only one `%`.
    if banner.starts_with('%') && banner.trim_start_matches(['%', ' ']).starts_with("matrixmarket") {
        return Some(matrix_market(text, &banner));
    }
    if ["*vertices", "*network"].contains(&lines(text, '%').next()?.words[0].to_lowercase().as_str()) {
        return Some(pajek(text));
    }
    let problem = lines(text, 'c').next()?;
    matches!(problem.words[..], ["p", "edge" | "edges" | "col" | "sp" | "max" | "min" | "tw", _, _])
        .then(|| dimacs(text, &problem))
}

fn matrix_market(text: &str, banner: &str) -> Result<GraphFile, ImportError> {
    let mut lines = lines(text, '%');
    let (Some(sizes), true) = (lines.next(), banner.contains("coordinate")) else {
        return Err(ImportError::text(
            1,
            1,
            "expected Matrix Market in the format `coordinate`, with a line of sizes",
        ));
    };
    let (Some(entries), true) = (sizes.integer(2), sizes.integer(0) == sizes.integer(1)) else {
        return Err(sizes.expected("`ROWS COLUMNS ENTRIES` of a square matrix in Matrix Market"));
    };
    let mut file = sizes.graph(0, "Matrix Market")?;
    for line in lines {
        file.links.push([line.node(0, &file)?, line.node(1, &file)?]);
    }
    check_count(&file, entries, &sizes)?;
    file.is_directed = banner.contains("general") && lacks_way_back(&file.links);
    Ok(file)
}

fn check_count(file: &GraphFile, declared: usize, line: &Line<'_>) -> Result<(), ImportError> {
    if file.links.len() == declared {
        return Ok(());
    }
    let problem = format!("this line declares {declared} links, but the file has {}", file.links.len());
    Err(ImportError::text(line.number, 1, problem))
}

fn lacks_way_back(arcs: &[[usize; 2]]) -> bool {
    let all: OrderedSet<_> = arcs.iter().collect();
    arcs.iter().any(|&[from, to]| !all.contains(&[to, from]))
}

fn pajek(text: &str) -> Result<GraphFile, ImportError> {
    const SECTIONS: &str =
        "one `*Vertices` of Pajek, and then `*Edges`, `*Arcs`, `*Edgeslist` or `*Arcslist`";
    let mut file = GraphFile::default();
    let mut section = String::new();
    for line in lines(text, '%') {
        if let Some(name) = line.words[0].strip_prefix('*') {
            section = name.to_lowercase();
            match section.as_str() {
                "vertices" if file.nodes() == 0 => file = line.graph(1, "Pajek")?,
                "network" | "edges" | "arcs" | "edgeslist" | "arcslist" => {}
                _ => return Err(line.expected(SECTIONS)),
            }
            continue;
        }
        let first = line.node(0, &file)?;
        if section == "vertices" {
            let label = line.words.get(1).and_then(|word| {
                if word.starts_with('"') { line.text.split('"').nth(1) } else { Some(*word) }
            });
            file.add_labelled(&(first + 1).to_string(), label);
            continue;
        }
        let end = if section.ends_with("list") { line.words.len() } else { 2 };
        for word in 1..end {
            file.links.push([first, line.node(word, &file)?]);
        }
        file.is_directed |= section.starts_with("arcs");
    }
    Ok(file)
}

fn dimacs(text: &str, problem: &Line<'_>) -> Result<GraphFile, ImportError> {
    let mut file = problem.graph(2, "DIMACS")?;
    let mut has_arcs = false;
    for line in lines(text, 'c').skip(1).filter(|line| line.words[0] != "n") {
        has_arcs |= line.words[0] == "a";
        let first = usize::from(["a", "e"].contains(&line.words[0]));
        file.links.push([line.node(first, &file)?, line.node(first + 1, &file)?]);
    }
    let declared = problem.integer(3).ok_or_else(|| problem.expected("`p FORMAT NODES LINKS`"))?;
    // Some files count each edge in both directions.
    if declared != 2 * file.links.len() {
        check_count(&file, declared, problem)?;
    }
    file.is_directed = has_arcs && lacks_way_back(&file.links);
    Ok(file)
}
