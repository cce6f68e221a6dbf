//! The flags and errors of subcommands that read ids, and helpers for configuration files and JSON
//! output.

pub(crate) mod errors;
pub(crate) mod plausible;
pub(crate) mod rounding;
pub(crate) mod rows;
pub(crate) mod spelling;
pub(crate) mod times;

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use idgen::config::{MAX_CONFIG_BYTES, Validated, validate_config};
pub(crate) use idgen::input::Value as Id;
use idgen::input::{
    Doubt, Encoding, Error, Fault, Invalid, Options, Reader, escaped, excerpt, read_text,
};
use idgen_loops::time::Refusal;
use serde::Serialize;

use crate::exit::Failure;
use crate::input::plausible::inspect_hint;

const LATIN_1_TIP: &str = "if the input is Latin-1, pass --encoding latin-1";
pub(crate) const HEADER_OR_NAME_TIP: &str =
    "pass the header to --column, or pass --column 1 --no-header if there is none";
const UTF_16_TIP: &str = "if the input is UTF-16, pass --encoding utf-16le or --encoding utf-16be";

/// Flags that say where to find the values in the input.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct InputFlags {
    /// Read this file instead of standard input. Repeat the flag for several files
    #[arg(long, value_name = "FILE")]
    input: Vec<PathBuf>,
    /// Read this column of a table. Accepts CSV, TSV, SQL client output and SQL dumps. Pass a name,
    /// a 1-based index or, for dumps, TABLE.NAME
    #[arg(long, value_name = "NAME")]
    column: Option<String>,
    /// Read this key from JSON objects or log lines, such as order_id or order.id
    #[arg(long, value_name = "NAME", conflicts_with = "column")]
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    key: Option<String>,
    /// Encoding of input without a byte-order mark [default: UTF-8]
    #[arg(long, value_name = "NAME", ignore_case = true)]
    encoding: Option<EncodingName>,
    /// Declare that the table has a header, if --column is a number
    #[arg(long, requires = "column")]
    header: bool,
    /// Declare that the table has no header, if --column is a number
    #[arg(long, requires = "column", conflicts_with = "header")]
    no_header: bool,
    /// Declare that the table is valid CSV, even where the lines of a quoted cell look like rows
    #[arg(long)]
    valid_csv: bool,
    /// Whether another flag has declared the byte order of the ids.
    #[arg(skip)]
    has_byte_order: bool,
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

impl InputFlags {
    /// Returns the files that were passed with `--input`.
    pub(crate) fn files(&self) -> &[PathBuf] {
        &self.input
    }

    pub(crate) fn has_files(&self) -> bool {
        !self.input.is_empty()
    }

    /// Opens each file in turn, or standard input if there are none. Each file is returned with its
    /// name.
    pub(crate) fn open(
        &self,
    ) -> impl Iterator<Item = Result<(Option<String>, Box<dyn Read>), Failure>> {
        // `None` stands for standard input.
        let paths = self.input.iter().map(|path| Some(path).filter(|path| path.as_os_str() != "-"));
        paths.chain(self.input.is_empty().then_some(None)).map(|path| {
            let Some(path) = path else { return Ok((None, Box::new(io::stdin().lock()) as _)) };
            let name = path.to_string_lossy().into_owned();
            let file = File::open(path).map_err(|error| unreadable(&name, &error.into()))?;
            Ok((Some(name), Box::new(file) as _))
        })
    }

    /// Adds the flags to the options of a reader.
    pub(crate) fn applied_to(&self, options: Options) -> Options {
        let options = match (&self.column, &self.key) {
            (Some(column), _) => options.column(column),
            (None, Some(key)) => options.key(key),
            (None, None) => options,
        };
        let options = match self.header || self.no_header {
            true => options.header(self.header),
            false => options,
        };
        let options = if self.valid_csv { options.valid_csv() } else { options };
        let options = if self.has_byte_order { options.exact() } else { options };

        match self.encoding {
            Some(EncodingName::Utf8) => options.encoding(Encoding::Utf8),
            Some(EncodingName::Utf16Le) => options.encoding(Encoding::Utf16Le),
            Some(EncodingName::Utf16Be) => options.encoding(Encoding::Utf16Be),
            Some(EncodingName::Latin1) => options.encoding(Encoding::Latin1),
            None => options,
        }
    }

    /// Returns the same flags, but selecting another column or key.
    pub(crate) fn with(&self, name: &str) -> Self {
        let name = Some(name.to_owned());
        match self.key {
            Some(_) => Self { key: name, ..self.clone() },
            None => Self { column: name, ..self.clone() },
        }
    }

    /// Returns the same flags, which also read MongoDB's legacy UUIDs if their order is declared.
    pub(crate) fn with_byte_order(&self, is_declared: bool) -> Self {
        Self { has_byte_order: is_declared, ..self.clone() }
    }

    /// Returns the table of the selected column, if it is written like `orders.id`.
    pub(crate) fn table(&self) -> Option<&str> {
        Some(self.column.as_ref()?.rsplit_once('.')?.0)
    }

    /// Returns the selected column or key.
    pub(crate) fn selection(&self) -> Option<&str> {
        self.column.as_deref().or(self.key.as_deref())
    }

    /// Returns `--column` or `--key`, whichever was passed.
    pub(crate) fn selection_flag(&self) -> Option<&'static str> {
        match (&self.column, &self.key) {
            (Some(_), _) => Some("--column"),
            (None, Some(_)) => Some("--key"),
            (None, None) => None,
        }
    }

    /// Returns whether a column or a key is selected.
    pub(crate) fn selects(&self) -> bool {
        self.selection().is_some()
    }
}

/// Extracts the ids from an argument, which may be a single id, a list, or pasted JSON.
pub(crate) fn ids_in(
    argument: &str,
    source: &InputFlags,
) -> Result<Vec<Result<Id, Invalid>>, Failure> {
    if argument.contains(['.', '/']) && Path::new(argument).is_file() {
        let file = escaped(argument);
        return Err(Failure::data(format!("'{file}' is a file, but other arguments are not"))
            .tip("pass either ids or files, and check that each file exists"));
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
        Err(_) if is_word => Err(Failure::usage(format!(
            "{} reads from a file or standard input, but there is no file '{}'",
            source.selection_flag().unwrap_or_default(),
            excerpt(argument)
        ))),
        Err(error)
            if source.selects()
                || matches!(error, Error::Key { .. } | Error::SeveralKeys { .. }) =>
        {
            Err(unreadable("the argument", &error))
        }
        _ => Ok(vec![single]),
    }
}

/// Returns the error message and advice for an invalid record.
pub(crate) fn refusal(invalid: &Invalid, is_selected: bool) -> Refusal {
    Refusal { message: invalid.to_string(), advice: advice(&invalid.fault, is_selected) }
}

/// Returns a hint about the flag that avoids this fault, or nothing. `is_selected` says whether
/// `--column` or `--key` was passed.
pub(crate) fn advice(fault: &Fault, is_selected: bool) -> &'static str {
    match fault {
        Fault::Encoding => LATIN_1_TIP,
        Fault::ZeroBytes => UTF_16_TIP,
        Fault::JoinedRows(_) => "if the quotes are right, pass --valid-csv",
        Fault::Doubtful(Doubt::WholeRow) => {
            "select the names with --column or --key, or pass --exact to hash whole lines"
        }
        Fault::Doubtful(Doubt::Header) => {
            "pass the tables as separate files, or pass --exact to hash it as a name"
        }
        Fault::Doubtful(_) => "export the names as JSON, or pass --exact to hash them as written",
        Fault::Several if is_selected => {
            "keep only one value of the selected key, or select another key"
        }
        Fault::Several => "select one with --column or --key",
        Fault::LongId if is_selected => "",
        Fault::LongId => "if this is a log line, select a value with --key",
        Fault::LikeSkipped(_) => "if this is a header, pass the column's name with --column",
        Fault::OtherHeader => "pass the tables as separate files",
        Fault::OtherPath(_) => {
            "pass that path to --key, or put a dot before the key to skip lines where it is nested"
        }
        Fault::ByteOrder => {
            "pass the order of the driver that wrote it to `idgen convert --from-bytes`: java, or \
             microsoft for C#; for Python's driver, pass --exact to `idgen convert`"
        }
        Fault::NoKey(_) => "check the name that you passed to --key",
        _ => "",
    }
}

/// Builds the error for unreadable input, with a hint about the flag that may help.
pub(crate) fn unreadable(name: &str, error: &Error) -> Failure {
    let is_missing = matches!(error, Error::Io(error) if error.kind() == io::ErrorKind::NotFound);
    let failure = match is_missing {
        true => Failure::data(format!("cannot read {}: the file does not exist", escaped(name))),
        false => Failure::data(format!("cannot read {}: {error}", escaped(name))),
    };
    if is_missing && let Some(hint) = inspect_hint(name) {
        return failure.tip(hint);
    }

    match tip(error) {
        Some(tip) => failure.tip(tip),
        None => failure,
    }
}

/// Returns the advice for input that cannot be read.
fn tip(error: &Error) -> Option<&'static str> {
    let has = |found: &[String], character: char| found.iter().any(|name| name.contains(character));

    Some(match error {
        Error::LateHeader(error) => return tip(error),
        Error::Binary => UTF_16_TIP,
        Error::Column { found, .. } | Error::Key { found, .. } if has(found, '\0') => UTF_16_TIP,
        Error::Column { wanted: Some(_), found, .. } | Error::Key { found, .. }
            if has(found, char::REPLACEMENT_CHARACTER) =>
        {
            LATIN_1_TIP
        }
        Error::Column { wanted: Some(_), has_header: true, .. } => {
            "pass one of the listed names instead, or a column's number"
        }
        Error::Column { has_header: true, .. } => "select a column with --column NAME or NUMBER",
        Error::Column { .. } => "select a column with --column NUMBER, or a value with --key",
        Error::Header { .. } => "pass --header or --no-header, or the column's name with --column",
        Error::HeaderOrName(_) => HEADER_OR_NAME_TIP,
        Error::KeyOrColumn(_) => "to read the column, pass --column instead of --key",
        Error::Fraction => {
            "if they are a column, pass --valid-csv; otherwise replace the comma before them with a \
             dot, and remove the text after them"
        }
        Error::Key { found, .. } if found.is_empty() => {
            "check the name that you passed to --key; a log must have it as key=value or key: value"
        }
        Error::Key { .. } | Error::SeveralKeys { .. } => {
            "select a key with --key, spelled as in this list"
        }
        Error::Dump { problem } if problem.contains(char::REPLACEMENT_CHARACTER) => LATIN_1_TIP,
        Error::Dump { .. } => "select a column with --column NAME, TABLE.NAME or NUMBER",
        Error::NoTable => "omit --add-column",
        _ => return None,
    })
}

/// Reads the text of a configuration file.
pub(crate) fn configuration_text(file: &Path) -> Result<String, Failure> {
    let opened = File::open(file).map_err(Error::from);
    let text = opened.and_then(|opened| read_text(opened, MAX_CONFIG_BYTES));
    text.map_err(|error| match error {
        Error::Binary => Failure::data(format!("cannot read {}: {error}", file.display()))
            .tip("save it in the encoding UTF-8"),
        error => unreadable(&file.to_string_lossy(), &error),
    })
}

/// Reads and checks a configuration file.
pub(crate) fn configuration(file: &Path) -> Result<Validated, Failure> {
    parsed_configuration(file, &configuration_text(file)?)
}

/// Checks the text of a configuration file.
pub(crate) fn parsed_configuration(file: &Path, text: &str) -> Result<Validated, Failure> {
    validate_config(text).map_err(|error| {
        Failure::Data(format!("invalid configuration in {}:\n{error}", file.display()))
    })
}

/// Formats a record as one line of JSON.
pub(crate) fn json_line(record: &impl Serialize) -> String {
    // Cannot fail: records hold only strings, numbers, and lists of them.
    printable_json(serde_json::to_string(record).unwrap_or_default()) + "\n"
}

/// Escapes control characters above U+001F, zero-width characters and direction marks. JSON allows
/// them in strings, but terminals would execute or hide them.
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

/// Applies [`printable_json`] to the output of `serde_json`, which writes only whole characters.
pub(crate) struct PrintableJson<W>(pub(crate) W);

impl<W: Write> Write for PrintableJson<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let json = printable_json(String::from_utf8_lossy(bytes).into_owned());
        self.0.write_all(json.as_bytes()).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
