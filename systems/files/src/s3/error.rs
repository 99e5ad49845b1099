//! Errors as S3 reports them: a code for programs, and a message for people.

use axum::http::StatusCode;
use axum::response::Response;
use seedbed_contract::refusal::Refusal;
use seedbed_core_files::{ChunkingError, FileError, ObjectError};
use seedbed_transport::http::Problem;

use super::xml::Xml;
use crate::content::TransferError;

/// Why a request is refused.
#[derive(Clone, Debug)]
pub(super) struct Error {
    pub(super) code: Code,
    pub(super) message: String,
}

/// The codes of Amazon's list of errors, by their names there. `InsufficientStorage` is not on that list.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Code {
    AccessDenied,
    AuthorizationHeaderMalformed,
    AuthorizationQueryParametersError,
    BadDigest,
    BucketAlreadyOwnedByYou,
    BucketNotEmpty,
    ConditionalRequestConflict,
    EntityTooLarge,
    EntityTooSmall,
    IncompleteBody,
    InsufficientStorage,
    InternalError,
    InvalidAccessKeyId,
    InvalidArgument,
    InvalidBucketName,
    InvalidDigest,
    InvalidPart,
    InvalidPartNumber,
    InvalidPartOrder,
    InvalidRange,
    InvalidRequest,
    InvalidToken,
    InvalidURI,
    KeyTooLongError,
    MalformedTrailerError,
    MalformedXML,
    MaxMessageLengthExceeded,
    MetadataTooLarge,
    MissingContentLength,
    NoSuchBucket,
    NoSuchBucketPolicy,
    NoSuchCORSConfiguration,
    NoSuchKey,
    NoSuchTagSet,
    NoSuchUpload,
    NotImplemented,
    PreconditionFailed,
    RequestHeaderSectionTooLarge,
    RequestTimeTooSkewed,
    RequestTimeout,
    ServiceUnavailable,
    SignatureDoesNotMatch,
    SlowDown,
    TooManyBuckets,
    XAmzContentSHA256Mismatch,
}

impl Code {
    const fn status(self) -> StatusCode {
        match self {
            Self::AuthorizationHeaderMalformed
            | Self::AuthorizationQueryParametersError
            | Self::BadDigest
            | Self::EntityTooLarge
            | Self::EntityTooSmall
            | Self::IncompleteBody
            | Self::InvalidArgument
            | Self::InvalidBucketName
            | Self::InvalidDigest
            | Self::InvalidPart
            | Self::InvalidPartOrder
            | Self::InvalidRequest
            | Self::InvalidToken
            | Self::InvalidURI
            | Self::KeyTooLongError
            | Self::MalformedTrailerError
            | Self::MalformedXML
            | Self::MaxMessageLengthExceeded
            | Self::MetadataTooLarge
            | Self::RequestHeaderSectionTooLarge
            | Self::RequestTimeout
            | Self::TooManyBuckets
            | Self::XAmzContentSHA256Mismatch => StatusCode::BAD_REQUEST,
            Self::AccessDenied
            | Self::InvalidAccessKeyId
            | Self::RequestTimeTooSkewed
            | Self::SignatureDoesNotMatch => StatusCode::FORBIDDEN,
            Self::NoSuchBucket
            | Self::NoSuchBucketPolicy
            | Self::NoSuchCORSConfiguration
            | Self::NoSuchKey
            | Self::NoSuchTagSet
            | Self::NoSuchUpload => StatusCode::NOT_FOUND,
            Self::BucketAlreadyOwnedByYou | Self::BucketNotEmpty | Self::ConditionalRequestConflict => {
                StatusCode::CONFLICT
            }
            Self::MissingContentLength => StatusCode::LENGTH_REQUIRED,
            Self::PreconditionFailed => StatusCode::PRECONDITION_FAILED,
            Self::InvalidPartNumber | Self::InvalidRange => StatusCode::RANGE_NOT_SATISFIABLE,
            Self::InternalError => StatusCode::INTERNAL_SERVER_ERROR,
            Self::NotImplemented => StatusCode::NOT_IMPLEMENTED,
            Self::ServiceUnavailable | Self::SlowDown => StatusCode::SERVICE_UNAVAILABLE,
            Self::InsufficientStorage => StatusCode::INSUFFICIENT_STORAGE,
        }
    }

    pub(super) fn name(self) -> String {
        format!("{self:?}")
    }
}

impl Error {
    pub(super) fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self::new(Code::InvalidArgument, message)
    }

    pub(super) fn unsupported(what: impl std::fmt::Display) -> Self {
        Self::new(Code::NotImplemented, format!("Seedbed does not support {what}"))
    }

    pub(super) fn unexpected_reply() -> Self {
        Problem::unexpected_reply().into()
    }

    /// An unknown host name may begin with a bucket, which the path then lacks.
    pub(super) fn of_host(problem: Problem) -> Self {
        match problem.status {
            StatusCode::MISDIRECTED_REQUEST => Self::unsupported(format!(
                "buckets in host names, so set your client to path-style addresses; {}",
                problem.detail
            )),
            _ => problem.into(),
        }
    }

    pub(super) fn document(&self, request_id: &str) -> Xml {
        let mut xml = Xml::without_namespace("Error");
        xml.text("Code", self.code.name()).text("Message", &self.message).text("RequestId", request_id);
        xml
    }

    pub(super) fn into_response(self, request_id: &str) -> Response {
        let mut response = self.document(request_id).into_response();
        *response.status_mut() = self.code.status();
        response
    }
}

impl From<Problem> for Error {
    fn from(problem: Problem) -> Self {
        let code = match problem.status {
            StatusCode::BAD_REQUEST => Code::InvalidRequest,
            StatusCode::UNAUTHORIZED => Code::InvalidAccessKeyId,
            StatusCode::NOT_IMPLEMENTED => Code::NotImplemented,
            StatusCode::INSUFFICIENT_STORAGE => Code::InsufficientStorage,
            // Content has vanished under the request, which another attempt gets right.
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::NOT_FOUND => Code::ServiceUnavailable,
            // As at Amazon, this leaves open whether a change was made.
            _ => Code::InternalError,
        };
        Self::new(code, problem.detail)
    }
}

impl From<TransferError> for Error {
    fn from(error: TransferError) -> Self {
        match error {
            TransferError::Busy => FileError::Log(Refusal::Busy).into(),
            TransferError::Chunking(error @ ChunkingError::TooManyChunks) => {
                Self::new(Code::EntityTooLarge, error.to_string())
            }
            other => Problem::from(other).into(),
        }
    }
}

impl From<FileError> for Error {
    fn from(error: FileError) -> Self {
        let code = match error {
            FileError::NoFile | FileError::Absent => {
                return Self::new(Code::NoSuchKey, "there is no such key");
            }
            FileError::Version(_) => {
                return Self::new(Code::PreconditionFailed, "the condition does not hold");
            }
            FileError::Log(Refusal::Busy) => Code::SlowDown,
            FileError::Object(ObjectError::NoBucket) => Code::NoSuchBucket,
            FileError::Object(ObjectError::BucketExists) => Code::BucketAlreadyOwnedByYou,
            FileError::Object(ObjectError::BucketNotEmpty) => Code::BucketNotEmpty,
            FileError::Object(ObjectError::TooManyBuckets) => Code::TooManyBuckets,
            FileError::Object(ObjectError::NoMultipart) => Code::NoSuchUpload,
            FileError::Object(ObjectError::TooManyMultiparts | ObjectError::TooManyUploads) => Code::SlowDown,
            FileError::Object(ObjectError::WrongSegment) => Code::InvalidPart,
            other => return crate::rest::problem(other).into(),
        };
        Self::new(code, error.to_string())
    }
}
