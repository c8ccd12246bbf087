//! Reads the attributes and the body of one record, and keeps the best value for each field.
//!
//! Attributes come first, then the line, then the wrapper around it. A value that cannot be read does not hide another.

use crate::access::RequestLine;
use crate::clues::{self, Clues};
use crate::limits::{EXCEPTION_TEXT_BYTES_MAX, LINE_FIELDS_MAX, LINE_NAME_BYTES_MAX};
use crate::names::{self, Meaning, Name, Text};
use crate::time::{self, Window};
use crate::{crash, exception, ids, level, plain};
use model::logfmt::{self, RawValue};
use model::{AttributeRows, Level, LineSyntax, SpanId, TraceId, ValueKind, WRAPPERS_MAX, json};
use std::fmt::Write;

/// What the sender has filled in.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SentFields {
    /// The record has no severity, or a structured body. Any other one was made by a logging library.
    pub(crate) is_line: bool,
    pub(crate) has_severity: bool,
    pub(crate) has_time: bool,
    pub(crate) has_trace_id: bool,
    pub(crate) has_span_id: bool,
}

/// The best value of a field so far.
#[derive(Debug, Default)]
pub(crate) struct Best<T> {
    pub(crate) value: Option<T>,
    /// Only a lower rank replaces it.
    rank: u8,
}

impl<T> Best<T> {
    fn unless_sent(is_sent: bool) -> Best<T> {
        Best { value: None, rank: if is_sent { 0 } else { u8::MAX } }
    }

    /// Tells whether the value was taken.
    #[inline]
    fn offer(&mut self, rank: u8, read: impl FnOnce() -> Option<T>) -> bool {
        let value = if rank < self.rank { read() } else { None };
        value.map(|value| *self = Best { value: Some(value), rank }).is_some()
    }
}

/// The fields that are kept as text.
#[derive(Debug, Default)]
pub(crate) struct Texts {
    buffer: String,
    /// Where each is in the buffer.
    positions: [Best<(usize, usize)>; Text::COUNT],
    /// The line follows the Elastic Common Schema.
    pub(crate) is_ecs: bool,
    /// The line is Kong's, whose `service` is the upstream.
    pub(crate) is_of_kong: bool,
}

impl Texts {
    pub(crate) fn has_any(&self) -> bool {
        !self.buffer.is_empty()
    }

    /// Empty if the record has none.
    pub(crate) fn get(&self, text: Text) -> &str {
        let index = self.positions.get(text as usize).and_then(|index| index.value);
        index.and_then(|(start, end)| self.buffer.get(start..end)).unwrap_or("")
    }

    fn clear(&mut self) {
        self.buffer.clear();
        self.is_ecs = false;
        self.is_of_kong = false;
        self.positions = std::array::from_fn(|_| Best::unless_sent(false));
    }

    fn offer(&mut self, text: Text, rank: u8, write: impl FnOnce(&mut String)) {
        let Texts { buffer, positions, .. } = self;
        let Some(index) = positions.get_mut(text as usize) else { return };
        index.offer(rank, || {
            let start = buffer.len();
            write(buffer);
            if text.is_of_exception() {
                buffer.truncate(buffer.floor_char_boundary(start + EXCEPTION_TEXT_BYTES_MAX));
            } else if buffer.len() - start > LINE_NAME_BYTES_MAX {
                buffer.truncate(start);
            }
            (buffer.len() > start).then_some((start, buffer.len()))
        });
    }
}

/// A value as it is written.
#[derive(Debug, Clone, Copy)]
enum Raw<'t> {
    /// Text without escapes.
    Text(&'t str),
    Number(&'t str),
    /// The inside of a JSON string.
    Json(&'t str),
    /// The inside of a quoted logfmt value.
    Logfmt(&'t str),
    Object(&'t str),
    Array(&'t str),
    Other,
}

impl<'t> Raw<'t> {
    #[inline]
    fn from_json(value: &'t str) -> Raw<'t> {
        match value.as_bytes().first() {
            Some(b'"') => json::string(value).map_or(Raw::Other, Raw::Json),
            Some(b'{') => Raw::Object(value),
            Some(b'[') => Raw::Array(value),
            Some(b'-' | b'0'..=b'9') => Raw::Number(value),
            _ => Raw::Other,
        }
    }

    /// The text of a string or number. Escapes are resolved in `buffer`.
    #[inline]
    fn text<'b>(self, buffer: &'b mut String) -> Option<&'b str>
    where
        't: 'b,
    {
        match self {
            Raw::Json(text) | Raw::Logfmt(text) if text.contains('\\') => {
                buffer.clear();
                let push = if let Raw::Json(_) = self { json::push_unescaped } else { logfmt::push_unescaped };
                push(text, buffer);
                Some(buffer)
            }
            Raw::Text(text) | Raw::Number(text) | Raw::Json(text) | Raw::Logfmt(text) => Some(text),
            Raw::Object(_) | Raw::Array(_) | Raw::Other => None,
        }
    }
}

/// Where a field was found.
#[derive(Debug, Clone, Copy)]
struct Source {
    /// Added to the rank of its name.
    rank: u8,
    /// How many wrappers are around it.
    depth: usize,
}

/// Prose does not begin with this many pairs.
const LEADING_PAIRS_MIN: usize = 3;

/// More than any rank of a name.
const RANKS: u8 = 8;
/// The rank of what [`Clues`] held back. Every name outranks it.
const HELD_BACK_RANK: u8 = RANKS - 1;
const ATTRIBUTES: Source = Source { rank: 0, depth: 1 };
const BODY: Source = Source { rank: 4 * RANKS, depth: 0 };
/// A plain line, even one in an attribute, says less than a structured body.
const PLAIN: Source = Source { rank: BODY.rank + RANKS, depth: 0 };

impl Source {
    /// The line within a wrapper. Its fields outrank those of a wrapper in the body.
    fn inner(self) -> Option<Source> {
        (self.depth < WRAPPERS_MAX).then(|| Source { rank: self.rank.saturating_sub(RANKS), depth: self.depth + 1 })
    }
}

/// What one record says. Its buffers are reused for the next one.
#[derive(Debug, Default)]
pub(crate) struct Reader {
    pub(crate) time: Best<u64>,
    pub(crate) trace_id: Best<[u8; 16]>,
    pub(crate) span_id: Best<[u8; 8]>,
    pub(crate) texts: Texts,
    /// The record has one of OpenTelemetry's attributes for an exception.
    pub(crate) has_sent_exception: bool,
    is_line: bool,
    window: Window,
    severity: Best<u8>,
    severity_text: String,
    status: Best<u16>,
    is_access_log: bool,
    has_failure_flags: bool,
    is_serilog: bool,
    clues: Clues,
    /// The path of the object that is being read, with a final dot.
    path: String,
    /// Spare buffers, one for each level of nesting in use.
    buffers: Vec<String>,
}

impl Reader {
    pub(crate) fn begin(&mut self, sent: SentFields, window: Window) {
        self.severity = Best::unless_sent(sent.has_severity);
        self.status = Best::unless_sent(sent.has_severity);
        self.time = Best::unless_sent(sent.has_time);
        self.trace_id = Best::unless_sent(sent.has_trace_id);
        self.span_id = Best::unless_sent(sent.has_span_id);
        self.texts.clear();
        self.is_line = sent.is_line;
        self.window = window;
        (self.is_access_log, self.has_failure_flags, self.is_serilog, self.has_sent_exception) = Default::default();
    }

    /// The severity number and text, if the sender gave none and the record implies one.
    pub(crate) fn severity(&self) -> Option<(u8, &str)> {
        if let Some(number) = self.severity.value {
            return Some((number, &self.severity_text));
        }
        let status = if self.is_access_log { self.status.value } else { None };
        let implied = status.map(|status| level::from_status(status, self.has_failure_flags));
        let implied = if self.is_serilog && self.severity.rank > 0 { Some(Level::Info) } else { implied };
        implied.map(|level| (level.lowest().0, ""))
    }

    /// Reads a record's attributes. `names` has the meaning of each key of `rows`.
    pub(crate) fn attributes(&mut self, rows: &AttributeRows, row: usize, names: &[Option<Name>]) {
        self.as_one_line(ATTRIBUTES, |reader| reader.entries(rows, row, names));
    }

    fn entries(&mut self, rows: &AttributeRows, row: usize, names: &[Option<Name>]) {
        for entry in rows.entries(row) {
            let Some(key) = rows.key.get(entry).map(|key| *key as usize) else { continue };
            let Some(Some(name)) = names.get(key) else { continue };
            let Some(key) = rows.keys.get(key) else { continue };
            self.has_sent_exception |= exception::KEYS.contains(&&**key);
            let text = rows.text.get(entry);
            let bits = rows.bits.get(entry).copied().unwrap_or(0);
            match rows.kind.get(entry) {
                Some(ValueKind::Str) => self.field(key, *name, Raw::Text(text), ATTRIBUTES),
                Some(ValueKind::Map | ValueKind::Array) => self.field(key, *name, Raw::from_json(text), ATTRIBUTES),
                // Numbers are levels, statuses and times only.
                Some(_) if self.severity.rank == 0 && self.time.rank == 0 => {}
                Some(ValueKind::Int) => self.number(*name, &bits.cast_signed()),
                Some(ValueKind::Double) => self.number(*name, &f64::from_bits(bits)),
                Some(ValueKind::Empty | ValueKind::Bool | ValueKind::Bytes) | None => {}
            }
        }
    }

    fn number(&mut self, name: Name, number: &dyn std::fmt::Display) {
        self.with_buffer(|reader, digits| {
            write!(digits, "{number}").expect("writing to a String does not fail");
            reader.field("", name, Raw::Number(digits), ATTRIBUTES);
        });
    }

    pub(crate) fn body(&mut self, body: &str) {
        self.line(body, BODY);
    }

    fn line(&mut self, line: &str, source: Source) {
        self.as_one_line(source, |reader| match LineSyntax::new(line.as_bytes()) {
            LineSyntax::Json => reader.object(line, source),
            LineSyntax::Logfmt => reader.pairs(line, source),
            LineSyntax::Plain => reader.plain(line),
        });
    }

    /// Runs `read` with new [`Clues`], and takes the values that they confirm.
    #[inline]
    fn as_one_line(&mut self, source: Source, read: impl FnOnce(&mut Reader)) {
        let outer = std::mem::take(&mut self.clues);
        read(self);
        let clues = std::mem::replace(&mut self.clues, outer);
        let rank = source.rank + HELD_BACK_RANK;
        if self.severity.offer(rank, || clues.level().map(|level| level.lowest().0)) {
            self.severity_text.clear();
        }
        self.time.offer(rank, || clues.time());
    }

    fn plain(&mut self, line: &str) {
        if plain::has_colours(line) {
            self.with_buffer(|reader, buffer| {
                plain::push_without_colours(line, buffer);
                match LineSyntax::new(buffer.as_bytes()) {
                    LineSyntax::Logfmt => reader.pairs(buffer, PLAIN),
                    LineSyntax::Json | LineSyntax::Plain => reader.header(buffer),
                }
            });
        } else {
            self.header(line);
        }
        self.crash(line);
    }

    /// Takes the exception of a text that reports a crash.
    fn crash(&mut self, line: &str) {
        let Some(crash) = crash::find(line) else { return };
        if self.severity.offer(PLAIN.rank + HELD_BACK_RANK, || Some(Level::Error.lowest().0)) {
            self.severity_text.clear();
        }
        let stack = line.get(crash.start..).filter(|stack| stack.trim_end().contains('\n')).unwrap_or("");
        let parts =
            [(Text::ExceptionType, crash.kind), (Text::ExceptionMessage, crash.message), (Text::StackTrace, stack)];
        for (field, text) in parts {
            self.texts.offer(field, PLAIN.rank, |out| out.push_str(text));
        }
    }

    fn header(&mut self, line: &str) {
        let needs_level = self.severity.rank > 0;
        let needs_ids = self.trace_id.rank > 0;
        let mut show = |meaning, text: &str| self.field("", Name { meaning, rank: 0 }, Raw::Text(text), PLAIN);
        if needs_level {
            plain::read(line, &mut show);
        }
        if needs_ids {
            ids::read(line, &mut show);
        }
        if (self.lacks_level() || needs_ids && self.trace_id.value.is_none())
            && let Some(request) = RequestLine::find(line)
        {
            self.request(&request);
        }
    }

    /// Whether neither the sender nor the text so far has stated a level.
    fn lacks_level(&self) -> bool {
        self.severity.rank > 0 && self.severity.value.is_none()
    }

    /// Takes what a line of an access log says.
    fn request(&mut self, request: &RequestLine<'_>) {
        self.is_access_log = true;
        self.status.offer(PLAIN.rank, || Some(request.status));
        // A sender that gives a level, such as syslog, has rules of its own for a missing time.
        if self.lacks_level() {
            self.scalar(Meaning::Time, PLAIN.rank, request.time);
        }
        if let Some(flags) = request.response_flags() {
            self.scalar(Meaning::ResponseFlags, PLAIN.rank, flags);
        }
        if let Some(traceparent) = request.traceparent() {
            self.scalar(Meaning::Traceparent, PLAIN.rank, traceparent);
        }
    }

    /// Reads a line that is a JSON object. If the line breaks off, the members before the break count.
    fn object(&mut self, object: &str, source: Source) {
        if object.strip_prefix('{').is_some_and(|members| members.trim_ascii_start().starts_with("\"level\"")) {
            self.clues.seen |= clues::LEVEL_FIRST;
        }
        let mut message = None;
        let mut is_wrapper = false;
        json::members(object, &mut |key, value| match names::classify(key) {
            Some(Name { meaning: Meaning::Message, .. }) => {
                self.clues.note(Meaning::Message);
                message = Some(value);
            }
            Some(Name { meaning: Meaning::Stream, .. }) => is_wrapper = matches!(value, "\"stdout\"" | "\"stderr\""),
            Some(name) => self.field(key, name, Raw::from_json(value), source),
            None => {}
        });
        let Some(line) = message.map(Raw::from_json) else { return };
        if is_wrapper {
            self.wrapped(line, source);
        } else if self.lacks_level() && self.clues.level().is_none() && !self.is_serilog {
            // A logger would have written a level, so this is a shipper's document, such as Logstash's, and the message its line.
            self.inner_line(line, source);
        }
    }

    /// Reads a line that begins like logfmt. Its pairs count if all of it is logfmt, or if it begins with several.
    fn pairs(&mut self, line: &str, source: Source) {
        let mut known = [None; LINE_FIELDS_MAX];
        let mut free = known.iter_mut();
        let mut leading_pairs = 0;
        let mut has_bare_key = false;
        let whole = logfmt::walk(line, &mut |key, value| {
            has_bare_key |= matches!(value, RawValue::Nothing);
            leading_pairs += usize::from(!has_bare_key);
            if let Some(name) = names::classify(key)
                && !matches!(value, RawValue::Nothing)
                && (!name.meaning.is_only_a_clue()
                    || matches!(value, RawValue::Quoted(text) if crash::is_handler_panic(text)))
                && let Some(index) = free.next()
            {
                *index = Some((name, value));
            }
        });
        if whole.is_none() && leading_pairs < LEADING_PAIRS_MIN {
            return;
        }
        for (name, value) in known.into_iter().map_while(|pair| pair) {
            match value {
                RawValue::Nothing => {}
                RawValue::Quoted(text) => self.field("", name, Raw::Logfmt(text), source),
                RawValue::Plain(word) => {
                    self.field("", name, Raw::Text(single_quoted(line, word).unwrap_or(word)), source)
                }
            }
        }
        // pino and Bunyan write JSON.
        self.clues.numbered_level = None;
    }

    fn wrapped(&mut self, line: Raw<'_>, source: Source) {
        self.clues.seen |= clues::WRAPPER;
        self.inner_line(line, source);
    }

    fn inner_line(&mut self, line: Raw<'_>, source: Source) {
        let Some(inner) = source.inner() else { return };
        self.with_buffer(|reader, buffer| {
            if let Some(line) = line.text(buffer) {
                reader.line(line, inner);
            }
        });
    }

    /// Takes the value of a known field. `key` is its key within the current object.
    fn field(&mut self, key: &str, name: Name, raw: Raw<'_>, source: Source) {
        let rank = source.rank + name.rank;
        self.clues.note(name.meaning);
        match (name.meaning, raw) {
            (Meaning::Msg, Raw::Json(text) | Raw::Logfmt(text)) if crash::is_handler_panic(text) => {
                self.with_buffer(|reader, buffer| reader.crash(raw.text(buffer).unwrap_or("")));
            }
            (Meaning::Msg | Meaning::Process | Meaning::Message, _) => {}
            (Meaning::EcsVersion, _) => self.texts.is_ecs = true,
            (Meaning::KongLatency, _) => self.texts.is_of_kong = true,
            (Meaning::Object | Meaning::Log | Meaning::Thrown | Meaning::Level, Raw::Object(object)) => {
                self.nested(key, object, source);
            }
            (Meaning::Parsed, Raw::Object(object)) => {
                if let Some(inner) = source.inner() {
                    self.as_one_line(inner, |reader| reader.object(object, inner));
                }
            }
            (Meaning::Context, Raw::Object(object)) => self.context(object, source),
            (Meaning::Context, Raw::Array(list)) => {
                json::elements(list, &mut |object| self.context(object, source));
            }
            (Meaning::Time, Raw::Object(object)) => {
                self.clues.seen |= if key == "t" { clues::MONGO_TIME } else { 0 };
                self.time.offer(rank, || time::from_object(object, self.window));
            }
            (Meaning::Log, _) if self.is_line => self.wrapped(raw, source),
            // structlog lists an exception and then its causes.
            (Meaning::Thrown, Raw::Array(list)) => {
                let mut first = None;
                json::elements(list, &mut |element| first = first.or(Some(element)));
                if let Some(first) = first.filter(|first| first.starts_with('{')) {
                    self.nested(key, first, source);
                }
            }
            (Meaning::Text(Text::StackTrace), Raw::Array(frames)) if self.is_line => {
                self.texts.offer(Text::StackTrace, rank, |out| exception::push_frames(frames, out));
            }
            (Meaning::Request, _) => self.is_access_log = true,
            (Meaning::Thrown | Meaning::Text(_), Raw::Number(_)) => {}
            (meaning, _) => self.with_buffer(|reader, buffer| {
                if let Some(text) = raw.text(buffer) {
                    reader.scalar(meaning, rank, text);
                }
            }),
        }
    }

    fn scalar(&mut self, meaning: Meaning, rank: u8, text: &str) {
        match meaning {
            Meaning::Level if text.starts_with(|first: char| first.is_ascii_digit()) => {
                self.clues.numbered_level = self.clues.numbered_level.or_else(|| level::from_number(text));
            }
            Meaning::Level => {
                if self.severity.offer(rank, || level::from_text(text)) {
                    self.severity_text.clear();
                    self.severity_text.push_str(text);
                }
            }
            Meaning::MongoLevel => self.clues.mongo_level = level::from_mongo(text),
            Meaning::StartTime | Meaning::Date if self.time.rank == 0 => {}
            Meaning::StartTime => self.clues.start_time = time::from_text(text, self.window),
            Meaning::Date => self.clues.date = time::from_text(text, self.window),
            Meaning::Time | Meaning::SerilogTime => {
                self.is_serilog |= meaning == Meaning::SerilogTime;
                self.time.offer(rank, || time::from_text(text, self.window));
            }
            Meaning::TraceId => {
                self.trace_id.offer(rank, || trace_id(text));
            }
            Meaning::SpanId => {
                self.span_id.offer(rank, || span_id(text));
            }
            // A shorter id is decimal, and may be only the lower half of the trace's id.
            Meaning::DatadogTraceId => {
                self.trace_id.offer(rank, || if text.len() == 32 { trace_id(text) } else { None });
            }
            Meaning::DatadogSpanId => {
                self.span_id.offer(rank, || text.parse().ok().map(u64::to_be_bytes));
            }
            Meaning::Traceparent => {
                let mut parts = text.split('-').skip(1);
                if self.trace_id.offer(rank, || trace_id(parts.next()?)) {
                    self.span_id.offer(rank, || span_id(parts.next()?));
                }
            }
            Meaning::Status => match level::status(text) {
                Some(status) => {
                    self.clues.seen |= clues::HTTP_STATUS;
                    self.status.offer(rank, || Some(status));
                }
                None if self.severity.rank == 0 => {}
                None => self.clues.status_level = self.clues.status_level.or_else(|| Level::parse(text)),
            },
            Meaning::ResponseFlags => {
                self.is_access_log = true;
                self.has_failure_flags = level::has_failure_flags(text);
            }
            Meaning::Text(field) if !field.is_of_exception() => self.texts.offer(field, rank, |out| out.push_str(text)),
            Meaning::Text(_) | Meaning::Thrown if !self.is_line || exception::is_nothing(text) => {}
            // A field named `stack` may also name a deployment.
            Meaning::Text(Text::StackTrace) if !text.contains('\n') => {}
            Meaning::Text(field) => self.texts.offer(field, rank, |out| out.push_str(text)),
            Meaning::Thrown => {
                let field = if text.trim_end().contains('\n') { Text::StackTrace } else { Text::ExceptionMessage };
                self.texts.offer(field, rank, |out| out.push_str(text));
            }
            Meaning::Request
            | Meaning::Object
            | Meaning::Context
            | Meaning::Parsed
            | Meaning::Log
            | Meaning::Message
            | Meaning::Stream
            | Meaning::Msg
            | Meaning::Process
            | Meaning::EcsVersion
            | Meaning::KongLatency => {}
        }
    }

    /// Reads an object whose members are named by their path. The table of names bounds the recursion.
    fn nested(&mut self, key: &str, object: &str, source: Source) {
        let outer = self.path.len();
        self.path.extend([key, "."]);
        let path_length = self.path.len();
        json::members(object, &mut |key, value| {
            self.path.push_str(key);
            let name = names::classify(&self.path);
            self.path.truncate(path_length);
            if let Some(name) = name {
                self.field(key, name, Raw::from_json(value), source);
            }
        });
        self.path.truncate(outer);
    }

    fn context(&mut self, object: &str, source: Source) {
        json::members(object, &mut |key, value| {
            if let Some(name @ Name { meaning: Meaning::TraceId | Meaning::SpanId | Meaning::Traceparent, .. }) =
                names::classify(key)
            {
                self.field(key, name, Raw::from_json(value), source);
            }
        });
    }

    #[inline]
    fn with_buffer(&mut self, work: impl FnOnce(&mut Reader, &mut String)) {
        let mut buffer = self.buffers.pop().unwrap_or_default();
        buffer.clear();
        work(self, &mut buffer);
        self.buffers.push(buffer);
    }
}

/// The text in single quotes that begins with `word`, a value within `line`. lograge writes errors so, without escapes.
fn single_quoted<'t>(line: &'t str, word: &str) -> Option<&'t str> {
    let start = word.strip_prefix('\'')?.as_ptr().addr() - line.as_ptr().addr();
    let rest = line.get(start..)?.trim_end();
    let mut ends = rest.match_indices("' ").filter_map(|(end, _)| rest.split_at_checked(end));
    let before_pair = ends.find(|(_, after)| {
        after.strip_prefix("' ").is_some_and(|next| !next.starts_with(' ') && starts_with_pair(next))
    });
    before_pair.map(|(text, _)| text).or_else(|| rest.strip_suffix('\''))
}

/// Whether a text begins like logfmt.
fn starts_with_pair(text: &str) -> bool {
    LineSyntax::new(text.as_bytes()) == LineSyntax::Logfmt
}

/// Reads 32 hexadecimal digits, the 16 of Zipkin's short ids, or Google's `projects/NAME/traces/ID`.
pub fn trace_id(text: &str) -> Option<[u8; 16]> {
    let digits = if text.len() > 32 { text.rsplit_once("/traces/")?.1 } else { text };
    digits
        .parse::<TraceId>()
        .ok()
        .map(|id| *id.bytes())
        .or_else(|| span_id(digits).map(|low| u128::from(u64::from_be_bytes(low)).to_be_bytes()))
}

/// Reads 16 hexadecimal digits.
pub fn span_id(text: &str) -> Option<[u8; 8]> {
    text.parse::<SpanId>().ok().map(|id| *id.bytes())
}
