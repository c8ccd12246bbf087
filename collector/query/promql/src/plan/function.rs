//! The functions of the language, and their names. `functions` and `ranges` implement them.

/// A function of the language.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Function {
    /// Changes each value by itself.
    Math(Math),
    /// Takes a date apart.
    Date(DatePart),
    /// Makes one value of the samples in a range.
    OverRange(OverRange),
    Absent,
    AbsentOverTime,
    Scalar,
    Vector,
    Time,
    Timestamp,
    StartTimestamp,
    Pi,
    QueryStart,
    QueryEnd,
    QueryStep,
    QueryRange,
    MinOf,
    MaxOf,
    LabelReplace,
    LabelJoin,
    Info,
    Sort,
    SortDesc,
    SortByLabel,
    SortByLabelDesc,
    HistogramQuantile,
    HistogramQuantiles,
    HistogramFraction,
    /// Makes one number of a native histogram.
    Statistic(Statistic),
}

impl Function {
    pub(crate) fn by_name(name: &str) -> Option<Function> {
        TABLE.iter().find(|(known, _)| *known == name).map(|(_, function)| *function)
    }

    pub(crate) fn gives_scalar(self) -> bool {
        use Function::{MaxOf, MinOf, Pi, QueryEnd, QueryRange, QueryStart, QueryStep, Scalar, Time};
        matches!(self, Scalar | Time | Pi | QueryStart | QueryEnd | QueryStep | QueryRange | MinOf | MaxOf)
    }

    /// Its value may differ from step to step although its arguments do not.
    pub(crate) fn depends_on_steps(self) -> bool {
        use Function::{Date, OverRange as Over, Time, Timestamp};
        matches!(self, Time | Timestamp | Date(_) | Over(OverRange::PredictLinear))
    }
}

pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    TABLE.iter().map(|(name, _)| *name)
}

const TABLE: &[(&str, Function)] = &[
    ("abs", Function::Math(Math::Abs)),
    ("absent", Function::Absent),
    ("absent_over_time", Function::AbsentOverTime),
    ("acos", Function::Math(Math::Acos)),
    ("acosh", Function::Math(Math::Acosh)),
    ("asin", Function::Math(Math::Asin)),
    ("asinh", Function::Math(Math::Asinh)),
    ("atan", Function::Math(Math::Atan)),
    ("atanh", Function::Math(Math::Atanh)),
    ("avg_over_time", Function::OverRange(OverRange::Avg)),
    ("ceil", Function::Math(Math::Ceil)),
    ("changes", Function::OverRange(OverRange::Changes)),
    ("clamp", Function::Math(Math::Clamp)),
    ("clamp_max", Function::Math(Math::ClampMax)),
    ("clamp_min", Function::Math(Math::ClampMin)),
    ("cos", Function::Math(Math::Cos)),
    ("cosh", Function::Math(Math::Cosh)),
    ("count_over_time", Function::OverRange(OverRange::Count)),
    ("day_of_month", Function::Date(DatePart::DayOfMonth)),
    ("day_of_week", Function::Date(DatePart::DayOfWeek)),
    ("day_of_year", Function::Date(DatePart::DayOfYear)),
    ("days_in_month", Function::Date(DatePart::DaysInMonth)),
    ("deg", Function::Math(Math::Deg)),
    ("delta", Function::OverRange(OverRange::Delta)),
    ("deriv", Function::OverRange(OverRange::Deriv)),
    ("double_exponential_smoothing", Function::OverRange(OverRange::DoubleExponentialSmoothing)),
    ("end", Function::QueryEnd),
    ("exp", Function::Math(Math::Exp)),
    ("first_over_time", Function::OverRange(OverRange::First)),
    ("floor", Function::Math(Math::Floor)),
    ("histogram_avg", Function::Statistic(Statistic::Avg)),
    ("histogram_count", Function::Statistic(Statistic::Count)),
    ("histogram_fraction", Function::HistogramFraction),
    ("histogram_quantile", Function::HistogramQuantile),
    ("histogram_quantiles", Function::HistogramQuantiles),
    ("histogram_stddev", Function::Statistic(Statistic::Stddev)),
    ("histogram_stdvar", Function::Statistic(Statistic::Stdvar)),
    ("histogram_sum", Function::Statistic(Statistic::Sum)),
    ("hour", Function::Date(DatePart::Hour)),
    ("idelta", Function::OverRange(OverRange::Idelta)),
    ("increase", Function::OverRange(OverRange::Increase)),
    ("info", Function::Info),
    ("irate", Function::OverRange(OverRange::Irate)),
    ("label_join", Function::LabelJoin),
    ("label_replace", Function::LabelReplace),
    ("last_over_time", Function::OverRange(OverRange::Last)),
    ("ln", Function::Math(Math::Ln)),
    ("log10", Function::Math(Math::Log10)),
    ("log2", Function::Math(Math::Log2)),
    ("mad_over_time", Function::OverRange(OverRange::Mad)),
    ("max_of", Function::MaxOf),
    ("max_over_time", Function::OverRange(OverRange::Max)),
    ("min_of", Function::MinOf),
    ("min_over_time", Function::OverRange(OverRange::Min)),
    ("minute", Function::Date(DatePart::Minute)),
    ("month", Function::Date(DatePart::Month)),
    ("pi", Function::Pi),
    ("predict_linear", Function::OverRange(OverRange::PredictLinear)),
    ("present_over_time", Function::OverRange(OverRange::Present)),
    ("quantile_over_time", Function::OverRange(OverRange::Quantile)),
    ("rad", Function::Math(Math::Rad)),
    ("range", Function::QueryRange),
    ("rate", Function::OverRange(OverRange::Rate)),
    ("resets", Function::OverRange(OverRange::Resets)),
    ("round", Function::Math(Math::Round)),
    ("scalar", Function::Scalar),
    ("sgn", Function::Math(Math::Sgn)),
    ("sin", Function::Math(Math::Sin)),
    ("sinh", Function::Math(Math::Sinh)),
    ("sort", Function::Sort),
    ("sort_by_label", Function::SortByLabel),
    ("sort_by_label_desc", Function::SortByLabelDesc),
    ("sort_desc", Function::SortDesc),
    ("sqrt", Function::Math(Math::Sqrt)),
    ("start", Function::QueryStart),
    ("start_timestamp", Function::StartTimestamp),
    ("stddev_over_time", Function::OverRange(OverRange::Stddev)),
    ("stdvar_over_time", Function::OverRange(OverRange::Stdvar)),
    ("step", Function::QueryStep),
    ("sum_over_time", Function::OverRange(OverRange::Sum)),
    ("tan", Function::Math(Math::Tan)),
    ("tanh", Function::Math(Math::Tanh)),
    ("time", Function::Time),
    ("timestamp", Function::Timestamp),
    ("ts_of_first_over_time", Function::OverRange(OverRange::TimeOfFirst)),
    ("ts_of_last_over_time", Function::OverRange(OverRange::TimeOfLast)),
    ("ts_of_max_over_time", Function::OverRange(OverRange::TimeOfMax)),
    ("ts_of_min_over_time", Function::OverRange(OverRange::TimeOfMin)),
    ("vector", Function::Vector),
    ("year", Function::Date(DatePart::Year)),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Math {
    Abs,
    Acos,
    Acosh,
    Asin,
    Asinh,
    Atan,
    Atanh,
    Ceil,
    Clamp,
    ClampMax,
    ClampMin,
    Cos,
    Cosh,
    Deg,
    Exp,
    Floor,
    Ln,
    Log10,
    Log2,
    Rad,
    Round,
    Sgn,
    Sin,
    Sinh,
    Sqrt,
    Tan,
    Tanh,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DatePart {
    Minute,
    Hour,
    DayOfWeek,
    DayOfMonth,
    DayOfYear,
    DaysInMonth,
    Month,
    Year,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Statistic {
    Count,
    Sum,
    Avg,
    Stddev,
    Stdvar,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OverRange {
    Rate,
    Increase,
    Delta,
    Irate,
    Idelta,
    Resets,
    Changes,
    Deriv,
    PredictLinear,
    DoubleExponentialSmoothing,
    Avg,
    Sum,
    Min,
    Max,
    Count,
    Quantile,
    Mad,
    Stddev,
    Stdvar,
    First,
    Last,
    Present,
    TimeOfFirst,
    TimeOfLast,
    TimeOfMin,
    TimeOfMax,
}

impl OverRange {
    /// The memory that it may keep for each sample while its range moves, in samples.
    pub(crate) fn summary_size(self) -> usize {
        use OverRange::{Avg, Mad, Max, Min, Quantile, Stddev, Stdvar, Sum, TimeOfMax, TimeOfMin};
        match self {
            Avg | Stddev | Stdvar => 4,
            Sum | Mad | TimeOfMin | TimeOfMax => 2,
            Min | Max | Quantile => 1,
            _ => 0,
        }
    }
}
