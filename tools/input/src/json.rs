//! Reads the values at one path from a stream of JSON.

use idgen_core::text::Form;

use crate::binary::Binary;
use crate::error::{Error, Fault, MAX_ID_BYTES};
use crate::options::Content;
use crate::path::{Choice, Position, Role};
use crate::record::{Invalid, Record, Sink, Value};
use crate::tokens::{Token, Tokens};

const MAX_DEPTH: usize = 128;

/// The keys that MongoDB's exports use to mark a value's type, as in `{"_id": {"$oid": "…"}}`. They
/// are left out of paths, so the path of this value is just `_id`.
const TYPE_KEYS: [&[u8]; 3] = [b"$oid", b"$uuid", b"$numberLong"];

/// Reads a stream of JSON values.
#[derive(Debug, Default)]
pub(crate) struct Json {
    pub(crate) choice: Choice,
    content: Content,
    tokens: Tokens,
    open: Vec<Container>,
    expected: Expected,
    path: Vec<u8>,
    /// The values of the keys `scheme` and `form` in the current object.
    scheme: Vec<u8>,
    form: Option<Form>,
    records: u64,
    /// Whether records are numbered 1, 2, 3 as they are read, instead of by their line in the
    /// input.
    pub(crate) counts_items: bool,
    /// Whether braces enclose values without keys, as in a PostgreSQL array.
    pub(crate) is_list: bool,
    /// Whether a syntax error occurred. If so, the rest is not read.
    pub(crate) has_failed: bool,
    /// Whether the stream only helps to choose a path, and gives no values.
    pub(crate) is_preview: bool,
    /// See [`Options::exact`](crate::Options::exact).
    pub(crate) is_exact: bool,
    /// The number of outermost objects and arrays so far.
    pub(crate) documents: u64,
    binary: Option<Binary>,
    /// Whether the first binary value had the subtype of a standard UUID.
    has_standard_uuids: Option<bool>,
    substitute: Option<Substitute>,
}

/// A value under another spelling of the chosen path. It waits for the end of its object, which may
/// have the chosen spelling too.
#[derive(Debug)]
struct Substitute {
    path_len: usize,
    lines: u64,
    value: Result<Value, Invalid>,
}

/// An object or an array that has not ended yet.
#[derive(Debug)]
struct Container {
    closer: u8,
    /// Whether it is an array, or inside one.
    is_listed: bool,
    /// Whether an array encloses the innermost object.
    has_listed_object: bool,
    /// The state when the container was opened: the length of the path, and how many records and
    /// lines had been read.
    path_len: usize,
    records: u64,
    lines: u64,
}

/// How much of a text to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Extent {
    All,
    FirstValue,
}

/// What the JSON grammar allows next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Expected {
    #[default]
    Value,
    Key,
    Colon,
    Comma,
}

impl Json {
    pub(crate) fn new(choice: Choice, content: Content) -> Self {
        Self { choice, content, ..Self::default() }
    }

    /// Whether all objects and arrays have ended, without an error.
    pub(crate) fn is_complete(&self) -> bool {
        self.open.is_empty() && !self.has_failed
    }

    /// Fails if the path of the values is unclear, now that the whole input has been read.
    pub(crate) fn check_choice(&self) -> Result<(), Error> {
        if self.documents == 1 {
            self.choice.check_only_object()?;
        }
        self.choice.check()?;
        if self.has_failed { Ok(()) } else { self.choice.check_found() }
    }

    /// Reads the next piece of the stream.
    pub(crate) fn feed(&mut self, input: &[u8], sink: &mut dyn Sink) {
        self.read(input, Extent::All, sink);
    }

    /// Reads the object with which a text begins, and returns its length. Returns `None` if it is not
    /// valid, and the sink may then have received records that should be ignored.
    pub(crate) fn feed_object(&mut self, text: &[u8], sink: &mut dyn Sink) -> Option<usize> {
        let length = self.read(text, Extent::FirstValue, sink);
        if self.is_complete() {
            return Some(length);
        }

        self.end(sink);
        None
    }

    /// Returns the number of bytes that it has read.
    fn read(&mut self, input: &[u8], extent: Extent, sink: &mut dyn Sink) -> usize {
        let mut rest = input;
        while let Some(token) = self.tokens.next(&mut rest) {
            if !self.has_failed
                && let Err(reason) = self.token(token, sink)
            {
                self.fail(reason, sink);
            }
            if extent == Extent::FirstValue && (self.open.is_empty() || self.has_failed) {
                break;
            }
        }
        input.len() - rest.len()
    }

    /// Ends the stream. Another stream may follow.
    pub(crate) fn end(&mut self, sink: &mut dyn Sink) {
        self.feed(b"\n", sink);
        self.tokens.lines -= 1;
        if !self.has_failed && !self.open.is_empty() {
            self.fail("it ends before its closing bracket", sink);
        }

        self.open.clear();
        self.path.clear();
        self.expected = Expected::Value;
        self.has_failed = false;
        self.binary = None;
        self.substitute = None;
    }

    fn fail(&mut self, reason: &'static str, sink: &mut dyn Sink) {
        self.has_failed = true;
        let number = self.next_number(self.tokens.lines);
        sink.record(Record::invalid(number, &self.tokens.text, Fault::Json(reason)));
    }

    fn token(&mut self, token: Token, sink: &mut dyn Sink) -> Result<(), &'static str> {
        let closer = self.open.last().map(|container| container.closer);
        let first_part = if closer == Some(b'}') { Expected::Key } else { Expected::Value };
        self.expected = match (self.expected, token) {
            (_, Token::Unclosed) => return Err("a string is not closed"),
            (expected, Token::Sign(b'{' | b'}')) if self.is_list => expected,
            (Expected::Key, Token::Scalar { .. }) => self.key(),
            (Expected::Colon, Token::Sign(b':')) => Expected::Value,
            (Expected::Comma, Token::Sign(b',')) => first_part,
            (Expected::Value, Token::Sign(b',')) if closer.is_none() => Expected::Value,
            (Expected::Value, Token::Sign(b'{')) => self.begin(b'}', Expected::Key)?,
            (Expected::Value, Token::Sign(b'[')) => self.begin(b']', Expected::Value)?,
            (Expected::Value, Token::Sign(b'(')) => self.begin(b')', Expected::Value)?,
            (Expected::Value, Token::Scalar { is_quoted }) => {
                self.scalar(is_quoted, sink);
                self.after_value()
            }
            (expected, Token::Sign(sign))
                if Some(sign) == closer && [Expected::Comma, first_part].contains(&expected) =>
            {
                self.close(sink);
                self.after_value()
            }
            (Expected::Value, _) => return Err("a value is missing"),
            (Expected::Key, _) => return Err("a key is missing"),
            (Expected::Colon, _) => return Err("a colon is missing"),
            (Expected::Comma, _) => return Err("a comma or a closing bracket is missing"),
        };
        Ok(())
    }

    fn after_value(&self) -> Expected {
        if self.open.is_empty() { Expected::Value } else { Expected::Comma }
    }

    fn begin(&mut self, closer: u8, next: Expected) -> Result<Expected, &'static str> {
        if self.open.len() == MAX_DEPTH {
            return Err("it is nested deeper than the limit of 128 levels");
        }
        if self.path.is_empty() {
            self.scheme.clear();
            self.form = None;
        }

        let outer = self.open.last();
        let is_in_array = outer.is_some_and(|outer| outer.is_listed);
        let has_listed_object = match closer {
            b'}' => is_in_array,
            _ => outer.is_some_and(|outer| outer.has_listed_object),
        };
        self.documents += u64::from(outer.is_none());

        self.open.push(Container {
            closer,
            is_listed: is_in_array || closer != b'}',
            has_listed_object,
            path_len: self.path.len(),
            records: self.records,
            lines: self.tokens.lines,
        });
        Ok(next)
    }

    fn key(&mut self) -> Expected {
        self.path.truncate(self.open.last().map_or(0, |object| object.path_len));
        let key = &self.tokens.text[..self.tokens.text.len().min(MAX_ID_BYTES)];
        if key == b"$binary" {
            self.binary = Some(Binary::new(self.open.len()));
        }
        if !TYPE_KEYS.contains(&key) {
            self.path.push(b'.');
            self.path.extend_from_slice(key);
        }
        Expected::Colon
    }

    /// The path without the dot before its first key.
    fn path(&self) -> &[u8] {
        self.path.get(1..).unwrap_or_default()
    }

    /// Ends an object or an array.
    ///
    /// If an object on the wanted path ends without having produced a record, this reports an
    /// invalid record. An example is `{"order": {}}` when the path is `order.id`.
    fn close(&mut self, sink: &mut dyn Sink) {
        if self.binary.as_ref().is_some_and(|binary| binary.depth == self.open.len()) {
            self.close_binary(sink);
        }

        let Some(container) = self.open.pop() else { return };
        self.path.truncate(container.path_len);
        if container.closer != b'}' {
            return;
        }

        let substitute = self.substitute.take_if(|held| container.path_len < held.path_len);
        if container.records < self.records {
            return;
        }
        if let Some(Substitute { lines, value, .. }) = substitute {
            return sink.record(Record { number: self.next_number(lines), value });
        }

        let below = self.choice.path.as_bytes().strip_prefix(self.path());
        if self.path.is_empty() || matches!(below, Some([] | [b'.', ..])) {
            let fault = Fault::NoKey(self.choice.path.clone());
            let number = self.next_number(container.lines);
            sink.record(Record::invalid(number, "{…}".as_bytes(), fault));
        }
    }

    /// Ends an object of MongoDB's binary data, which counts as one scalar at the object's path.
    #[cold]
    fn close_binary(&mut self, sink: &mut dyn Sink) {
        let Some(binary) = self.binary.take() else { return };
        self.path.truncate(self.open.last().map_or(0, |object| object.path_len));

        let is_wanted = self.role() != Role::Other;
        // No single byte order is right for two subtypes.
        let is_mixed = is_wanted
            && *self.has_standard_uuids.get_or_insert(binary.is_uuid) != binary.is_uuid
            && self.is_exact;

        match if is_mixed { Err(Fault::MixedByteOrders) } else { binary.uuid(self.is_exact) } {
            Ok(uuid) => {
                self.tokens.text = uuid;
                self.scalar(true, sink);
            }
            Err(fault) if is_wanted => {
                let number = self.next_number(self.tokens.lines);
                sink.record(Record::invalid(number, &binary.base64, fault));
            }
            Err(_) => {}
        }
    }

    fn scalar(&mut self, is_quoted: bool, sink: &mut dyn Sink) {
        if let Some(binary) = &mut self.binary {
            binary.see(&self.path, &self.tokens.text);
        }
        match (&*self.choice.path, self.path()) {
            ("id", b"scheme") => self.scheme.clone_from(&self.tokens.text),
            ("id", b"form") => self.form = String::from_utf8_lossy(&self.tokens.text).parse().ok(),
            _ => {}
        }
        match self.role() {
            Role::Value => {}
            Role::Substitute => return self.hold_substitute(is_quoted),
            Role::Other => return,
        }

        // Nested arrays such as `[[1, "a"], [2, "b"]]` are read as a table, with one inner array
        // per row. Only the first cell of a row is read as an id. Each further cell is reported as
        // invalid.
        let is_further_cell = matches!(&*self.open, [.., rows, row]
            if rows.closer != b'}' && row.closer != b'}' && row.records < self.records);
        let number = self.next_number(self.tokens.lines);
        let text = &*self.tokens.text;
        if is_further_cell {
            sink.record(Record::invalid(number, text, Fault::Several));
        } else if self.is_null(is_quoted) {
            sink.record(Record::invalid(number, text, Fault::Empty));
        } else if !str::from_utf8(text).is_ok_and(|text| sink.take_plain(number, text, self.form)) {
            sink.record(Record { number, value: self.value() });
        }
    }

    #[cold]
    fn hold_substitute(&mut self, is_quoted: bool) {
        let text = &*self.tokens.text;
        let value = match self.substitute {
            Some(_) => Err(Invalid::new(text, Fault::Several)),
            None if self.is_null(is_quoted) => Err(Invalid::new(text, Fault::Empty)),
            None => self.value(),
        };
        let lines = self.tokens.lines;
        self.substitute = Some(Substitute { path_len: self.path.len(), lines, value });
    }

    fn is_null(&self, is_quoted: bool) -> bool {
        !is_quoted && matches!(&*self.tokens.text, b"null" | b"None")
    }

    /// Returns the current scalar, with the scheme and the form that its object names.
    fn value(&self) -> Result<Value, Invalid> {
        let is_named = (1..=MAX_ID_BYTES).contains(&self.scheme.len());
        let scheme = is_named.then(|| String::from_utf8_lossy(&self.scheme).into_owned());
        Value::read(&self.tokens.text, self.content).map(|value| Value {
            scheme: scheme.or(value.scheme),
            form: value.form.or(self.form),
            ..value
        })
    }

    /// Returns the role of the current scalar. In an array without any key, each scalar is a value.
    #[inline(always)]
    fn role(&mut self) -> Role {
        let (Some(path), Some(container)) = (self.path.get(1..), self.open.last()) else {
            return Role::Value;
        };
        let &Container { is_listed, has_listed_object, .. } = container;
        let position = Position { path, has_listed_object, is_listed };

        if self.is_preview {
            self.choice.preview(position);
            return Role::Other;
        }
        self.choice.role(position)
    }

    fn next_number(&mut self, lines_before: u64) -> u64 {
        self.records += 1;
        if self.counts_items { self.records } else { lines_before + 1 }
    }
}

/// Whether the line begins a JSON object. An id in braces, such as `{42}`, does not count.
pub(crate) fn begins_object(line: &str) -> bool {
    line.trim_start().starts_with('{') && (line.contains(':') || !line.contains('}'))
}
