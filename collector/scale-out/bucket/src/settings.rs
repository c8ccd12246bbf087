//! Where the bucket is.

use crate::error::BucketError;
use crate::key::Key;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

/// Looks up a variable of the environment.
pub type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Where the bucket is. What is unset is found as AWS' tools find it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BucketSettings {
    /// The bucket, and the prefix of all keys.
    pub url: BucketUrl,
    /// The address of a store other than AWS.
    pub endpoint: Option<String>,
    /// The region that requests are signed for.
    pub region: Option<String>,
    /// The authorities to trust instead of those of the system.
    pub ca_file: Option<PathBuf>,
}

/// `s3://BUCKET` or `s3://BUCKET/PREFIX`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BucketUrl {
    pub(crate) bucket: String,
    prefix: Option<Key>,
}

impl BucketSettings {
    /// The settings for a bucket at an endpoint.
    ///
    /// # Errors
    /// When `url` is not a [`BucketUrl`].
    pub fn at(url: &str, endpoint: &str) -> Result<BucketSettings, BucketError> {
        Ok(BucketSettings { url: url.parse()?, endpoint: Some(endpoint.to_owned()), region: None, ca_file: None })
    }
}

impl BucketUrl {
    /// The name of an object in the store.
    pub(crate) fn path(&self, key: &Key) -> String {
        self.prefix.as_ref().map_or_else(|| key.to_string(), |prefix| format!("{prefix}/{key}"))
    }
}

impl FromStr for BucketUrl {
    type Err = BucketError;

    fn from_str(text: &str) -> Result<BucketUrl, BucketError> {
        let rest = text.strip_prefix("s3://").ok_or_else(|| invalid_url(text))?;
        let pieces: Vec<&str> = rest.strip_suffix('/').unwrap_or(rest).split('/').collect();
        let (bucket, prefix) =
            pieces.split_first().filter(|(bucket, _)| Key::is_piece(bucket)).ok_or_else(|| invalid_url(text))?;
        let prefix = (!prefix.is_empty()).then(|| Key::join(prefix)).transpose().map_err(|_| invalid_url(text))?;
        Ok(BucketUrl { bucket: (*bucket).to_owned(), prefix })
    }
}

/// Builds the error that explains the form of a bucket URL.
fn invalid_url(text: &str) -> BucketError {
    BucketError::Settings(format!(
        "{:?} is not a valid bucket URL: expected s3://BUCKET or s3://BUCKET/PREFIX, with letters, digits, \
                 -, _ and dots; the address of the store belongs in collector.bucket.endpoint or AWS_ENDPOINT_URL",
        service::secret::shown(text)
    ))
}

impl fmt::Display for BucketUrl {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "s3://{}", self.bucket)?;
        if let Some(prefix) = &self.prefix {
            write!(out, "/{prefix}")?;
        }
        Ok(())
    }
}
