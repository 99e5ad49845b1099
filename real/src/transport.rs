//! What programs can name of the transport. The rest of that crate may change in any release.

/// The task that owns a real node.
pub mod host {
    pub use seedbed_transport::host::{Handle, JobRunner};
}

/// The HTTP API of a node, and the resources that a protocol adds to it.
pub mod http {
    #[doc(no_inline)]
    pub use seedbed_transport::http::axum;
    pub use seedbed_transport::http::{
        Access, Answer, ApiState, Body, HostedNode, HttpServer, HttpServerError, Operation, Parameter, Place,
        Problem, Resources, Route, Routes, Scope, Settings, Token, rest,
    };
}
