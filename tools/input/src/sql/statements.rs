//! Parses the statements of a dump with a state machine, and passes on each row's selected cell.

use std::mem;

use super::definition::Definition;
use super::lexer::{Dialect, Lexer, Token};
use super::row::Row;
use super::selection::Selection;
use crate::encoding::{MARK, lenient};
use crate::error::{Error, Fault, MAX_ID_BYTES};
use crate::options::Content;
use crate::record::{Record, Sink};
use crate::warning::Warnings;

/// More columns than any database allows in a table.
const MAX_COLUMNS: usize = 32_768;

/// Words that may stand between a statement's first word and the name of its table.
const BEFORE_NAME: [&str; 10] =
    ["into", "ignore", "or", "replace", "delayed", "low_priority", "if", "not", "exists", "abort"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Statement {
    Create,
    Insert,
    Copy,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Start,
    /// In a statement without values.
    Skipped,
    /// After `USE`.
    Use,
    /// After `CREATE`.
    Create,
    /// In a trigger, function or procedure, before its `BEGIN`. Its statements are not data.
    Routine,
    /// In the body of such a routine.
    Body {
        is_after_semicolon: bool,
    },
    /// After MySQL's `DELIMITER`, and this many further tokens.
    Delimiter(usize),
    /// Before, in or after the table's name.
    Head(Statement),
    /// In the parenthesised column list. `is_at_name` is true at the start of an item.
    Columns {
        of: Statement,
        is_at_name: bool,
    },
    /// After `VALUES`, between two rows.
    Rows,
    /// Inside the parentheses of a row.
    Row,
    /// In `COPY`, between `stdin` and the semicolon.
    CopyHead,
    /// In the rest of the line after that semicolon.
    CopyStart,
    /// In the data lines of `COPY`, which bypass the lexer.
    CopyRows,
}

/// Reads a dump as its bytes arrive.
#[derive(Debug)]
pub(crate) struct Dump {
    content: Content,
    selection: Selection,
    lexer: Lexer,
    state: State,
    row: Row,
    table: String,
    columns: Vec<String>,
    definition: Definition,
    /// SQLite leaves generated columns out of its rows, and does not name the others.
    is_sqlite: bool,
    /// The number of open brackets in a list of columns or in a row.
    depth: usize,
    /// Whether MySQL's delimiter is not `;`. Dumps change it only around stored routines.
    has_other_delimiter: bool,
    line: u64,
    /// Whether the last byte ended a line, and whether the current token began a line.
    is_after_line: bool,
    begins_line: bool,
    last_token: Option<Token>,
    /// Whether text in another encoding was reported. All that follows is usually such text too.
    is_garbled: bool,
}

impl Dump {
    pub(crate) fn new(selection: Option<&str>, content: Content) -> Self {
        Self {
            content,
            selection: Selection::new(selection),
            lexer: Lexer::default(),
            state: State::Start,
            row: Row::default(),
            table: String::new(),
            columns: Vec::new(),
            definition: Definition::default(),
            is_sqlite: false,
            depth: 0,
            has_other_delimiter: false,
            line: 1,
            is_after_line: true,
            begins_line: true,
            last_token: None,
            is_garbled: false,
        }
    }

    pub(crate) fn feed(&mut self, bytes: &[u8], sink: &mut dyn Sink) -> Result<(), Error> {
        for &byte in bytes {
            match (self.state, byte) {
                (State::CopyRows, b'\n') if self.row.ends_copy() => self.state = State::Start,
                (State::CopyStart | State::CopyRows, b'\n') => {
                    if mem::replace(&mut self.state, State::CopyRows) == State::CopyRows {
                        self.row.end(self.content, sink);
                    }
                    self.row.begin(self.line + 1);
                }
                (State::CopyRows, _) => self.row.copied(byte),
                (State::CopyStart, _) => {}
                _ => self.lex(byte, sink)?,
            }
            self.is_after_line = byte == b'\n';
            self.line += u64::from(self.is_after_line);
        }
        Ok(())
    }

    pub(crate) fn end(&mut self, sink: &mut dyn Sink) -> Result<(), Error> {
        // The last line of `COPY` may be a truncated row.
        let is_partial_row =
            self.state == State::CopyRows && !self.is_after_line && !self.row.ends_copy();
        if !self.is_after_line && !is_partial_row {
            self.feed(b"\n", sink)?;
        }

        let is_cut = match self.state {
            State::Row | State::Head(Statement::Insert) | State::Columns { .. } => true,
            State::Rows => self.last_token != Some(Token::Symbol(b')')),
            // Rows that were pasted from a dump often lack the end marker. They then also lack the
            // dump's header, so the dialect is unknown.
            State::CopyRows => is_partial_row || self.lexer.dialect == Dialect::Standard,
            _ => false,
        };
        if is_cut || !self.lexer.is_between_tokens() {
            self.row
                .refuse(Fault::Sql("it is cut off inside a statement, a quote or a comment"), sink);
        }
        self.selection.end()
    }

    pub(crate) fn note(&self) -> Option<String> {
        let backslashes = self.row.backslashes.iter().map(|(kind, &line)| kind.warning(line));
        let notes: Vec<_> = self.selection.note().into_iter().chain(backslashes).collect();
        (!notes.is_empty()).then(|| notes.join("; also, "))
    }

    pub(crate) fn warnings(&self) -> &Warnings {
        &self.row.warnings
    }

    fn lex(&mut self, byte: u8, sink: &mut dyn Sink) -> Result<(), Error> {
        loop {
            if self.lexer.is_between_tokens() {
                self.begins_line = self.is_after_line;
            }
            let (token, is_used) = self.lexer.step(byte);
            if token == Some(Token::Word) && self.lexer.text.starts_with(MARK) {
                self.lexer.text.drain(..MARK.len());
            }
            if let Some(token) = token {
                self.check_encoding(token, sink);
                self.state = self.after(token, sink)?;
                self.last_token = Some(token);
            }
            if is_used {
                return Ok(());
            }
        }
    }

    /// Reports a part in another encoding, whose statements would be skipped as unknown ones.
    fn check_encoding(&mut self, token: Token, sink: &mut dyn Sink) {
        let is_foreign = self.state == State::Start
            && token == Token::Word
            && !self.has_other_delimiter
            && !self.lexer.text.is_ascii();
        if (is_foreign || token == Token::Symbol(0)) && !mem::replace(&mut self.is_garbled, true) {
            let fault = Fault::Sql(
                "it continues in another encoding, as if a UTF-8 and a UTF-16 file were \
                     concatenated",
            );
            sink.record(Record::invalid(self.line, b"", fault));
        }
    }

    /// Returns the state after a token.
    fn after(&mut self, token: Token, sink: &mut dyn Sink) -> Result<State, Error> {
        let is = |keyword: &str| token == Token::Word && self.lexer.is(keyword);
        let is_end = token == Token::Symbol(b';');
        // SQL Server's scripts have no semicolons. So a keyword at the start of a line, or after a
        // client's prompt, can also begin a new statement.
        let is_after_prompt = matches!(self.last_token, Some(Token::Symbol(b'>' | b'#')));
        let begins = (self.begins_line || is_after_prompt)
            && ["insert", "create", "copy", "delimiter", "use"].into_iter().any(is);

        // The order of the arms matters. Routine bodies and rows treat a semicolon specially, so
        // they come before the general `is_end` arm.
        Ok(match self.state {
            State::Delimiter(seen) if !self.begins_line => {
                self.has_other_delimiter = seen > 0 || !is_end;
                State::Delimiter(seen + 1)
            }
            _ if self.has_other_delimiter && !(self.begins_line && is("delimiter")) => State::Start,
            State::Start | State::Delimiter(_) => self.first_word(token),
            State::Skipped | State::Rows if begins => self.first_word(token),
            State::Body { is_after_semicolon } if is("end") => {
                if is_after_semicolon || self.begins_line { State::Skipped } else { self.state }
            }
            State::Body { .. } => State::Body { is_after_semicolon: is_end },
            State::Row => self.in_row(token, sink),
            State::CopyHead if is_end => State::CopyStart,
            _ if is_end => State::Start,
            State::Use if !matches!(token, Token::Symbol(_)) => {
                self.lexer.database = self.name();
                State::Skipped
            }
            State::Create if is("table") => State::Head(Statement::Create),
            State::Create if ["trigger", "function", "procedure"].into_iter().any(is) => {
                State::Routine
            }
            State::Create if is("as") || is("on") => State::Skipped,
            State::Routine if is("begin") => State::Body { is_after_semicolon: false },
            State::Head(statement) => self.in_head(statement, token, sink)?,
            State::Columns { of, is_at_name } => self.in_columns(of, is_at_name, token),
            State::Rows if token == Token::Symbol(b'(') => {
                self.row.begin(self.line);
                self.depth = 1;
                State::Row
            }
            State::Rows if token == Token::Symbol(b',') || is("row") => State::Rows,
            // Such as ON CONFLICT.
            State::Rows if token == Token::Word => State::Skipped,
            State::Rows => self.fail("something other than a row follows VALUES", sink),
            state => state,
        })
    }

    fn first_word(&mut self, token: Token) -> State {
        self.table.clear();
        self.columns.clear();
        self.definition = Definition::default();
        match &*self.lexer.text.to_ascii_lowercase() {
            _ if token == Token::Symbol(b';') => State::Start,
            _ if token != Token::Word => State::Skipped,
            b"" => State::Start, // a byte-order mark
            b"insert" | b"replace" => State::Head(Statement::Insert),
            b"copy" => State::Head(Statement::Copy),
            b"create" => State::Create,
            b"delimiter" => {
                self.lexer.dialect = Dialect::MySql;
                State::Delimiter(0)
            }
            b"use" => State::Use,
            b"pragma" => {
                self.is_sqlite = true;
                self.lexer.learn(Dialect::Standard);
                State::Skipped
            }
            _ => State::Skipped,
        }
    }

    /// Handles a token of a statement's head: the table name, up to a column list or the data.
    fn in_head(
        &mut self,
        of: Statement,
        token: Token,
        sink: &mut dyn Sink,
    ) -> Result<State, Error> {
        let expects_name = self.table.is_empty() || self.table.ends_with('.');

        // Backticks also give a `Name`, but they have settled the dialect.
        self.lexer.has_foreign_names |= match token {
            Token::Symbol(b'[') => expects_name,
            Token::Symbol(b'.') => self.last_token == Some(Token::Name),
            Token::Name => self.table.ends_with('.'),
            _ => false,
        };

        let is = |keyword: &str| token == Token::Word && self.lexer.is(keyword);
        match token {
            _ if self.table.is_empty() && BEFORE_NAME.into_iter().any(is) => {}
            _ if self.table.len() > 4 * MAX_ID_BYTES => return Ok(State::Skipped),
            Token::Word | Token::Name | Token::Text if expects_name => self.table += &self.name(),
            Token::Symbol(b'.') => self.table.push('.'),
            Token::Symbol(b'(') => {
                self.depth = 1;
                return Ok(State::Columns { of, is_at_name: true });
            }
            _ if of == Statement::Create && is("as") => return Ok(State::Skipped),
            _ if of == Statement::Insert && (is("select") || is("set")) => {
                self.row.begin(self.line);
                let is_selected = self.selection.allows(&self.whole_name(), &self.table);
                return Ok(match is_selected {
                    true => self.fail("an INSERT without VALUES", sink),
                    false => State::Skipped,
                });
            }
            _ if (of == Statement::Insert && is("values"))
                || (of == Statement::Copy && is("stdin")) =>
            {
                self.row.place =
                    self.selection.place(&self.whole_name(), &self.table, &self.columns)?;
                self.row.begin(self.line);
                return Ok(if of == Statement::Copy { State::CopyHead } else { State::Rows });
            }
            _ => {}
        }
        Ok(State::Head(of))
    }

    /// Handles a token of a column list, and collects the column names.
    fn in_columns(&mut self, of: Statement, is_at_name: bool, token: Token) -> State {
        if self.depth == 1 && matches!(token, Token::Symbol(b',' | b')')) {
            let item = mem::take(&mut self.definition);
            if item.is_constraint || (item.is_generated && self.is_sqlite) {
                self.columns.pop();
            }
        } else if of == Statement::Create {
            self.definition.see(token, &self.lexer, self.depth);
        }
        match token {
            Token::Symbol(b'(') => self.depth += 1,
            Token::Symbol(b')') if self.depth > 1 => self.depth -= 1,
            Token::Symbol(b')') if of == Statement::Create => {
                self.selection.create(
                    &self.whole_name(),
                    &self.table,
                    mem::take(&mut self.columns),
                );
                return State::Skipped;
            }
            Token::Symbol(b')') => return State::Head(of),
            Token::Symbol(b',') => return State::Columns { of, is_at_name: self.depth == 1 },
            Token::Symbol(_) => return self.state,
            _ if is_at_name && self.columns.len() < MAX_COLUMNS => self.columns.push(self.name()),
            _ => {}
        }
        State::Columns { of, is_at_name: false }
    }

    /// Returns the table's name, qualified with its database if that is known.
    fn whole_name(&self) -> String {
        match &*self.lexer.database {
            "" => self.table.clone(),
            name if self.table.starts_with(&format!("{name}.")) => self.table.clone(),
            name => format!("{name}.{}", self.table),
        }
    }

    fn in_row(&mut self, token: Token, sink: &mut dyn Sink) -> State {
        match token {
            Token::Symbol(b';') => {
                self.fail("a row is not closed", sink);
                return State::Start;
            }
            Token::Symbol(b')') if self.depth == 1 => {
                self.row.end(self.content, sink);
                return State::Rows;
            }
            Token::Symbol(b',') if self.depth == 1 => {
                self.row.next_cell();
                return State::Row;
            }
            Token::Symbol(b'(' | b'[') => self.depth += 1,
            Token::Symbol(b')' | b']') if self.depth > 1 => self.depth -= 1,
            _ => {}
        }
        self.row.token(token, &self.lexer);
        State::Row
    }

    /// The last token as a name.
    fn name(&self) -> String {
        lenient(&self.lexer.text[..self.lexer.text.len().min(MAX_ID_BYTES)]).into_owned()
    }

    /// Reports a fault, even in another table, because it may hide the rows that follow.
    fn fail(&self, reason: &'static str, sink: &mut dyn Sink) -> State {
        self.row.refuse(Fault::Sql(reason), sink);
        State::Skipped
    }
}
