//! Scopes: the permissions of a credential.

use std::fmt;
use std::str::FromStr;

/// What a credential may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Scope {
    /// Send telemetry.
    Ingest,
    /// Search and read telemetry.
    Query,
    /// Change dashboards and saved views.
    Edit,
    /// Publish to and consume from queues.
    Queue,
    /// Use the cache.
    Cache,
    /// Silence alerts, and save rules.
    Alerts,
    /// Change how the process runs.
    Admin,
}

impl Scope {
    /// All scopes, in the order they are listed to people.
    pub const ALL: [Scope; 7] =
        [Scope::Ingest, Scope::Query, Scope::Edit, Scope::Queue, Scope::Cache, Scope::Alerts, Scope::Admin];

    /// The scope as it is written in files.
    pub fn name(self) -> &'static str {
        match self {
            Scope::Ingest => "ingest",
            Scope::Query => "query",
            Scope::Edit => "edit",
            Scope::Queue => "queue",
            Scope::Cache => "cache",
            Scope::Alerts => "alerts",
            Scope::Admin => "admin",
        }
    }

    fn bit(self) -> u8 {
        match self {
            Scope::Ingest => 1,
            Scope::Query => 2,
            Scope::Queue => 4,
            Scope::Cache => 8,
            Scope::Admin => 16,
            Scope::Alerts => 32,
            Scope::Edit => 64,
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

impl FromStr for Scope {
    type Err = UnknownScope;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let found = Scope::ALL.into_iter().find(|scope| scope.name() == text);
        found.ok_or_else(|| UnknownScope(text.chars().take(40).collect()))
    }
}

/// A text that names no scope.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown scope {0:?}: expected ingest, query, edit, queue, cache, alerts or admin")]
pub struct UnknownScope(pub String);

/// A set of scopes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Scopes(u8);

impl Scopes {
    /// Every scope.
    pub fn all() -> Scopes {
        Scope::ALL.into_iter().collect()
    }

    /// Tells whether `scope` is in the set.
    pub fn has(self, scope: Scope) -> bool {
        self.0 & scope.bit() != 0
    }

    /// The scopes in the set.
    pub fn iter(self) -> impl Iterator<Item = Scope> {
        Scope::ALL.into_iter().filter(move |scope| self.has(*scope))
    }
}

impl FromIterator<Scope> for Scopes {
    fn from_iter<I: IntoIterator<Item = Scope>>(scopes: I) -> Self {
        Scopes(scopes.into_iter().fold(0, |bits, scope| bits | scope.bit()))
    }
}
