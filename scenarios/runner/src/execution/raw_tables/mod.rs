//! The raw tables of one run, for `seedbed replay --raw`.

pub(super) mod run_tables;

use seedbed_contract::raw::RawWriter;
use seedbed_contract::{Observation, RunEvent, Subject, View};

use crate::common::raw_folder::RawFolder;

/// An optional writer of raw tables whose clone is empty, because only the run itself may write rows. The warm-up, for example, ends a
/// clone of the probe.
pub(super) struct NoneOnClone<T>(pub(super) Option<Box<T>>);

impl<T> Clone for NoneOnClone<T> {
    fn clone(&self) -> Self {
        Self(None)
    }
}

/// The raw tables that the protocol writes itself.
pub(super) struct ProtocolTables<P: Subject> {
    writer: Box<dyn RawWriter<P>>,
    folder: RawFolder,
}

impl<P: Subject> ProtocolTables<P> {
    pub(super) fn new(writer: Box<dyn RawWriter<P>>, folder: RawFolder) -> Self {
        writer.tables().iter().for_each(|table| folder.declare(table));
        Self { writer, folder }
    }

    #[cold]
    pub(super) fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>) {
        self.writer.observe(what, view, &mut self.folder);
    }

    #[cold]
    pub(super) fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>) {
        self.writer.on_event(event, view, &mut self.folder);
    }
}
