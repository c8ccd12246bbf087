//! The options that select a time range, and the parameters that they become.

/// The time range.
#[derive(Debug, clap::Args)]
pub(crate) struct TimesArgs {
    /// How far back to look, such as 15m, 6h or 7d
    #[arg(long, default_value = "1h", conflicts_with_all = ["start", "end"])]
    since: String,
    /// Start of the time range (inclusive): RFC 3339, or relative such as -2h
    #[arg(long, allow_hyphen_values = true)]
    start: Option<String>,
    /// End of the time range (exclusive), in the same format as --start
    #[arg(long, allow_hyphen_values = true)]
    end: Option<String>,
}

impl TimesArgs {
    /// The start and the end of the range, for an API that has no `since`.
    pub(crate) fn moments(&self) -> [(&'static str, String); 2] {
        let start = self.start.clone().unwrap_or_else(|| format!("-{}", self.since.trim_start_matches('-')));
        [("start", start), ("end", self.end.clone().unwrap_or_else(|| "now".to_owned()))]
    }

    pub(crate) fn parameters(&self) -> Vec<(&'static str, String)> {
        let since = if self.start.is_none() && self.end.is_none() { Some(&self.since) } else { None };
        let all = [("since", since), ("start", self.start.as_ref()), ("end", self.end.as_ref())];
        all.into_iter().filter_map(|(name, value)| Some((name, value?.clone()))).collect()
    }
}
