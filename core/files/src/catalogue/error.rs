//! Why the store refuses a request.

use seedbed_contract::settings::Bytes;
use seedbed_core_log::Refusal;
use serde::{Deserialize, Serialize};

use super::NAME_MAX;
use super::shares::{SHARES_MAX, SHARES_OF_A_USER_MAX};
use super::usage::DEPTH_MAX;

/// Why the store refuses a request.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum FileError {
    #[error("a name has 1 to {NAME_MAX} bytes and no NUL, and no part between slashes is empty, `.` or `..`")]
    Name,
    #[error(
        "a quota is for the whole store, or for a folder of at most {DEPTH_MAX} levels, such as `home/team/`"
    )]
    Folder,
    #[error("there is no such file")]
    NoFile,
    #[error("there is no such upload: it has ended or expired")]
    NoUpload,
    #[error("there is no such storage node")]
    NoNode,
    #[error("the condition does not hold: there is no such file")]
    Absent,
    #[error("the condition does not hold: the file exists, with version {0}")]
    Version(u64),
    #[error("the upload lacks parts")]
    Incomplete,
    #[error("the request is beyond the limits of the store")]
    Invalid,
    /// The fields are the folder and its limit.
    #[error("the quota of `/{0}` is {1}, which is too little for this: delete files, or raise it")]
    Quota(String, Bytes),
    #[error("the catalogue is full: delete files, or raise `catalogue_max`")]
    CatalogueFull,
    #[error("too few nodes have room for a copy: delete files, or add a node")]
    Full,
    #[error("too few nodes could store a copy in time: the file is unchanged; see `seedbed files health`")]
    TooFewNodes,
    #[error("no node that can be reached has a good copy of a chunk: see `seedbed files health`")]
    Unreadable,
    #[error("a node has withdrawn its word")]
    Stale,
    #[error(
        "the chunks of this node belong to another catalogue: restore the voters' data, or remove this node's"
    )]
    Foreign,
    #[error(transparent)]
    Log(#[from] Refusal),
    #[error("there is no such share, or it is for somebody else")]
    NoShare,
    #[error("the share has expired")]
    ShareEnded,
    #[error("the share has no views left")]
    NoViews,
    #[error("the view with this id is over: a new id begins a new view")]
    ViewEnded,
    #[error("there can be {SHARES_MAX} shares, and {SHARES_OF_A_USER_MAX} of one user: remove some first")]
    TooManyShares,
    #[error(transparent)]
    Object(super::ObjectError),
}

impl FileError {
    /// The cause in a few words, without names, numbers, or advice for operators.
    pub(crate) fn reason(&self) -> String {
        let reason = match self {
            Self::Name | Self::Folder => "the name is invalid",
            Self::Absent | Self::Version(_) => "the condition does not hold",
            Self::Invalid => "the request is invalid, or repeats an earlier one",
            Self::Quota(..) => "the quota is used up",
            Self::CatalogueFull => "the catalogue is full",
            Self::Full => "the disks are full",
            Self::TooFewNodes => "too few nodes stored a copy in time",
            Self::Unreadable => "no good copy of a chunk can be reached",
            Self::Foreign => "the node belongs to another catalogue",
            Self::TooManyShares => "there are too many shares",
            Self::Log(Refusal::NoLeader) => "the catalogue has no leader",
            Self::Log(Refusal::Unknown) => "the catalogue did not answer in time",
            Self::Log(Refusal::Busy) => "too many requests are under way",
            Self::Log(Refusal::Contradicted | Refusal::OtherLog) => {
                "the node has stopped, because the voters lost data"
            }
            other => return other.to_string(),
        };
        reason.into()
    }
}
