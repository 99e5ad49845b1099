//! All limits and timeouts of a node's transport.

use seedbed_contract::Duration;
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;

settings! {
    /// Limits and timeouts of a node. The defaults rarely need a change.
    pub struct Limits {
        /// Maximum size of a frame on the control lane. A node closes a connection that announces a larger
        /// frame.
        pub control_frame_max: Bytes = Bytes(256 << 10), in Bytes(64)..=Bytes(16 << 20);
        /// Maximum size of a frame on the bulk lane, including its blob.
        pub bulk_frame_max: Bytes = Bytes(16 << 20), in Bytes(64)..=Bytes(16 << 20);
        /// Memory for received bulk frames of one service and peer, in multiples of `bulk_frame_max`, within
        /// 4 to 32 MiB.
        pub bulk_credits: u32 = 2, in 1..=1_024;
        /// Maximum number of bytes in the queue for one service, lane and peer, but at least the largest
        /// frame of the lane. The node drops and counts further frames.
        pub outbox_max: Bytes = Bytes(4 << 20), in Bytes(4 << 10)..=Bytes(1 << 30);
        /// Timeout for the TLS handshake of a connection.
        pub handshake: Duration = Duration::from_secs(5), in MILLISECOND..=HOUR;
        /// Maximum number of concurrent handshakes of incoming connections. The node refuses further
        /// connections.
        pub handshakes_max: usize = 64, in 1..=65_536;
        /// Timeout for the first frame of a connection.
        pub hello: Duration = Duration::from_secs(2), in MILLISECOND..=HOUR;
        /// Time without progress in sending or receiving a frame after which the node closes a connection.
        pub frame: Duration = Duration::from_secs(10), in MILLISECOND..=HOUR;
        /// Idle time of a connection after which the node sends a ping.
        pub ping: Duration = Duration::from_secs(1), in MILLISECOND..=HOUR;
        /// Time without received data after which the node closes a connection. Must be longer than `ping`.
        pub dead: Duration = Duration::from_secs(3), in MILLISECOND..=HOUR;
        /// Delay before the first attempt to reconnect to a peer.
        pub reconnect_min: Duration = Duration::from_millis(50), in MILLISECOND..=HOUR;
        /// Maximum delay between attempts to reconnect. Each delay is 1.6 times the previous one, plus or
        /// minus 20 %.
        pub reconnect_max: Duration = Duration::from_secs(5), in MILLISECOND..=HOUR;
        /// After a connection of at least this duration, the delays start again at `reconnect_min`.
        pub reconnect_reset: Duration = Duration::from_secs(5), in MILLISECOND..=HOUR;
        /// Maximum number of inputs in the queue of a node. While it is full, the node reads no messages, so
        /// its peers wait.
        pub inbox_max: usize = 65_536, in 1..=16_777_216;
        /// Maximum number of bytes of records and blobs that wait for the disk. Beyond it, the node takes no
        /// inputs.
        pub unsynced_max: Bytes = Bytes(64 << 20), in Bytes(4 << 10)..=Bytes(1 << 40);
        /// Timeout for the reply to a command. The node may still carry out the command later.
        pub command: Duration = Duration::from_secs(10), in MILLISECOND..=DAY;
        /// Maximum time that a stopping node takes to send the frames in its queues.
        pub stop: Duration = Duration::from_secs(5), in MILLISECOND..=HOUR;
        /// Maximum number of concurrent jobs.
        pub jobs_max: usize = 2, in 1..=1_024;
        /// Maximum number of jobs in the queue. Further jobs have no outcome.
        pub jobs_waiting_max: usize = 1_024, in 0..=1_048_576;
        /// Timeout for a job. A job that takes longer has no outcome.
        pub job: Duration = Duration::from_secs(60), in MILLISECOND..=DAY;
    }
    verify = Limits::consistent;
}

const MILLISECOND: Duration = Duration::from_millis(1);
const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);

impl Limits {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if self.dead <= self.ping {
            return Err(("dead", format!("must be longer than ping = {}", self.ping)));
        }
        if self.reconnect_max < self.reconnect_min {
            let message = format!("must not be below reconnect_min = {}", self.reconnect_min);
            return Err(("reconnect_max", message));
        }
        if self.outbox_max < self.control_frame_max {
            let message = format!("must have room for control_frame_max = {}", self.control_frame_max);
            return Err(("outbox_max", message));
        }
        Ok(())
    }
}
