//! `idgen name`: name-based UUIDs.

use std::io::{self, BufRead, Read, Write};

use clap::Args;
use idgen::Scheme;
use idgen::input::{Fault, MAX_LINE_BYTES, Options, Value, bare, escaped, excerpt};
use idgen::uuid::{Namespace, UnknownNamespace, UuidV3, UuidV5, UuidV8};
use serde::Serialize;

use crate::arguments::{form, form_names};
use crate::choice::entry;
use crate::exit::{Failure, note};
use crate::input;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen name uuid-v5 --namespace dns www.example.com
  idgen name uuid-v8 --namespace 2ed6657d-e927-568b-95e1-2665a8aea6a2 orders invoices
  printf 'a\\nb\\n' | idgen name uuid-v5 --namespace url --json

A name in a namespace has the same UUID everywhere. RFC 9562 defines the hashes: MD5 for version \
3, SHA-1 for 5, SHA-256 for 8. If an attacker could gain from a collision, use version 8.

Names are hashed as UTF-8, whatever the encoding of the input is. Line ends, byte-order marks and \
empty lines are not part of any name. Spaces and quotes are hashed.

Exit codes:
  0  success
  1  data: a name cannot be read
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme of the UUIDs
    #[arg(value_parser = ["uuid-v3", "uuid-v5", "uuid-v8"])]
    pub(crate) scheme: String,
    /// Names to hash; without any, reads them from standard input, one per line
    #[arg(conflicts_with_all = ["column", "key", "encoding"])]
    pub(crate) names: Vec<String>,
    /// Namespace of the names: dns, url, oid, x500, or a UUID
    #[arg(long, value_name = "NAMESPACE", value_parser = namespace)]
    pub(crate) namespace: Namespace,
    /// Text form of the UUIDs; native is the scheme's own form
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    #[command(flatten)]
    pub(crate) source: input::Source,
    /// Hash the exact bytes of each line. Carriage returns and byte-order marks are kept, and empty
    /// lines are hashed too
    #[arg(long, conflicts_with_all = ["column", "key", "encoding"])]
    pub(crate) raw: bool,
    /// Print one JSON object per line: scheme, namespace, name and id
    #[arg(long)]
    pub(crate) json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let scheme = entry(&arguments.scheme)?.scheme;
    let hash = hash_function(&arguments.scheme)?;
    let form = form(&arguments.form).unwrap_or(scheme.text);
    let answer = |name: &[u8]| {
        let id = scheme.format_as(hash(arguments.namespace, name), form);
        if arguments.json {
            record(&scheme, arguments.namespace, name, &id)
        } else {
            format!("{id}\n")
        }
    };
    if arguments.raw && arguments.names.is_empty() {
        return each_raw_line(&answer);
    }
    if arguments.source.is_by_number() {
        note("the first row of CSV is hashed too; if it is a header, give the column's name");
    }
    // Warn only about the first suspicious name.
    let mut is_quiet = arguments.raw;
    let mut answer = |name: &str| {
        if !is_quiet && let Some(warning) = warning(name, arguments.source.selects()) {
            note(&format!("'{}' is hashed {warning}", excerpt(name)));
            is_quiet = true;
        }
        answer(name.as_bytes())
    };
    if arguments.names.is_empty() {
        let mut all = |names: &[Value]| names.iter().map(|name| Ok(answer(&name.text))).collect();
        return input::each_piped(arguments.source.applied_to(Options::names()), &mut all);
    }
    let text: String = arguments.names.iter().map(|name| answer(name)).collect();
    Ok(io::stdout().write_all(text.as_bytes())?)
}

fn namespace(text: &str) -> Result<Namespace, UnknownNamespace> {
    bare(text).text.parse()
}

/// Returns a warning if the name seems to include something by accident, such as spaces or a whole
/// CSV row. The user could not tell from the resulting UUID that the wrong text was hashed.
fn warning(name: &str, is_selected: bool) -> Option<&'static str> {
    let has_columns = name.contains(['\t', ',', ';']) && !name.contains(['=', '/']);
    if name.trim() != name {
        Some("with the blanks around it")
    } else if !is_selected && (has_columns || name.starts_with(['"', '{', '['])) {
        Some("as a whole; to read CSV or JSON, give --column or --key")
    } else if is_selected && matches!(&*name.to_lowercase(), "total" | "grand total" | "sum") {
        Some("as a name, although its row may hold the totals of the table")
    } else if escaped(name) != name {
        Some("with its invisible characters")
    } else if name.contains(|part: char| part.is_whitespace() && part != ' ') {
        Some("with a special space in it, such as a no-break space")
    } else if name.contains(|part| ('\u{300}'..='\u{36f}').contains(&part)) {
        Some("with its combining accents; composed letters (NFC) give another UUID")
    } else {
        None
    }
}

/// Prints the answer for the bytes of each line of standard input.
fn each_raw_line(answer: &dyn Fn(&[u8]) -> String) -> Result<(), Failure> {
    let (mut input, mut out) = (io::stdin().lock(), io::stdout().lock());
    for number in 1_u64.. {
        let mut line = Vec::new();
        let read = input.by_ref().take(MAX_LINE_BYTES as u64 + 1).read_until(b'\n', &mut line);
        if read.map_err(|error| input::unreadable("standard input", &error.into()))? == 0 {
            break;
        }
        let name = line.strip_suffix(b"\n").unwrap_or(&line);
        if name.len() > MAX_LINE_BYTES {
            return Err(Failure::Data(format!("line {number}: {}", Fault::LongLine)));
        }
        out.write_all(answer(name).as_bytes())?;
    }
    Ok(())
}

/// Computes the UUID of a name.
type Hash = fn(Namespace, &[u8]) -> u128;

fn hash_function(scheme: &str) -> Result<Hash, Failure> {
    match scheme {
        "uuid-v3" => Ok(|namespace, name| UuidV3::of_name(namespace, name).word()),
        "uuid-v5" => Ok(|namespace, name| UuidV5::of_name(namespace, name).word()),
        "uuid-v8" => Ok(|namespace, name| UuidV8::of_name(namespace, name).word()),
        _ => Err(Failure::Usage(format!("{scheme} ids are not made from names"))),
    }
}

/// A name and its UUID as a JSON object.
#[derive(Serialize)]
struct Record<'a> {
    scheme: &'a str,
    namespace: String,
    /// The name. Bytes that are not valid UTF-8 are replaced with U+FFFD.
    name: String,
    id: &'a str,
}

fn record(scheme: &Scheme, namespace: Namespace, name: &[u8], id: &str) -> String {
    input::json_line(&Record {
        scheme: scheme.name.as_str(),
        namespace: namespace.to_string(),
        name: String::from_utf8_lossy(name).into_owned(),
        id,
    })
}
