//! The fields of a metric and of its points.

use super::{Outcome, Transcoder};
use crate::otlp::schema::{
    exemplar, exponential_buckets, exponential_point, histogram_point, metric, metric_data, number_point, point,
    quantile_value, summary_point,
};
use crate::otlp_json::reader::{JsonReader, Number};

impl Transcoder<'_, '_> {
    pub(super) fn metric(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"name" => this.text(metric::NAME),
            b"description" => this.text(metric::DESCRIPTION),
            b"unit" => this.text(metric::UNIT),
            b"gauge" => this.message(metric::GAUGE, |this| this.metric_data(Self::number_point)),
            b"sum" => this.message(metric::SUM, |this| this.metric_data(Self::number_point)),
            b"histogram" => this.message(metric::HISTOGRAM, |this| this.metric_data(Self::histogram_point)),
            b"exponentialHistogram" => {
                this.message(metric::EXPONENTIAL_HISTOGRAM, |this| this.metric_data(Self::exponential_point))
            }
            b"summary" => this.message(metric::SUMMARY, |this| this.metric_data(Self::summary_point)),
            _ => this.pass_over(key),
        })
    }

    fn metric_data(&mut self, mut point: impl FnMut(&mut Self) -> Outcome) -> Outcome {
        self.object(|this, key| match key {
            b"dataPoints" => this.list(metric_data::DATA_POINTS, &mut point),
            b"aggregationTemporality" => this.enum_number(
                metric_data::AGGREGATION_TEMPORALITY,
                temporality_from_name,
                "expected a numeric aggregation temporality",
            ),
            b"isMonotonic" => {
                if let Some(flag) = this.read(JsonReader::bool)? {
                    this.out.varint(metric_data::IS_MONOTONIC, u64::from(flag));
                }
                Ok(())
            }
            _ => this.pass_over(key),
        })
    }

    fn number_point(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"asDouble" => this.double(number_point::AS_DOUBLE),
            b"asInt" => this.measured_int(number_point::AS_INT, number_point::AS_DOUBLE),
            b"attributes" => this.list(number_point::ATTRIBUTES, |this| this.key_value(1)),
            b"exemplars" => this.list(number_point::EXEMPLARS, Self::exemplar),
            b"flags" => this.count(number_point::FLAGS),
            _ => this.point_time(key),
        })
    }

    fn histogram_point(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"count" => this.time(histogram_point::COUNT),
            b"sum" => this.double(histogram_point::SUM),
            b"min" => this.double(histogram_point::MIN),
            b"max" => this.double(histogram_point::MAX),
            b"bucketCounts" => this.message(histogram_point::BUCKET_COUNTS, |this| {
                this.array(|this| {
                    let count = this.read(JsonReader::u64)?;
                    if let Some(count) = count {
                        this.out.packed_fixed64(count);
                    }
                    Ok(())
                })
            }),
            b"explicitBounds" => this.message(histogram_point::EXPLICIT_BOUNDS, |this| {
                this.array(|this| {
                    let bound = this.read(JsonReader::double)?;
                    if let Some(bound) = bound {
                        this.out.packed_fixed64(bound.to_bits());
                    }
                    Ok(())
                })
            }),
            b"attributes" => this.list(histogram_point::ATTRIBUTES, |this| this.key_value(1)),
            b"exemplars" => this.list(histogram_point::EXEMPLARS, Self::exemplar),
            b"flags" => this.count(histogram_point::FLAGS),
            _ => this.point_time(key),
        })
    }

    fn exponential_point(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"count" => this.time(exponential_point::COUNT),
            b"sum" => this.double(exponential_point::SUM),
            b"min" => this.double(exponential_point::MIN),
            b"max" => this.double(exponential_point::MAX),
            b"scale" => this.signed(exponential_point::SCALE),
            b"zeroCount" => this.time(exponential_point::ZERO_COUNT),
            b"zeroThreshold" => this.double(exponential_point::ZERO_THRESHOLD),
            b"positive" => this.message(exponential_point::POSITIVE, Self::exponential_buckets),
            b"negative" => this.message(exponential_point::NEGATIVE, Self::exponential_buckets),
            b"attributes" => this.list(exponential_point::ATTRIBUTES, |this| this.key_value(1)),
            b"exemplars" => this.list(exponential_point::EXEMPLARS, Self::exemplar),
            b"flags" => this.count(exponential_point::FLAGS),
            _ => this.point_time(key),
        })
    }

    fn exponential_buckets(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"offset" => this.signed(exponential_buckets::OFFSET),
            b"bucketCounts" => this.message(exponential_buckets::BUCKET_COUNTS, |this| {
                this.array(|this| {
                    let count = this.read(JsonReader::u64)?;
                    if let Some(count) = count {
                        this.out.packed_varint(count);
                    }
                    Ok(())
                })
            }),
            _ => this.pass_over(key),
        })
    }

    fn summary_point(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"count" => this.time(summary_point::COUNT),
            b"sum" => this.double(summary_point::SUM),
            b"quantileValues" => this.list(summary_point::QUANTILE_VALUES, |this| {
                this.object(|this, key| match key {
                    b"quantile" => this.double(quantile_value::QUANTILE),
                    b"value" => this.double(quantile_value::VALUE),
                    _ => this.pass_over(key),
                })
            }),
            b"attributes" => this.list(summary_point::ATTRIBUTES, |this| this.key_value(1)),
            b"flags" => this.count(summary_point::FLAGS),
            _ => this.point_time(key),
        })
    }

    /// The fields that all kinds of points have under the same numbers.
    fn point_time(&mut self, key: &[u8]) -> Outcome {
        match key {
            b"startTimeUnixNano" => self.time(point::START_TIME_UNIX_NANO),
            b"timeUnixNano" => self.time(point::TIME_UNIX_NANO),
            _ => self.pass_over(key),
        }
    }

    fn exemplar(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"timeUnixNano" => this.time(exemplar::TIME_UNIX_NANO),
            b"asDouble" => this.double(exemplar::AS_DOUBLE),
            b"asInt" => this.measured_int(exemplar::AS_INT, exemplar::AS_DOUBLE),
            b"traceId" => this.trace_id(exemplar::TRACE_ID),
            b"spanId" => this.span_id(exemplar::SPAN_ID),
            // The attributes that the sender filtered out of the point are not kept.
            b"filteredAttributes" => this.reader.skip_value(),
            _ => this.pass_over(key),
        })
    }

    /// A double. Senders write `null` for numbers that JSON cannot express, and then there is no value.
    fn double(&mut self, number: u32) -> Outcome {
        if self.reader.take_null()? {
            return Ok(());
        }
        if let Some(double) = self.read(JsonReader::double)? {
            self.out.fixed64(number, double.to_bits());
        }
        Ok(())
    }

    /// A measured integer, or a double in its own field when it does not fit 64 bits.
    fn measured_int(&mut self, int: u32, double: u32) -> Outcome {
        if self.reader.take_null()? {
            return Ok(());
        }
        match self.read(JsonReader::number)? {
            Some(Number::Int(number)) => self.out.fixed64(int, number.cast_unsigned()),
            Some(Number::Double(number)) => self.out.fixed64(double, number.to_bits()),
            None => {}
        }
        Ok(())
    }

    /// A `sint32`.
    fn signed(&mut self, number: u32) -> Outcome {
        if let Some(signed) = self.read(JsonReader::i32)? {
            self.out.zigzag(number, signed.into());
        }
        Ok(())
    }
}

fn temporality_from_name(name: &[u8]) -> Option<i32> {
    match name.strip_prefix(b"AGGREGATION_TEMPORALITY_")? {
        b"DELTA" => Some(1),
        b"CUMULATIVE" => Some(2),
        _ => None,
    }
}
