//! Splits JSON into tokens, a piece of input at a time.
//!
//! This module exists because `serde_json`, on a stream, can neither keep numbers as text nor tell
//! the line of each token. Numbers must stay text so that no digit of a 128-bit id is lost.
//!
//! The tokenizer also accepts what Python, Node.js and MongoDB's shell print: single quotes, keys
//! without quotes, tuples, and `UUID('…')`.

use crate::encoding::MARK;
use crate::error::MAX_LINE_BYTES;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Token {
    /// One of `{}[](),:`.
    Sign(u8),
    /// A string, a number or a word. Its text is in [`Tokens::text`].
    Scalar { is_quoted: bool },
    /// A string, or a call such as `UUID(`, that is not closed on its line.
    Unclosed,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum TokenizerMode {
    #[default]
    Between,
    /// In a word, inside this many parentheses.
    Word(usize),
    /// In a string that ends with this quote.
    Quoted(u8),
    /// After a backslash in such a string.
    Escape(u8),
    /// In a comment, or in a line that opens or closes a Markdown code block. The rest of the line
    /// is skipped.
    Comment,
}

#[derive(Debug, Default)]
pub(crate) struct Tokens {
    state: TokenizerMode,
    /// The text of the last scalar. At most `MAX_LINE_BYTES + 1` bytes are kept; the extra byte
    /// shows that the scalar is too long.
    pub(crate) text: Vec<u8>,
    /// Number of line ends so far.
    pub(crate) lines: u64,
}

impl Tokens {
    /// Takes the next token from the input. `None` if that needs more input.
    pub(crate) fn next(&mut self, input: &mut &[u8]) -> Option<Token> {
        loop {
            match self.state {
                TokenizerMode::Quoted(quote) => {
                    let len = memchr::memchr3(quote, b'\\', b'\n', input).unwrap_or(input.len());
                    self.keep(input, len);
                }
                TokenizerMode::Word(_) => {
                    let len = input.iter().take_while(|byte| byte.is_ascii_alphanumeric()).count();
                    self.keep(input, len);
                }
                _ => {}
            }
            if let Some(token) = self.step(*input.first()?, input) {
                return Some(token);
            }
        }
    }

    /// Handles `byte`, which is the first one of the input.
    fn step(&mut self, byte: u8, input: &mut &[u8]) -> Option<Token> {
        let ends_word = || byte.is_ascii_whitespace() || b"{}[]),:;".contains(&byte);
        self.state = match (self.state, byte) {
            (TokenizerMode::Between, _) => return self.begin(byte, input),
            (TokenizerMode::Comment, b'\n') => return self.finish(None),
            (TokenizerMode::Comment, _) => TokenizerMode::Comment,
            (TokenizerMode::Word(0), b'/' | b'`') if self.text == [byte] => TokenizerMode::Comment,
            (TokenizerMode::Word(0), _) if self.text == MARK => return self.finish(None),
            (TokenizerMode::Word(0), _) if ends_word() => {
                return self.finish(Some(Token::Scalar { is_quoted: false }));
            }
            (_, b'\n') => return self.finish(Some(Token::Unclosed)),
            (TokenizerMode::Word(depth), b'(') => TokenizerMode::Word(depth + 1),
            (TokenizerMode::Word(depth), b')') => TokenizerMode::Word(depth - 1),
            (TokenizerMode::Word(depth), _) => TokenizerMode::Word(depth),
            (TokenizerMode::Quoted(quote), b'\\') => TokenizerMode::Escape(quote),
            (TokenizerMode::Escape(quote), _) => TokenizerMode::Quoted(quote),
            (TokenizerMode::Quoted(_), _) => {
                *input = &input[1..];
                if self.text.len() <= MAX_LINE_BYTES && self.text.contains(&b'\\') {
                    self.text = unescaped(&self.text);
                }
                return self.finish(Some(Token::Scalar { is_quoted: true }));
            }
        };
        self.keep(input, 1);
        None
    }

    fn begin(&mut self, byte: u8, input: &mut &[u8]) -> Option<Token> {
        *input = &input[1..];
        match byte {
            b'{' | b'}' | b'[' | b']' | b'(' | b')' | b',' | b':' => {
                return Some(Token::Sign(byte));
            }
            b';' => return Some(Token::Sign(b',')),
            b'\n' => self.lines += 1,
            b'#' => self.state = TokenizerMode::Comment,
            b' ' | b'\t' | b'\x0c' | b'\x1a' | b'\x1e' => {}
            b'"' | b'\'' => {
                self.text.clear();
                self.state = TokenizerMode::Quoted(byte);
            }
            _ => {
                self.text.clear();
                self.text.push(byte);
                self.state = TokenizerMode::Word(0);
            }
        }
        None
    }

    fn finish(&mut self, token: Option<Token>) -> Option<Token> {
        self.state = TokenizerMode::Between;
        token
    }

    /// Moves bytes from the input to the scalar.
    fn keep(&mut self, input: &mut &[u8], len: usize) {
        let room = (MAX_LINE_BYTES + 1).saturating_sub(self.text.len());
        self.text.extend_from_slice(&input[..len.min(room)]);
        *input = &input[len..];
    }
}

/// Replaces the escapes of JSON. Other backslashes stay.
fn unescaped(mut rest: &[u8]) -> Vec<u8> {
    let mut text = Vec::new();
    loop {
        let units = std::iter::from_fn(|| {
            let (digits, after) = rest.strip_prefix(b"\\u")?.split_at_checked(4)?;
            let unit = u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()?;
            rest = after;
            Some(unit)
        });
        for found in char::decode_utf16(units) {
            let character = found.unwrap_or(char::REPLACEMENT_CHARACTER);
            text.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        }

        let (byte, len) = match rest {
            [] => return text,
            [b'\\', b'b', ..] => (b'\x08', 2),
            [b'\\', b'f', ..] => (b'\x0c', 2),
            [b'\\', b'n', ..] => (b'\n', 2),
            [b'\\', b'r', ..] => (b'\r', 2),
            [b'\\', b't', ..] => (b'\t', 2),
            [b'\\', byte @ (b'"' | b'\'' | b'\\' | b'/'), ..] => (*byte, 2),
            [byte, ..] => (*byte, 1),
        };
        text.push(byte);
        rest = &rest[len..];
    }
}
