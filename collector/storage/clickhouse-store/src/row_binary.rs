//! ClickHouse's format RowBinary: numbers are little-endian, and a text or a list follows its length in LEB128.
//!
//! The makers' client would bring a second HTTP client, without our settings for TLS and proxies.

/// Appends values to rows.
pub(crate) trait RowWriter {
    fn length(&mut self, length: usize);
    fn bytes(&mut self, bytes: &[u8]);

    fn text(&mut self, text: &str) {
        self.bytes(text.as_bytes());
    }
}

impl RowWriter for Vec<u8> {
    fn length(&mut self, mut length: usize) {
        while length >= 0x80 {
            self.push(length.to_le_bytes()[0] | 0x80);
            length >>= 7;
        }
        self.push(length.to_le_bytes()[0]);
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.length(bytes.len());
        self.extend_from_slice(bytes);
    }
}

/// Reads values from rows. Each method returns `None` at the end of the bytes, and for an invalid value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RowReader<'a>(pub(crate) &'a [u8]);

impl<'a> RowReader<'a> {
    pub(crate) fn fixed<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (value, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*value)
    }

    pub(crate) fn u8(&mut self) -> Option<u8> {
        self.fixed().map(u8::from_le_bytes)
    }

    pub(crate) fn u32(&mut self) -> Option<u32> {
        self.fixed().map(u32::from_le_bytes)
    }

    pub(crate) fn u64(&mut self) -> Option<u64> {
        self.fixed().map(u64::from_le_bytes)
    }

    pub(crate) fn i64(&mut self) -> Option<i64> {
        self.fixed().map(i64::from_le_bytes)
    }

    pub(crate) fn f64(&mut self) -> Option<f64> {
        self.fixed().map(f64::from_le_bytes)
    }

    /// An array. It grows as its items are read, so a false length allocates nothing.
    pub(crate) fn list<T>(&mut self, mut item: impl FnMut(&mut RowReader<'a>) -> Option<T>) -> Option<Vec<T>> {
        (0..self.length()?).map(|_| item(self)).collect()
    }

    pub(crate) fn length(&mut self) -> Option<usize> {
        let mut length = 0;
        for shift in (0..35).step_by(7) {
            let byte = self.u8()?;
            length |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return length.try_into().ok();
            }
        }
        None
    }

    /// A text as bytes, or a list of bytes.
    pub(crate) fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = self.length()?;
        self.0.split_off(..length)
    }

    pub(crate) fn text(&mut self) -> Option<&'a str> {
        str::from_utf8(self.bytes()?).ok()
    }

    /// Passes over a value of one of the types that inserts have.
    pub(crate) fn skip(&mut self, kind: &str) -> Option<()> {
        let bytes = match kind {
            "UInt8" => 1,
            "UInt32" | "DateTime('UTC')" => 4,
            "UInt64" | "Int64" | "Float64" | "FixedString(8)" | "DateTime64(9, 'UTC')" => 8,
            "FixedString(16)" => 16,
            "String" | "LowCardinality(String)" | "Array(UInt8)" => self.length()?,
            "Array(UInt64)" => 8 * self.length()?,
            "Map(LowCardinality(String), String)" => {
                return self.list(|entry| entry.bytes().and(entry.bytes())).map(drop);
            }
            _ => return None,
        };
        self.0.split_off(..bytes).map(drop)
    }

    /// Reads rows up to the first that is cut or invalid, and stays before that one.
    pub(crate) fn whole_rows<T>(&mut self, mut row: impl FnMut(&mut RowReader<'a>) -> Option<T>) -> Vec<T> {
        std::iter::from_fn(|| {
            let mut ahead = *self;
            row(&mut ahead).inspect(|_| *self = ahead)
        })
        .collect()
    }

    /// Reads rows until the end.
    pub(crate) fn all<T>(mut self, mut row: impl FnMut(&mut RowReader<'a>) -> Option<T>) -> Option<Vec<T>> {
        std::iter::from_fn(|| (!self.0.is_empty()).then(|| row(&mut self))).collect()
    }
}
