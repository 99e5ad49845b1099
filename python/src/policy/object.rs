//! One instance of a policy in Python: its calls, and its state as an object or as bytes.

use std::sync::{Arc, OnceLock};

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString, PyTuple};
use seedbed_contract::policy::{Context, KindOf, Object};
use seedbed_runner::common::panics::Panic;

use super::call::lend;
use super::class::Setup;
use super::field::ToPython;
use crate::interpreter::{call, inspect};

/// The state is saved on trial after the first call, and whenever the number of calls has grown by this factor. So a plain run
/// reports a state that cannot be copied, long before a snapshot or a hunt needs the copy.
const TRIAL_FACTOR: u64 = 16;

/// Either form of the state is made from the other one on demand, so a copy that is never called costs only its bytes. With
/// neither, the next call runs `__init__`. That gives it the same clock and dice on all replicas.
pub(super) struct PythonPolicy {
    pub(super) setup: Arc<Setup>,
    object: OnceLock<Py<PyAny>>,
    saved: OnceLock<Arc<[u8]>>,
    calls: u64,
    next_trial: u64,
}

/// A method of a policy. [`method!`] makes it.
#[derive(Clone, Copy)]
pub(super) struct Method {
    pub(super) name: &'static str,
    pub(super) interned: fn(Python<'_>) -> Bound<'_, PyString>,
}

macro_rules! method {
    ($name:literal) => {
        $crate::policy::object::Method { name: $name, interned: |py| pyo3::intern!(py, $name).clone() }
    };
}
pub(super) use method;

/// What a method may return.
pub(super) trait Answer: Sized {
    /// Completes the word "expected".
    const EXPECTED: &'static str;

    /// `None` if the value has another form. The protocol checks the content.
    fn read(value: &Bound<'_, PyAny>) -> Option<Self>;
}

impl Answer for () {
    const EXPECTED: &'static str = "anything";

    fn read(_: &Bound<'_, PyAny>) -> Option<Self> {
        Some(())
    }
}

impl PythonPolicy {
    pub(super) const fn new(setup: Arc<Setup>) -> Self {
        Self { setup, object: OnceLock::new(), saved: OnceLock::new(), calls: 0, next_trial: 1 }
    }

    /// Calls a method that may change the state. It gets `cx`, and then the arguments.
    pub(super) fn call<A: Answer>(
        &mut self,
        method: Method,
        cx: &mut Context<'_>,
        arguments: &[&dyn ToPython],
    ) -> A {
        let answer = self.ask(method, cx, arguments);
        self.saved.take();
        self.calls += 1;
        if self.calls == self.next_trial {
            self.next_trial = self.next_trial.saturating_mul(TRIAL_FACTOR);
            self.state();
        }
        answer
    }

    /// Like [`call`](Self::call), if the class overrides the method.
    pub(super) fn call_optional<A: Answer>(
        &mut self,
        method: Method,
        cx: &mut Context<'_>,
        arguments: &[&dyn ToPython],
    ) -> Option<A> {
        self.overrides(method).then(|| self.call(method, cx, arguments))
    }

    fn overrides(&self, method: Method) -> bool {
        self.setup.class.methods.iter().any(|name| name == method.name)
    }

    /// Calls a hook, which has no answer.
    pub(super) fn tell(&mut self, method: Method, cx: &mut Context<'_>, arguments: &[&dyn ToPython]) {
        self.call_optional::<()>(method, cx, arguments);
    }

    /// Calls a method that leaves the state as it is.
    pub(super) fn ask<A: Answer>(
        &self,
        method: Method,
        cx: &mut Context<'_>,
        arguments: &[&dyn ToPython],
    ) -> A {
        let class = &*self.setup.class;
        let occasion = || format!("`{}.{}` is called", class.name, method.name);
        let answer = call(&class.source, occasion, |py| {
            let object = self.object(py, cx)?;
            let mut all = Vec::with_capacity(1 + arguments.len());
            all.push(class.cx.bind(py).clone());
            for argument in arguments {
                all.push(argument.to_python(py)?);
            }
            lend(cx, class.metrics, || {
                let name = (method.interned)(py);
                let all = PyTuple::new(py, all)?;
                let value = if class.traced.iter().any(|traced| traced == method.name) {
                    class.source.bind(py).call_method1(intern!(py, "call_traced"), (object, name, all))?
                } else {
                    object.call_method1(name, all)?
                };
                match A::read(&value) {
                    Some(answer) => Ok(Ok(answer)),
                    None => {
                        class.source.bind(py).call_method1("shown", (value,))?.extract::<String>().map(Err)
                    }
                }
            })
        });
        answer.unwrap_or_else(|shown| {
            let place = self.place_of(method.name);
            let message = format!("illegal answer: expected {}, not {shown}, at {place}", A::EXPECTED);
            Panic::new(message).at(place).raise()
        })
    }

    fn object<'py>(&self, py: Python<'py>, cx: &mut Context<'_>) -> PyResult<&Bound<'py, PyAny>> {
        if let Some(object) = self.object.get() {
            return Ok(object.bind(py));
        }
        let setup = self.setup.in_python.bind(py);
        // Only `__init__` may see the context: what else happens here differs between replicas.
        setup.call_method0(intern!(py, "join_run"))?;
        let object = match self.saved.get().filter(|state| !state.is_empty()) {
            Some(state) => setup.call_method1(intern!(py, "restore"), (PyBytes::new(py, state),))?,
            None => lend(cx, self.setup.class.metrics, || setup.call_method0(intern!(py, "create")))?,
        };
        Ok(self.object.get_or_init(|| object.unbind()).bind(py))
    }

    fn state(&self) -> &Arc<[u8]> {
        if let Some(state) = self.saved.get() {
            return state;
        }
        // Python may switch threads, so it must not run while the cell is locked.
        let state = self.object.get().map_or_else(Arc::default, |object| self.encode(object));
        self.saved.get_or_init(|| state)
    }

    fn encode(&self, object: &Py<PyAny>) -> Arc<[u8]> {
        let class = &*self.setup.class;
        let occasion = || format!("the state of `{}` is saved", class.name);
        call(&class.source, occasion, |py| {
            let state = self.setup.in_python.bind(py).call_method1(intern!(py, "save"), (object,))?;
            Ok(Arc::from(state.cast::<PyBytes>()?.as_bytes()))
        })
    }

    fn place_of(&self, method: &str) -> String {
        let class = &*self.setup.class;
        inspect(&class.source, |py| {
            class.source.bind(py).call_method1("place", (method,))?.extract::<String>()
        })
        .unwrap_or_else(|| format!("`{}.{method}`", class.name))
    }
}

impl<K: KindOf<Self> + ?Sized> Object<K> for PythonPolicy {
    fn policy(&self) -> &K {
        K::erase(self)
    }

    fn policy_mut(&mut self) -> &mut K {
        K::erase_mut(self)
    }

    fn copy(&self) -> Box<dyn Object<K>> {
        Box::new(Self {
            setup: self.setup.clone(),
            object: OnceLock::new(),
            saved: OnceLock::from(self.state().clone()),
            calls: self.calls,
            next_trial: self.next_trial,
        })
    }

    fn save(&self) -> Vec<u8> {
        self.state().to_vec()
    }

    fn load(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.object.take();
        self.saved = OnceLock::from(Arc::<[u8]>::from(bytes));
        Ok(())
    }

    fn place(&self, method: &str) -> String {
        self.place_of(method)
    }

    fn on_end(&mut self, cx: &mut Context<'_>) {
        let method = method!("on_end");
        // Nothing copies the state after this call, so it may leave anything there, such as a file.
        if self.overrides(method) {
            self.ask::<()>(method, cx, &[]);
        }
    }
}
