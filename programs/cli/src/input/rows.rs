//! Prints an answer for each row of the input, for the commands that map ids, names or times.
//!
//! **Invariant:** output row n belongs to input row n. A row without an answer gets an empty line
//! or cell. Only JSON and reports omit it, and JSON includes each row's number instead.

use std::io::{self, IsTerminal, Read, Write};
use std::mem;
use std::path::Path;

use clap::Args;
use idgen::Scheme;
use idgen::input::{Fault, Options, Reader, Skip, Skipped, Value, escaped, excerpt};
use idgen_loops::doubts::Doubt;
use idgen_loops::time::Refusal;
use idgen_loops::{Backlog, Batch, Quick, QuickTimes, Row};

use crate::exit::{Failure, note};
use crate::input::errors::RowErrors;
use crate::input::plausible::{advice_for, looks_like_file};
use crate::input::{InputFlags, ids_in, refusal, rounding, unreadable};
use crate::output::stdout;
use crate::text::count::grouped;

/// Maximum number of rows that are handled in one batch.
const BATCH: usize = 512;

/// The text to print for a value, with its line end, or an error.
pub(crate) type Answer = Result<String, Refusal>;

/// A function that returns one answer for each of several values.
type Handle<'a> = &'a mut dyn FnMut(&[&Value]) -> Vec<Answer>;

/// A function that sees several values before they are answered, and may end the command.
pub(crate) type Check<'a> = &'a dyn Fn(&[&Value]) -> Result<(), Failure>;

/// The flag that writes the input back.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct NewColumn {
    /// Print the input table with the results appended as this column
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    add_column: Option<String>,
}

impl NewColumn {
    pub(crate) const fn is_given(&self) -> bool {
        self.add_column.is_some()
    }

    /// Returns the output format that this flag and `--json` select. `has_arguments` is true if the
    /// values come from the command line, rather than from a file or standard input.
    pub(crate) fn output(&self, json: bool, has_arguments: bool) -> Result<Output<'_>, Failure> {
        match &self.add_column {
            Some(_) if json => {
                Err(Failure::usage("--add-column prints a table, so it cannot be used with --json"))
            }
            Some(_) if has_arguments => Err(Failure::usage(
                "--add-column needs a table, but the arguments are not existing files",
            )
            .tip("pass the table's file, or pipe the table to standard input")),
            Some(name) => Ok(Output::Column(name)),
            None => Ok(if json { Output::Json } else { Output::Lines }),
        }
    }
}

/// The format in which the answers are printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Output<'a> {
    /// A line for each row.
    #[default]
    Lines,
    /// A line with a JSON object for each value.
    Json,
    /// Text for people to read.
    Report,
    /// The input, with a new column of this name.
    Column(&'a str),
}

/// Settings for how a subcommand answers the rows of its input.
#[derive(Default)]
pub(crate) struct Rows<'a> {
    pub(crate) output: Output<'a>,
    /// The scheme of the ids, if it is known.
    pub(crate) scheme: Option<Scheme>,
    /// Refuses input that would give wrong answers. It sees the values that `quick` does not answer.
    pub(crate) check: Option<Check<'a>>,
    /// Calls `Doubts::find` for the ids that have been answered. No answer is printed after a doubt.
    pub(crate) doubts: Option<&'a dyn Fn(bool) -> Option<Doubt>>,
    /// The fast path. Values that it answers never reach the subcommand's own function.
    pub(crate) quick: Option<&'a dyn Quick>,
    /// Answers an empty row, an empty cell or a null. By default, each gets an empty line, and an
    /// empty cell or a null is also an error.
    pub(crate) empty: Option<&'a dyn Fn() -> Answer>,
    /// Whether to ignore empty lines after the last value.
    pub(crate) trims_end: bool,
    /// If this is set, a table is answered in full batches, which do not depend on how the input
    /// arrives. This is for answers that depend on the other ids of a batch. The function is the fast
    /// path for such batches, in place of `quick`.
    pub(crate) fixed_batches: Option<QuickTimes<'a>>,
    /// The advice to print if many values are rejected without advice of their own.
    pub(crate) advice: &'static str,
}

impl Rows<'_> {
    /// Prints the answer for each id in the arguments, or else for each id of the input. If an
    /// id fails, prints its error and continues.
    ///
    /// `handle` gets the ids in batches, as they arrive, and must return one answer for each id.
    pub(crate) fn each_id(
        &self,
        given: &[String],
        source: &InputFlags,
        mut handle: impl FnMut(&[&Value]) -> Vec<Result<String, String>>,
    ) -> Result<(), Failure> {
        let mut handle =
            |ids: &[&Value]| handle(ids).into_iter().map(|answer| Ok(answer?)).collect();

        if given.is_empty() {
            let options = self.scheme.into_iter().fold(Options::ids().searching(), Options::scheme);
            self.each_row(source, options, &mut handle)?;
            return self.check_doubts(true);
        }
        if source.has_files() {
            return Err(Failure::Usage("pass either ids or --input, not both".into()));
        }
        self.each_argument(given, source, &mut handle)
    }

    /// Fails if the ids so far look rounded or swapped. `has_ended` says that no more will follow.
    fn check_doubts(&self, has_ended: bool) -> Result<(), Failure> {
        match self.doubts.and_then(|find| find(has_ended)) {
            Some(Doubt::Rounded(rounded)) => {
                Err(Failure::data(rounding::sentence(&rounded)).tip(rounding::REMEDY))
            }
            Some(Doubt::Swapped(swap)) => {
                let tip = "only if the byte order is right, pass --exact";
                Err(Failure::data(advice_for(swap)).tip(tip))
            }
            Some(Doubt::Unswapped) => Err(Failure::data(
                "some ids are already in the usual byte order, and --from-bytes would spoil them",
            )
            .tip("convert the ids of each source on their own; only if all are swapped, pass --exact")),
            None => Ok(()),
        }
    }

    /// Prints the answer for each id in the arguments.
    fn each_argument(
        &self,
        given: &[String],
        source: &InputFlags,
        handle: Handle<'_>,
    ) -> Result<(), Failure> {
        let mut rows = Vec::new();
        for argument in given {
            for id in ids_in(argument, source)? {
                rows.push(Row { offset: 0, number: 0, start: None, content: Ok(id) });
            }
        }

        let mut printer = Printer::new(self, source, None, None);
        if rows.len() == 1 && self.output == Output::Lines {
            printer.output = Output::Report; // a single error needs no empty line
        }
        printer.answer(&rows, &mut |ids| with_path_errors(ids, handle(ids)))?;
        printer.result()
    }

    /// Prints the answer for each row of the source's files, or else of standard input. With
    /// [`Options::names`], `handle` gets each cell as it is.
    pub(crate) fn each_row(
        &self,
        source: &InputFlags,
        options: Options,
        handle: Handle<'_>,
    ) -> Result<(), Failure> {
        let options = source.applied_to(options);
        let mut first_header = None;
        let mut done = Ok(());

        for input in source.open() {
            let (file, bytes) = input?;
            let options = options.clone();
            match self.each_row_of(
                source,
                file.as_deref(),
                bytes,
                options,
                &mut first_header,
                handle,
            ) {
                Err(Failure::Reported) => done = Err(Failure::Reported),
                Err(Failure::BrokenPipe) if done.is_err() => break,
                other => other?,
            }
        }
        done
    }

    /// Prints the answers for one file, or for standard input if `file` is `None`.
    fn each_row_of(
        &self,
        source: &InputFlags,
        file: Option<&str>,
        bytes: Box<dyn Read>,
        mut options: Options,
        first_header: &mut Option<Vec<u8>>,
        handle: Handle<'_>,
    ) -> Result<(), Failure> {
        let is_table = matches!(self.output, Output::Column(_));
        let is_typed = file.is_none() && io::stdin().is_terminal();
        if is_typed {
            options = options.line_by_line();
        }
        if is_table {
            options = options.with_rows();
        }

        let name = file.unwrap_or("standard input");
        let reader = Reader::new(bytes, &options).map_err(|error| unreadable(name, &error))?;

        let mut printer = Printer::new(self, source, file, Some(reader.unit()));
        printer.errors.shows_all = is_typed;
        printer.first_header = first_header.take();
        if is_table && reader.has_mark() && printer.first_header.is_none() {
            printer.print("\u{feff}".as_bytes())?; // Excel needs it to recognise UTF-8
        }

        let mut batch = Batch::new(self.quick);
        batch.number_key = (self.output == Output::Json).then_some(reader.unit());
        let mut feed = Feed { name, reader, batch };
        match self.fixed_batches {
            Some(quick) if !is_typed => {
                feed.answer_in_fixed_batches(&mut printer, quick, handle)?
            }
            _ => feed.answer_on_arrival(&mut printer, handle)?,
        }

        let Feed { reader, batch, .. } = feed;
        *first_header = printer.first_header.take();
        let done = printer.result();
        reader
            .note()
            .into_iter()
            .chain(printer.row_counts(batch.seen))
            .for_each(|text| note(&text));
        done
    }
}

/// One input, with the rows that have been read but not yet printed.
struct Feed<'a> {
    name: &'a str,
    reader: Reader<'a>,
    batch: Batch<'a>,
}

impl Feed<'_> {
    /// Answers the rows as soon as they have been read.
    fn answer_on_arrival(
        &mut self,
        printer: &mut Printer<'_>,
        handle: Handle<'_>,
    ) -> Result<(), Failure> {
        loop {
            let has_more = self.read()?;
            self.answer_all(printer, handle)?;
            if !has_more {
                return Ok(());
            }
        }
    }

    /// Answers the rows in batches that do not depend on how the input arrives. If reading fails,
    /// the rows before the failure are still answered.
    fn answer_in_fixed_batches(
        &mut self,
        printer: &mut Printer<'_>,
        quick: QuickTimes<'_>,
        handle: Handle<'_>,
    ) -> Result<(), Failure> {
        let mut backlog = Backlog::default();
        let mut has_more = Ok(true);
        while matches!(has_more, Ok(true)) {
            has_more = backlog.read(&mut self.reader);

            // Keep at least one full batch, so that the input's last rows are not judged alone.
            while backlog.count() >= 2 * BATCH {
                backlog.move_to(&mut self.batch, BATCH, quick);
                self.answer_all(printer, handle)?;
            }
        }

        let size = even_size(backlog.count());
        while backlog.count() > 0 {
            backlog.move_to(&mut self.batch, size.min(backlog.count()), quick);
            self.answer_all(printer, handle)?;
        }
        has_more.map(|_| ()).map_err(|error| unreadable(self.name, &error))
    }

    /// Adds the rows that have arrived to the batch. Returns `false` once the input has ended.
    fn read(&mut self) -> Result<bool, Failure> {
        let mut has_more = self.batch.read(&mut self.reader);

        // If the input ends without a newline, the reader does not know yet that the last line is
        // complete. Read once more, so that this line joins the current batch instead of forming a
        // batch of its own.
        let ends_with_value = self.batch.rows.last().and_then(value).is_some();
        if has_more.is_ok() && self.reader.is_inside_line() && ends_with_value {
            has_more = self.batch.read(&mut self.reader);
        }
        has_more.map_err(|error| unreadable(self.name, &error))
    }

    /// Prints the whole batch, and empties it.
    fn answer_all(&mut self, printer: &mut Printer<'_>, handle: Handle<'_>) -> Result<(), Failure> {
        let batch = &mut self.batch;
        if batch.rows.first().is_none_or(|row| row.offset > 0) {
            printer.rules.check_doubts(false)?;
        }

        // The fast path has already put its answers into `batch.text`. Print that text piece by
        // piece, and insert the answers for the remaining rows at their offsets.
        let mut written = 0;
        for rows in batch.rows.chunk_by(|one, next| one.offset == next.offset) {
            printer.print(&batch.text[written..rows[0].offset])?;
            written = rows[0].offset;

            for part in rows.chunks(even_size(rows.len())) {
                printer.answer(part, handle)?;
            }
        }
        printer.print(&batch.text[written..])?;

        batch.text.clear();
        batch.rows.clear();
        Ok(())
    }
}

/// Prints answers and errors in the order of the rows, and counts the rows without an answer.
struct Printer<'a> {
    rules: &'a Rows<'a>,
    source: &'a InputFlags,
    output: Output<'a>,
    /// The input's name, unless it is standard input.
    file: Option<&'a str>,
    /// What the row numbers count, such as `line`. `None` for arguments.
    unit: Option<&'static str>,
    skipped: Skipped,
    errors: RowErrors,
    /// The number of empty rows that are printed only if another row follows.
    held_back: usize,
    /// The header of the output table. It may come from an earlier file.
    first_header: Option<Vec<u8>>,
    /// Whether a header was already seen in this file.
    has_header: bool,
    out: stdout::Lines,
}

impl<'a> Printer<'a> {
    fn new(
        rules: &'a Rows<'a>,
        source: &'a InputFlags,
        file: Option<&'a str>,
        unit: Option<&'static str>,
    ) -> Self {
        Self {
            rules,
            source,
            output: rules.output,
            file,
            unit,
            skipped: Skipped::default(),
            errors: RowErrors::default(),
            held_back: 0,
            first_header: None,
            has_header: false,
            out: stdout::Lines::new(),
        }
    }

    fn answer(&mut self, rows: &[Row], handle: Handle<'_>) -> Result<(), Failure> {
        let values: Vec<_> = rows.iter().filter_map(value).collect();
        if let Some(check) = self.rules.check {
            check(&values)?;
        }

        let mut answers = if values.is_empty() { Vec::new() } else { handle(&values) }.into_iter();
        self.rules.check_doubts(false)?;

        let mut text = Vec::new();

        for row in rows {
            let answer = match (&row.content, self.rules.empty) {
                (Ok(Ok(_)), _) => answers.next(),
                (Ok(Err(invalid)), Some(empty)) if invalid.fault == Fault::Empty => Some(empty()),
                (Ok(Err(invalid)), _) => Some(Err(refusal(invalid, self.source.selects()))),
                (Err(Skip::Empty), _) if self.rules.trims_end && self.output == Output::Lines => {
                    self.print(&mem::take(&mut text))?;
                    self.held_back += 1;
                    continue;
                }
                (Err(skip), empty) => {
                    self.skipped.add(*skip, 1);
                    if *skip == Skip::Empty { empty.map(|empty| empty()) } else { None }
                }
            };

            if let Some(Err(why)) = &answer {
                // Print the earlier answers first, so that a terminal shows the error in its place.
                let is_shown = self.errors.would_show(why, fault(row));
                let printed = if is_shown { self.write(&mem::take(&mut text)) } else { Ok(()) };
                self.report(row, why);
                printed.map_err(|error| self.failure(error))?;
            }
            self.append(row, answer.and_then(Result::ok).as_deref(), &mut text)?;
        }
        self.print(&text)
    }

    /// Reports why a row has no answer.
    fn report(&mut self, row: &Row, why: &Refusal) {
        let place = || {
            let file = self.file.map(|name| format!(" of {name}")).unwrap_or_default();
            Some(format!("{} {}{file}", self.unit?, row.number))
        };
        self.errors.report(why, fault(row), place);
    }

    /// Returns whether to print this header. Several files form one table, which needs its header
    /// only once.
    fn accept_header(&mut self, header: &Row) -> Result<bool, Failure> {
        // If a file repeats its header, keep the copy, so that input and output lines still
        // correspond.
        if self.has_header {
            return Ok(true);
        }
        self.has_header = true;

        if self.first_header.is_none() {
            self.first_header.clone_from(&header.start);
            return Ok(true);
        }
        let names = |start: &Option<Vec<u8>>| {
            String::from_utf8_lossy(start.as_deref().unwrap_or_default())
                .replace(['"', ' '], "")
                .to_lowercase()
        };
        if names(&self.first_header) == names(&header.start) {
            return Ok(false);
        }

        let file = escaped(self.file.unwrap_or("standard input"));
        Err(Failure::data(format!("the header of {file} differs from that of the first file"))
            .tip("the files cannot form one table; run the command for each file"))
    }

    /// Appends the output for one row, in the selected format. `answer` is `None` if the row was
    /// skipped or has an error.
    fn append(
        &mut self,
        row: &Row,
        answer: Option<&str>,
        text: &mut Vec<u8>,
    ) -> Result<(), Failure> {
        let is_row = matches!(row.content, Ok(_) | Err(Skip::Empty));
        match (self.output, answer) {
            (Output::Column(name), _) if is_row || row.start.is_some() => {
                let is_header = row.content == Err(Skip::Header);
                if is_header && !self.accept_header(row)? {
                    return Ok(());
                }

                let cell = if is_header { name } else { answer.unwrap_or_default().trim_end() };
                if is_header && has_column(row, name) {
                    let name = escaped(name);
                    note(&format!(
                        "the table already has a column '{name}'; adding a second one with that name"
                    ));
                }

                row.append_with_cell(cell, text);
            }
            (_, Some(answer)) => {
                text.extend_from_slice(answer.as_bytes());
                if self.output == Output::Json
                    && let Some(key) = self.unit
                {
                    Batch::add_number(key, row.number, text);
                }
            }
            (Output::Lines, None) if is_row => text.push(b'\n'),
            _ => {}
        }
        Ok(())
    }

    fn print(&mut self, text: &[u8]) -> Result<(), Failure> {
        self.write(text).map_err(|error| self.failure(error))
    }

    /// Converts a write error. If the reader has closed the pipe, the rows so far decide the exit
    /// code.
    fn failure(&self, error: io::Error) -> Failure {
        match error.into() {
            Failure::BrokenPipe => self.result().err().unwrap_or(Failure::BrokenPipe),
            failure => failure,
        }
    }

    /// Writes answers to standard output. Only reports contain colours, so other output bypasses
    /// the slow filter that removes them.
    fn write(&mut self, text: &[u8]) -> io::Result<()> {
        if self.held_back > 0 && !text.is_empty() {
            self.skipped.add(Skip::Empty, self.held_back as u64);
            (0..mem::take(&mut self.held_back)).try_for_each(|_| self.out.write_all(b"\n"))?;
        }

        match self.output == Output::Report && text.contains(&b'\x1b') {
            true => stdout::Lines::new().styled().write_all(text),
            false => self.out.write_all(text),
        }
    }

    /// Returns a note with the row counts, if anything but a table's header and borders was
    /// skipped.
    fn row_counts(&self, records: u64) -> Option<String> {
        let has = |skip| self.skipped.of(skip) > 0;
        let is_notable = [Skip::Empty, Skip::Title, Skip::WithoutKey].into_iter().any(has)
            || (has(Skip::Decoration) && !has(Skip::Header));

        let errors = self.errors.count();
        let [read, invalid] = [records.saturating_sub(errors), errors].map(grouped);
        is_notable.then(|| format!("rows: {read} read, {invalid} invalid, {}", self.skipped))
    }

    /// Summarises the errors that were not shown, and fails if there was any error.
    fn result(&self) -> Result<(), Failure> {
        self.errors.summarise(self.rules.advice);
        if self.errors.count() == 0 { Ok(()) } else { Err(Failure::Reported) }
    }
}

/// Returns a size that divides the rows into about equally large batches, so that no id is left alone
/// in the last batch. For example, 513 rows are split into 257 and 256.
fn even_size(rows: usize) -> usize {
    rows.div_ceil(rows.div_ceil(BATCH).max(1))
}

/// Replaces the error of each argument that was probably meant as a path.
fn with_path_errors(arguments: &[&Value], mut answers: Vec<Answer>) -> Vec<Answer> {
    for (argument, answer) in arguments.iter().zip(&mut answers) {
        if let Err(why) = answer
            && let Some(error) = path_error(&argument.text)
        {
            *why = error;
        }
    }
    answers
}

/// Returns the error for an argument that is not a valid id, if it was probably meant as a path.
fn path_error(argument: &str) -> Option<Refusal> {
    let shown = excerpt(argument);
    if Path::new(argument).is_dir() {
        return Some(format!("'{shown}' is a folder; pass a file or an id").into());
    }

    let is_missing_file = looks_like_file(argument) && !Path::new(argument).exists();
    is_missing_file
        .then(|| format!("'{shown}' is neither an existing file nor a recognised id").into())
}

fn has_column(header: &Row, name: &str) -> bool {
    let names = String::from_utf8_lossy(header.start.as_deref().unwrap_or_default());
    names.split([',', ';', '\t', '|']).any(|cell| cell.trim_matches([' ', '"']) == name)
}

/// Returns the row's value, or `None` if the row was skipped or is invalid.
fn value(row: &Row) -> Option<&Value> {
    row.content.as_ref().ok()?.as_ref().ok()
}

/// Returns the reader's fault, if the row is invalid.
fn fault(row: &Row) -> Option<&Fault> {
    Some(&row.content.as_ref().ok()?.as_ref().err()?.fault)
}
