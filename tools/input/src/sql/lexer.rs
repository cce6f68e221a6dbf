//! Splits SQL into tokens as its bytes arrive.

use crate::error::{MAX_ID_BYTES, MAX_LINE_BYTES};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token {
    /// A keyword, a name or a number.
    Word,
    /// A name in double quotes or backticks.
    Name,
    /// A string.
    Text,
    Symbol(u8),
}

/// The SQL dialect, which determines whether a backslash in a string is an escape character.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Dialect {
    /// A backslash is an escape, except in `\'` before `,` or `)`, where the quote ends the string.
    /// See also [`Lexer::has_foreign_names`].
    #[default]
    Unknown,
    /// A backslash is always an escape.
    MySql,
    /// A backslash is an ordinary character, as in PostgreSQL and SQLite.
    Standard,
}

/// What a backslash means in a string.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Escapes {
    #[default]
    Off,
    On,
    /// The dialect is unknown.
    Guessed,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum LexerMode {
    #[default]
    Between,
    Word,
    /// After `-` or `/`, which may begin a comment.
    Opener(u8),
    LineComment,
    BlockComment {
        is_after_star: bool,
    },
    /// Inside these quotes.
    Quoted(u8),
    AfterBackslash(u8),
    /// After a quote that ends the token, unless it is doubled.
    AfterQuote(u8),
    /// After `\'` in an unknown dialect.
    AfterAmbiguousQuote,
    /// Inside the `$tag$` that opens a dollar-quoted string in PostgreSQL.
    Tag,
    /// Inside such a string, after this many bytes of the closing tag.
    Tagged(usize),
}

/// What the lexer has learnt from the dump so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Context {
    dialect: Dialect,
    has_foreign_names: bool,
    connections: u64,
}

#[derive(Debug, Default)]
pub(super) struct Lexer {
    state: LexerMode,
    pub(super) dialect: Dialect,
    /// The content of the last token, without quotes and escapes. It is cut after
    /// `MAX_LINE_BYTES + 1` bytes.
    pub(super) text: Vec<u8>,
    /// Whether a table's name was quoted as MySQL's tools never do. In an unknown dialect, backslashes
    /// are then kept, except in `\'`. Each string still ends where it would without this evidence.
    pub(super) has_foreign_names: bool,
    /// What a backslash means in the current string.
    escapes: Escapes,
    /// Whether the last token has a backslash that may or may not be an escape character.
    pub(super) has_unclear_backslash: bool,
    /// The start of a comment or a psql command that has just ended, if it loads rows.
    pub(super) unread_rows: Option<&'static [u8]>,
    /// The delimiter of the current dollar-quoted string, such as `$body$`.
    tag: Vec<u8>,
    /// The database of the last `USE` or `\connect`; empty before the first.
    pub(super) database: String,
    /// How often `\connect` has changed it.
    connections: u64,
}

impl Lexer {
    pub(super) fn is_between_tokens(&self) -> bool {
        self.state == LexerMode::Between
    }

    /// Whether the last token is this keyword.
    pub(super) fn is(&self, keyword: &str) -> bool {
        self.text.eq_ignore_ascii_case(keyword.as_bytes())
    }

    pub(super) const fn context(&self) -> Context {
        let &Self { dialect, has_foreign_names, connections, .. } = self;
        Context { dialect, has_foreign_names, connections }
    }

    /// Takes the bytes that only continue the current word or string within its line, and returns their
    /// number. This is faster than a [`step`](Self::step) for each.
    pub(super) fn continue_token(&mut self, bytes: &[u8]) -> usize {
        let length = match self.state {
            LexerMode::Word => bytes.iter().take_while(|byte| byte.is_ascii_alphanumeric()).count(),
            LexerMode::Quoted(quote) => {
                memchr::memchr3(quote, b'\\', b'\n', bytes).unwrap_or(bytes.len())
            }
            _ => return 0,
        };

        let room = (MAX_LINE_BYTES + 1).saturating_sub(self.text.len());
        self.text.extend_from_slice(&bytes[..length.min(room)]);
        length
    }

    /// Returns the token that ends at this byte, if any, and whether the byte is used up. If it is
    /// not, the caller must pass it again.
    pub(super) fn step(&mut self, byte: u8) -> (Option<Token>, bool) {
        let is_word = byte.is_ascii_alphanumeric() || byte == b'_' || byte >= 0x80;
        self.state = match (self.state, byte) {
            (LexerMode::Between, _) => return (self.begin(byte, is_word), true),
            // The prefix of a string literal: PostgreSQL's `E'…'`, or `N'…'`.
            (LexerMode::Word, b'\'') if self.is("e") || self.is("n") => {
                self.escapes = if self.is("e") { Escapes::On } else { self.escapes_of_dialect() };
                self.text.clear();
                LexerMode::Quoted(byte)
            }
            // A no-break space, as in SQL that was copied from a page.
            (LexerMode::Word, 0xA0) if self.text.pop_if(|last| *last == 0xC2).is_some() => {
                self.state = LexerMode::Between;
                return ((!self.text.is_empty()).then_some(Token::Word), true);
            }
            (LexerMode::Word, _) if is_word || byte == b'$' => self.keep(byte, LexerMode::Word),
            (LexerMode::Word, _) => return self.end(Token::Word, false),
            (LexerMode::Opener(b'-'), b'-') => LexerMode::LineComment,
            (LexerMode::Opener(b'/'), b'*') => LexerMode::BlockComment { is_after_star: false },
            (LexerMode::Opener(first), _) => return self.end(Token::Symbol(first), false),
            (LexerMode::LineComment, b'\n')
            | (LexerMode::BlockComment { is_after_star: true }, b'/') => self.end_comment(),
            (LexerMode::LineComment, _) => self.keep(byte, LexerMode::LineComment),
            (LexerMode::BlockComment { .. }, _) => {
                self.keep(byte, LexerMode::BlockComment { is_after_star: byte == b'*' })
            }
            (LexerMode::Quoted(quote), _) if byte == quote => LexerMode::AfterQuote(quote),
            (LexerMode::Quoted(quote), b'\\') if self.escapes != Escapes::Off => {
                LexerMode::AfterBackslash(quote)
            }
            (LexerMode::Quoted(_), _) => self.keep(byte, self.state),
            (LexerMode::AfterBackslash(b'\''), b'\'') if self.dialect == Dialect::Unknown => {
                LexerMode::AfterAmbiguousQuote
            }
            (LexerMode::AfterBackslash(quote), _) => {
                self.keep_escaped(byte, LexerMode::Quoted(quote))
            }
            (LexerMode::AfterQuote(quote), _) if byte == quote => {
                self.keep(byte, LexerMode::Quoted(quote))
            }
            (LexerMode::AfterQuote(b'\''), _) => return self.end(Token::Text, false),
            (LexerMode::AfterQuote(_), _) => return self.end(Token::Name, false),
            (LexerMode::AfterAmbiguousQuote, b',' | b')') => {
                self.keep(b'\\', LexerMode::Between);
                return self.end(Token::Text, false);
            }
            (LexerMode::AfterAmbiguousQuote, _) => {
                self.state = self.keep(b'\'', LexerMode::Quoted(b'\''));
                return (None, false);
            }
            (LexerMode::Tag, _) if byte == b'$' || (is_word && self.tag.len() < 64) => {
                self.tag.push(byte);
                if byte == b'$' { LexerMode::Tagged(0) } else { LexerMode::Tag }
            }
            (LexerMode::Tag, _) => return self.end(Token::Symbol(b'$'), false),
            (LexerMode::Tagged(seen), _) if byte != self.tag[seen] => {
                self.keep(byte, LexerMode::Tagged((byte == b'$').into()))
            }
            (LexerMode::Tagged(seen), _) if seen + 1 < self.tag.len() => {
                self.keep(byte, LexerMode::Tagged(seen + 1))
            }
            (LexerMode::Tagged(seen), _) => {
                if self.text.len() <= MAX_LINE_BYTES {
                    self.text.truncate(self.text.len() - seen);
                }
                return self.end(Token::Text, true);
            }
        };
        (None, true)
    }

    fn begin(&mut self, byte: u8, is_word: bool) -> Option<Token> {
        self.text.clear();
        self.has_unclear_backslash = false;
        self.state = match byte {
            _ if is_word => self.keep(byte, LexerMode::Word),
            _ if byte.is_ascii_whitespace() || byte == 0x1A => LexerMode::Between,
            b'-' | b'/' => LexerMode::Opener(byte),
            // A backslash begins a psql command.
            b'\\' => self.keep(byte, LexerMode::LineComment),
            b'#' if self.dialect == Dialect::MySql => LexerMode::LineComment,
            b'\'' | b'"' | b'`' => {
                if byte == b'`' {
                    self.learn(Dialect::MySql);
                }
                self.escapes = if byte == b'`' { Escapes::Off } else { self.escapes_of_dialect() };
                LexerMode::Quoted(byte)
            }
            b'$' if self.dialect != Dialect::MySql => {
                self.tag = vec![byte];
                LexerMode::Tag
            }
            _ => return Some(Token::Symbol(byte)),
        };
        None
    }

    fn escapes_of_dialect(&self) -> Escapes {
        match self.dialect {
            Dialect::Unknown => Escapes::Guessed,
            Dialect::MySql => Escapes::On,
            Dialect::Standard => Escapes::Off,
        }
    }

    /// Treats the rest of the line as a comment.
    pub(super) fn skip_line(&mut self) {
        self.state = LexerMode::LineComment;
    }

    /// Sets the dialect, unless it is already known.
    pub(super) fn learn(&mut self, dialect: Dialect) {
        if self.dialect == Dialect::Unknown {
            self.dialect = dialect;
        }
    }

    /// Ends a comment or a psql command, which may reveal the dialect or select a database.
    fn end_comment(&mut self) -> LexerMode {
        if self.text.starts_with(b" PostgreSQL database") {
            self.learn(Dialect::Standard);
        } else if self.text.starts_with(b"!") {
            self.learn(Dialect::MySql);

            // MySQL executes such a comment, as in `/*!40000 INSERT … */`.
            let comment = String::from_utf8_lossy(&self.text[1..]).to_lowercase();
            let statement = comment.trim_start_matches(char::is_numeric).trim_start();
            if statement.starts_with("insert") || statement.starts_with("replace") {
                self.unread_rows = Some(b"/*!");
            }
        } else if self.text.starts_with(b"\\copy ") {
            if String::from_utf8_lossy(&self.text).to_lowercase().contains(" from ") {
                self.unread_rows = Some(br"\copy");
            }
        } else if let Some(rest) =
            self.text.strip_prefix(b"\\connect ").or(self.text.strip_prefix(b"\\c "))
        {
            // pg_dumpall writes an unusual name as -reuse-previous=on "dbname='a-b'".
            let rest = String::from_utf8_lossy(&rest[..rest.len().min(MAX_ID_BYTES)]);
            let name = rest.split_once("dbname=").map_or(&*rest, |(_, name)| name);
            self.database = name.trim_matches([' ', '"', '\'', ';']).into();
            self.connections += 1;
        }
        LexerMode::Between
    }

    /// Appends a byte to the token's text, unless that is too long already. Returns `next`.
    fn keep(&mut self, byte: u8, next: LexerMode) -> LexerMode {
        if self.text.len() <= MAX_LINE_BYTES {
            self.text.push(byte);
        }
        next
    }

    /// Appends what a backslash and this byte stand for. Returns `next`.
    fn keep_escaped(&mut self, byte: u8, next: LexerMode) -> LexerMode {
        if self.escapes != Escapes::Guessed {
            return self.keep(unescaped(byte), next);
        }

        if self.has_foreign_names {
            self.keep(b'\\', next);
            self.keep(byte, next)
        } else {
            self.has_unclear_backslash = true;
            self.keep(unescaped(byte), next)
        }
    }

    /// Ends the token. `is_used` is false if the current byte is not part of it.
    fn end(&mut self, token: Token, is_used: bool) -> (Option<Token>, bool) {
        // Only MySQL has `_binary`, so it outweighs the quotes of a name.
        if token == Token::Word && self.text == b"_binary" {
            self.has_foreign_names = false;
        }

        self.state = LexerMode::Between;
        (Some(token), is_used)
    }
}

/// The byte that a backslash and this byte stand for, in MySQL's strings and in PostgreSQL's `COPY`.
pub(super) fn unescaped(byte: u8) -> u8 {
    match byte {
        b'0' => 0,
        b'b' => 8,
        b't' => b'\t',
        b'n' => b'\n',
        b'v' => 11,
        b'f' => 12,
        b'r' => b'\r',
        b'Z' => 0x1A,
        _ => byte,
    }
}
