//! Finds the [message](model::message_in_body) of a JSON or logfmt line in SQL.
//!
//! A line that is wrapped by an agent, or that has its message in a nested object, is left to the scan.

use super::{LOGFMT_TOKEN, MAP, PAIR, STR, is_logfmt, is_unusual, occurrences};
use crate::condition::Detail;
use crate::statement::{DOUBT, Parameters, bind, bind_with_body};
use crate::token::{IS_STRING, TEXT};
use model::MESSAGE_KEYS;
use model::limits::FIRST_KEY_BYTES_MAX;

/// The members that may hold a line or its fields.
const WRAPPER_KEYS: [&str; 4] = ["log", "log_processed", "fields", "record"];
/// Whether the body is a line that is its own message, whatever else it has.
pub(crate) const IS_PLAIN_LINE: &str = "NOT match(body, '^[^!-~]*(?:[{]|[^ ]*=)')";

/// The message of a body that is no [plain line](IS_PLAIN_LINE); NULL where only the scan can tell.
pub(crate) fn structured_message(detail: Detail, parameters: &mut Parameters) -> String {
    let keys = [&MESSAGE_KEYS[..], &WRAPPER_KEYS].concat().concat();
    let is_object = format!("startsWith(body, '{{') AND NOT ({})", is_unusual(&keys, parameters));
    let usual = usual_message(&is_object, parameters);
    if detail != Detail::Full {
        return format!("nullIf({usual}, '')");
    }
    bind_with_body("usual", &usual, &format!("if(empty(usual), {}, usual)", chosen_message(&is_object, parameters)))
}

/// The message of a JSON object that has one of the usual keys, and no other that matters. It is empty for any other body.
fn usual_message(is_object: &str, parameters: &mut Parameters) -> String {
    let others = MESSAGE_KEYS.into_iter().filter(|key| !matches!(*key, "message" | "msg")).chain(["stream"]);
    let others = Vec::from_iter(others.map(|key| format!("\"{key}\"")));
    let has_other = format!("multiSearchAny(body, {})", parameters.texts(others.iter().map(String::as_str)));
    let [long, short] = ["\"message\"", "\"msg\""].map(|key| occurrences(key, parameters));
    let token = format!(
        "multiIf(NOT ({is_object}) OR {long} + {short} != 1 OR {has_other}, '', \
         {short} = 1, JSONExtractRaw(body, 'msg'), JSONExtractRaw(body, 'message'))"
    );
    // `JSONExtractString` would also print a number or a list, which is no message.
    bind("token", &token, &format!("if({IS_STRING}, {TEXT}, '')"))
}

/// Chooses the message among all members or pairs of a body.
fn chosen_message(is_object: &str, parameters: &mut Parameters) -> String {
    let has_pairs =
        format!("body_kind = {STR} AND position(body, '=') <= {FIRST_KEY_BYTES_MAX} AND {}", is_logfmt(parameters));
    let value = bind("value", "substring(pair, position(pair, '=') + 1)", LOGFMT_TOKEN);
    let pairs = format!(
        "arrayMap(pair -> (substringIndex(pair, '=', 1), {value}), extractAll(body, {}))",
        parameters.text(PAIR)
    );
    let members = format!(
        "multiIf({is_object} AND isValidJSON(body), JSONExtractKeysAndValuesRaw(body), {has_pairs}, {pairs}, [])"
    );

    let keys = parameters.texts(MESSAGE_KEYS);
    let offered = format!(
        "arraySort(member -> indexOf({keys}, member.1), \
         arrayFilter(member -> has({keys}, member.1) AND startsWith(member.2, '\"') AND length(member.2) > 2, members))"
    );
    // The scan stops at one of the usual keys unless its text may be a template, so the order of the members would matter.
    let has_rival = "length(arrayDistinct(offered.1)) < length(offered) \
         OR arrayExists(member -> member.1 IN ('message', 'msg') AND position(member.2, '{') = 0, arrayPopFront(offered)) \
         AND length(arrayDistinct(offered.2)) > 1";
    let is_wrapper = "hasAny(members, [('stream', '\"stdout\"'), ('stream', '\"stderr\"')])";
    let chosen = format!(
        "multiIf(empty(members) OR {is_wrapper} OR {has_rival}, NULL, notEmpty(offered), JSONExtractString(offered[1].2), \
         body_kind = {MAP} OR hasAny(members.1, {}), NULL, body)",
        parameters.texts(WRAPPER_KEYS)
    );
    bind("members", &members, &bind("offered", &offered, &chosen))
}

/// The [token](crate::token) of a record's message.
pub(crate) fn message_token(detail: Detail, parameters: &mut Parameters) -> String {
    let is_own = format!("body_kind = {STR} AND notEmpty(body) AND {IS_PLAIN_LINE}");
    let message = format!("if({is_own}, body, {})", structured_message(detail, parameters));
    bind("message", &message, &format!("if(isNull(message), {DOUBT}, toJSONString(assumeNotNull(message)))"))
}
