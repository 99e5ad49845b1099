//! The protocol `servers` on a system without the tracer.

use std::sync::Arc;

use seedbed_contract::settings::{Node, Problem, Problems, Setting, Shape};
use seedbed_library::library::Description;
use seedbed_library::opaque::{Configured, Definition};

use super::params::Params;

#[derive(Default)]
pub(crate) struct Servers {}

impl Definition for Servers {
    fn description(&self) -> Description {
        super::DESCRIPTION
    }

    fn params(&self) -> Shape {
        Params::shape()
    }

    fn configure(&self, params: &Node) -> Result<Arc<dyn Configured>, Problems> {
        Err(Problem::new(params.span, "the protocol `servers` needs Linux on x86-64").into())
    }

    fn describe_message(&self, _: &[u8]) -> String {
        "Packet".into()
    }

    fn describe_record(&self, bytes: &[u8]) -> String {
        String::from_utf8_lossy(bytes).into()
    }
}
