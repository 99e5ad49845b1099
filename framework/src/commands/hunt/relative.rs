//! A shrunk scenario becomes a test of its project. In a copy of that project, it must run the code of the copy.

use std::path::Path;

use seedbed_contract::settings::{Value, read};
use seedbed_runner::format::Document;
use seedbed_runner::registry::guests::GuestName;
use seedbed_runner::registry::servers::FOLDER_KEY;
use seedbed_runner::scenario::PolicySpec;

const PROTOCOL: &str = "protocol = ";
const POLICY: &str = "policy = ";
/// The line with the parameters of a program, whose command is among them.
const PARAMS_OF_PROGRAM: &str = "protocol = \"program\"\nparams = ";
/// The same for servers, whose files are in a folder that the parameters name.
const PARAMS_OF_SERVERS: &str = "protocol = \"servers\"\nparams = ";

/// The text of a shrunk scenario for a file at this path. If both that file and the file of its guest or its program are below the
/// working folder, it names that code by a relative path.
pub(super) fn for_file(text: &str, path: &Path) -> String {
    let from_file = |code: &str| {
        let folder = dunce::canonicalize(std::path::absolute(path).ok()?.parent()?).ok()?;
        relative(Path::new(code), &folder, &dunce::canonicalize(".").ok()?)
    };
    // The scenario has such a line, and each of its classes may have one.
    let with_guest = |line: &str| {
        let name: String = serde_json::from_str(line.strip_prefix(PROTOCOL)?).ok()?;
        let GuestName { file, class } = GuestName::parse(&name)?;
        Some(format!("{PROTOCOL}{}\n", Value::Text(format!("{}:{class}", from_file(file)?))))
    };
    let with_guests =
        || text.split_inclusive('\n').map(|line| with_guest(line).unwrap_or_else(|| line.into())).collect();
    let with_program = || {
        let params = text.split_once(PARAMS_OF_PROGRAM)?.1.lines().next()?;
        let shorter = |piece: &str| match from_file(piece).filter(|_| Path::new(piece).is_file()) {
            Some(way) if way.contains('/') => way,
            // A bare name would also be looked for in `PATH`.
            Some(name) => format!("./{name}"),
            None => piece.into(),
        };
        Some(text.replacen(params, &params.split('"').map(shorter).collect::<Vec<_>>().join("\""), 1))
    };
    let with_policies = || {
        let line = text.lines().find(|line| line.starts_with(POLICY))?;
        let document = Document::parse("policy", line).ok()?;
        let spec: PolicySpec = read(document.root().table()?.find(PolicySpec::KEY)?).ok()?;
        let mut shorter = line.to_owned();
        for name in spec.names() {
            if let Some(GuestName { file, class }) = GuestName::parse(name)
                && let Some(way) = from_file(file)
            {
                let quoted = |name: String| Value::Text(name).to_string();
                shorter = shorter.replace(&quoted(name.value.clone()), &quoted(format!("{way}:{class}")));
            }
        }
        Some(text.replacen(line, &shorter, 1))
    };
    let with_servers = || {
        let params = text.split_once(PARAMS_OF_SERVERS)?.1.lines().next()?;
        let document = Document::parse("params", &format!("params = {params}")).ok()?;
        let folder = document.root().table()?.find("params")?.table()?.find(FOLDER_KEY)?.text()?;
        let way = from_file(folder).map(|way| if way.is_empty() { ".".into() } else { way })?;
        let entry = |folder: &str| format!("{FOLDER_KEY} = {}", Value::Text(folder.into()));
        Some(text.replacen(&entry(folder), &entry(&way), 1))
    };
    with_program().or_else(with_servers).or_else(with_policies).unwrap_or_else(with_guests)
}

/// The way from a folder to a file, with `/` on every system. `None` unless both are in the project.
fn relative(file: &Path, folder: &Path, project: &Path) -> Option<String> {
    let (file, folder) = (file.strip_prefix(project).ok()?, folder.strip_prefix(project).ok()?);
    let shared = file.iter().zip(folder).take_while(|(one, other)| one == other).count();
    let up = folder.iter().skip(shared).map(|_| Some(".."));
    let parts: Option<Vec<&str>> = up.chain(file.iter().skip(shared).map(|part| part.to_str())).collect();
    Some(parts?.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_way_within_the_project_is_relative() {
        let way = |file, folder| relative(Path::new(file), Path::new(folder), Path::new("/thesis"));
        assert_eq!(way("/thesis/mine.py", "/thesis/found").unwrap(), "../mine.py");
        assert_eq!(way("/thesis/a/b/mine.py", "/thesis/a").unwrap(), "b/mine.py");
        assert_eq!(way("/thesis/mine.py", "/tmp"), None);
        assert_eq!(way("/other/mine.py", "/thesis"), None);
    }
}
