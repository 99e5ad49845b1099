//! A folder of the cloud's files as a site.

use axum::http::header::{
    ALLOW, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE, DATE, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use seedbed_core::cache::decoded;
use seedbed_core::objects::Files;

use super::fields::set;
use crate::http::{ApiState, Problem};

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
    let path = decoded(key.split('?').next().unwrap_or_default());
    let name = format!(
        "{folder}{}{}",
        String::from_utf8_lossy(&path),
        if path.ends_with(b"/") { "index.html" } else { "" }
    );
    let mut response =
        crate::objects::read(api.clone(), name.strip_prefix('/').unwrap_or(&name), method, asked).await?;
    let headers = response.headers_mut();
    // On its own port, a page cannot reach the keys in the tab of the cloud's page.
    [CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY].into_iter().for_each(|name| _ = headers.remove(name));
    set(headers, X_CONTENT_TYPE_OPTIONS, "nosniff");
    set(headers, DATE, &httpdate::fmt_http_date(std::time::SystemTime::now()));
    if headers.get(CONTENT_TYPE).is_some_and(|kind| kind == "application/octet-stream")
        && let Some(kind) = mime_guess::from_path(&name).first_raw()
    {
        set(headers, CONTENT_TYPE, kind);
    }
    Ok(response)
}
