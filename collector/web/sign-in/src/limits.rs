//! The limits and deadlines of signing in.

use basics::{KIB, MIB};
use std::time::Duration;

/// Sessions, over all holders. One more evicts an ended one, or else the oldest of the holder who has the most.
pub(crate) const SESSIONS_MAX: usize = 2_000;
/// A token of the provider. A longer one fails the sign-in.
pub(crate) const PROVIDER_TOKEN_BYTES_MAX: usize = 12 * 1024;
/// A subject, a name, an address or a group. A longer one counts as absent.
pub(crate) const CLAIM_BYTES_MAX: usize = 256;
/// The groups kept for one person. Those that a role names come first, and the rest is left out.
pub(crate) const GROUPS_BYTES_MAX: usize = 8 * 1024;
/// The file of sessions.
pub(crate) const FILE_BYTES_MAX: u64 = 64 * MIB;
const _: () = assert!(
    (SESSIONS_MAX * (PROVIDER_TOKEN_BYTES_MAX + GROUPS_BYTES_MAX + 8 * CLAIM_BYTES_MAX)) as u64 <= FILE_BYTES_MAX
);

/// The body of a request to sign in.
pub(crate) const REQUEST_BYTES_MAX: usize = 32 * 1024;
/// Text carried in a cookie: the address to return to, or why a sign-in failed. Browsers keep 4,096 bytes, and base64
/// adds a third.
pub(crate) const COOKIE_TEXT_BYTES_MAX: usize = 2_800;
/// How long a person may stay at the provider's login form.
pub(crate) const LOGIN_TIME: Duration = Duration::from_secs(15 * 60);
/// How long the reason of a failed sign-in waits for the web UI to load.
pub(crate) const FAILURE_TIME: Duration = Duration::from_secs(60);
/// A cookie outlives its session by this much, so that the web UI can say that the session has expired.
pub(crate) const COOKIE_EXTRA_TIME: Duration = Duration::from_secs(7 * 24 * 3_600);

/// A response of the provider.
pub(crate) const RESPONSE_BYTES_MAX: u64 = 512 * KIB;
/// One request to the provider, with its response.
pub(crate) const PROVIDER_DEADLINE: Duration = Duration::from_secs(10);
/// The provider's description and keys are fetched again after this time. The old ones serve while that fails.
pub(crate) const DOCUMENT_AGE_MAX: Duration = Duration::from_secs(3_600);
/// Least time between two fetches of the same document, however many sign-ins or unknown keys ask for it.
pub(crate) const FETCH_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// How far the provider's clock may differ from ours.
pub(crate) const CLOCK_SKEW_SECONDS: f64 = 120.0;

/// Codes that are redeemed at once. The others wait their turn, up to [`PROVIDER_DEADLINE`].
pub(crate) const CODES_MAX: usize = 32;
/// The same for the codes from one address.
pub(crate) const CODES_PER_ADDRESS_MAX: usize = 4;
/// Sessions that are confirmed with the provider at once. The others wait their turn.
pub(crate) const RECHECKS_MAX: usize = 16;
/// How long a request waits for its session to be confirmed. After that the provider counts as away.
pub(crate) const RECHECK_WAIT: Duration = Duration::from_secs(5);
/// Longest pause before a session asks a provider again that was away.
pub(crate) const RECHECK_RETRY: Duration = Duration::from_secs(10);
