//! `riblt`: one side sends coded cells until the other can decode the differences.
//!
//! Source: Yang, Gilad, Alizadeh, "Practical Rateless Set Reconciliation" (SIGCOMM 2024). The side that leads
//! sends a [`probe`], and then its cells. The other side decodes them, requests the entries that it lacks,
//! and sends those that the leader lacks. The first request is for slightly fewer cells than are needed on
//! average. The received cells then show how many more are necessary.

use std::sync::Arc;

use serde::Serialize;

use super::cells::{CELL_SIZE, Cell, Decoder};
use super::probe;
use super::session::{Method, SessionError};
use super::turn::{Next, Reconciler, SessionTurn, WantedEntry};
use super::wire::{Reader, put_varint};

/// The maximum number of cells. After that, another method takes over.
const CELLS_MAX: u64 = 1 << 16;

/// One side of the method.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Riblt {
    leads: bool,
    /// The cells of this side at the start of the session.
    cells: Arc<Vec<Cell>>,
    /// Further cells, beyond those that the set keeps.
    further: Vec<Cell>,
    decoder: Decoder,
    /// The number of requested cells, and the size of the next batch.
    asked: u64,
    batch: u64,
}

impl Riblt {
    /// The cells of this side in a range.
    fn own(&mut self, turn: &mut SessionTurn<'_>, from: u64, to: u64) -> Vec<Cell> {
        if self.cells.is_empty() {
            self.cells = turn.set.cells();
        }
        let kept = self.cells.len() as u64;
        if to > kept + self.further.len() as u64 {
            let start = kept + self.further.len() as u64;
            turn.counters.items += turn.set.len() as u64;
            self.further.extend(turn.set.further_cells(start, to));
        }
        turn.counters.items += to - from;
        (from..to)
            .map(|at| if at < kept { self.cells[at as usize] } else { self.further[(at - kept) as usize] })
            .collect()
    }

    /// The side that sends cells, if another method has already made the probe.
    pub(super) fn serving(turn: &SessionTurn<'_>) -> Self {
        Self { leads: true, cells: turn.set.cells(), ..Self::default() }
    }

    /// Sends the first request, given an estimate of the number of differences.
    pub(super) fn begin(&mut self, turn: &mut SessionTurn<'_>, guess: u64) -> Next {
        self.batch = (guess / 16).max(4);
        self.ask(turn, (guess + guess / 8 + 4).min(CELLS_MAX))
    }

    fn ask(&mut self, turn: &mut SessionTurn<'_>, to: u64) -> Next {
        self.asked = to;
        put_varint(&mut turn.out, to);
        Next::Ask
    }

    /// Sends the requested cells, or handles the result. The side that leads does this.
    fn serve(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        let to = body.varint()?;
        if to > 0 {
            if to > CELLS_MAX {
                return Err(SessionError::TooMany { count: to, max: CELLS_MAX });
            }
            if to <= self.asked {
                return Err(SessionError::Malformed);
            }
            let cells = self.own(turn, self.asked, to);
            self.asked = to;
            turn.counters.cells += cells.len() as u64;
            for cell in cells {
                turn.out.extend(cell.sum.to_le_bytes());
                turn.out.extend(&cell.check.to_le_bytes()[..3]);
            }
            return Ok(Next::Ask);
        }
        for short in body.words(CELLS_MAX)? {
            turn.give_short(short);
        }
        Ok(Next::Done)
    }

    /// Decodes the received cells. The other side does this.
    fn decode(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        let from = self.decoder.len() as u64;
        let own = self.own(turn, from, self.asked);
        let theirs = body.bytes(own.len() * CELL_SIZE)?.as_chunks::<CELL_SIZE>().0;
        turn.counters.cells += own.len() as u64;
        let cells = theirs.iter().zip(own).map(|(theirs, own)| {
            let (sum, check) = (theirs.first_chunk().copied().unwrap_or_default(), &theirs[8..]);
            let check = u32::from_le_bytes([check[0], check[1], check[2], 0]);
            Cell { sum: u64::from_le_bytes(sum), check }.less(own)
        });
        self.decoder.push(cells);
        if !self.decoder.is_done() {
            if self.asked == CELLS_MAX {
                return Ok(Next::Restart(Method::Range));
            }
            return Ok(self.ask_more(turn));
        }
        put_varint(&mut turn.out, 0);
        let [theirs, mine] = std::mem::take(&mut self.decoder.found);
        put_varint(&mut turn.out, theirs.len() as u64);
        theirs.iter().for_each(|short| turn.out.extend(short.to_le_bytes()));
        mine.into_iter().for_each(|short| turn.give_short(short));
        turn.step.want.extend(theirs.into_iter().map(WantedEntry::Short));
        Ok(Next::Last)
    }

    /// Requests more cells: up to 1.3 per difference by a better estimate, then in batches that double.
    fn ask_more(&mut self, turn: &mut SessionTurn<'_>) -> Next {
        let guess = probe::guess(&self.decoder.as_it_came());
        let goal = guess + guess * 3 / 10 + 2;
        if goal <= self.asked + self.batch {
            self.batch *= 2;
            return self.ask(turn, (self.asked + self.batch / 2).min(CELLS_MAX));
        }
        self.ask(turn, goal.min(self.asked * 4).min(CELLS_MAX))
    }
}

impl Reconciler for Riblt {
    fn lead(&mut self, turn: &mut SessionTurn<'_>, _hello: &mut Reader<'_>) -> Result<Next, SessionError> {
        self.leads = true;
        self.cells = turn.set.cells();
        probe::put(turn);
        Ok(Next::Ask)
    }

    fn receive(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        if self.leads {
            return self.serve(turn, body);
        }
        if self.asked == 0 {
            self.cells = turn.set.cells();
            let guess = probe::read(turn, body)?;
            return Ok(self.begin(turn, guess));
        }
        self.decode(turn, body)
    }
}
