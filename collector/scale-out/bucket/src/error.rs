//! Why the bucket cannot be used, and what the operator can do about it.

use crate::limits::MESSAGE_CHARS_MAX;
use basics::{ErrorClass, error_chain};
use std::error::Error;
use std::path::PathBuf;

/// Why a request to the bucket failed.
#[derive(Debug, thiserror::Error)]
pub enum BucketError {
    /// A setting cannot be used.
    #[error("{0}")]
    Settings(String),
    /// A key has an empty piece, or a character that stores treat differently.
    #[error("{key:?} is not a valid object key: use letters, digits, -, _, = and . between the slashes")]
    InvalidKey {
        /// The pieces, joined.
        key: String,
    },
    /// No credentials were found.
    #[error(
        "no credentials for the bucket: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, write them to \
         ~/.aws/credentials, or give the pod or machine a role"
    )]
    NoCredentials,
    /// The source of the credentials failed.
    #[error("cannot get credentials for the bucket from {from}: {reason}")]
    Credentials {
        /// The source.
        from: String,
        /// Its failure.
        reason: String,
    },
    /// No complete response arrived. A write may have happened all the same.
    #[error("cannot {action} {url}: {reason}")]
    Unreachable {
        /// What was attempted.
        action: &'static str,
        /// The object or folder.
        url: String,
        /// The last failure.
        reason: String,
    },
    /// The store answered with an error.
    #[error("cannot {action} {url}: {refusal}")]
    Refused {
        /// What was attempted.
        action: &'static str,
        /// The object or folder.
        url: String,
        /// The response of the store.
        refusal: Refusal,
    },
    /// An object that must exist is missing, or shorter than the range that was read.
    #[error("{url} is not in the bucket, or is shorter than expected")]
    Missing {
        /// The object.
        url: String,
    },
    /// An object or a list is above its limit.
    #[error("cannot read {url}: it is larger than {limit} {unit}")]
    TooLarge {
        /// The object or folder.
        url: String,
        /// The limit.
        limit: u64,
        /// The unit of the limit.
        unit: &'static str,
    },
    /// The store let two writers create one object.
    #[error(
        "the store of {url} let two writers create the same object, so collectors could overwrite each other's data: \
         use a store or version that supports conditional writes (If-None-Match)"
    )]
    IgnoresConditions {
        /// The bucket.
        url: String,
    },
    /// The local disk failed.
    #[error("cannot {action} {}", path.display())]
    Disk {
        /// What was attempted.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the disk.
        source: std::io::Error,
    },
    /// The thread of the client cannot be started.
    #[error("cannot start the bucket client's thread")]
    Thread(#[source] std::io::Error),
}

/// A response with a status other than 2xx.
#[derive(Debug, Clone, thiserror::Error)]
#[error("the store returned {status} {code}{}", self.advice())]
pub struct Refusal {
    /// The HTTP status.
    pub status: u16,
    /// The code in the body, such as `NoSuchKey`; empty when there is none.
    pub code: String,
    message: String,
    region: String,
}

impl BucketError {
    /// Who must act. Only `Unavailable` and `Overloaded` may pass by themselves.
    pub fn class(&self) -> ErrorClass {
        match self {
            BucketError::Settings(_) | BucketError::InvalidKey { .. } | BucketError::IgnoresConditions { .. } => {
                ErrorClass::Invalid
            }
            BucketError::NoCredentials => ErrorClass::Forbidden,
            BucketError::Credentials { .. }
            | BucketError::Unreachable { .. }
            | BucketError::Disk { .. }
            | BucketError::Thread(_) => ErrorClass::Unavailable,
            BucketError::Refused { refusal, .. } => refusal.class(),
            BucketError::Missing { .. } => ErrorClass::NotFound,
            BucketError::TooLarge { .. } => ErrorClass::TooLarge,
        }
    }

    /// Translates an error of the library, which carries the transport's error as its cause.
    pub(crate) fn new(action: &'static str, url: String, error: &object_store::Error) -> BucketError {
        let mut last: &(dyn Error + 'static) = error;
        let mut transport = None;
        for cause in std::iter::successors(Some(last), |cause| (*cause).source()) {
            match cause.downcast_ref::<BucketError>() {
                Some(BucketError::NoCredentials) => return BucketError::NoCredentials,
                Some(BucketError::Credentials { from, reason }) => {
                    return BucketError::Credentials { from: from.clone(), reason: reason.clone() };
                }
                Some(&BucketError::TooLarge { limit, unit, .. }) => return BucketError::TooLarge { url, limit, unit },
                _ => {}
            }
            if let Some(refusal) = cause.downcast_ref::<Refusal>() {
                return BucketError::Refused { action, url, refusal: refusal.clone() };
            }
            if cause.is::<object_store::client::HttpError>() {
                transport = cause.source();
            }
            last = cause;
        }
        let reason =
            transport.map_or_else(|| format!("unexpected response: {}", brief(&last.to_string())), error_chain);
        BucketError::Unreachable { action, url, reason }
    }

    /// The status with which the store refused.
    pub(crate) fn status(&self) -> Option<u16> {
        if let BucketError::Refused { refusal, .. } = self { Some(refusal.status) } else { None }
    }

    /// Tells whether the store said that the object does not exist, while the bucket does.
    pub(crate) fn is_absent(&self) -> bool {
        matches!(self, BucketError::Refused { refusal, .. } if refusal.status == 404 && refusal.code != "NoSuchBucket")
    }
}

impl Refusal {
    /// Reads an error document. Only its code and message are kept: the rest may repeat a session token.
    pub(crate) fn new(status: u16, body: &[u8], region: Option<&str>) -> Refusal {
        let body = String::from_utf8_lossy(body);
        Refusal {
            status,
            code: element_text(&body, "Code").unwrap_or_default(),
            message: element_text(&body, "Message").unwrap_or_default(),
            region: region.map(brief).or_else(|| element_text(&body, "Region")).unwrap_or_default(),
        }
    }

    fn class(&self) -> ErrorClass {
        match (self.status, self.code.as_str()) {
            (429, _) | (_, "SlowDown") => ErrorClass::Overloaded,
            (501, _) => ErrorClass::Invalid,
            (408 | 409 | 500.., _) | (_, "RequestTimeout" | "IncompleteBody") => ErrorClass::Unavailable,
            (401 | 403, _) | (_, "ExpiredToken" | "InvalidToken") => ErrorClass::Forbidden,
            _ => ErrorClass::Invalid,
        }
    }

    fn advice(&self) -> String {
        let is_about_region = matches!(self.status, 301 | 307)
            || matches!(self.code.as_str(), "AuthorizationHeaderMalformed" | "InvalidRegion");
        let advice = match self.code.as_str() {
            "InvalidAccessKeyId" => "unknown access key; check AWS_ACCESS_KEY_ID and the endpoint",
            "SignatureDoesNotMatch" => "the secret key is wrong; check AWS_SECRET_ACCESS_KEY",
            "ExpiredToken" | "InvalidToken" => "the session token is expired or wrong; renew the credentials",
            "RequestTimeTooSkewed" => "the clocks of this machine and the store differ too much; synchronise the clock",
            "NoSuchBucket" => "the bucket does not exist; create it, or correct collector.bucket.url",
            "AccessDenied" => {
                "the credentials need s3:GetObject and s3:ListBucket, and for writing s3:PutObject, s3:DeleteObject \
                 and s3:AbortMultipartUpload"
            }
            _ if is_about_region && self.region.is_empty() => {
                "the bucket is in another region; set collector.bucket.region"
            }
            _ if is_about_region => {
                return format!(": the bucket is in another region; set collector.bucket.region to {}", self.region);
            }
            _ => &self.message,
        };
        if advice.is_empty() { String::new() } else { format!(": {advice}") }
    }
}

/// Returns the shortened text of the first XML element with this name.
fn element_text(body: &str, name: &str) -> Option<String> {
    let (_, rest) = body.split_once(&format!("<{name}>"))?;
    Some(brief(rest.split_once('<')?.0))
}

/// The start of a text from the store, on one line.
fn brief(text: &str) -> String {
    text.chars().filter(|sign| !sign.is_control()).take(MESSAGE_CHARS_MAX).collect()
}
