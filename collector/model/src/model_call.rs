//! Reads calls to language models from spans, in the vocabularies of OpenTelemetry, OpenLLMetry and OpenInference.
//!
//! Spans of agents, chains and tools are no such calls, even if they repeat the model and the tokens of their children.
//!
//! Start at [`ModelCallReader::read`].

use crate::decoded_records::AttributeRows;
use crate::peer::{MODEL_PROVIDER, PEER_KEYS, canonical_provider};
use crate::value::ValueKind;

/// The attribute of a model call that was sent as an `internal` span. It is stored as a `client` span, like any other call.
pub const SENT_KIND_KEY: &str = "outrigger.sent_kind";

/// The types of tokens, in the order of [`ModelCall::tokens`]. The input includes the tokens of the cache.
pub const TOKEN_TYPES: [&str; 4] = ["input", "output", "cache_read", "cache_write"];

/// The attributes for each of [`TOKEN_TYPES`].
const TOKEN_KEYS: [&[&str]; TOKEN_TYPES.len()] = [
    &["gen_ai.usage.input_tokens", "gen_ai.usage.prompt_tokens", "llm.token_count.prompt"],
    &["gen_ai.usage.output_tokens", "gen_ai.usage.completion_tokens", "llm.token_count.completion"],
    &[
        "gen_ai.usage.cache_read.input_tokens",
        "gen_ai.usage.cache_read_input_tokens",
        "llm.token_count.prompt_details.cache_read",
    ],
    &[
        "gen_ai.usage.cache_write.input_tokens",
        "gen_ai.usage.cache_creation.input_tokens",
        "gen_ai.usage.cache_write_input_tokens",
        "gen_ai.usage.cache_creation_input_tokens",
        "llm.token_count.prompt_details.cache_write",
    ],
];

/// In order of precedence. The model that responded comes first, because OpenInference may name no other.
const MODEL_KEYS: [&str; 4] =
    ["gen_ai.response.model", "llm.model_name", "embedding.model_name", "gen_ai.request.model"];
const OPERATION_KEYS: [&str; 2] = ["gen_ai.operation.name", "openinference.span.kind"];
/// The values of [`OPERATION_KEYS`] for a single request to a model.
const MODEL_OPERATIONS: [&str; 6] = ["chat", "text_completion", "generate_content", "embeddings", "embedding", "llm"];

/// What a span says about its call to a model.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ModelCall<'a> {
    /// Such as `openai`.
    pub provider: &'a str,
    /// Empty if the span names none.
    pub model: &'a str,
    /// The count for each of [`TOKEN_TYPES`]; 0 if the span has none.
    pub tokens: [u32; TOKEN_TYPES.len()],
}

/// Reads the spans of one request.
#[derive(Debug)]
pub struct ModelCallReader<'a> {
    rows: &'a AttributeRows,
    /// One for each key of the request.
    meanings: Vec<Option<Meaning>>,
}

/// What an attribute says, with the index of its key in its list.
#[derive(Debug, Clone, Copy)]
enum Meaning {
    Provider(usize),
    Model(usize),
    Tokens(usize),
    Operation,
}

impl<'a> ModelCallReader<'a> {
    /// Returns `None` if no span names a provider, so most requests cost only a pass over their keys.
    pub fn new(rows: &'a AttributeRows) -> Option<ModelCallReader<'a>> {
        if rows.keys.iter().all(|key| provider_index(key).is_none()) {
            return None;
        }
        Some(ModelCallReader { rows, meanings: rows.keys.iter().map(|key| key_meaning(key)).collect() })
    }

    /// Returns the call that the attributes of a span describe. The caller checks the kind of the span.
    pub fn read(&self, row: usize) -> Option<ModelCall<'a>> {
        let mut providers = [""; MODEL_PROVIDER.len()];
        let mut models = [""; MODEL_KEYS.len()];
        let mut tokens = [0; TOKEN_TYPES.len()];
        let mut operation = None;
        for entry in self.rows.entries(row) {
            let text = self.rows.text.get(entry);
            match self.meanings[self.rows.key[entry] as usize] {
                Some(Meaning::Provider(index)) => providers[index] = text,
                Some(Meaning::Model(index)) => models[index] = text,
                Some(Meaning::Tokens(index)) => tokens[index] = self.read_count(entry).unwrap_or(0),
                Some(Meaning::Operation) => operation = Some(text),
                None => {}
            }
        }
        let provider = canonical_provider(providers.into_iter().find(|name| !name.is_empty())?);
        let model = models.into_iter().find(|name| !name.is_empty()).unwrap_or("");
        let is_call = match operation {
            Some(operation) => MODEL_OPERATIONS.iter().any(|known| known.eq_ignore_ascii_case(operation)),
            None => !model.is_empty(),
        };
        is_call.then_some(ModelCall { provider, model, tokens })
    }

    /// Micrometer and Zipkin send numbers as text.
    fn read_count(&self, entry: usize) -> Option<u32> {
        if self.rows.kind[entry] == ValueKind::Int {
            return u32::try_from(self.rows.bits[entry]).ok();
        }
        self.rows.text.get(entry).parse().ok()
    }
}

fn provider_index(key: &str) -> Option<usize> {
    MODEL_PROVIDER.iter().position(|number| PEER_KEYS[*number] == key)
}

fn key_meaning(key: &str) -> Option<Meaning> {
    if OPERATION_KEYS.contains(&key) {
        return Some(Meaning::Operation);
    }
    let provider = provider_index(key).map(Meaning::Provider);
    let model = MODEL_KEYS.iter().position(|known| *known == key).map(Meaning::Model);
    let tokens = TOKEN_KEYS.iter().position(|keys| keys.contains(&key)).map(Meaning::Tokens);
    provider.or(model).or(tokens)
}
