//! The size of a node's state, for the check `bounded-state`.

/// What a node holds at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Footprint {
    /// The length of the node's encoded state.
    pub state_bytes: u64,
    /// The length of the records on the node's disk.
    pub log_bytes: u64,
    /// The number of records on the node's disk.
    pub log_records: u64,
    /// The length of the blobs on the node's disk.
    pub blob_bytes: u64,
    /// How much the node must keep: its live data, and what a setting tells it to remember. The protocol chooses the unit.
    pub needed: u64,
}

impl Footprint {
    /// Leaves out a log that is not yet due for a checkpoint.
    #[must_use]
    pub const fn without_short_log(self, records_max: u64) -> Self {
        if self.log_records <= records_max { Self { log_bytes: 0, ..self } } else { self }
    }
}

/// Sets [`Footprint::needed`], and takes out the logs that are within their limits. `None` if the encoding does not show the state.
pub type AdjustFootprint<P> = fn(&P, Footprint) -> Option<Footprint>;
