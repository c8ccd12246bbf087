//! Helps to write a query: searches the names that a tenant's data contains, and explains why a query matched nothing.
//!
//! Start at [`TenantNames::search`] and [`nothing`].

mod index;
mod limits;
mod name_index;
mod name_key;
mod no_results;

pub use index::{
    FoundName, MetricSources, Name, NameKind, NameSources, NamesError, NamesRequest, NamesResult, TenantNames,
};
pub use limits::NAME_BYTES_MAX;
pub use name_index::NameIndexError;
pub use no_results::{CountedFilter, Near, NoResultsReport, NoResultsRequest, filter_field, nothing};
