//! Finds card numbers and Korean resident registration numbers.
//!
//! One long number in ten passes the Luhn check. So a number without separators must also stand alone, and must not follow a name
//! such as `order_id`.

use crate::slices::{head, run_end, tail};
use regex::bytes::Regex;
use std::ops::{Range, RangeInclusive};
use std::sync::LazyLock;

/// The numbers that presets look for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NumberKind {
    Card,
    KoreanResident,
}

/// The time of a record and that of its request, in milliseconds since 1970, as far as they are known.
pub(crate) type KnownTimes = [Option<u64>; 2];

/// Both kinds have at least this many digits.
pub(crate) const DIGITS_MIN: usize = 13;
const CARD_DIGITS_MAX: usize = 19;
/// How much of the text before a number may name it.
const NAME_BYTES: usize = 48;

/// The first four digits of cards, and their lengths. No issuer begins with 1, as times since 1970 do.
const ISSUERS: &[(RangeInclusive<u32>, &[usize])] = &[
    (2200..=2204, &[16, 19]),         // Mir
    (2221..=2720, &[16]),             // Mastercard
    (3000..=3059, &[14, 16]),         // Diners Club
    (3400..=3499, &[15]),             // American Express
    (3528..=3589, &[16, 19]),         // JCB
    (3600..=3699, &[14, 16]),         // Diners Club
    (3700..=3799, &[15]),             // American Express
    (3800..=3999, &[14, 16]),         // Diners Club
    (4000..=4999, &[13, 16, 19]),     // Visa
    (5000..=5899, &[16]),             // Mastercard, Maestro
    (6000..=6199, &[16, 19]),         // Discover, RuPay
    (6200..=6299, &[16, 17, 18, 19]), // UnionPay
    (6300..=6799, &[16, 19]),         // Discover, Maestro
    (8100..=8171, &[16, 19]),         // UnionPay
    (9400..=9499, &[16]),             // domestic cards of South Korea
];

/// Milliseconds since 1970, from 2014 to 2039. For months on end they all look like the number of a child born in the 2010s.
const EPOCH_MILLIS: Range<u64> = 1_400_000_000_000..2_200_000_000_000;

/// A number this close to the time of its record is a time. The window is a week in each direction.
const NEAR_MILLIS: u64 = 7 * 24 * 3_600 * 1_000;

/// The end of a key or text that says that the next number is a time.
static TIME_NAME: LazyLock<Regex> = LazyLock::new(|| {
    let names = concat!(
        r"(?-u)(?:(?i:time|stamp|date|epoch|millis|since|until|created|updated|modified|expir[a-z]*|deadline|(?u:시각|시간|일시))",
        r"|(?:|_)(?i:at|on|ts|ms|exp|iat|nbf|from|to|start|end|before|after|now|last)|[a-z](?:At|On|Ts|Ms|From|To|Start|End))",
        r"[[:punct:] ]{0,4}$",
    );
    Regex::new(names).expect("the expression is constant")
});

/// The end of a key or text that says that the next number is an id or a time. 32 hexadecimal digits precede the id of a span.
static ID_NAME: LazyLock<Regex> = LazyLock::new(|| {
    let names = concat!(
        r"(?i-u)(?:(?:trace|span|parent|order|\bord|invoice|tracking|barcode|gtin|\bean|\bupc|isbn|\bsku|(?u:주문|송장|바코드))s?[\W_]?(?:id|no|num|number|(?u:번호))?",
        r"|(?:request|correlation|message|transaction|event)[\W_]?id|time|timestamp)[[:punct:] ]{0,4}$|[0-9a-f]{32}[-:,/]$",
    );
    Regex::new(names).expect("the expression is constant")
});

static RESIDENT_NAME: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?i)rrn|ssn|resident|jumin|주민|등록번호").expect("the expression is constant"));

/// The end of a key or text that says that the next number may be the barcode of a product.
static PRODUCT_NAME: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?i)(?:product|item|goods|상품|제품|품목)s?[\W_]?(?:id|no|code|number|코드|번호)?[[:punct:] ]{0,4}$")
        .expect("the expression is constant")
});

impl NumberKind {
    /// The first number from `from` on. `path` is the key of the text.
    pub(crate) fn find_at(self, text: &[u8], mut from: usize, path: &[u8], times: KnownTimes) -> Option<Range<usize>> {
        while from + DIGITS_MIN <= text.len() {
            let start = run_end(text, from, |byte| !byte.is_ascii_digit());
            from = digits_end(text, start);
            let digits = text.get(start..from)?;
            let before = if start == 0 { path } else { head(text, start) };
            let name = tail(before, before.len().saturating_sub(NAME_BYTES));
            let is_plain = || stands_alone(text, start..from) && !ID_NAME.is_match(name);
            let end = match (self, digits.len()) {
                (NumberKind::Card, 4) => match grouped_card_end(text, start) {
                    Some(end) if !is_in_uuid(text, start) => Some(end),
                    _ => None,
                },
                (NumberKind::Card, DIGITS_MIN..=CARD_DIGITS_MAX) => (is_card(digits) && is_plain()).then_some(from),
                (NumberKind::KoreanResident, 6) => grouped_resident_end(text, digits, from),
                (NumberKind::KoreanResident, DIGITS_MIN) => (is_resident(head(digits, 6), tail(digits, 6))
                    && !is_other_number(digits, name, times)
                    && is_plain())
                .then_some(from),
                (NumberKind::Card | NumberKind::KoreanResident, _) => None,
            };
            if let Some(end) = end {
                return Some(start..end);
            }
        }
        None
    }
}

/// Whether digits are more likely a timestamp or a barcode than a resident number.
fn is_other_number(digits: &[u8], name: &[u8], times: KnownTimes) -> bool {
    (is_time(value(digits), name, times) || is_barcode(digits, name)) && !RESIDENT_NAME.is_match(name)
}

/// A text outside of any record has no time to compare with, so each possible time counts there.
fn is_time(millis: u64, name: &[u8], times: KnownTimes) -> bool {
    let is_near = times.into_iter().flatten().any(|time| time.abs_diff(millis) <= NEAR_MILLIS);
    EPOCH_MILLIS.contains(&millis) && (is_near || times == [None; 2] || TIME_NAME.is_match(name))
}

pub(crate) const UUID_BYTES: usize = 36;

pub(crate) fn is_uuid(text: &[u8]) -> bool {
    let groups = text.split(|byte| *byte == b'-');
    groups.clone().map(<[u8]>::len).eq([8, 4, 4, 4, 12]) && groups.flatten().all(u8::is_ascii_hexdigit)
}

fn is_in_uuid(text: &[u8], at: usize) -> bool {
    head(tail(text, at.saturating_sub(UUID_BYTES - 1)), at.min(UUID_BYTES - 1) + UUID_BYTES)
        .windows(UUID_BYTES)
        .any(is_uuid)
}

fn digits_end(text: &[u8], start: usize) -> usize {
    run_end(text, start, |byte| byte.is_ascii_digit())
}

/// The value of at most 19 digits.
fn value(digits: &[u8]) -> u64 {
    digits.iter().fold(0, |value, digit| value * 10 + u64::from(digit - b'0'))
}

/// False for digits within a Latin word, a hexadecimal id or a decimal fraction.
fn stands_alone(text: &[u8], digits: Range<usize>) -> bool {
    let mut before = head(text, digits.start).iter().rev();
    let mut after = tail(text, digits.end).iter();
    !continues_number(before.next(), before.next()) && !continues_number(after.next(), after.next())
}

/// Whether the two bytes beside a number make it part of a word or a decimal fraction.
fn continues_number(next: Option<&u8>, further: Option<&u8>) -> bool {
    next.is_some_and(|next| next.is_ascii_alphanumeric() || (*next == b'.' && further.is_some_and(u8::is_ascii_digit)))
}

fn is_card(digits: &[u8]) -> bool {
    let prefix = u32::try_from(value(head(digits, 4))).unwrap_or(0);
    let weighted = digits.iter().rev().enumerate().map(|(location, digit)| {
        let product = u32::from(digit - b'0') << (location % 2);
        product / 10 + product % 10
    });
    ISSUERS.iter().any(|(prefixes, lengths)| prefixes.contains(&prefix) && lengths.contains(&digits.len()))
        && weighted.sum::<u32>() % 10 == 0
}

/// The end of the longest card number that begins with a group of four digits. More groups may follow, such as the expiry date.
fn grouped_card_end(text: &[u8], start: usize) -> Option<usize> {
    let mut end = start + 4;
    // A form encodes a space as `+`.
    let separator = text.get(end).filter(|byte| b" -+".contains(byte))?;
    let mut digits = [0; CARD_DIGITS_MAX];
    let mut count = 4;
    digits.get_mut(..4)?.copy_from_slice(text.get(start..end)?);
    let mut found = None;
    while text.get(end) == Some(separator) {
        let group = text.get(end + 1..digits_end(text, end + 1))?;
        let Some(space) = digits.get_mut(count..count + group.len()) else {
            break;
        };
        if !matches!(group.len(), 1..=7) {
            break;
        }
        space.copy_from_slice(group);
        count += group.len();
        end = end + 1 + group.len();
        if is_card(head(&digits, count)) {
            found = Some(end);
        }
        if group.len() < 4 {
            break;
        }
    }
    found
}

fn grouped_resident_end(text: &[u8], date: &[u8], date_end: usize) -> Option<usize> {
    ["-", " ", " - ", "–", "－"].into_iter().find_map(|separator| {
        let serial = tail(text, date_end).strip_prefix(separator.as_bytes())?;
        let serial = head(serial, digits_end(serial, 0));
        is_resident(date, serial).then_some(date_end + separator.len() + serial.len())
    })
}

/// True for 13 digits with the check digit of EAN-13 that are no person's: the birth would be in the future, or the name before
/// them is that of a product. The digits alone cannot tell, since the last one of a number issued after October 2020 is random.
fn is_barcode(digits: &[u8], name: &[u8]) -> bool {
    let weighted =
        digits.iter().zip([1, 3].into_iter().cycle()).map(|(digit, weight)| u32::from(digit - b'0') * weight);
    let is_unborn = matches!(digits.get(6), Some(b'3' | b'4' | b'7' | b'8')) && head(digits, 2) >= &b"30"[..];
    weighted.sum::<u32>() % 10 == 0 && (is_unborn || PRODUCT_NAME.is_match(name))
}

/// Checks the date of birth. The first digit of the serial gives its century; 5 to 8 are those of foreigners. Numbers issued since
/// October 2020 have no check digit.
fn is_resident(date: &[u8], serial: &[u8]) -> bool {
    let century = match serial {
        [b'1' | b'2' | b'5' | b'6', _, _, _, _, _, _] => 1900,
        [b'3' | b'4' | b'7' | b'8', _, _, _, _, _, _] => 2000,
        _ => return false,
    };
    let date = value(date);
    let year = century + date / 10_000;
    let month = date / 100 % 100;
    let day = date % 100;
    let days = match month {
        2 if year.is_multiple_of(4) && year != 1900 => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        1..=12 => 31,
        _ => 0,
    };
    (1..=days).contains(&day)
}
