//! Draws curves in a terminal with Braille characters, each of which holds two columns and four rows of dots.

use crate::output::table::Table;
use std::fmt::Write;
use std::iter::once;

/// A series to draw.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Line {
    pub(super) name: String,
    /// Seconds since 1970 and values, ascending in time.
    pub(super) samples: Vec<(f64, f64)>,
}

/// The height of the chart in characters, chosen so that all steps of a scale get the same number of rows.
const ROWS: usize = 13;
/// The numbers of steps that a scale may have; of two that fit equally well, the first is used.
const STEPS: [usize; 3] = [4, 3, 2];
/// The width of the scale at the left.
const SCALE: usize = 9;
/// Each dot of a character, by column and row.
const DOTS: [[u32; 4]; 2] = [[0x01, 0x02, 0x04, 0x40], [0x08, 0x10, 0x20, 0x80]];
const BLANK: u32 = 0x2800;

/// Draws all lines on one scale, and lists them with their figures.
pub(super) fn drawn(lines: &[Line], columns: usize) -> String {
    let rows = lines.iter().map(|Line { name, samples }| {
        let values = || samples.iter().map(|sample| sample.1);
        (name.clone(), [values().next_back(), values().reduce(f64::min), values().reduce(f64::max)])
    });
    curves(lines, columns) + &table("series", ["last", "min", "max"], rows, columns)
}

/// Draws all lines on one scale; nothing if they have no samples.
pub(super) fn curves(lines: &[Line], columns: usize) -> String {
    let (first, last) = extent(lines, |sample| sample.0);
    let (least, most) = extent(lines, |sample| sample.1);
    let mut text = String::new();
    if first.is_finite() {
        let low = if least >= 0.0 && least < most * 0.7 || least == most { least.min(0.0) } else { least };
        let high = if most == low { low + 1.0 } else { most };
        let scale = Scale::over(low, high);
        let wide = columns.saturating_sub(SCALE + 1).max(10);
        let picture = dots(lines, first, last, scale.at(0), scale.at(scale.steps), wide);
        for (row, characters) in picture.chunks(wide).enumerate() {
            let rows = (ROWS - 1) / scale.steps;
            let scale = if row % rows == 0 { scale.statistic(scale.steps - row / rows) } else { String::new() };
            let curve: String = characters.iter().map(|dots| char::from_u32(BLANK + dots).unwrap_or(' ')).collect();
            push(&mut text, format_args!("{scale:>SCALE$} {}\n", curve.trim_end_matches('\u{2800}')));
        }
        let from = clock(first);
        let to = clock(last);
        let gap = wide.saturating_sub(from.len() + to.len()).max(1);
        push(&mut text, format_args!("{:SCALE$} {from}{:gap$}{to}\n\n", "", ""));
    }
    text
}

/// Returns the lowest and highest value of one coordinate of the samples.
fn extent(lines: &[Line], coordinate: fn(&(f64, f64)) -> f64) -> (f64, f64) {
    lines
        .iter()
        .flat_map(|line| &line.samples)
        .map(coordinate)
        .fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), value| (low.min(value), high.max(value)))
}

/// A line for each name, with its figures.
pub(super) fn table<const N: usize>(
    title: &str,
    heads: [&str; N],
    rows: impl Iterator<Item = (String, [Option<f64>; N])>,
    columns: usize,
) -> String {
    let rows = rows.map(|(name, values)| once(name).chain(values.map(format_cell)));
    Table::new(rows).header(once(title).chain(heads)).align_right(1..=N).fit(Some(columns)).to_string()
}

/// Formats a statistic, or a dash if it is missing.
fn format_cell(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_owned(), statistic)
}

/// A scale of round numbers.
#[derive(Debug, Clone, Copy)]
struct Scale {
    /// The lowest number, in steps from 0.
    from: f64,
    step: f64,
    steps: usize,
}

impl Scale {
    /// The scale that leaves the least space above and below.
    fn over(low: f64, high: f64) -> Scale {
        let all = STEPS.into_iter().filter_map(|steps| fit_scale(low, high, steps));
        let nearest = all.min_by(|left, right| scale_length(left).total_cmp(&scale_length(right)));
        // Values near the limits of a double have no round numbers around them.
        nearest.unwrap_or(Scale { from: 0.0, step: high, steps: 2 })
    }

    fn at(&self, number: usize) -> f64 {
        (self.from + number as f64) * self.step
    }

    /// The number as text, with as many decimals as its step has.
    fn statistic(&self, number: usize) -> String {
        let value = self.at(number);
        let largest = self.at(0).abs().max(self.at(self.steps).abs());
        let (unit, letter) = unit_for_size(largest);
        let plain = (0..=6).map(|decimals| format!("{:.decimals$}", value / unit));
        let exact = plain
            .into_iter()
            .find(|text| text.parse::<f64>().is_ok_and(|shown| (shown * unit - value).abs() < self.step * 1e-6));
        match exact {
            Some(zero) if value == 0.0 => zero,
            Some(text) if text.len() < SCALE => format!("{text}{letter}"),
            _ => statistic(value),
        }
    }
}

/// Returns the distance between the ends of a scale.
fn scale_length(scale: &Scale) -> f64 {
    scale.step * scale.steps as f64
}

/// Finds the smallest round scale that covers the range in this number of steps.
fn fit_scale(low: f64, high: f64, steps: usize) -> Option<Scale> {
    let power = ((high - low) / steps as f64).log10().floor();
    // A scale starts at a whole step, so it may need a larger step than the range alone does.
    let sizes = [1.0, 2.0, 3.0, 4.0, 5.0, 10.0, 20.0].map(|size| size * 10f64.powf(power));
    let scales = sizes.map(|step| Scale { from: (low / step + 1e-6).floor(), step, steps });
    // A value just beyond the end is drawn at the end.
    scales.into_iter().find(|scale| scale.at(steps) >= high - scale.step * 1e-6)
}

/// The dots of each character, row by row.
fn dots(lines: &[Line], first: f64, last: f64, low: f64, high: f64, wide: usize) -> Vec<u32> {
    let mut picture = vec![0u32; wide * ROWS];
    let mut put = |x: usize, y: usize| picture[y / 4 * wide + x / 2] |= DOTS[x % 2][y % 4];
    for line in lines {
        let steps = line.samples.windows(2).map(|pair| pair[1].0 - pair[0].0);
        // Where values are missing the curve is interrupted.
        let joined = steps.reduce(f64::min).unwrap_or(0.0) * 1.5;
        let mut before: Option<(f64, usize, usize)> = None;
        for (time, value) in &line.samples {
            let part = if last > first { (time - first) / (last - first) } else { 0.0 };
            let x = dot_index(part, wide * 2);
            let y = dot_index((high - value) / (high - low), ROWS * 4);
            let (old_x, old_y) = before.filter(|(old, ..)| time - old <= joined).map_or((x, y), |(_, x, y)| (x, y));
            // One dot for each column and row between the two points.
            let dots = x.abs_diff(old_x).max(y.abs_diff(old_y)).max(1);
            for dot in 0..=dots {
                let between = |from: usize, to: usize| (from * (dots - dot) + to * dot + dots / 2) / dots;
                put(between(old_x, x), between(old_y, y));
            }
            before = Some((*time, x, y));
        }
    }
    picture
}

/// Maps a fraction of an axis to one of its `count` dots.
// Each position is a fraction between 0 and 1 of a small number, so the casts are safe.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn dot_index(fraction: f64, count: usize) -> usize {
    (fraction.clamp(0.0, 1.0) * (count - 1) as f64).round() as usize
}

/// Three significant digits, with a suffix for thousands.
fn statistic(value: f64) -> String {
    let size = value.abs();
    let (unit, letter) = unit_for_size(size);
    if !letter.is_empty() {
        return format!("{}{letter}", statistic(value / unit));
    }
    if size >= 100.0 || value.fract() == 0.0 {
        format!("{value:.0}")
    } else if size >= 10.0 {
        format!("{value:.1}")
    } else if size >= 0.01 {
        format!("{value:.3}")
    } else {
        format!("{value:.1e}")
    }
}

/// The unit for large numbers, and its suffix.
fn unit_for_size(size: f64) -> (f64, &'static str) {
    let units = [(1e12, 1e12, "T"), (1e9, 1e9, "G"), (1e6, 1e6, "M"), (1e4, 1e3, "k")];
    let found = units.into_iter().find(|(from, ..)| size >= *from);
    found.map_or((1.0, ""), |(_, unit, letter)| (unit, letter))
}

/// The time of day.
// The cast saturates.
#[allow(clippy::cast_possible_truncation)]
fn clock(seconds: f64) -> String {
    crate::output::times::minute_of_day(basics::Timestamp((seconds as i64).saturating_mul(1_000_000_000)))
}

fn push(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).expect("writing to a String does not fail");
}
