"""The public paths of items from other projects. Rustdoc tells only where they are defined, which is often a private module."""

from api import RustPath

PRELUDE = {
    *("boxed::Box", "string::String", "vec::Vec", "option::Option", "result::Result", "clone::Clone", "default::Default"),
    *("marker::Copy", "marker::Send", "marker::Sync", "marker::Sized", "marker::Unpin"),
    *("cmp::PartialEq", "cmp::Eq", "cmp::PartialOrd", "cmp::Ord", "convert::From", "convert::Into", "convert::AsRef"),
    *("ops::Fn", "ops::FnMut", "ops::FnOnce", "iter::Iterator", "iter::IntoIterator", "future::Future"),
}

# The module that exports all items whose definitions begin with a prefix. The longest prefix counts.
EXPORTING_MODULES = {
    "anyhow": "anyhow",
    "axum": "axum",
    "axum::extract::rejection": "axum::extract::rejection",
    "axum::response::sse": "axum::response::sse",
    "axum::routing": "axum::routing",
    "axum_core::extract": "axum::extract",
    "axum_core::response": "axum::response",
    "bytes": "bytes",
    "clap_builder": "clap",
    "core::sync::atomic": "std::sync::atomic",
    "futures_core::future": "futures_util::future",
    "futures_core::stream": "futures_util::stream",
    "http": "hyper::http",
    "http::request": "hyper::http::request",
    "hyper::body": "hyper::body",
    "postcard": "postcard",
    "rustls": "rustls",
    "rustls_pki_types": "rustls::pki_types",
    "serde_core::de": "serde::de",
    "serde_core::ser": "serde",
    "serde_json": "serde_json",
    "smallvec": "smallvec",
    "tokio::io": "tokio::io",
    "tokio::net": "tokio::net",
    "tokio::runtime": "tokio::runtime",
    "tokio::runtime::task": "tokio::task",
    "tokio::sync::watch": "tokio::sync::watch",
    "tokio_rustls": "tokio_rustls",
    "tokio_rustls::client": "tokio_rustls::client",
    "tokio_rustls::server": "tokio_rustls::server",
}


def foreign_path(definition: RustPath) -> str:
    name = definition[-1]
    for length in reversed(range(len(definition))):
        if module := EXPORTING_MODULES.get("::".join(definition[:length])):
            return f"{module}::{name}"
    if definition[0] not in ("core", "alloc", "std"):
        raise SystemExit(f"add the module that exports {'::'.join(definition)} to EXPORTING_MODULES in foreign.py")
    within_std = f"{definition[1]}::{name}"
    return name if within_std in PRELUDE else f"std::{within_std}"
