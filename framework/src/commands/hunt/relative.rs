//! A shrunk scenario becomes a test of its project. In a copy of that project, it must run the code of the copy.

use std::path::Path;

use seedbed_contract::settings::Value;
use seedbed_runner::run::guests::GuestName;

const KEY: &str = "protocol = ";

/// The text of a shrunk scenario for a file at this path. If both that file and the file of its guest are below the working folder,
/// it names the guest by a relative path.
pub(super) fn for_file(text: &str, path: &Path) -> String {
    let renamed = || {
        let line = text.lines().find(|line| line.starts_with(KEY))?;
        let name: String = serde_json::from_str(&line[KEY.len()..]).ok()?;
        let GuestName { file, class } = GuestName::parse(&name)?;
        let folder = std::path::absolute(path).ok()?.parent()?.canonicalize().ok()?;
        let file = relative(Path::new(file), &folder, &Path::new(".").canonicalize().ok()?)?;
        Some(text.replacen(line, &format!("{KEY}{}", Value::Text(format!("{file}:{class}"))), 1))
    };
    renamed().unwrap_or_else(|| text.into())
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
