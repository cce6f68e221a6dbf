//! Reads ids and names from the arguments or from standard input, and reads configuration files.

use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::path::Path;

use clap::{Args, ValueEnum};
use idgen::config::{MAX_CONFIG_BYTES, Validated, validate_config};
pub(crate) use idgen::input::Value as Id;
use idgen::input::{Encoding, Error, Fault, Invalid, Options, Reader, Value, escaped, read_text};
use idgen_loops::{Batch, Quick};
use serde::Serialize;

use crate::exit::{Failure, complain};

/// Maximum number of ids that are handled in one batch.
const BATCH: usize = 512;

/// The text to print for a value, or an error.
type Answer = Result<String, String>;

/// A function that returns one answer for each of several values.
type Handle<'a> = &'a mut dyn FnMut(&[Value]) -> Vec<Answer>;

/// Flags that say where to find the values in the input.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Source {
    /// Read this column of CSV, TSV, an SQL client's table or an SQL dump. Give its name, or its
    /// number counting from 1; in a dump, also TABLE.NAME
    #[arg(long, value_name = "NAME")]
    column: Option<String>,
    /// Read this key of JSON objects or of a log, such as order_id or order.id
    #[arg(long, value_name = "NAME", conflicts_with = "column")]
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    key: Option<String>,
    /// Encoding of input without a byte-order mark [default: UTF-8 or UTF-16, as detected]
    #[arg(long, value_name = "NAME", ignore_case = true)]
    encoding: Option<EncodingName>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum EncodingName {
    #[value(name = "utf-8", alias = "utf8")]
    Utf8,
    #[value(name = "utf-16le", alias = "utf-16")]
    Utf16Le,
    #[value(name = "utf-16be")]
    Utf16Be,
    #[value(name = "latin-1", aliases = ["latin1", "iso-8859-1", "windows-1252", "cp1252"])]
    Latin1,
}

impl Source {
    /// Adds the flags to the options of a reader.
    pub(crate) fn applied_to(&self, options: Options) -> Options {
        let options = match (&self.column, &self.key) {
            (Some(column), _) => options.column(column),
            (None, Some(key)) => options.key(key),
            (None, None) => options,
        };
        match self.encoding {
            Some(EncodingName::Utf8) => options.encoding(Encoding::Utf8),
            Some(EncodingName::Utf16Le) => options.encoding(Encoding::Utf16Le),
            Some(EncodingName::Utf16Be) => options.encoding(Encoding::Utf16Be),
            Some(EncodingName::Latin1) => options.encoding(Encoding::Latin1),
            None => options,
        }
    }

    /// The same flags, but with another column or key.
    pub(crate) fn with(&self, name: &str) -> Self {
        let name = Some(name.to_owned());
        match self.key {
            Some(_) => Self { key: name, ..self.clone() },
            None => Self { column: name, ..self.clone() },
        }
    }

    /// The selected column's table, if the selection is like `orders.id`.
    pub(crate) fn table(&self) -> Option<&str> {
        Some(self.column.as_ref()?.rsplit_once('.')?.0)
    }

    /// Whether a column is selected by its number.
    pub(crate) fn is_by_number(&self) -> bool {
        self.column.as_ref().is_some_and(|column| column.parse::<usize>().is_ok())
    }

    /// Whether a column or a key is selected.
    pub(crate) fn selects(&self) -> bool {
        self.column.is_some() || self.key.is_some()
    }
}

/// Prints the answer for each id in the arguments. Without arguments, reads the ids from standard
/// input. If an id fails, prints its error, puts `filler` in place of its answer, and continues.
///
/// `handle` gets the ids in batches, as they arrive, and must return one answer for each id. It does
/// not get those that `quick` has answered.
pub(crate) fn each_batch(
    given: &[String],
    source: &Source,
    quick: Option<&dyn Quick>,
    filler: &str,
    mut handle: impl FnMut(&[Id]) -> Vec<Answer>,
) -> Result<(), Failure> {
    if given.is_empty() {
        return each_piped(
            source.applied_to(Options::ids().searching()),
            quick,
            filler,
            &mut handle,
        );
    }
    let mut ids = Vec::new();
    for argument in given {
        ids.extend(ids_in(argument, source)?.into_iter().map(|id| (0, id)));
    }
    if answer(None, &ids, filler, &mut handle)? { Ok(()) } else { Err(Failure::Reported) }
}

/// The ids in an argument, which may be pasted JSON or a list.
pub(crate) fn ids_in(argument: &str, source: &Source) -> Result<Vec<Result<Id, Invalid>>, Failure> {
    if argument.contains(['.', '/']) && Path::new(argument).is_file() {
        let file = escaped(argument);
        return Err(Failure::Data(format!("'{file}' is a file; to read its ids, write < {file}")));
    }
    let single = Id::id(argument);
    let is_word = single.as_ref().is_ok_and(|id| !id.text.contains([' ', ',', ';', ':', '=']));
    if is_word && !source.selects() {
        return Ok(vec![single]);
    }
    let options = source.applied_to(Options::ids().searching()).encoding(Encoding::Utf8);
    let ids = Reader::new(argument.as_bytes(), &options)
        .and_then(|reader| reader.map(|record| Ok(record?.value)).collect::<Result<Vec<_>, _>>());
    match ids {
        Ok(ids) if !ids.is_empty() => Ok(ids),
        Err(_) if is_word => Err(Failure::Usage(
            "--column and --key select from standard input; pass a file as < FILE".into(),
        )),
        Err(error) if source.selects() || matches!(error, Error::Key { .. }) => {
            Err(unreadable("the argument", &error))
        }
        _ => Ok(vec![single]),
    }
}

/// Prints the answer for each value of standard input.
pub(crate) fn each_piped(
    mut options: Options,
    quick: Option<&dyn Quick>,
    filler: &str,
    handle: Handle<'_>,
) -> Result<(), Failure> {
    if io::stdin().is_terminal() {
        options = options.line_by_line();
    }
    let failed = |error| unreadable("standard input", &error);
    let mut reader = Reader::new(io::stdin().lock(), &options).map_err(failed)?;
    let (mut batch, mut has_more, mut is_good) = (Batch::new(quick), true, true);
    while has_more {
        has_more = batch.read(&mut reader).map_err(failed)?;
        // If the input ends without a newline, the reader does not know yet that the last line is
        // complete. Read once more, so that this line joins the current batch instead of forming a
        // batch of its own.
        if reader.is_inside_line() && batch.records.last().is_some_and(|it| it.1.value.is_ok()) {
            has_more = batch.read(&mut reader).map_err(failed)?;
        }
        let (mut records, mut written) = (batch.records.drain(..).peekable(), 0);
        while let Some(&(offset, _)) = records.peek() {
            io::stdout().write_all(&batch.text[written..offset])?;
            written = offset;
            let next = std::iter::from_fn(|| records.next_if(|(at, _)| *at == offset));
            let values: Vec<_> = next.map(|(_, found)| (found.number, found.value)).collect();
            // Make the batches about equally large, so that no id is left alone in the last batch.
            // For example, 513 ids are split into 257 and 256.
            for part in values.chunks(values.len().div_ceil(values.len().div_ceil(BATCH))) {
                is_good &= answer(Some(reader.unit()), part, filler, handle)?;
            }
        }
        io::stdout().write_all(&batch.text[written..])?;
        batch.text.clear();
    }
    if is_good { Ok(()) } else { Err(Failure::Reported) }
}

/// Prints answers and errors in the order of the records. Returns whether there was no error.
fn answer(
    unit: Option<&str>,
    records: &[(u64, Result<Value, Invalid>)],
    filler: &str,
    handle: Handle<'_>,
) -> Result<bool, Failure> {
    let values: Vec<_> = records.iter().filter_map(|(_, value)| value.clone().ok()).collect();
    let mut answers = if values.is_empty() { Vec::new() } else { handle(&values) }.into_iter();
    let (mut text, mut is_good) = (String::new(), true);
    for (number, value) in records {
        let answer = match value {
            Ok(_) => answers.next(),
            Err(invalid) => Some(Err(format!("{invalid}{}", advice(&invalid.fault)))),
        };
        match answer {
            Some(Ok(answer)) => text += &answer,
            Some(Err(message)) => {
                print(&std::mem::take(&mut text))?;
                let place = unit.map(|unit| format!("{unit} {number}: ")).unwrap_or_default();
                complain(&format!("{place}{message}"));
                text += filler;
                is_good = false;
            }
            None => {}
        }
    }
    print(&text)?;
    Ok(is_good)
}

/// Prints answers. Only an answer for a person has styles, and it begins with one. Other answers
/// bypass the slow filter that removes styles.
fn print(text: &str) -> io::Result<()> {
    match text.starts_with('\x1b') {
        true => anstream::stdout().write_all(text.as_bytes()),
        false => io::stdout().write_all(text.as_bytes()),
    }
}

/// Returns a hint about the flag that avoids this fault, to be appended to the error message.
pub(crate) fn advice(fault: &Fault) -> &'static str {
    match fault {
        Fault::Encoding => "; for Latin-1, use --encoding latin-1",
        Fault::Several => "; select it with --column or --key",
        Fault::NoKey(_) => "; --key selects another one",
        _ => "",
    }
}

/// Builds the error for unreadable input, with a hint about the flag that may help.
pub(crate) fn unreadable(name: &str, error: &Error) -> Failure {
    let advice = match error {
        Error::Column { has_header: true, .. } => "; select one with --column NAME or NUMBER",
        Error::Column { .. } => "; select a column with --column NUMBER, or a value with --key",
        Error::Key { .. } => "; select one with --key NAME",
        Error::Dump { .. } => "; select one with --column NAME, TABLE.NAME or NUMBER",
        _ => "",
    };
    Failure::Data(format!("cannot read {}: {error}{advice}", escaped(name)))
}

/// The text of a configuration file.
pub(crate) fn configuration_text(file: &Path) -> Result<String, Failure> {
    let opened = File::open(file).map_err(Error::from);
    let text = opened.and_then(|opened| read_text(opened, MAX_CONFIG_BYTES));
    text.map_err(|error| unreadable(&file.to_string_lossy(), &error))
}

/// Reads and checks a configuration file.
pub(crate) fn configuration(file: &Path) -> Result<Validated, Failure> {
    validate_config(&configuration_text(file)?)
        .map_err(|error| Failure::Data(format!("in {}:\n{error}", file.display())))
}

/// A record as one line of JSON.
pub(crate) fn json_line(record: &impl Serialize) -> String {
    // Cannot fail: records hold only strings, numbers, and lists of them.
    printable_json(serde_json::to_string(record).unwrap_or_default()) + "\n"
}

/// Escapes the control characters above U+001F. JSON allows them in strings, but terminals would
/// execute them.
pub(crate) fn printable_json(json: String) -> String {
    if json.bytes().all(|byte| byte < 0x7F) {
        return json;
    }
    let printable = |character: char| match character.to_string() {
        text if character == '\n' || escaped(&text) == text => text,
        _ => format!("\\u{:04x}", u32::from(character)),
    };
    json.chars().map(printable).collect()
}
