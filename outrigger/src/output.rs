//! Renders responses for people: the tables, records and phrases that several commands print.

pub(crate) mod explain;
pub(crate) mod follow_up;
pub(crate) mod nothing;
pub(crate) mod proxies;
pub(crate) mod query_result;
pub(crate) mod records;
pub(crate) mod report;
pub(crate) mod response;
pub(crate) mod rule_effects;
pub(crate) mod table;
pub(crate) mod times;
pub(crate) mod traces;
pub(crate) mod values;
