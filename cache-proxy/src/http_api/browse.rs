//! `/v1/databases`, `/v1/keys` and `/v1/slow-commands`: what an operator browses.
//!
//! Always true: a request scans a limited number of keys, however many there are. The caller asks for more with a cursor.

use super::context::{ApiResult, ApiState, Parameters, RequestContext};
use super::error::ApiError;
use super::inspect::{KeySummary, summaries};
use super::key_names::KeyNames;
use super::keys::{Inspection, Server, context_keys, number_in, text_in, texts_in};
use crate::limits::{LISTED_KEYS_ENOUGH, SCAN_CALLS_MAX, SCAN_COUNT, SLOW_COMMANDS_LISTED_MAX};
use basics::Timestamp;
use redis::Value;
use resp::Command;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Operation, Routes};
use std::collections::BTreeMap;

/// Separates the parts of a key.
const DELIMITER: u8 = b':';

/// The databases that have keys, and the default one.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Databases {
    /// By number.
    pub databases: Vec<DatabaseSize>,
    /// The one that requests use unless they name another.
    pub default: usize,
}

/// A database.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct DatabaseSize {
    /// As in `SELECT`.
    pub number: usize,
    /// How many keys it has.
    pub keys: u64,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct BrowseParameters {
    /// Only keys that start with this text, such as `user:`.
    #[serde(default)]
    prefix: String,
    /// The number of the database; by default 0, or that of the backend's URL.
    database: Option<usize>,
    /// The `cursor` of the previous response.
    cursor: Option<String>,
    #[serde(default)]
    names: KeyNames,
}

/// What one step of a scan has found. As with `SCAN`, a key may appear in more than one step.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct KeyPage {
    /// The longer prefixes, each up to its next colon, with the number of their keys in this step.
    pub prefixes: BTreeMap<String, u64>,
    /// The keys without a further colon.
    pub keys: Vec<KeySummary>,
    /// Continues the scan; absent when it is complete. A step looks at about 5,000 keys, so it may find none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
}

/// The latest entries of `SLOWLOG`, of all nodes.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SlowCommands {
    /// The newest first.
    pub commands: Vec<SlowCommand>,
}

/// A command that took longer than `slowlog-log-slower-than`.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SlowCommand {
    /// When it ran, to the second.
    #[schemars(extend("format" = "date-time"))]
    pub time: String,
    /// The time of its execution, without the network.
    pub took_us: u64,
    /// Its name and its arguments, shortened.
    pub arguments: Vec<String>,
    /// The name of the client, or else its address. A backend sees the cache-proxy as its client.
    pub client: String,
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>) {
    let list = inspection_operation("/v1/databases", "list_databases", "List the databases with their numbers of keys");
    routes.add(list.json::<Databases>(200, "The databases."), databases);
    let list = inspection_operation("/v1/keys", "browse_keys", "Browse keys by prefix")
        .query::<BrowseParameters>()
        .errors(&[400]);
    routes.add(list.json::<KeyPage>(200, "One step of the scan."), browse);
    let list = inspection_operation("/v1/slow-commands", "list_slow_commands", "List the latest slow commands");
    routes.add(list.json::<SlowCommands>(200, "The commands."), slow_commands);
}

/// Declares a GET with the tag and errors that these routes share.
fn inspection_operation(path: &str, id: &str, summary: &'static str) -> Operation {
    Operation::get(path, summary).named("inspection", id).errors(&[409, 429, 503])
}

async fn databases(context: RequestContext) -> ApiResult {
    context.admit_to_all_keys()?;
    let (default, mut sizes) = context_keys(&context)?.databases().await?;
    sizes.retain(|_, keys| *keys > 0);
    sizes.entry(default).or_default();
    let databases = sizes.into_iter().map(|(number, keys)| DatabaseSize { number, keys }).collect();
    context.json(&Databases { databases, default })
}

async fn browse(context: RequestContext, Parameters(parameters): Parameters<BrowseParameters>) -> ApiResult {
    context.admit_to_all_keys()?;
    context.admit(Command::Scan, b"0")?;
    context.admit_to_database(parameters.database)?;
    let keys = context_keys(&context)?;
    let prefix = parameters.names.read(&parameters.prefix);
    let (mut node, mut cursor) = parameters.cursor.as_deref().map_or(Ok((0, 0)), parse_cursor)?;
    let escaped = prefix.iter().flat_map(|byte| br"\*?[]".contains(byte).then_some(b'\\').into_iter().chain([*byte]));
    let pattern: Vec<u8> = escaped.chain(*b"*").collect();
    let count = SCAN_COUNT.to_string();
    let mut page = KeyPage { prefixes: BTreeMap::new(), keys: Vec::new(), cursor: None };
    let nodes = keys.node_count().await?;
    for _ in 0..SCAN_CALLS_MAX {
        if node >= nodes || page.keys.len() + page.prefixes.len() >= LISTED_KEYS_ENOUGH {
            break;
        }
        let at = Inspection::new(parameters.database, Server::Node(node));
        let scan = at
            .clone()
            .with(Command::Scan, &[cursor.to_string().as_bytes(), b"MATCH", &pattern, b"COUNT", count.as_bytes()]);
        let (next, found): (u64, Vec<Vec<u8>>) =
            redis::from_redis_value(keys.inspect(scan).await?.remove(0)).map_err(|_| ApiError::Internal)?;
        let mut leaves = Vec::new();
        for key in found {
            match key.iter().skip(prefix.len()).position(|byte| *byte == DELIMITER) {
                Some(end) => {
                    *page.prefixes.entry(parameters.names.write(&key[..=prefix.len() + end])).or_default() += 1
                }
                None => leaves.push(key),
            }
        }
        page.keys.extend(summaries(&*keys, &at, &leaves, parameters.names).await?);
        node += usize::from(next == 0);
        cursor = next;
    }
    page.keys.sort_by(|left, right| left.key.cmp(&right.key));
    page.cursor = (node < nodes).then(|| format!("{node}-{cursor}"));
    context.json(&page)
}

/// A node, and the cursor of `SCAN` there.
fn parse_cursor(text: &str) -> Result<(usize, u64), ApiError> {
    let parts = text.split_once('-').and_then(|(node, cursor)| Some((node.parse().ok()?, cursor.parse().ok()?)));
    parts.ok_or_else(|| ApiError::invalid("cursor must be that of an earlier response"))
}

async fn slow_commands(context: RequestContext) -> ApiResult {
    context.admit_to_all_keys()?;
    context.admit(Command::Slowlog, b"get")?;
    let keys = context_keys(&context)?;
    let mut commands = Vec::new();
    for node in 0..keys.node_count().await? {
        let count = SLOW_COMMANDS_LISTED_MAX.to_string();
        let get = Inspection::new(None, Server::Node(node)).with(Command::Slowlog, &[b"GET", count.as_bytes()]);
        if let Value::Array(entries) = keys.inspect(get).await?.remove(0) {
            commands.extend(entries.iter().filter_map(slow_command));
        }
    }
    commands.sort_by(|left, right| right.time.cmp(&left.time));
    commands.truncate(SLOW_COMMANDS_LISTED_MAX);
    context.json(&SlowCommands { commands })
}

fn slow_command(entry: &Value) -> Option<SlowCommand> {
    let [_, at, took, arguments, client @ ..] = entry.as_sequence()? else { return None };
    Some(SlowCommand {
        time: Timestamp::from_millis(i64::try_from(number_in(at)?).ok()?.checked_mul(1_000)?).to_string(),
        took_us: number_in(took)?,
        arguments: texts_in(arguments),
        client: client.iter().take(2).map(text_in).rfind(|text| !text.is_empty()).unwrap_or_default(),
    })
}
