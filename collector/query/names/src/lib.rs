//! Helps to write a query: searches the names and messages in a tenant's data, and explains why a query matched nothing.
//!
//! Start at [`TenantNames::search`], [`TenantNames::search_messages`] and [`nothing`].

mod index;
mod limits;
mod name_index;
mod name_key;
mod no_results;

pub use index::{
    FoundMessage, FoundName, MessagesRequest, MessagesResult, MetricSources, Name, NameKind, NameSources, NamesError,
    NamesRequest, NamesResult, TenantNames,
};
pub use limits::NAME_BYTES_MAX;
pub use name_index::NameIndexError;
pub use no_results::{CountedFilter, Near, NoResultsReport, NoResultsRequest, filter_field, nothing};
