//! The one origin that an edge asks. Of a client's URL, it gets only path and query.

use std::net::IpAddr;
use std::time::{Duration, SystemTime};

use axum::body::Body;
use axum::http::header::{DATE, LOCATION, VIA};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64;
use futures_util::{StreamExt, stream};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use rustls::{ClientConfig, RootCertStore};
use seedbed_core_cache::{Parameters, decoded};
use seedbed_core_files::Files;
use seedbed_system_files::rest::SHARE_SECRET;
use seedbed_transport::http::pace::{is_too_slow, paced};
use seedbed_transport::http::{ApiState, Problem, Token, USER_SECRET};
use tokio::sync::watch;
use tokio::time::timeout;

use super::fields::{list, remove_hop_by_hop, set, text};
use super::folder;
use super::policy::NAME;
use super::server::PATIENCE;

/// With fields that begin so, a client could make the origin answer for another site or URL, and poison the cache.
const FORGEABLE: [&str; 9] = [
    "host",
    "forwarded",
    "x-forwarded-",
    "x-real-ip",
    "x-host",
    "x-original-",
    "x-rewrite-url",
    "x-http-method",
    "x-method-override",
];
const HOPS_MAX: usize = 4;

pub(super) struct Origin {
    /// A URL or a folder, without a slash at its end.
    base: String,
    source: Source,
    timeout: Duration,
    token: Option<Token>,
    /// The fields that tell the origin the public address of the site.
    public: HeaderMap,
}

enum Source {
    Http(Box<Client<HttpsConnector<HttpConnector>, Body>>),
    Files(ApiState<Files>),
}

impl Source {
    fn http(base: &str) -> Result<Self, &'static str> {
        let uri = plain_url(base).ok_or(
            "must be `files:FOLDER`, or a URL without user and query, such as http://127.0.0.1:8000",
        )?;
        let (mut roots, mut tcp) = (RootCertStore::empty(), HttpConnector::new());
        if uri.scheme_str() == Some("https") {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            if roots.is_empty() {
                return Err(
                    "uses HTTPS, and this machine has no root certificates to check it with: install the package \
                            `ca-certificates`, or name a PEM file in the variable SSL_CERT_FILE",
                );
            }
        }
        tcp.set_nodelay(true);
        tcp.enforce_http(false);
        #[allow(deprecated, reason = "later versions of rustls prefer a provider that needs more C code")]
        let tls = ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into());
        let tls = tls
            .with_safe_default_protocol_versions()
            .map_err(|_| "needs a version of TLS that this program lacks")?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_or_http()
            .enable_http1()
            .wrap_connector(tcp);
        let mut client = Client::builder(TokioExecutor::new());
        // Many servers close an idle connection after 5 s. A request that crosses that would fail.
        client
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(Duration::from_secs(4))
            .pool_max_idle_per_host(128);
        Ok(Self::Http(client.build(connector).into()))
    }
}

/// The URL, if it has a scheme and a host, and no user, query or fragment.
fn plain_url(text: &str) -> Option<Uri> {
    let uri: Uri = text.parse().ok().filter(|_| !text.contains(['?', '#']))?;
    let port = uri.authority()?.as_str().strip_prefix(uri.host().filter(|host| !host.is_empty())?)?;
    let has_valid_port = port.is_empty() || port.strip_prefix(':')?.parse::<u16>().is_ok();
    (has_valid_port && uri.scheme().is_some()).then_some(uri)
}

impl Origin {
    pub(super) fn new(
        parameters: &Parameters,
        files: Option<ApiState<Files>>,
        token: Option<Token>,
    ) -> Result<Self, &'static str> {
        let base = parameters.origin.trim_end_matches('/');
        let (base, source) = match base.strip_prefix("files:") {
            Some(folder) => {
                (folder, Source::Files(files.ok_or("is a folder, so the cloud needs the service `files`")?))
            }
            None => (base, Source::http(base)?),
        };
        let mut public = HeaderMap::new();
        if let Some(url) = &parameters.public_url {
            let (scheme, host) = url.trim_end_matches('/').split_once("://").unwrap_or_default();
            for (name, value) in [("host", host), ("x-forwarded-host", host), ("x-forwarded-proto", scheme)] {
                set(&mut public, HeaderName::from_static(name), value);
            }
        }
        Ok(Self { public, base: base.into(), source, timeout: parameters.timeout.into(), token })
    }

    fn has_secret(&self, bytes: &[u8]) -> bool {
        let raw = String::from_utf8_lossy(bytes);
        let text = String::from_utf8_lossy(&decoded(&raw)).into_owned();
        let mut words = raw
            .split([' ', '=', ';', '&', ':'])
            .chain(raw.split(' '))
            .chain(text.split(|letter: char| !letter.is_ascii_alphanumeric()));
        let basic = text
            .get(..6)
            .filter(|scheme| scheme.eq_ignore_ascii_case("basic "))
            .and_then(|_| BASE64.decode(text[6..].trim().as_bytes()).ok());
        [USER_SECRET, SHARE_SECRET].iter().any(|start| text.contains(start))
            || self.token.as_ref().is_some_and(|token| words.any(|word| token.is(word.as_bytes())))
            || basic.is_some_and(|pair| self.has_secret(&pair))
    }

    /// The fields of a client's request that the origin may see.
    pub(super) fn admit(&self, key: &str, fields: &HeaderMap, client: IpAddr) -> Result<HeaderMap, Problem> {
        let path = decoded(key.split('?').next().unwrap_or_default());
        if !key.starts_with('/')
            || path.split(|byte| b"/\\;".contains(byte)).any(|part| part == b".." || part == b".")
        {
            return Err(Problem::bad_request("a path begins with `/`, and has no part `.` or `..`"));
        }
        if self.has_secret(&decoded(key)) {
            return Err(Problem::bad_request("the URL contains a secret of this cloud"));
        }
        if list(fields, VIA).filter(|hop| hop.ends_with(NAME)).count() >= HOPS_MAX {
            return Err(Problem::new(StatusCode::LOOP_DETECTED, "the origin leads back to the cache"));
        }
        let is_forgeable = |name: &str| FORGEABLE.iter().any(|start| name.starts_with(start));
        let kept = fields.iter().filter(|(name, value)| {
            !is_forgeable(&name.as_str().replace('_', "-")) && !self.has_secret(value.as_bytes())
        });
        let mut headers = kept.map(|(name, value)| (name.clone(), value.clone())).collect();
        remove_hop_by_hop(&mut headers);
        headers.remove("expect");
        headers.extend(self.public.clone());
        headers.append(VIA, HeaderValue::from_static("1.1 seedbed"));
        headers.insert("surrogate-capability", HeaderValue::from_static("seedbed=\"Surrogate/1.0\""));
        set(&mut headers, HeaderName::from_static("x-forwarded-for"), &client.to_string());
        Ok(headers)
    }

    /// The path at the cache for a URL at the origin, if there is one.
    pub(super) fn local<'a>(&self, url: &'a str) -> Option<&'a str> {
        let path = self.base.match_indices('/').nth(2).map_or("", |(at, _)| &self.base[at..]);
        let rest = url.strip_prefix(&self.base).or_else(|| url.strip_prefix(path));
        rest.filter(|rest| rest.starts_with('/') && !rest[1..].starts_with(['/', '\\']))
    }

    pub(super) async fn send(
        &self,
        method: Method,
        key: &str,
        headers: HeaderMap,
        body: Option<Body>,
    ) -> Result<Response, Problem> {
        let client = match &self.source {
            Source::Files(api) => {
                return Ok(folder::serve(api, &self.base, key, &method, &headers).await.into_response());
            }
            Source::Http(client) => client,
        };
        // An upload may take long, as long as it makes progress.
        let (progress, mut sent) = watch::channel(());
        let body = body.map(|body| {
            Body::from_stream(
                paced(body, PATIENCE).into_data_stream().inspect(move |_| progress.send_replace(())),
            )
        });
        let request =
            Request::builder().method(method).uri(self.base.clone() + key).body(body.unwrap_or_default());
        let mut request = request.map_err(|error| Problem::bad_request(error.to_string()))?;
        *request.headers_mut() = headers;
        let mut answer = client.request(request);
        let mut response = loop {
            tokio::select! {
                response = &mut answer => match response {
                    Err(error) if is_too_slow(&error) => {
                        return Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "the request body arrives too slowly"));
                    }
                    response => break response.map_err(|error| unreachable(&error))?,
                },
                Ok(()) = sent.changed() => {}
                () = tokio::time::sleep(self.timeout) => {
                    return Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, "the origin does not answer in time"));
                }
            }
        };
        *response.version_mut() = Default::default();
        let headers = response.headers_mut();
        remove_hop_by_hop(headers);
        if let Some(path) = text(headers, LOCATION).and_then(|url| self.local(&url).map(str::to_owned)) {
            set(headers, LOCATION, &path);
        }
        if !headers.contains_key(DATE) {
            set(headers, DATE, &httpdate::fmt_http_date(SystemTime::now()));
        }
        Ok(response.map(|body| with_timeout(Body::new(body), self.timeout)))
    }
}

pub(super) fn unreachable(mut error: &dyn std::error::Error) -> Problem {
    while let Some(cause) = error.source() {
        error = cause;
    }
    Problem::new(StatusCode::BAD_GATEWAY, format!("the request to the origin has failed: {error}"))
}

fn with_timeout(body: Body, silence: Duration) -> Body {
    Body::from_stream(stream::try_unfold(body.into_data_stream(), move |mut parts| async move {
        let part = timeout(silence, parts.next()).await.map_err(axum::Error::new)?.transpose()?;
        Ok::<_, axum::Error>(part.map(|part| (part, parts)))
    }))
}
