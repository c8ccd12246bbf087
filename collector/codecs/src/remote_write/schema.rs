//! Field numbers of the messages of remote write.
#![expect(missing_docs, reason = "the names are those of the published schema")]

pub mod write_request {
    pub const TIMESERIES: u32 = 1;
    pub const METADATA: u32 = 3;
}

pub mod time_series {
    pub const LABELS: u32 = 1;
    pub const SAMPLES: u32 = 2;
    pub const EXEMPLARS: u32 = 3;
    pub const HISTOGRAMS: u32 = 4;
    /// Where the first drafts of 2.0 have the start of all samples of the series.
    pub const START_TIMESTAMP: u32 = 6;
}

pub mod exemplar {
    pub const LABELS: u32 = 1;
    pub const VALUE: u32 = 2;
    pub const TIMESTAMP: u32 = 3;
}

pub mod label {
    pub const NAME: u32 = 1;
    pub const VALUE: u32 = 2;
}

pub mod sample {
    pub const VALUE: u32 = 1;
    pub const TIMESTAMP: u32 = 2;
    pub const START_TIMESTAMP: u32 = 3;
}

pub mod histogram_fields {
    pub const COUNT_INT: u32 = 1;
    pub const COUNT_FLOAT: u32 = 2;
    pub const SUM: u32 = 3;
    pub const SCHEMA: u32 = 4;
    pub const ZERO_THRESHOLD: u32 = 5;
    pub const ZERO_COUNT_INT: u32 = 6;
    pub const ZERO_COUNT_FLOAT: u32 = 7;
    pub const NEGATIVE_SPANS: u32 = 8;
    pub const NEGATIVE_DELTAS: u32 = 9;
    pub const NEGATIVE_COUNTS: u32 = 10;
    pub const POSITIVE_SPANS: u32 = 11;
    pub const POSITIVE_DELTAS: u32 = 12;
    pub const POSITIVE_COUNTS: u32 = 13;
    pub const RESET_HINT: u32 = 14;
    pub const TIMESTAMP: u32 = 15;
    pub const CUSTOM_VALUES: u32 = 16;
    pub const START_TIMESTAMP: u32 = 17;
}

pub mod bucket_span {
    pub const OFFSET: u32 = 1;
    pub const LENGTH: u32 = 2;
}

pub mod metadata_fields {
    pub const TYPE: u32 = 1;
    pub const NAME: u32 = 2;
    pub const HELP: u32 = 4;
    pub const UNIT: u32 = 5;
}
