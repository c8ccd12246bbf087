//! Entry points for fuzzers: any bytes are a safe page.

use crate::Labels;
use crate::config::JobSettings;
use crate::fetch::inflate;
use crate::limits::{CONNECTION_BYTES, PAGE_BYTES_MAX};
use crate::memory::Charge;
use crate::requests::{Report, Requests};
use crate::series::{ScrapeResult, SeriesCache};
use basics::MemoryBudget;
use codecs::exposition::Syntax;

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];
const FUZZ_BUDGET_BYTES: usize = 64 << 20;
const TIME_MS: i64 = 1_800_000_000_000;

/// Decodes a page and builds its requests as a scrape does, within a memory budget of `limit_bytes`. A page that begins like gzip
/// is decompressed.
///
/// Returns the most that was reserved at once, without the page itself. That is at most `limit_bytes`, and the 24 KiB that each
/// scrape reserves for its connection and its error. The call never holds more.
pub fn decode_page(page: &[u8], limit_bytes: usize) -> u64 {
    let target = [("instance", "node-7.example:9100"), ("job", "node"), ("zone", "eu-1")];
    let target = target.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    decode_for(&JobSettings::plain(), &target, page, limit_bytes)
}

/// Like [`decode_page`], for a fuzzer that compares the heap with the reservation. `reserve` is told the scrape's peak beforehand.
pub fn decode_announced(page: &[u8], reserve: &mut dyn FnMut(u64)) {
    // The same page always has the same peak, so a first run finds it.
    reserve(u64::MAX);
    let peak_bytes = decode_page(page, FUZZ_BUDGET_BYTES);
    reserve(peak_bytes);
    decode_page(page, FUZZ_BUDGET_BYTES);
}

fn decode_for(job: &JobSettings, target: &Labels, page: &[u8], limit_bytes: usize) -> u64 {
    let budget = MemoryBudget::new(limit_bytes as u64);
    let nothing = || budget.try_reserve(0).expect("nothing can always be reserved");
    let mut page_charge = Charge::new(nothing());
    let mut plain = None;
    if page.starts_with(&GZIP_MAGIC) {
        plain = inflate(page, PAGE_BYTES_MAX, &mut page_charge).ok();
        page_charge.shrink_to(plain.as_ref().map_or(0, Vec::capacity));
    }
    let page = plain.as_deref().unwrap_or(page);

    let mut cache = SeriesCache::new(7, nothing());
    let mut peak_bytes = page_charge.peak_bytes();
    // In the later rounds half of the series end, and then all.
    let half = &page[..page.len() / 2];
    let half = &half[..half.iter().rposition(|byte| *byte == b'\n').unwrap_or(0)];
    let rounds = [(page, Syntax::OpenMetrics), (page, Syntax::Text), (half, Syntax::Text), (&[], Syntax::Text)];
    for ((body, syntax), time_ms) in rounds.into_iter().zip(TIME_MS..) {
        let mut scraped = ScrapeResult::default();
        basics::ignore_error(
            cache.read(body, syntax, time_ms, job, target, &mut scraped),
            "most pages of a fuzzer are broken",
        );
        cache.end_round(time_ms, &scraped.samples);
        let requests =
            Requests { cache: &cache, scraped: &scraped, report: Report { labels: &[], values: &[], time_ms } };
        let mut next = 0;
        while let Some(plan) = requests.plan(next) {
            next = plan.entries.end;
            if let Some(_reservation) = budget.try_reserve(plan.bytes_max as u64) {
                peak_bytes = peak_bytes.max(budget.used_bytes());
                assert_eq!(requests.build(&plan).capacity(), plan.bytes_max, "a request stays within its plan");
            }
        }
        cache.note_stored(0..next);
        cache.forget_ended(scraped);
    }
    CONNECTION_BYTES + peak_bytes.max(page_charge.bytes() + cache.charge().peak_bytes())
}

#[cfg(test)]
mod tests;
