//! Reads the lines of access logs in plain text, whichever proxy or server wrote them.
//!
//! All of them have a quoted request with its status beside it, so that is what [`RequestLine::find`] looks for. It allocates
//! nothing. The text before and after the request then gives the [`fields`].
//!
//! Start at [`RequestLine::find`].

mod fields;

pub use fields::AccessFields;

use crate::limits::LINE_IDS_BYTES_MAX;
use crate::{level, plain};

/// Two quoted values may come before the request, such as a forwarded address and an empty user.
const QUOTES_MAX: usize = 5;
const TRACEPARENT_BYTES: usize = 55;

/// A line of an access log, divided at its request.
#[derive(Debug, Clone, Copy)]
pub struct RequestLine<'t> {
    /// All text before the request. It may begin with the header of a logger.
    before: &'t str,
    /// The text before the time, such as `10.0.0.7 - anna`.
    client: &'t str,
    /// The last time in brackets before the request. Empty without one.
    pub(crate) time: &'t str,
    /// The text between the time and the request: APISIX's host, or all of HAProxy's figures.
    between: &'t str,
    request: &'t str,
    pub(crate) status: u16,
    /// The text after the request and its status.
    after: &'t str,
    format: Format,
}

/// The formats that have the status before the request, and all others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Haproxy,
    LoadBalancer,
    Other,
}

impl<'t> RequestLine<'t> {
    /// Looks at the first line of a text; `None` if that is no line of an access log.
    pub fn find(text: &'t str) -> Option<RequestLine<'t>> {
        let quotes = text.get(..text.floor_char_boundary(LINE_IDS_BYTES_MAX))?.match_indices('"');
        quotes.take(QUOTES_MAX).find_map(|(start, _)| RequestLine::at_quote(text, start))
    }

    fn at_quote(text: &'t str, start: usize) -> Option<RequestLine<'t>> {
        let (before, from_quote) = text.split_at_checked(start)?;
        let before = before.strip_suffix(' ').filter(|before| !before.contains('\n'))?;
        let from_quote = from_quote.lines().next()?;
        let (client, time, between) = split_at_time(before).unwrap_or(("", "", before));
        let line =
            RequestLine { before, client, time, between, request: "", status: 0, after: "", format: Format::Other };
        line.with_status_after(from_quote)
            .or_else(|| line.with_status_before(from_quote))
            .or_else(|| line.of_load_balancer(from_quote))
    }

    /// Reads AWS's `https TIME app/web/50dc CLIENT TARGET 0.000 0.001 0.000 200 200 34 366` and `"GET https://shop:443/ HTTP/1.1"`.
    fn of_load_balancer(self, from_quote: &'t str) -> Option<RequestLine<'t>> {
        let mut words = self.before.split(' ');
        let time = words.nth(1)?;
        if !words.next()?.starts_with("app/") {
            return None;
        }
        let status = level::status(words.nth(5)?)?;
        let (request, after) = quoted(from_quote)?;
        Some(RequestLine { time, request, status, after, format: Format::LoadBalancer, ..self })
    }

    /// Reads `"GET / HTTP/1.1" 200 5`.
    fn with_status_after(self, from_quote: &'t str) -> Option<RequestLine<'t>> {
        let (request, rest) = quoted(from_quote)?;
        let (status, after) = rest.split_once(' ').unwrap_or((rest, ""));
        let status = level::status(status)?;
        let follows_time = !self.time.is_empty() && !self.between.contains(' ');
        // In a sentence, a word comes before the quote. Without a time in brackets, a dash or a number has to.
        let last_word = self.before.rsplit(' ').next()?;
        let follows_header = last_word == "-" || last_word.starts_with(|first: char| first.is_ascii_digit());
        // Envoy writes dashes for a TCP connection. The common format has whatever was sent in place of a request.
        let is_common = self.has_common_time() && !self.client.is_empty() && self.between.is_empty();
        let is_request = request.contains(" HTTP/") || request == "- - -" || is_common;
        (is_request && (follows_time || follows_header)).then_some(RequestLine { request, status, after, ..self })
    }

    /// Reads HAProxy's `front back/web1 0/0/1/2/3 200 5 - - ---- 1/1/0/0/0 0/0` and `"GET / HTTP/1.1"`.
    fn with_status_before(self, from_quote: &'t str) -> Option<RequestLine<'t>> {
        let mut words = self.between.split(' ').skip(2);
        if !self.has_common_time() || words.next()?.split('/').count() != 5 {
            return None;
        }
        // The status is -1 when there was no response.
        let status = words.next().and_then(|status| level::status(if status == "-1" { "0" } else { status }))?;
        // A long line is cut within its request.
        let (request, after) = quoted(from_quote).unwrap_or((from_quote.trim_end().trim_matches('"'), ""));
        Some(RequestLine { request, status, after, format: Format::Haproxy, ..self })
    }

    /// Envoy's reasons for a failure, or a dash. They stand where other proxies have a size.
    pub(crate) fn response_flags(&self) -> Option<&'t str> {
        let word = self.after.split(' ').next()?;
        let is_flags = word.bytes().all(|byte| byte.is_ascii_alphabetic() || matches!(byte, b',' | b'-'));
        let has_envoys_time = self.time.as_bytes().get(10) == Some(&b'T');
        (is_flags && has_envoys_time).then_some(word)
    }

    /// The value of the header `traceparent`. No default format has it, so operators append it.
    pub(crate) fn traceparent(&self) -> Option<&'t str> {
        let values = self.after.split(' ').filter_map(|word| word.rsplit('=').next());
        let mut values = values.map(|value| value.trim_matches('"'));
        values.find(|value| value.len() == TRACEPARENT_BYTES && value.starts_with("00-"))
    }

    /// True for `05/Jan/2027:10:00:00`.
    fn has_common_time(&self) -> bool {
        matches!(self.time.as_bytes(), [_, _, b'/', _, _, _, b'/', ..])
    }
}

/// The text before the last group in brackets that holds a time, that time, and the text after it.
fn split_at_time(text: &str) -> Option<(&str, &str, &str)> {
    let mut rest = text;
    loop {
        let (client, group) = rest.rsplit_once('[')?;
        if let Some((time, _)) = group.split_once(']')
            && plain::has_time_of_day(time)
        {
            let between = text.get(client.len() + time.len() + 2..)?;
            return Some((client.trim_end(), time, between.trim_start()));
        }
        rest = client;
    }
}

/// The text between the quotes that `text` begins with, and what follows them after a space.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let inner = text.strip_prefix('"')?;
    let mut ends = inner.match_indices('"').filter_map(|(at, _)| inner.split_at_checked(at));
    let (value, rest) = ends.find(|(value, _)| !value.ends_with('\\'))?;
    Some((value, rest.get(1..)?.trim_start_matches(' ')))
}
