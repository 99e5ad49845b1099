//! A [`Library`] as a [`Program`].

use std::marker::PhantomData;
use std::sync::Arc;

use seedbed_contract::settings::{self, Node, Problems, Setting, Shape, Value};

use super::{Call, Configured, Definition, Instance, Oracle, Program};
use crate::Library;
use crate::library::{Command, Description, Event, Io, Reply};

/// Makes the instance of a life, with the parameters of a scenario. An instance that is not `Send` must stay on the thread that
/// has called this.
pub type Maker = Arc<dyn Fn() -> Box<dyn Instance> + Send + Sync>;

/// The same for an instance that may move between threads.
type SendMaker = Box<dyn Fn() -> Box<dyn Instance + Send> + Send + Sync>;

impl Program {
    /// A library whose steps run on the threads of the engine.
    #[must_use]
    pub fn of<L: Library + Send>() -> Self {
        Self::with::<L>(|settings| {
            Box::new(move || Box::new(Life::<L> { settings: settings.clone(), library: None }))
        })
    }

    /// A library whose lives run inside other instances, which `host` makes. A host may give each life a thread of its own.
    #[must_use]
    pub fn hosted<L: Library>(
        host: impl Fn(Maker) -> Box<dyn Instance + Send> + Copy + Send + Sync + 'static,
    ) -> Self {
        Self::with::<L>(move |settings| {
            let maker: Maker =
                Arc::new(move || Box::new(Life::<L> { settings: settings.clone(), library: None }));
            Box::new(move || host(maker.clone()))
        })
    }

    fn with<L: Library>(maker: impl Fn(Arc<L::Settings>) -> SendMaker + Send + Sync + 'static) -> Self {
        Self::new(Arc::new(OfLibrary::<L, _> { maker, library: PhantomData }))
    }
}

struct OfLibrary<L, F> {
    maker: F,
    library: PhantomData<fn() -> L>,
}

impl<L: Library, F: Fn(Arc<L::Settings>) -> SendMaker + Send + Sync + 'static> Definition
    for OfLibrary<L, F>
{
    fn description(&self) -> Description {
        L::DESCRIPTION
    }

    fn params(&self) -> Shape {
        L::Settings::shape()
    }

    fn configure(&self, params: &Node) -> Result<Arc<dyn Configured>, Problems> {
        let settings: L::Settings = settings::read(params)?;
        Ok(Arc::new(WithSettings { written: settings.write(), maker: (self.maker)(Arc::new(settings)) }))
    }

    fn describe_message(&self, bytes: &[u8]) -> String {
        L::describe_message(bytes)
    }

    fn describe_record(&self, bytes: &[u8]) -> String {
        L::describe_record(bytes)
    }
}

struct WithSettings {
    maker: SendMaker,
    written: Option<Value>,
}

impl Configured for WithSettings {
    fn instance(&self) -> Box<dyn Instance + Send> {
        (self.maker)()
    }

    fn written(&self) -> Option<Value> {
        self.written.clone()
    }
}

/// A library before and after its start.
struct Life<L: Library> {
    settings: Arc<L::Settings>,
    library: Option<L>,
}

impl<L: Library> Instance for Life<L> {
    fn call(&mut self, call: Call, mut io: Box<Io>, _: &mut dyn Oracle) -> Box<Io> {
        match call {
            Call::Start(log) => self.library = Some(L::start(&self.settings, log, &mut io)),
            // Somebody has sent a real node JSON that is not a command of a library.
            Call::Step(Event::Command { id, command: Command::Data(_) }) => io.reply_now(id, Reply::Failed),
            Call::Step(event) => {
                self.library.as_mut().expect("each life begins with its start").step(event, &mut io)
            }
            Call::Other(_) => {}
        }
        io
    }
}
