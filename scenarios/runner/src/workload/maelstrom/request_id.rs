//! The number of a command says who has sent it. So any node can answer it, and a program can get it as `src` and `msg_id`.

use seedbed_contract::CommandId;

use crate::workload::agenda::FIRST_ID;

const NUMBER_BITS: u32 = 24;
const CLIENT_BITS: u32 = 20;
/// Set in all ids of the workload. Those of `[[command]]` begin above them.
const OF_WORKLOAD: u64 = FIRST_ID >> 1;

/// Why a node gets a command.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Purpose {
    /// A client asks it, or `[[command]]` does.
    Request,
    /// The system has come to rest.
    FinalRead,
    /// The node has started, and gets its topology.
    Setup,
    /// A service answers it.
    Service,
}

/// The parts of a command's number.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct RequestId {
    /// Why the node gets it.
    pub purpose: Purpose,
    /// The client. Those of the workload begin at `FIRST_CLIENT`.
    pub client: u32,
    /// Counts the commands of the client, from 1.
    pub number: u32,
}

impl RequestId {
    /// The client of all of `[[command]]`. Client 0 is free for the `init` of a program.
    pub(crate) const WRITTEN_CLIENT: u32 = 1;
    /// The client that sends topologies.
    pub const SETUP_CLIENT: u32 = 2;
    /// The first client that sends final reads. There is one for each node that takes requests.
    pub(crate) const FINAL_CLIENT: u32 = 200_000;
    /// The first of the other clients.
    pub(crate) const FIRST_CLIENT: u32 = 3;
    /// In raw tables, the client of the requests that nobody has sent.
    pub(super) const NO_CLIENT: u32 = Self::FINAL_CLIENT - 1;

    /// The parts of an id.
    #[must_use]
    pub const fn of(id: CommandId) -> Self {
        let client = (id.0 >> NUMBER_BITS) as u32 % (1 << CLIENT_BITS);
        Self::new(
            if id.0 >= FIRST_ID { Self::WRITTEN_CLIENT } else { client },
            id.0 as u32 % (1 << NUMBER_BITS),
        )
    }

    /// The request that a client has sent under this number, if there can be such a request.
    #[must_use]
    pub fn of_client(client: u32, number: u64) -> Option<Self> {
        let number = u32::try_from(number).ok().filter(|number| *number < 1 << NUMBER_BITS)?;
        (1..1 << CLIENT_BITS).contains(&client).then(|| Self::new(client, number))
    }

    /// Client 0 stands for the services.
    pub(super) const fn new(client: u32, number: u32) -> Self {
        let purpose = match client {
            0 => Purpose::Service,
            Self::SETUP_CLIENT => Purpose::Setup,
            Self::FINAL_CLIENT.. => Purpose::FinalRead,
            _ => Purpose::Request,
        };
        Self { purpose, client, number: number % (1 << NUMBER_BITS) }
    }

    /// The id.
    #[must_use]
    pub const fn command(self) -> CommandId {
        match self.client {
            Self::WRITTEN_CLIENT => CommandId(FIRST_ID + self.number as u64),
            client => CommandId(OF_WORKLOAD | (client as u64) << NUMBER_BITS | self.number as u64),
        }
    }

    /// In a run with `[maelstrom]`: whether this command is sent also at the rate 0. A shrunk scenario does not write it out.
    #[must_use]
    pub(crate) fn is_automatic(id: CommandId) -> bool {
        id.0 < FIRST_ID && Self::of(id).purpose != Purpose::Request
    }
}
