//! The section `collector.bucket`: the object store that keeps a copy of the data.

use basics::GIB;
use bucket::{BucketError, BucketSettings, BucketUrl};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigDuration, ConfigSize};
use std::path::PathBuf;
use std::time::Duration;

/// An S3-compatible object store. Credentials come from the environment, `~/.aws/credentials`, or the role of the pod
/// or machine, as in the AWS CLI.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BucketConfig {
    /// The bucket, and a prefix within it: `s3://BUCKET/PREFIX`.
    #[schemars(length(min = 1))]
    pub url: String,
    /// The address of a store other than AWS, such as `http://minio:9000`. Defaults to `AWS_ENDPOINT_URL`.
    #[serde(default)]
    pub endpoint: Option<String>,
    /// The region of the bucket. Defaults to `AWS_REGION`, the region of the AWS profile, or `us-east-1`.
    #[serde(default)]
    pub region: Option<String>,
    /// A PEM file with the CA certificates to trust for `https://`. Defaults to the system's certificates.
    #[serde(default)]
    pub ca_file: Option<PathBuf>,
    /// The name of this collector in the bucket; by default the host name. The data directory keeps the first name that it
    /// used.
    #[serde(default)]
    pub name: Option<String>,
    /// If true, a request is acknowledged only when it is in the bucket, so it survives the loss of this machine's disk.
    #[serde(default)]
    pub wait: bool,
    /// How often new data is written to the bucket. Shorter intervals lose less with the disk, and cost more requests.
    #[serde(default = "default_log_interval")]
    #[schemars(extend("x-least" = "10ms", "x-most" = "5s"))]
    pub log_interval: ConfigDuration,
    /// How long an object stays in the bucket after it was replaced or expired, so that running queries can finish.
    #[serde(default = "default_delete_after")]
    #[schemars(extend("x-least" = "1s"))]
    pub delete_after: ConfigDuration,
    /// Maximum disk space for this collector's own parts. Above this limit the oldest parts are kept only in the
    /// bucket. Unlimited by default.
    #[serde(default)]
    pub local_size: Option<ConfigSize>,
    /// Disk space for caching files from the bucket.
    #[serde(default = "default_cache_size")]
    #[schemars(extend("x-least" = "1MiB"))]
    pub cache_size: ConfigSize,
}

fn default_log_interval() -> ConfigDuration {
    ConfigDuration(Duration::from_millis(250))
}

fn default_delete_after() -> ConfigDuration {
    ConfigDuration(Duration::from_secs(3600))
}

fn default_cache_size() -> ConfigSize {
    ConfigSize(2 * GIB)
}

impl BucketConfig {
    /// The defaults for a bucket.
    pub fn new(url: &str) -> BucketConfig {
        BucketConfig {
            url: url.to_owned(),
            endpoint: None,
            region: None,
            ca_file: None,
            name: None,
            wait: false,
            log_interval: default_log_interval(),
            delete_after: default_delete_after(),
            local_size: None,
            cache_size: default_cache_size(),
        }
    }

    /// The settings of the client.
    pub(crate) fn settings(&self) -> Result<BucketSettings, BucketError> {
        let BucketConfig { endpoint, region, ca_file, .. } = self.clone();
        Ok(BucketSettings { url: self.url.parse()?, endpoint, region, ca_file })
    }

    pub(super) fn check(&self, check: &mut Check<'_>) {
        if self.url.parse::<BucketUrl>().is_err() {
            let allowed = "s3://BUCKET or s3://BUCKET/PREFIX; the address of the store belongs in `endpoint`";
            check.refuse(&["collector.bucket.url"], format!("{:?} is not a valid bucket URL", self.url), allowed);
        }
        if let Some(endpoint) = self.endpoint.as_ref().filter(|endpoint| !super::bridges::is_address(endpoint)) {
            let allowed = "http://host:port or https://host:port, without a user";
            check.refuse(&["collector.bucket.endpoint"], format!("{endpoint:?} is not a valid address"), allowed);
        }
        if let Some(name) = self.name.as_ref().filter(|name| !replication::keys::is_name(name)) {
            let allowed = "letters, digits, dots, - and _, beginning with a letter or digit";
            check.refuse(&["collector.bucket.name"], format!("{name:?} is not a valid name"), allowed);
        }
    }
}
