//! Follows a path through any JSON in SQL: into objects and lists, and along keys that have dots.
//!
//! The walk has a list of *branches*, each a value and the rest of the path that is still to be found in it. Each round takes every
//! branch one level down, so the SQL has the same length for any path. It parses each value that it enters, and is therefore only
//! the second choice of [`body_field`](crate::body_field).
//!
//! Start at [`path_values`].

use crate::limits::WALKED_PATH_BYTES_MAX;
use crate::statement::{DOUBT, Parameters, bind, bind_with_body};
use crate::token::{tests_each_string, with_elements};
use model::Filter;

/// A number that ClickHouse may print as one with another value or another type.
const CHANGED_NUMBER: &str = r"-0\b|-?[0-9]+(?:\.0+\b|\.[0-9]{7}|(?:\.[0-9]+)?[eE])|-?[0-9]{8,}\.";
/// A number that it prints without its last digit.
const TRAILING_ZERO: &str = r"-?[0-9]+\.[0-9]*0\b";
/// A number in JSON that may fit neither an integer nor a double.
const LONG_NUMBER: &str = r"[:,\[]\s*-?(?:[0-9.]{17}|[0-9.]+[eE])";
/// The longest index into a list that a `UInt32` always holds.
const INDEX_DIGITS_MAX: usize = 9;

/// The branches that enter the members of an object, each of which is a key and a value.
///
/// If several keys fit the path, the scan decides which has precedence.
fn enter_members(members: &str, separator: char) -> String {
    let fitting = format!("arrayFilter(member -> startsWith(rest, concat(member.1, '{separator}')), {members})");
    let entered = "arrayMap(member -> (substring(rest, length(member.1) + 2), member.2), fitting)";
    bind("fitting", &fitting, &format!("if(length(arrayDistinct(fitting.1)) > 1, [('', {DOUBT})], {entered})"))
}

/// The tokens at the ends of the branches after some rounds. `step` gives the next branches for `rest` and `value`.
fn walk(branches: &str, rounds: usize, step: &str) -> String {
    let next = format!("arrayMap((rest, value) -> if(empty(rest), [(rest, value)], {step}), branches.1, branches.2)");
    let ends = format!("arrayFold((branches, level) -> arrayFlatten({next}), range({rounds}), {branches})");
    format!("arrayMap(branch -> if(empty(branch.1), branch.2, {DOUBT}), {ends})")
}

/// The branch that begins at the body.
pub(crate) fn from_body(path: &str, separator: char, parameters: &mut Parameters) -> String {
    let rest = parameters.text(&format!("{path}{separator}"));
    format!("[if(isValidJSON(body), ({rest}, body), ('', {DOUBT}))]")
}

/// The tokens that a [path](model::path) names, from the first `branches`; `None` if the path or an index is too long.
///
/// The rest of a branch ends with a dot, unless it is empty. ClickHouse prints each number anew; see [`tested_tokens`].
pub(crate) fn path_values(branches: &str, path: &str) -> Option<String> {
    if path.len() > WALKED_PATH_BYTES_MAX {
        return None;
    }
    let names = Vec::from_iter(path.split('.'));
    if names.iter().any(|name| name.len() > INDEX_DIGITS_MAX && name.bytes().all(|byte| byte.is_ascii_digit())) {
        return None;
    }
    let in_object = enter_members("JSONExtractKeysAndValuesRaw(value)", '.');
    let mut in_list = "arrayMap(element -> (rest, element), JSONExtractArrayRaw(value))".to_owned();
    if names.iter().any(|name| name.parse::<u32>().is_ok()) {
        let name = "substringIndex(rest, '.', 1)";
        let element = format!("arraySlice(JSONExtractArrayRaw(value), toUInt32OrZero({name}) + 1, 1)");
        let at_index = format!("arrayMap(element -> (substring(rest, length({name}) + 2), element), {element})");
        in_list = format!("if(toString(toUInt32OrZero({name})) = {name}, {at_index}, {in_list})");
    }
    let step = format!("multiIf(startsWith(value, '{{'), {in_object}, startsWith(value, '['), {in_list}, [])");
    // Each name takes a round, and so does a list between two names.
    Some(walk(branches, 2 * names.len() - 1, &step))
}

/// The token of the body's member that gives LogQL's bare `json` this label, which is ASCII.
pub(crate) fn label_value(label: &str, parameters: &mut Parameters) -> String {
    let name = "replaceRegexpAll(member.1, '[^0-9A-Za-z]', '_')";
    let has_other_letters = "length(member.1) != lengthUTF8(member.1)";
    let members = format!(
        "arrayMap(member -> ({name}, if({has_other_letters}, {DOUBT}, member.2)), JSONExtractKeysAndValuesRaw(value))"
    );
    let step = format!(
        "multiIf(startsWith(value, '{{'), {}, value = {DOUBT}, [('', value)], [])",
        enter_members(&members, '_')
    );
    let tokens = walk(&from_body(label, '_', parameters), label.split('_').count(), &step);
    let changed = parameters.text(&format!(r"{}\s*(?:{CHANGED_NUMBER}|{TRAILING_ZERO})", key_end(label)));
    let only = format!(
        "if(length(tokens) > 1 OR ({} AND match(body, {changed})), {DOUBT}, tokens[1])",
        is_number("tokens[1]")
    );
    bind_with_body("tokens", &tokens, &only)
}

/// The tokens that a condition tests, of the values that ClickHouse has printed from `json` for a path.
///
/// A number is in doubt where the condition could tell it from the one that was sent.
pub(crate) fn tested_tokens(
    values: &str,
    json: &str,
    path: &str,
    filter: &Filter,
    parameters: &mut Parameters,
) -> String {
    let mut values = values.to_owned();
    if tests_each_string(filter) {
        // The scan keeps a number as a string if it is too long, and so searches it.
        let has_long_number = format!("match({json}, {})", parameters.text(LONG_NUMBER));
        let has_number = r"substring(value, 1, 1) IN ('[', '{') AND match(value, '[:,\\[]-?[0-9]')";
        values = doubt_if(&values, has_number, &has_long_number);
    }
    doubt_numbers(&with_elements(&values, filter), json, path, filter, parameters)
}

fn doubt_numbers(tokens: &str, json: &str, path: &str, filter: &Filter, parameters: &mut Parameters) -> String {
    if matches!(filter, Filter::Compare { .. } | Filter::Range { .. } | Filter::Exists(_) | Filter::InIpRange { .. }) {
        return tokens.to_owned();
    }
    // Each of them is the member with the path's last name, or an element of a list.
    let changed = parameters.text(&format!(r"(?:{}|[,\[])\s*(?:{CHANGED_NUMBER})", key_end(path)));
    doubt_if(tokens, &is_number("value"), &format!("match({json}, {changed})"))
}

/// A pattern for the end of any key that ends like this name, up to its colon. Characters that may be escaped are left out.
fn key_end(name: &str) -> String {
    let start = name.trim_end_matches(char::is_alphanumeric).len();
    format!(r#"{}"\s*:"#, &name[start..])
}

/// Doubts each `value` of a kind if a condition on the record holds.
fn doubt_if(tokens: &str, is_of_kind: &str, condition: &str) -> String {
    // ClickHouse copies each column that a lambda reads once for every element, so the condition must stay outside of it.
    bind(
        "is_doubtful",
        condition,
        &format!("arrayMap(value -> if(is_doubtful AND {is_of_kind}, {DOUBT}, value), {tokens})"),
    )
}

fn is_number(token: &str) -> String {
    format!("match({token}, '^[-0-9]')")
}
