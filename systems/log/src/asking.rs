//! Commands that go through a replicated log.

use seedbed_contract::Subject;
use seedbed_core_log::Parameters;
use seedbed_transport::http::{ApiState, Problem};

/// Waits for the reply of a log with these parameters. The log gives up after its `patience` without progress, so large entries
/// on a narrow link may take longer. An operator who sets a timeout for commands below that patience gets a fixed deadline.
pub async fn ask_log<P: Subject>(
    api: &ApiState<P>,
    log: &Parameters,
    command: P::Command,
) -> Result<P::Reply, Problem> {
    if api.command_timeout() < std::time::Duration::from(log.patience) {
        api.ask(command).await
    } else {
        api.ask_transfer(command).await
    }
}
