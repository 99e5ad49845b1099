//! Finds the virtual host in a line of a web server's log. Syslog, Docker and proxies put their own words beside it.

use super::columns::Separator;
use super::is_number;
use super::requests::{Site, is_address, without_port};

/// `before` is what precedes the time, and `after` what follows the request.
pub(super) fn find<'a>(before: &'a str, after: &'a str) -> Option<Site<'a>> {
    before_time(before).or_else(|| after_request(after)).or_else(|| log_file(before))
}

/// With several files, `grep` puts the name of each before its lines. Sites often have a file each.
fn log_file(text: &str) -> Option<Site<'_>> {
    let first_word = text.split_whitespace().next()?;
    first_word.split_once(".log:").map(|(file, _client)| Site::Possible(file))
}

fn after_request(after: &str) -> Option<Site<'_>> {
    let cells = Separator::Blanks.cells(after).into_iter();
    let mut values = cells.map(|cell| match cell.split_once('=') {
        Some((name, value)) if name.chars().all(|letter| letter.is_alphabetic() || letter == '_') => {
            value.trim_matches('"')
        }
        _ => cell,
    });
    values.rfind(|value| is_domain(value)).map(Site::Possible)
}

/// The words end with `HOST IDENT USER`.
fn before_time(text: &str) -> Option<Site<'_>> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let usual = words.len().checked_sub(2)?;
    // Lighttpd has the site in the place of the ident.
    if usual > 0 && is_domain(words[usual]) {
        return Some(Site::Certain(words[usual]));
    }
    // The name of a user may have blanks.
    let ident = words[..=usual].iter().rposition(|word| *word == "-").unwrap_or(usual);
    let prefix = &words[..ident.checked_sub(1)?];
    let start = prefix.iter().rposition(|word| ends_header(word)).map_or(0, |end| end + 1);
    let own = &prefix[start..];
    // Numbers are ports or times, and addresses are those of proxies.
    let mut names =
        own.iter().copied().filter(|word| !is_number(word) && !is_address(word) && !is_time(word));
    let name = names.clone().rfind(|name| is_domain(name)).or_else(|| names.next_back())?;
    let is_certain = own[0] == name && (is_domain(name) || without_port(name) != name);
    Some(if is_certain { Site::Certain(name) } else { Site::Possible(name) })
}

/// Whether a word is the last one that syslog, Docker Compose or Kubernetes puts before a line.
fn ends_header(word: &str) -> bool {
    word.ends_with([':', '|', ']']) || ["-", "F"].contains(&word)
}

fn is_time(word: &str) -> bool {
    word.chars().all(|letter| letter.is_ascii_digit() || "+-.,:/TZ".contains(letter))
        && !is_address(without_port(word))
}

fn is_domain(word: &str) -> bool {
    let name = without_port(word);
    let has_ending = name
        .rsplit_once('.')
        .is_some_and(|(_, last)| last.len() > 1 && last.chars().all(char::is_alphabetic));
    has_ending && name.chars().all(|letter| letter.is_alphanumeric() || "-._".contains(letter))
}
