//! Finds credentials, region and endpoint where AWS' tools find them.
//!
//! The first source that is set counts: keys in the environment, the profile in `~/.aws/credentials` and `~/.aws/config`,
//! web identity, the credentials of an ECS task or an EKS pod, and last the role of the instance. The library talks to
//! the last three; it knows no profiles.

use crate::error::BucketError;
use crate::limits::CREDENTIALS_FILE_AGE_MAX;
use crate::settings::Variables;
use crate::transport::Connector;
use async_trait::async_trait;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as ConfigKey, AwsCredential, AwsCredentialProvider};
use object_store::{CredentialProvider, StaticCredentialProvider};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

/// Settings of a profile that need other programs or a browser.
const UNSUPPORTED: [&str; 4] = ["role_arn", "credential_process", "sso_session", "sso_start_url"];

/// A profile of AWS' two files.
#[derive(Clone)]
pub(crate) struct Profile {
    name: String,
    /// The configuration, then the credentials, which override it.
    files: [Option<PathBuf>; 2],
    values: BTreeMap<String, String>,
}

/// The keys of a profile, read again now and then.
#[derive(Debug)]
struct ProfileKeys {
    profile: Profile,
    newest: Mutex<(Instant, Arc<AwsCredential>)>,
}

/// Credentials that a service hands out for a while.
#[derive(Debug)]
struct Role {
    from: &'static str,
    provider: AwsCredentialProvider,
    /// The instance is queried on every machine, so its silence means that there are no credentials.
    is_a_guess: std::sync::atomic::AtomicBool,
}

impl Profile {
    /// Reads the profile that `AWS_PROFILE` names, or the default one. Without the files it is empty.
    pub(crate) fn find(variable: Variables<'_>) -> Result<Profile, BucketError> {
        let files = [
            locate_file(variable, "AWS_CONFIG_FILE", ".aws/config"),
            locate_file(variable, "AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"),
        ];
        let name = variable("AWS_PROFILE");
        let is_named = name.is_some();
        let mut profile = Profile { name: name.unwrap_or_else(|| "default".into()), files, values: BTreeMap::new() };
        profile.read();
        if is_named && profile.values.is_empty() && variable("AWS_ACCESS_KEY_ID").is_none() {
            return Err(profile.error(
                "was not found in any readable file: correct AWS_PROFILE, or add the profile to ~/.aws/credentials",
            ));
        }
        Ok(profile)
    }

    pub(crate) fn get(&self, name: &str) -> Option<String> {
        self.values.get(name).filter(|value| !value.is_empty()).cloned()
    }

    fn read(&mut self) {
        self.values.clear();
        for text in self.files.iter().flatten().filter_map(|path| std::fs::read_to_string(path).ok()) {
            let mut is_ours = false;
            let mut is_nested = false;
            for line in text.lines().filter(|line| !line.trim_start().starts_with(['#', ';'])) {
                if let Some((section, _)) = line.trim_start().strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                    is_ours = section.trim().strip_prefix("profile ").unwrap_or(section).trim() == self.name;
                    is_nested = false;
                } else if let Some((name, value)) = line.split_once('=')
                    && is_ours
                {
                    // The indented lines below `s3 =` belong to that setting.
                    if !(is_nested && line.starts_with([' ', '\t'])) {
                        is_nested = value.trim().is_empty();
                        self.values.insert(name.trim().to_ascii_lowercase(), value.trim().to_owned());
                    }
                }
            }
        }
    }

    fn keys(&self) -> Result<Option<AwsCredential>, BucketError> {
        keys(&|name| self.get(&name.to_ascii_lowercase())).map_err(|what| self.error(what))
    }

    fn error(&self, what: &str) -> BucketError {
        BucketError::Settings(format!("the AWS profile {:?} {what}", self.name))
    }
}

/// Returns the path in the variable `name`, or else the usual path in the home directory.
fn locate_file(variable: Variables<'_>, name: &str, usual: &str) -> Option<PathBuf> {
    variable(name).map(PathBuf::from).or(variable("HOME").map(|home| PathBuf::from(home).join(usual)))
}

impl fmt::Debug for Profile {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Profile").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Chooses the source of credentials, without a request. `builder` has the region and the other settings of the client.
pub(crate) fn find(
    variable: Variables<'_>,
    profile: &Profile,
    builder: AmazonS3Builder,
) -> Result<AwsCredentialProvider, BucketError> {
    if let Some(keys) = keys(variable).map_err(|what| BucketError::Settings(format!("the environment {what}")))? {
        return Ok(Arc::new(StaticCredentialProvider::new(keys)));
    }
    let of_profile = find_web_identity(&|name| profile.get(name), "web_identity_token_file", "role_arn");
    if let Some(setting) = UNSUPPORTED.iter().find(|name| of_profile.is_none() && profile.get(name).is_some()) {
        return Err(profile.error(&format!(
            "uses {setting}, which is not supported: put its keys into the environment with \
             `aws configure export-credentials --format env`"
        )));
    }
    if let Some(keys) = profile.keys()? {
        let newest = Mutex::new((Instant::now(), Arc::new(keys)));
        return Ok(Arc::new(ProfileKeys { profile: profile.clone(), newest }));
    }
    let identity = of_profile.or_else(|| find_web_identity(variable, "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"));
    role(variable, identity, builder)
}

/// Returns the token file and the role if both are set.
fn find_web_identity(get: Variables<'_>, file: &str, role: &str) -> Option<(String, String)> {
    Some((get(file)?, get(role)?))
}

fn role(
    variable: Variables<'_>,
    web_identity: Option<(String, String)>,
    mut builder: AmazonS3Builder,
) -> Result<AwsCredentialProvider, BucketError> {
    let settings = [
        ("AWS_ROLE_SESSION_NAME", ConfigKey::RoleSessionName),
        ("AWS_ENDPOINT_URL_STS", ConfigKey::StsEndpoint),
        ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", ConfigKey::ContainerCredentialsRelativeUri),
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", ConfigKey::ContainerCredentialsFullUri),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", ConfigKey::ContainerAuthorizationTokenFile),
        ("AWS_EC2_METADATA_SERVICE_ENDPOINT", ConfigKey::MetadataEndpoint),
    ];
    for (name, key) in settings {
        if let Some(value) = variable(name) {
            builder = builder.with_config(key, value.trim_end_matches('/'));
        }
    }
    let has = |name| variable(name).is_some();
    let is_pod = has("AWS_CONTAINER_CREDENTIALS_FULL_URI") && has("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    let is_container = is_pod || has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    let is_instance = web_identity.is_none() && !is_container;
    // The role of the machine would silently stand in for that of the container.
    if is_instance && has("AWS_CONTAINER_CREDENTIALS_FULL_URI") {
        let message =
            "AWS_CONTAINER_CREDENTIALS_FULL_URI needs its token in a file: set AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
        return Err(BucketError::Settings(message.to_owned()));
    }
    let from = match &web_identity {
        Some(_) => "the web identity",
        None if is_container => "the container credentials endpoint",
        None => "the instance role",
    };
    if is_instance && variable("AWS_EC2_METADATA_DISABLED").is_some_and(|is| is.eq_ignore_ascii_case("true")) {
        return Err(BucketError::NoCredentials);
    }
    let ca_file = variable("AWS_CA_BUNDLE").map(PathBuf::from);
    builder = builder.with_http_connector(Connector { needs_tls: web_identity.is_some(), ca_file });
    if let Some((token_file, role)) = web_identity {
        builder =
            builder.with_config(ConfigKey::WebIdentityTokenFile, token_file).with_config(ConfigKey::RoleArn, role);
    }
    let store = builder.build().map_err(|error| BucketError::Settings(format!("cannot use {from}: {error}")))?;
    Ok(Arc::new(Role { from, provider: store.credentials().clone(), is_a_guess: is_instance.into() }))
}

/// The keys among some variables, or what is wrong with them.
fn keys(variable: Variables<'_>) -> Result<Option<AwsCredential>, &'static str> {
    let key_id = variable("AWS_ACCESS_KEY_ID");
    let secret_key = variable("AWS_SECRET_ACCESS_KEY");
    let token = variable("AWS_SESSION_TOKEN");
    // Both are sent as headers.
    if key_id.iter().chain(&token).any(|text| !text.bytes().all(|byte| byte.is_ascii_graphic())) {
        return Err("has an access key or a session token with a space or another invalid character");
    }
    match (key_id, secret_key) {
        (Some(key_id), Some(secret_key)) => Ok(Some(AwsCredential { key_id, secret_key, token })),
        (None, None) => Ok(None),
        _ => Err("has only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: set both"),
    }
}

#[async_trait]
impl CredentialProvider for ProfileKeys {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let (read_at, known) = self.newest.lock().clone();
        if read_at.elapsed() < CREDENTIALS_FILE_AGE_MAX {
            return Ok(known);
        }
        let mut profile = self.profile.clone();
        profile.read();
        // A file that is being rewritten leaves the old keys in use.
        let keys = profile.keys().ok().flatten().map_or(known, Arc::new);
        *self.newest.lock() = (Instant::now(), keys.clone());
        Ok(keys)
    }
}

#[async_trait]
impl CredentialProvider for Role {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        use std::sync::atomic::Ordering::Relaxed;
        let found = self.provider.get_credential().await;
        self.is_a_guess.fetch_and(found.is_err(), Relaxed);
        found.map_err(|error| {
            let reason = match BucketError::new("", String::new(), &error) {
                BucketError::Refused { refusal, .. } => format!("it returned {} {}", refusal.status, refusal.code),
                BucketError::Unreachable { reason, .. } => reason,
                other => other.to_string(),
            };
            let error = if self.is_a_guess.load(Relaxed) {
                BucketError::NoCredentials
            } else {
                BucketError::Credentials { from: self.from.to_owned(), reason }
            };
            object_store::Error::Generic { store: "credentials", source: error.into() }
        })
    }
}
