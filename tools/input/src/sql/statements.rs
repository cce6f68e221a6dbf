//! Parses the statements of a dump with a state machine, and passes on each row's selected cell.
//!
//! **Invariant:** each statement gives rows, is of a [`Kind`] that holds none, or is invalid. The
//! [`Guard`] checks that independently.

use std::mem;

use memchr::memchr;

use super::definition::Definition;
use super::delimiter::Delimiter;
use super::guard::Guard;
use super::has_word;
use super::kinds::{BEFORE_NAME, Kind, ROUTINES};
use super::lexer::{Dialect, Lexer, Token};
use super::repeated::{Head, Start};
use super::routine::Routine;
use super::row::Row;
use super::selection::Selection;
use crate::encoding::{MARK, lossy};
use crate::error::{Error, Fault, MAX_ID_BYTES, MAX_LINE_BYTES};
use crate::options::Options;
use crate::record::{Record, Sink};

/// More columns than any database allows in a table.
const MAX_COLUMNS: usize = 32_768;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Statement {
    Create,
    Insert,
    Copy,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Start,
    /// In a statement without rows. Where semicolons are optional, an `INSERT INTO` may follow.
    Skipped {
        is_after_verb: bool,
    },
    /// In `PREPARE` or `EXPLAIN`, whose `INSERT` gives no rows as it stands.
    Definition,
    /// In a statement that runs the SQL in a string.
    Dynamic,
    /// In the first line of an unknown statement, which may turn out to be a client's prompt.
    Unknown,
    /// After `USE`.
    Use,
    /// After `CREATE`.
    Create,
    /// In a trigger, a procedure or the like, whose statements are not data.
    Routine,
    /// In the line of MySQL's `DELIMITER`.
    Delimiter,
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

/// Words that begin a statement if they are the first of a line, even if no semicolon has ended the
/// last one.
const FIRST_WORDS: [&str; 11] = [
    "insert",
    "upsert",
    "merge",
    "load",
    "bulk",
    "exec",
    "create",
    "copy",
    "delimiter",
    "use",
    "go",
];

/// After one of these words, `CREATE` defines neither a table nor a routine, whatever name follows.
const OTHER_OBJECTS: [&str; 8] =
    ["as", "on", "schema", "database", "sequence", "index", "view", "type"];

const SKIPPED: Stage = Stage::Skipped { is_after_verb: false };

const UNKNOWN: &str = "this statement may hold rows, but only INSERT with VALUES and COPY from stdin \
    are read";

const PASSED_OVER: &str = "it has rows inside another statement or a string; put each INSERT in a \
    statement of its own";

/// Reads a dump as its bytes arrive.
#[derive(Debug)]
pub(crate) struct Dump {
    options: Options,
    selection: Selection,
    lexer: Lexer,
    state: Stage,
    guard: Guard,
    /// Whether the current statement has been reported as invalid.
    is_refused: bool,
    routine: Routine,
    row: Row,
    table: String,
    columns: Vec<String>,
    definition: Definition,
    /// Whether one of `columns` is generated.
    has_generated: bool,
    /// The line and the first word of the current statement.
    first_line: u64,
    first_word: Vec<u8>,
    /// SQLite leaves generated columns out of its rows, and does not name the others.
    is_sqlite: bool,
    /// The number of open brackets in a list of columns or in a row.
    depth: usize,
    delimiter: Delimiter,
    line: u64,
    /// Whether the last byte ended a line.
    is_after_line: bool,
    /// Whether the current token is the first of its line.
    begins_line: bool,
    last_token: Option<Token>,
    /// The line in which the last token ended.
    last_line: u64,
    /// Whether text in another encoding was reported. All that follows is usually such text too.
    is_garbled: bool,
    /// The number of statements that were parsed from their start.
    statements: u64,
    last_head: Option<Head>,
}

impl Dump {
    pub(crate) fn new(selection: Option<&str>, options: &Options) -> Self {
        Self {
            options: options.clone(),
            selection: Selection::new(selection),
            lexer: Lexer::default(),
            state: Stage::Start,
            guard: Guard::default(),
            is_refused: false,
            routine: Routine::default(),
            row: Row::default(),
            table: String::new(),
            columns: Vec::new(),
            definition: Definition::default(),
            is_sqlite: false,
            depth: 0,
            has_generated: false,
            first_line: 0,
            first_word: Vec::new(),
            delimiter: Delimiter::default(),
            line: 1,
            is_after_line: true,
            begins_line: true,
            last_token: None,
            last_line: 0,
            is_garbled: false,
            statements: 0,
            last_head: None,
        }
    }

    pub(crate) fn feed(&mut self, mut bytes: &[u8], sink: &mut dyn Sink) -> Result<(), Error> {
        let mut start = None;
        while let &[byte, ref rest @ ..] = bytes {
            if self.is_before_statement() && byte.is_ascii_alphabetic() {
                if let Some(length) = self.repeat_head(bytes) {
                    bytes = &bytes[length..];
                    start = None;
                    continue;
                }
                start = Some(Start::new(bytes, self.statements, &self.lexer));
            }

            if self.state == Stage::CopyRows && byte != b'\n' {
                let piece;
                (piece, bytes) = bytes.split_at(memchr(b'\n', bytes).unwrap_or(bytes.len()));
                self.row.copied(piece);
                self.is_after_line = false;
                continue;
            }

            bytes = rest;
            match (self.state, byte) {
                (Stage::CopyRows, b'\n') if self.row.ends_copy() => self.state = Stage::Start,
                (Stage::CopyStart | Stage::CopyRows, b'\n') => {
                    if mem::replace(&mut self.state, Stage::CopyRows) == Stage::CopyRows {
                        self.row.end(self.line, &self.options, sink);
                    }
                    self.row.begin(self.line + 1);
                }
                (Stage::CopyStart, _) => {}
                _ => self.lex(byte, sink)?,
            }
            self.is_after_line = byte == b'\n';
            if self.is_after_line {
                self.end_line(sink)?;
                continue;
            }

            if self.state == Stage::Row
                && let Some(start) = start.take().filter(|_| !self.is_refused)
            {
                self.last_head = start.head(bytes, self.statements, &self.lexer, self.row.place);
            }
            bytes = &bytes[self.lexer.continue_token(bytes)..];
        }
        Ok(())
    }

    fn is_before_statement(&self) -> bool {
        self.state == Stage::Start
            && self.last_token == Some(Token::Symbol(b';'))
            && self.lexer.is_between_tokens()
    }

    /// Begins a row, if the input repeats the head of the last statement. Returns that head's length.
    fn repeat_head(&mut self, input: &[u8]) -> Option<usize> {
        let head = self.last_head.as_ref();
        let head = head.filter(|head| head.begins(input, self.statements, &self.lexer))?;
        let length = head.bytes.len();

        self.row.place = head.place;
        self.first_line = self.line;
        self.is_refused = false;
        self.state = self.begin_row();

        self.last_token = Some(Token::Symbol(b'('));
        self.last_line = self.line;
        self.is_after_line = false;
        Some(length)
    }

    fn begin_row(&mut self) -> Stage {
        self.row.begin(self.line);
        self.depth = 1;
        Stage::Row
    }

    pub(crate) fn end(&mut self, sink: &mut dyn Sink) -> Result<(), Error> {
        // The last line of `COPY` may be a truncated row.
        let is_partial_row =
            self.state == Stage::CopyRows && !self.is_after_line && !self.row.ends_copy();
        if !self.is_after_line && !is_partial_row {
            self.feed(b"\n", sink)?;
        }

        let is_cut = match self.state {
            Stage::Row | Stage::Head(Statement::Insert) | Stage::Columns { .. } => true,
            Stage::CopyHead => true,
            Stage::Routine => self.routine.is_open(),
            Stage::Rows => self.last_token != Some(Token::Symbol(b')')),
            // Rows that were pasted from a dump often lack the end marker. They then also lack the
            // dump's header, so the dialect is unknown.
            Stage::CopyRows => is_partial_row || self.lexer.dialect == Dialect::Standard,
            _ => false,
        };
        if is_cut || !self.lexer.is_between_tokens() {
            self.row
                .refuse(Fault::Sql("it is cut off inside a statement, a quote or a comment"), sink);
        }
        if self.state == Stage::Unknown {
            self.refuse_statement(UNKNOWN, sink);
        }
        self.selection.end()
    }

    pub(crate) fn note(&self) -> Option<String> {
        self.selection.note()
    }

    fn end_line(&mut self, sink: &mut dyn Sink) -> Result<(), Error> {
        if let Some(start) = self.lexer.unread_rows.take() {
            sink.record(Record::invalid(self.line, start, Fault::Sql(UNKNOWN)));
        }

        // In Oracle's scripts, a line with only a slash ends a statement or a routine.
        let is_slash = self.last_token == Some(Token::Symbol(b'/'))
            && self.begins_line
            && self.last_line == self.line;
        match self.state {
            _ if !is_slash || self.delimiter.is_changed() => {}
            Stage::Row | Stage::Delimiter => {}
            Stage::Routine => self.state = Stage::Start,
            _ => self.token(Token::Symbol(b';'), sink)?,
        }

        self.line += 1;
        Ok(())
    }

    fn lex(&mut self, byte: u8, sink: &mut dyn Sink) -> Result<(), Error> {
        loop {
            let (token, is_used) = self.lexer.step(byte);
            if let Some(token) = token {
                self.token(token, sink)?;
            }
            if is_used {
                return Ok(());
            }
        }
    }

    fn token(&mut self, token: Token, sink: &mut dyn Sink) -> Result<(), Error> {
        if token == Token::Word && self.lexer.text.starts_with(MARK) {
            self.lexer.text.drain(..MARK.len());
        }
        self.begins_line = mem::replace(&mut self.last_line, self.line) < self.line;
        self.check_encoding(token, sink);

        if self.state == Stage::Row {
            self.state = self.in_row(token, sink);
        } else {
            self.state = self.after(token, sink)?;
            self.check_skipped(token, sink);
        }
        self.last_token = Some(token);
        Ok(())
    }

    /// Reports rows of a wanted table that the guard has found, and that the parser has neither read
    /// nor refused.
    fn check_skipped(&mut self, token: Token, sink: &mut dyn Sink) {
        if self.state == Stage::Routine || self.delimiter.is_in_routine() {
            return self.guard.reset();
        }

        let Self { guard, lexer, selection, .. } = self;
        let is_wanted = |table: &[u8]| {
            let table = lossy(table);
            selection.allows(&whole_name(&lexer.database, &table), &table)
        };
        let has_rows_inside = matches!(token, Token::Text | Token::Name)
            && !guard.expects_comment()
            && !matches!(self.state, Stage::Columns { .. })
            && Guard::finds_rows_in(&lexer.text, is_wanted);

        let is_reading = matches!(self.state, Stage::Row | Stage::CopyHead);
        let is_read = |table: &[u8]| is_reading && lossy(table) == self.table;
        let begins_rows =
            guard.see(token, lexer).is_some_and(|table| !is_read(table) && is_wanted(table));

        if (has_rows_inside || begins_rows) && !self.is_refused {
            self.refuse_statement(PASSED_OVER, sink);
        }
    }

    /// Reports a part in another encoding, whose statements would be skipped as unknown ones.
    fn check_encoding(&mut self, token: Token, sink: &mut dyn Sink) {
        let is_foreign = self.state == Stage::Start
            && token == Token::Word
            && !self.delimiter.is_changed()
            && !self.lexer.text.is_ascii();
        if (is_foreign || token == Token::Symbol(0)) && !mem::replace(&mut self.is_garbled, true) {
            let fault = Fault::Sql(
                "it continues in another encoding, as if a UTF-8 and a UTF-16 file were \
                     concatenated",
            );
            sink.record(Record::invalid(self.line, b"", fault));
        }
    }

    /// Returns the state after a token outside a row.
    fn after(&mut self, token: Token, sink: &mut dyn Sink) -> Result<Stage, Error> {
        if let Some(state) = self.under_delimiter(token, sink) {
            return Ok(state);
        }

        if self.state == Stage::Routine
            && self.routine.ends_before(token, &self.lexer, self.begins_line)
        {
            self.state = SKIPPED;
        }

        let is = |keyword: &str| token == Token::Word && self.lexer.is(keyword);
        let is_end = token == Token::Symbol(b';');

        // The order of the arms matters.
        Ok(match self.state {
            Stage::Start | Stage::Delimiter => self.begin(token),
            Stage::Unknown => self.in_unknown(token, sink),
            Stage::Routine if self.begins_line && is("go") => Stage::Start,
            Stage::Routine => Stage::Routine,
            Stage::Skipped { .. } | Stage::Definition | Stage::Dynamic | Stage::Create
                if self.begins_statement(token) =>
            {
                self.begin(token)
            }
            Stage::CopyHead if is_end => Stage::CopyStart,
            Stage::Head(Statement::Insert) if is_end => {
                self.refuse_rows(sink);
                Stage::Start
            }
            _ if is_end => Stage::Start,
            Stage::Skipped { is_after_verb: true }
                if is("into") || token == Token::Symbol(b'[') =>
            {
                self.lexer.has_foreign_names |= token == Token::Symbol(b'[');
                self.begin_insert()
            }
            Stage::Skipped { .. } => Stage::Skipped {
                is_after_verb: ["insert", "replace", "upsert"].into_iter().any(is),
            },
            Stage::Create if is("insert") => Stage::Skipped { is_after_verb: true },
            Stage::Definition | Stage::Create if self.begins_line && is("replace") => {
                Stage::Skipped { is_after_verb: true }
            }
            Stage::Dynamic if token == Token::Text && may_insert(&self.lexer.text) => {
                self.refuse_statement(UNKNOWN, sink)
            }
            // MySQL's hint `USE INDEX (…)` may begin a line of a query.
            Stage::Use if is("index") => SKIPPED,
            Stage::Use if !matches!(token, Token::Symbol(_)) => {
                self.lexer.database = self.name();
                SKIPPED
            }
            Stage::Create if is("table") => Stage::Head(Statement::Create),
            Stage::Create if ROUTINES.into_iter().any(is) => {
                self.routine = Routine::default();
                Stage::Routine
            }
            Stage::Create if OTHER_OBJECTS.into_iter().any(is) => SKIPPED,
            Stage::Head(statement) => self.in_head(statement, token, sink)?,
            Stage::Columns { .. } if self.columns.len() > MAX_COLUMNS => {
                self.refuse_statement("the table has more than the limit of 32,768 columns", sink)
            }
            Stage::Columns { of, is_at_name } => self.in_columns(of, is_at_name, token),
            Stage::Rows if token == Token::Symbol(b'(') => self.begin_row(),
            Stage::Rows if token == Token::Symbol(b',') || is("row") => Stage::Rows,
            // pg_dump writes OVERRIDING SYSTEM VALUE VALUES.
            Stage::Rows if is("values") && self.last_token == Some(Token::Word) => Stage::Rows,
            // Such as ON CONFLICT.
            Stage::Rows if is("on") || is("as") || is("returning") => SKIPPED,
            Stage::Rows if token == Token::Word => self.begin(token),
            Stage::Rows if token == Token::Symbol(b'/') && self.begins_line => Stage::Rows,
            Stage::Rows => self.fail("something other than a row follows VALUES", sink),
            state => state,
        })
    }

    /// Whether the token begins a statement, although no semicolon has ended the last one. SQL Server's
    /// scripts have none, and a pasted session has a client's prompts.
    fn begins_statement(&self, token: Token) -> bool {
        let may_begin = match self.last_token {
            Some(Token::Symbol(b'>' | b'#')) => true,
            // A list of columns goes on, and one of them may be named `load`.
            Some(Token::Symbol(b',' | b'(')) => false,
            _ => self.begins_line,
        };
        // PostgreSQL's `DELIMITER` is an option of `COPY`.
        let is_option = self.lexer.dialect == Dialect::Standard && self.lexer.is("delimiter");

        may_begin
            && token == Token::Word
            && !is_option
            && FIRST_WORDS.iter().any(|word| self.lexer.is(word))
    }

    /// Handles a token of MySQL's `DELIMITER`, or of the routines that follow it. Returns `None` for
    /// any other token.
    fn under_delimiter(&mut self, token: Token, sink: &mut dyn Sink) -> Option<Stage> {
        if self.state == Stage::Delimiter && !self.begins_line {
            self.delimiter.define(token, &self.lexer);
            return Some(Stage::Delimiter);
        }
        if !self.delimiter.is_changed() {
            return None;
        }

        let is_first = self.delimiter.pass(token, &self.lexer);
        if token == Token::Word && (is_first || (self.begins_line && self.lexer.is("delimiter"))) {
            match self.begin(token) {
                Stage::Delimiter => return Some(Stage::Delimiter),
                Stage::Head(_) | Stage::Unknown => {
                    self.refuse_statement(
                        "rows are read only if the DELIMITER is a semicolon",
                        sink,
                    );
                }
                _ => {}
            }
        }
        Some(Stage::Start)
    }

    /// Returns the state after the first token of a statement.
    fn begin(&mut self, token: Token) -> Stage {
        let insert = self.begin_insert();
        self.first_word.clone_from(&self.lexer.text);

        let kind = match token {
            Token::Word => Kind::of(&self.lexer.text),
            // Oracle ends a block with a slash.
            Token::Symbol(b';' | b'/') => Kind::Separator,
            // A comment, or a command of a client.
            Token::Symbol(b'#' | b'.' | b'@' | b':') => Kind::WithoutRows,
            _ => Kind::Unknown,
        };
        match kind {
            Kind::Insert => insert,
            Kind::Copy => Stage::Head(Statement::Copy),
            Kind::Create => Stage::Create,
            Kind::Delimiter => {
                self.lexer.dialect = Dialect::MySql;
                self.delimiter = Delimiter::default();
                Stage::Delimiter
            }
            Kind::Use => Stage::Use,
            Kind::Pragma => {
                self.is_sqlite = true;
                self.lexer.learn(Dialect::Standard);
                SKIPPED
            }
            Kind::Separator => Stage::Start,
            Kind::Remark => {
                self.lexer.skip_line();
                Stage::Start
            }
            Kind::Dynamic => Stage::Dynamic,
            Kind::Definition => Stage::Definition,
            Kind::WithoutRows => SKIPPED,
            Kind::Unknown => Stage::Unknown,
        }
    }

    /// Forgets the last statement, and returns the state before the table's name in an `INSERT`.
    fn begin_insert(&mut self) -> Stage {
        self.statements += 1;
        self.table.clear();
        self.columns.clear();
        self.definition = Definition::default();
        self.has_generated = false;
        self.first_line = self.line;
        self.is_refused = false;
        Stage::Head(Statement::Insert)
    }

    /// Handles a token of an unknown statement. It is invalid, unless it is a prompt such as `mysql>`.
    fn in_unknown(&mut self, token: Token, sink: &mut dyn Sink) -> Stage {
        match token {
            _ if self.line > self.first_line && self.begins_line => {
                self.refuse_statement(UNKNOWN, sink);
                let next = self.begin(token);
                if next == Stage::Unknown { SKIPPED } else { next }
            }
            Token::Symbol(b'>' | b'#') => Stage::Start,
            Token::Symbol(b';') => {
                self.refuse_statement(UNKNOWN, sink);
                Stage::Start
            }
            Token::Symbol(b',') => self.refuse_statement(UNKNOWN, sink),
            Token::Word
                if ["into", "insert", "values", "from"].iter().any(|word| self.lexer.is(word)) =>
            {
                self.refuse_statement(UNKNOWN, sink)
            }
            _ => Stage::Unknown,
        }
    }

    /// Handles a token of a statement's head: the table name, up to a column list or the data.
    fn in_head(
        &mut self,
        of: Statement,
        token: Token,
        sink: &mut dyn Sink,
    ) -> Result<Stage, Error> {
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
            _ if self.table.len() > 4 * MAX_ID_BYTES => {
                return Ok(
                    self.refuse_statement("a table's name is longer than the limit of 1 KiB", sink)
                );
            }
            // psql replies to each statement with `INSERT 0 1`.
            Token::Word if self.table.is_empty() && is("0") => return Ok(SKIPPED),
            // The verb was a privilege or a function, at the start of a line.
            Token::Word if self.table.is_empty() && is("on") => return Ok(SKIPPED),
            Token::Symbol(b',' | b'(') if self.table.is_empty() => return Ok(SKIPPED),
            Token::Word | Token::Name | Token::Text if expects_name => self.table += &self.name(),
            // The last word was not the table's name, as in `INSERT ALL INTO`.
            _ if is("into") || is("table") => return Ok(self.refuse_statement(UNKNOWN, sink)),
            Token::Symbol(b'.') => self.table.push('.'),
            Token::Symbol(b'(') => {
                self.depth = 1;
                return Ok(Stage::Columns { of, is_at_name: true });
            }
            _ if of == Statement::Create && is("as") => return Ok(self.refuse_rows(sink)),
            _ if of == Statement::Insert && (is("select") || is("set") || is("default")) => {
                return Ok(self.refuse_rows(sink));
            }
            _ if of == Statement::Copy && is("to") => return Ok(SKIPPED),
            Token::Text if of == Statement::Copy => return Ok(self.refuse_rows(sink)),
            _ if (of == Statement::Insert && (is("values") || is("value")))
                || (of == Statement::Copy && is("stdin")) =>
            {
                self.row.place =
                    self.selection.place(&self.whole_name(), &self.table, &self.columns)?;
                if let Some(place) = &mut self.row.place {
                    place.may_be_short &= of == Statement::Insert
                        && !self.is_sqlite
                        && self.lexer.dialect != Dialect::MySql;
                }
                self.row.begin(self.line);
                return Ok(if of == Statement::Copy { Stage::CopyHead } else { Stage::Rows });
            }
            _ => {}
        }
        Ok(Stage::Head(of))
    }

    /// Handles a token of a column list, and collects the column names.
    fn in_columns(&mut self, of: Statement, is_at_name: bool, token: Token) -> Stage {
        if self.depth == 1 && matches!(token, Token::Symbol(b',' | b')')) {
            let item = mem::take(&mut self.definition);
            self.has_generated |= item.is_generated;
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
                    self.has_generated,
                );
                return SKIPPED;
            }
            Token::Symbol(b')') => return Stage::Head(of),
            Token::Symbol(b',') => return Stage::Columns { of, is_at_name: self.depth == 1 },
            Token::Symbol(_) => return self.state,
            _ if is_at_name => self.columns.push(self.name()),
            _ => {}
        }
        Stage::Columns { of, is_at_name: false }
    }

    fn whole_name(&self) -> String {
        whole_name(&self.lexer.database, &self.table)
    }

    fn in_row(&mut self, token: Token, sink: &mut dyn Sink) -> Stage {
        match token {
            Token::Symbol(b';') => {
                self.fail("a row is not closed", sink);
                return Stage::Start;
            }
            Token::Symbol(b')') if self.depth == 1 => {
                self.row.end(self.line, &self.options, sink);
                return Stage::Rows;
            }
            Token::Symbol(b',') if self.depth == 1 => {
                self.row.next_cell();
                return Stage::Row;
            }
            Token::Symbol(b'(' | b'[') => self.depth += 1,
            Token::Symbol(b')' | b']') if self.depth > 1 => self.depth -= 1,
            _ => {}
        }
        self.row.token(token, &self.lexer);
        Stage::Row
    }

    /// The last token as a name.
    fn name(&self) -> String {
        String::from_utf8_lossy(&self.lexer.text[..self.lexer.text.len().min(MAX_ID_BYTES)])
            .into_owned()
    }

    /// Reports a fault of a row, even in another table, because it may hide the rows that follow.
    fn fail(&self, reason: &'static str, sink: &mut dyn Sink) -> Stage {
        self.row.refuse(Fault::Sql(reason), sink);
        SKIPPED
    }

    /// Reports a statement whose rows are not in the dump, unless the caller selects another table.
    fn refuse_rows(&mut self, sink: &mut dyn Sink) -> Stage {
        if self.selection.allows(&self.whole_name(), &self.table) {
            self.refuse_statement(UNKNOWN, sink);
        }
        SKIPPED
    }

    fn refuse_statement(&mut self, reason: &'static str, sink: &mut dyn Sink) -> Stage {
        self.is_refused = true;
        sink.record(Record::invalid(self.first_line, &self.first_word, Fault::Sql(reason)));
        SKIPPED
    }
}

/// Returns a table's name, qualified with its database if that is known.
fn whole_name(database: &str, table: &str) -> String {
    match database {
        "" => table.into(),
        name if table.starts_with(&format!("{name}.")) => table.into(),
        name => format!("{name}.{table}"),
    }
}

/// Whether running this SQL may insert rows. The lexer has dropped the end of a longer string.
fn may_insert(sql: &[u8]) -> bool {
    // In a description such as `Set on insert`, the word is not a verb.
    let is_statement = has_word(sql, "into")
        || sql
            .trim_ascii_start()
            .get(..6)
            .is_some_and(|first| first.eq_ignore_ascii_case(b"insert"));
    (has_word(sql, "insert") && is_statement) || sql.len() > MAX_LINE_BYTES
}
