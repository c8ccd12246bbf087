//! A request: a command name and its arguments, each a range of the bytes that they arrived in.

/// The range of an argument in its buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// Its first byte.
    pub start: usize,
    /// One past its last byte.
    pub end: usize,
}

/// A request that borrows its bytes. The first argument is the name of the command.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    bytes: &'a [u8],
    spans: &'a [Span],
}

impl<'a> Request<'a> {
    /// Creates a request from these argument ranges.
    pub fn new(bytes: &'a [u8], spans: &'a [Span]) -> Request<'a> {
        Request { bytes, spans }
    }

    /// The number of arguments, including the name.
    pub fn len(&self) -> usize {
        self.spans.len()
    }

    /// Tells whether there is not even a name.
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// The argument at an index; the name is at 0.
    pub fn get(&self, index: usize) -> Option<&'a [u8]> {
        let span = self.spans.get(index)?;
        self.bytes.get(span.start..span.end)
    }

    /// The argument at an index that the command's arity guarantees; empty if it is missing.
    pub fn arg(&self, index: usize) -> &'a [u8] {
        self.get(index).unwrap_or_default()
    }

    /// Whether the argument at an index is the given keyword, ignoring ASCII case.
    pub fn is_word(&self, index: usize, word: &str) -> bool {
        self.arg(index).eq_ignore_ascii_case(word.as_bytes())
    }

    /// The arguments from an index on.
    pub fn from(
        &self,
        index: usize,
    ) -> impl DoubleEndedIterator<Item = &'a [u8]> + ExactSizeIterator + Clone + use<'a> {
        let bytes = self.bytes;
        let spans = self.spans.get(index..).unwrap_or_default();
        spans.iter().map(move |span| bytes.get(span.start..span.end).unwrap_or_default())
    }

    /// How many bytes the arguments have together.
    pub fn payload_bytes(&self) -> usize {
        self.spans.iter().map(|span| span.end - span.start).sum()
    }

    /// A copy that outlives the buffer.
    pub fn to_owned(&self) -> OwnedRequest {
        OwnedRequest::from_arguments(self.from(0))
    }
}

/// A request that owns its bytes: what waits between `MULTI` and `EXEC`, or for an element of a list.
#[derive(Debug, Clone, Default)]
pub struct OwnedRequest {
    bytes: Vec<u8>,
    spans: Vec<Span>,
}

impl OwnedRequest {
    /// A request of these arguments.
    pub fn from_arguments<'a>(arguments: impl IntoIterator<Item = &'a [u8], IntoIter: Clone>) -> OwnedRequest {
        let arguments = arguments.into_iter();
        // Growing the buffer after a long value would copy that value again.
        let bytes = Vec::with_capacity(arguments.clone().map(<[u8]>::len).sum());
        let mut owned = OwnedRequest { bytes, spans: Vec::with_capacity(arguments.size_hint().0) };
        for argument in arguments {
            owned.push(argument);
        }
        owned
    }

    /// Adds an argument.
    pub fn push(&mut self, argument: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(argument);
        self.spans.push(Span { start, end: self.bytes.len() });
    }

    /// As commands read it.
    pub fn borrow(&self) -> Request<'_> {
        Request::new(&self.bytes, &self.spans)
    }

    /// How many bytes it keeps in memory.
    pub fn held_bytes(&self) -> usize {
        self.bytes.capacity() + self.spans.capacity() * size_of::<Span>()
    }
}
