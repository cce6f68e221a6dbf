//! `idgen name`: name-based UUIDs.

use std::io::{BufRead, BufReader, Read, Write};
use std::path::Path;

use clap::Args;
use idgen::input::{Fault, MAX_LINE_BYTES, Options, Value, bare, excerpt};
use idgen::text::Form;
use idgen::uuid::{Namespace, UnknownNamespace};
use idgen_loops::name::{Hash, Namer};
use serde::Serialize;

use crate::exit::Failure;
use crate::input;
use crate::input::rows::{NewColumn, Rows};
use crate::output::stdout;
use crate::scheme::arguments::{SchemeNames, form, form_names};

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen name uuid-v5 --namespace dns www.example.com
  idgen name uuid-v8 --namespace 2ed6657d-e927-568b-95e1-2665a8aea6a2 orders invoices
  idgen name uuid-v3 hello
  printf 'a\\nb\\n' | idgen name uuid-v5 --namespace url --json

A name in a namespace has the same UUID everywhere. RFC 9562 defines the hashes: MD5 for version \
3, SHA-1 for 5, SHA-256 for 8. If an attacker could gain from a collision, use version 8.

Names are hashed as UTF-8, regardless of the input encoding. Line endings and byte-order marks are \
not part of any name. An empty line between names gives an empty line.

A name is refused if it may differ from the value that you mean: for example NULL, a header, a row of \
CSV, or a name with spaces around it. Pass --exact to hash such names as they are written.

Exit codes:
  0  success
  1  data: a name cannot be read, or is ambiguous
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme of the UUIDs
    #[arg(value_parser = SchemeNames(|| ["uuid-v3", "uuid-v5", "uuid-v8"].map(Into::into).into()))]
    pub(crate) scheme: String,
    /// Names to hash; if omitted, they are read from --input or standard input, one per line
    #[arg(conflicts_with_all = ["input", "column", "key", "encoding"])]
    pub(crate) names: Vec<String>,
    /// Namespace of the names: dns, url, oid, x500, or a UUID. Without it, uuid-v3 hashes only the
    /// name, as Java's UUID.nameUUIDFromBytes does
    #[arg(long, value_name = "NAMESPACE", value_parser = namespace)]
    pub(crate) namespace: Option<Namespace>,
    /// Text form of the UUIDs; native is the scheme's default
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    #[command(flatten)]
    pub(crate) source: input::InputFlags,
    #[command(flatten)]
    pub(crate) new_column: NewColumn,
    /// Declare that each name is as it is written, even if it looks like a null, a row or a file
    #[arg(long)]
    pub(crate) exact: bool,
    /// Hash the exact bytes of each line. Carriage returns and byte-order marks are kept, and empty
    /// lines are hashed too
    #[arg(long, conflicts_with_all = ["column", "key", "encoding", "add_column"])]
    pub(crate) raw: bool,
    /// Print one JSON object per line: scheme, namespace, name and id
    #[arg(long)]
    pub(crate) json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let output = arguments.new_column.output(arguments.json, !arguments.names.is_empty())?;
    let namer = Namer { hash: hash(arguments)?, form: form(&arguments.form).unwrap_or(Form::Uuid) };
    let answers = Answers { arguments, namer: &namer };
    if arguments.raw && arguments.names.is_empty() {
        return arguments.source.open().try_for_each(|input| each_raw_line(input?, &answers));
    }

    if arguments.names.is_empty() {
        check_files(arguments)?;
        let mut all = |names: &[&Value]| {
            names.iter().map(|name| Ok(answers.for_name(name.text.as_bytes()))).collect()
        };
        let quick = (!arguments.json).then_some(&namer as _);
        let rows =
            Rows { output, quick, trims_end: !arguments.source.selects(), ..Rows::default() };
        let options = if arguments.exact { Options::names().exact() } else { Options::names() };
        return rows.each_row(&arguments.source, options, &mut all);
    }

    if !arguments.raw {
        check_names(arguments)?;
    }
    let text: String =
        arguments.names.iter().map(|name| answers.for_name(name.as_bytes())).collect();
    stdout::print(text)
}

/// Makes the line of output for each name.
struct Answers<'a> {
    arguments: &'a Arguments,
    namer: &'a Namer,
}

impl Answers<'_> {
    fn for_name(&self, name: &[u8]) -> String {
        let mut id = Vec::new();
        self.namer.append(name, &mut id);
        let id = String::from_utf8_lossy(&id);
        if self.arguments.json { record(self.arguments, name, &id) } else { format!("{id}\n") }
    }
}

fn hash(arguments: &Arguments) -> Result<Hash, Failure> {
    match (&*arguments.scheme, arguments.namespace) {
        ("uuid-v3", None) => Ok(Hash::Java),
        (scheme, None) => {
            let tip = match arguments.names.iter().find(|name| is_namespace(name)) {
                Some(name) => format!("put the flag before this value, as in --namespace {name}"),
                None => "pass --namespace with dns, url, oid, x500 or a UUID".into(),
            };
            Err(Failure::usage(format!("{scheme} needs --namespace")).tip(tip))
        }
        ("uuid-v3", Some(namespace)) => Ok(Hash::V3(namespace)),
        ("uuid-v5", Some(namespace)) => Ok(Hash::V5(namespace)),
        (_, Some(namespace)) => Ok(Hash::V8(namespace)),
    }
}

/// Fails if the lines of a table would be hashed whole. Even a single column may have a header.
fn check_files(Arguments { source, exact, .. }: &Arguments) -> Result<(), Failure> {
    if *exact || source.selects() {
        return Ok(());
    }

    let Some(table) = source.files().iter().find(|file| is_named_like_table(file)) else {
        return Ok(());
    };
    Err(Failure::usage(format!(
        "'{}' is ambiguous, because its first line may be a header or a name",
        excerpt(&table.to_string_lossy())
    ))
    .tip(input::HEADER_OR_NAME_TIP))
}

/// Returns whether the file has the extension of CSV or TSV, also before another such as `.gz`.
fn is_named_like_table(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    name.split('.').skip(1).any(|extension| matches!(extension, "csv" | "tsv"))
}

/// Fails if a name on the command line is damaged, or was probably meant as a file or as the namespace.
fn check_names(Arguments { names, namespace, exact, .. }: &Arguments) -> Result<(), Failure> {
    if let Some(name) = names.iter().find(|name| name.contains(char::REPLACEMENT_CHARACTER)) {
        return Err(Failure::data(format!("'{}' has an undecodable character", excerpt(name)))
            .tip("check the encoding of the terminal or script that passed this name"));
    }
    if *exact {
        return Ok(());
    }

    if let Some(file) = names.iter().find(|name| name.contains('.') && Path::new(name).is_file()) {
        return Err(Failure::usage(format!(
            "'{}' is ambiguous, because a file has that name",
            excerpt(file)
        ))
        .tip("put --input before it to hash the file's lines, or pass --exact to hash the name"));
    }
    if let (None, [first, _, ..]) = (namespace, &**names)
        && is_namespace(first)
    {
        return Err(Failure::usage(format!(
            "'{first}' is ambiguous, because it is also a namespace"
        ))
        .tip("put --namespace before it, or pass --exact to hash it as a name"));
    }
    Ok(())
}

/// Returns whether a word is one of the predefined namespaces.
fn is_namespace(word: &str) -> bool {
    matches!(&*word.to_lowercase(), "dns" | "url" | "oid" | "x500")
}

fn namespace(text: &str) -> Result<Namespace, UnknownNamespace> {
    bare(text).text.parse()
}

/// Hashes the exact bytes of each line, and prints the results.
fn each_raw_line(
    (file, bytes): (Option<String>, Box<dyn Read>),
    answers: &Answers<'_>,
) -> Result<(), Failure> {
    let mut input = BufReader::new(bytes);
    let mut out = stdout::Lines::new();
    let file = file.as_deref().unwrap_or("standard input");

    for number in 1_u64.. {
        let mut line = Vec::new();
        let read = input.by_ref().take(MAX_LINE_BYTES as u64 + 1).read_until(b'\n', &mut line);
        if read.map_err(|error| input::unreadable(file, &error.into()))? == 0 {
            break;
        }

        let name = line.strip_suffix(b"\n").unwrap_or(&line);
        if name.len() > MAX_LINE_BYTES {
            return Err(Failure::Data(format!("line {number}: {}", Fault::LongLine)));
        }
        out.write_all(answers.for_name(name).as_bytes())?;
    }
    Ok(())
}

/// A name and its UUID as a JSON object.
#[derive(Serialize)]
struct Record<'a> {
    scheme: &'a str,
    namespace: Option<String>,
    /// The name. Bytes that are not valid UTF-8 are replaced with U+FFFD.
    name: String,
    id: &'a str,
}

fn record(arguments: &Arguments, name: &[u8], id: &str) -> String {
    input::json_line(&Record {
        scheme: &arguments.scheme,
        namespace: arguments.namespace.map(|namespace| namespace.to_string()),
        name: String::from_utf8_lossy(name).into_owned(),
        id,
    })
}
