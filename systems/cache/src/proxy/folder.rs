//! A folder of the cloud's files as a site.

use axum::http::header::{
    ALLOW, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE, DATE, LOCATION, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use seedbed_core_cache::decoded;
use seedbed_core_files::Files;
use seedbed_system_files::rest::read;
use seedbed_transport::http::{ApiState, Problem};

use super::fields::set;

pub(super) async fn serve(
    api: &ApiState<Files>,
    folder: &str,
    key: &str,
    method: &Method,
    asked: &HeaderMap,
) -> Result<Response, Problem> {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return Ok((StatusCode::METHOD_NOT_ALLOWED, [(ALLOW, "GET, HEAD")]).into_response());
    }
    let (written, query) = key.split_at(key.find('?').unwrap_or(key.len()));
    let path = String::from_utf8_lossy(&decoded(written)).into_owned();
    let name = format!("{folder}{path}{}", if path.ends_with('/') { "index.html" } else { "" });
    let name = name.strip_prefix('/').unwrap_or(&name);
    let mut response = match read(api.clone(), name, method, asked).await {
        Err(problem) if problem.status == StatusCode::NOT_FOUND && !path.ends_with('/') => {
            // Relative links in the page of a folder need the slash.
            let index =
                read(api.clone(), &format!("{name}/index.html"), &Method::HEAD, &HeaderMap::new()).await;
            index.map_err(|_| problem)?;
            return Ok((StatusCode::FOUND, [(LOCATION, format!("{written}/{query}"))]).into_response());
        }
        other => other?,
    };
    let headers = response.headers_mut();
    // On its own port, a page cannot reach the keys in the tab of the cloud's page.
    headers.remove(CONTENT_DISPOSITION);
    headers.remove(CONTENT_SECURITY_POLICY);
    set(headers, X_CONTENT_TYPE_OPTIONS, "nosniff");
    set(headers, DATE, &httpdate::fmt_http_date(std::time::SystemTime::now()));
    if headers.get(CONTENT_TYPE).is_some_and(|kind| kind == "application/octet-stream")
        && let Some(kind) = mime_guess::from_path(name).first_raw()
    {
        set(headers, CONTENT_TYPE, kind);
    }
    Ok(response)
}
