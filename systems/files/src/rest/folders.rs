//! Keeps a name from being both a file and a folder, because no file system could hold such a pair.
//!
//! The catalogue accepts `a` beside `a/b`, as S3 demands. So a request with `tree=true`, such as one of the console, looks
//! before it writes. The look and the write are two steps: two requests at the same moment can still make a pair.

use axum::http::StatusCode;
use futures_util::{StreamExt, TryStreamExt, stream};
use seedbed_transport::http::{Problem, rest};

use super::Api;
use super::names::{LOOKUPS_AT_ONCE, first_files, stored};

/// Whether a request with this query wants the names to stay a tree.
pub(super) fn keeps_tree(query: Option<&str>) -> Result<bool, Problem> {
    rest::value(query, "tree").map_or(Ok(false), |value| rest::flag("tree", &value))
}

/// Refuses a new file that would have the name of a folder, or be below a file. `leaving` is a file that the same request moves away.
pub(super) async fn check_place(api: &Api, name: &str, leaving: Option<&str>) -> Result<(), Problem> {
    let (file, folder) = tokio::try_join!(file_above(api, name, leaving), folder_at(api, name, leaving))?;
    let detail = match (file, folder) {
        (Some(file), _) => format!("`{file}` is a file in the store, and cannot also be a folder"),
        (_, Some(folder)) => format!("`{folder}` is a folder in the store, and cannot also be a file"),
        (None, None) => return Ok(()),
    };
    // Replacing one side of a pair that S3 has written makes nothing worse.
    match stored(api, name).await? {
        Some(_) => Ok(()),
        None => Err(Problem::new(StatusCode::CONFLICT, detail)),
    }
}

/// For `a/b/c`, this is `a` or `a/b`, if a file has that name.
async fn file_above(api: &Api, name: &str, leaving: Option<&str>) -> Result<Option<String>, Problem> {
    let above = name.match_indices('/').map(|(at, _)| &name[..at]).filter(|above| Some(*above) != leaving);
    let above: Vec<String> = above.map(String::from).collect();
    let look = |above: String| async move { Ok(stored(api, &above).await?.map(|_| above)) };
    let found: Result<Vec<_>, Problem> =
        stream::iter(above).map(look).buffered(LOOKUPS_AT_ONCE).try_collect().await;
    Ok(found?.into_iter().flatten().next())
}

/// For `a`, this is `a/`, if that folder has a file.
async fn folder_at(api: &Api, name: &str, leaving: Option<&str>) -> Result<Option<String>, Problem> {
    let folder = format!("{name}/");
    // One of two files may be the one that leaves.
    let inside = first_files(api, &folder, 2).await?;
    Ok(inside.iter().any(|(file, _)| Some(file.as_str()) != leaving).then_some(folder))
}
