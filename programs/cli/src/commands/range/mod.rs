//! `idgen range`: prints the first and the last id of a time range, for index scans.

mod clause;
mod layouts;

use std::ops::RangeInclusive;

use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};
use idgen::catalog::Entry;
use idgen::succession::Succession;
use idgen::text::Form;
use idgen::typed::Prefix;
use idgen::{Scheme, TimeRangeError, UnixTime};
use idgen_guess::{Codec, Format};
use serde::Serialize;

use self::clause::{Column, Dialect, binary_literal, text_literal};
use crate::exit::{Failure, note};
use crate::input;
use crate::input::times::{TimeFlags, of_flag};
use crate::output::stdout;
use crate::scheme::arguments::{Custom, SchemeNames, codec_names, form, form_names, names};
use crate::scheme::choice::{LIST_SCHEMES, with_succession};

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen range snowflake --from 2026-01-01 --to 2026-02-01
  idgen range discord --from 2026-01-01T12:00:00Z --to 2026-01-01T12:00:01Z --json
  idgen range snowflake --from 2026-01-01 --to 2026-01-02 --sql orders.id
  idgen range snowflake --at 2026-01-01T12:00:00Z
  idgen range uuid-v7 --from 2026-01-01 --to 2026-01-02 --prefix order
  idgen range objectid --at 2024-01-01
  idgen range --layout 41:10:12 --epoch 2023-01-01 --at 1709284530

The range holds the ids whose tick begins at --from or later, but before --to, so adjacent ranges \
neither overlap nor leave a gap. A range that reaches past the scheme's epoch or last tick ends \
there. With --at, the range is the one tick that contains the given time. With --at and --sql, a \
date alone is the whole day.

If --config is a successor file, the output covers both layouts. It can then be \
several ranges: two lines or one JSON object for each, or one SQL clause for all.

A time is a date, a date and time, Unix time, or words such as yesterday and '7 days ago'. A time of \
day needs an offset or a zone. A date alone is midnight in UTC, unless you give --zone.

Exit codes:
  0  success
  1  data: the scheme has no ids from that time
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme of the ids
    #[arg(value_parser = SchemeNames(range_names),
          required_unless_present_any = ["config", "layout", "epoch"],
          conflicts_with_all = ["config", "layout"])]
    pub(crate) scheme: Option<String>,
    /// Start of the range, such as 2026-01-01T00:00:00Z or 2026-01-01
    #[arg(long, value_name = "TIME", requires = "to", required_unless_present = "at")]
    pub(crate) from: Option<String>,
    /// End of the range (exclusive)
    #[arg(long, value_name = "TIME", requires = "from")]
    pub(crate) to: Option<String>,
    /// A single time instead of a range
    #[arg(long, value_name = "TIME",
          conflicts_with_all = ["from", "to"])]
    pub(crate) at: Option<String>,
    #[command(flatten)]
    time_flags: TimeFlags,
    /// Text form of the ids; native is the scheme's default
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    /// Print typed ids with this prefix, such as order_01h455vb4pex5vsknk084sn02q (TypeID)
    #[arg(long, value_name = "PREFIX", conflicts_with = "form")]
    pub(crate) prefix: Option<String>,
    #[command(flatten)]
    pub(crate) custom: Custom,
    /// Print a JSON object: the scheme, and the id and time of both ends
    #[arg(long, conflicts_with = "sql")]
    pub(crate) json: bool,
    /// Print an SQL WHERE clause for this column, such as id or "order items".id
    #[arg(long, value_name = "COLUMN", value_parser = Column::parse)]
    pub(crate) sql: Option<Column>,
    /// Type of the --sql column [default: integer for decimal ids, and uuid for UUIDs with --dialect
    /// postgres]
    #[arg(long, value_enum, requires = "sql")]
    pub(crate) column_type: Option<ColumnType>,
    /// Database that will run the clause. A text column needs it, so that the ids are compared
    /// byte by byte, regardless of the column's collation
    #[arg(long, value_enum, requires = "sql")]
    pub(crate) dialect: Option<Dialect>,
}

/// How a column stores ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ColumnType {
    /// BIGINT or INTEGER: decimal numbers
    Integer,
    /// PostgreSQL's UUID: text in the UUID form
    Uuid,
    /// BINARY(16) or BLOB: hexadecimal literals
    Binary,
    /// TEXT: the form of --form or --prefix
    Text,
}

/// The values of `--from`, `--to` and `--at`.
struct Period {
    from: Option<UnixTime>,
    to: Option<UnixTime>,
    at: Option<UnixTime>,
}

impl Period {
    fn of(arguments: &Arguments) -> Result<Self, Failure> {
        let times = arguments.time_flags.reader()?;
        let read = |flag, text: &Option<String>| {
            text.as_ref().map(|text| of_flag(&times, flag, text)).transpose()
        };
        let Arguments { from, to, at, .. } = arguments;
        let period =
            Self { from: read("--from", from)?, to: read("--to", to)?, at: read("--at", at)? };

        // In a query, a date means the whole day. Otherwise it asks for the first id of that day.
        if let Some(at) = at
            && arguments.sql.is_some()
            && (times.read(at).is_ok_and(|time| time.step_seconds == 86_400)
                || ["today", "yesterday"].iter().any(|day| at.eq_ignore_ascii_case(day)))
        {
            let to = period.at.and_then(|start| times.next_day(start));
            return Ok(Self { from: period.at, to, at: None });
        }
        Ok(period)
    }

    /// Returns the scheme's ids from this period, if it has any.
    fn words(&self, scheme: &Scheme) -> Result<Option<RangeInclusive<u128>>, TimeRangeError> {
        match self.from.zip(self.to) {
            Some((from, to)) => scheme.words_between(from, to),
            None => Ok(self.at.and_then(|at| scheme.words_at(at).ok())),
        }
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let period = Period::of(arguments)?;
    let codec = codec(arguments)?;
    let (scheme, succession) = match codec {
        Some(codec) => (Some(codec.scheme), None),
        None => with_succession(arguments.scheme.as_deref(), &arguments.custom)?,
    };
    let scheme = scheme.ok_or_else(|| Failure::usage("a scheme is required").tip(LIST_SCHEMES))?;
    let prefix = arguments.prefix.as_deref().map(Prefix::try_new).transpose();
    let prefix = prefix.map_err(|error| Failure::Usage(format!("--prefix: {error}")))?;

    let ranges = match &succession {
        Some(both) => ranges_of_both(both, &period)?,
        None => vec![ends(&scheme, &period)?],
    };
    if ranges.len() > 1 && arguments.sql.is_none() {
        note(&format!("the ids from this period form {} separate ranges", ranges.len()));
    }

    let text = Text { scheme, succession, codec, form: form(&arguments.form), prefix };
    let shown = match &arguments.sql {
        Some(column) => clause(&text, column, &ranges, arguments.column_type, arguments.dialect)?,
        None if arguments.json => ranges.iter().map(|&ends| record(&text, ends)).collect(),
        None => ranges.iter().flat_map(|&ends| text.write(ends)).map(|id| id + "\n").collect(),
    };
    // Write to standard output directly. anstream would strip any terminal escape sequence from the
    // column's name, and the clause would then name a different column.
    stdout::print(shown)
}

/// Returns whether `idgen range` supports the scheme, which requires the ids of a time range to be
/// contiguous.
fn has_ranges(entry: &Entry) -> bool {
    entry.scheme.words_between(UnixTime::EPOCH, UnixTime::EPOCH).is_ok()
}

fn range_names() -> Vec<PossibleValue> {
    let has_time = |format: &Format| {
        format
            .scheme
            .is_some_and(|scheme| scheme.timebase.is_some() && scheme.layout.is_time_ordered())
    };
    let mut values = names(has_ranges, has_time);
    values.extend(codec_names(|codec| codec.scheme.timebase.is_some()));
    values
}

/// Returns the codec that writes the ids, if they belong to another system.
fn codec(arguments: &Arguments) -> Result<Option<Codec>, Failure> {
    let Some(codec) = arguments.scheme.as_deref().and_then(Codec::find) else { return Ok(None) };
    let unsupported = match form(&arguments.form) {
        _ if arguments.prefix.is_some() => "--prefix".into(),
        _ if arguments.custom.sets_time() => arguments.custom.time_flags().into(),
        None => return Ok(Some(*codec)),
        Some(Form::Hex) => return Ok(Some(codec.in_hex())),
        Some(form) => format!("--form {form}"),
    };
    Err(Failure::usage(format!("{unsupported} cannot be used with {} ids", codec.name)))
}

/// Returns the first and the last id of the requested period.
fn ends(scheme: &Scheme, period: &Period) -> Result<[u128; 2], Failure> {
    let words = match (period.at, period.from, period.to) {
        (Some(at), ..) => scheme.words_at(at).map_err(|error| match error {
            TimeRangeError::Outside { .. } => Failure::Data(error.to_string()),
            _ => unsupported(scheme, &error),
        })?,
        (None, Some(from), Some(to)) => scheme
            .words_between(from, to)
            .map_err(|error| unsupported(scheme, &error))?
            .ok_or_else(|| no_ids_between(scheme, from, to))?,
        _ => return Err(Failure::usage("pass --from and --to, or --at")),
    };
    Ok([*words.start(), *words.end()])
}

/// Explains why the scheme or the period cannot give a range.
fn unsupported(scheme: &Scheme, error: &TimeRangeError) -> Failure {
    let failure = Failure::usage(error);
    match scheme.name.as_str() {
        "uuid-v4" => failure.tip(
            "a plain uuid means uuid-v4; for UUIDs that sort by time, name their version, as in \
             `idgen range uuid-v7`",
        ),
        _ => failure,
    }
}

/// Explains why a scheme has no id from `from` up to `to`.
fn no_ids_between(scheme: &Scheme, from: UnixTime, to: UnixTime) -> Failure {
    let name = scheme.name;
    if from == to {
        return Failure::data(
            "the range is empty, because --from equals --to, and --to is exclusive",
        )
        .tip("for one whole day, pass the next day as --to; for a single instant, use --at");
    }

    match scheme.timebase.zip(scheme.capacity().last) {
        Some((base, _)) if to <= base.epoch() => Failure::data(format!(
            "no {name} id is from before {to}, because the scheme's epoch is {}",
            base.epoch()
        )),
        Some((_, last)) if from > last => Failure::data(format!(
            "no {name} id is from {from} or later, because the scheme's last timestamp is {last}"
        )),
        _ => Failure::data(format!(
            "no {name} tick begins between {from} and {to}, because the range is shorter than a \
             tick"
        ))
        .tip("widen the range, or use --at for the tick that contains a time"),
    }
}

/// Returns the first and the last id of each range in the requested period, across both layouts.
fn ranges_of_both(both: &Succession, period: &Period) -> Result<Vec<[u128; 2]>, Failure> {
    let begin = period.from.or(period.at);

    // The predecessor may have replaced a still older layout, which this file does not describe.
    if let Some(since) = both.predecessor().since.filter(|&since| begin < Some(since)) {
        return Err(Failure::data(format!("ids from before {since} have an older layout"))
            .tip("for that period, pass the earlier file to --config"));
    }

    let ranges = layouts::ranges(both, |scheme| period.words(scheme));
    let ranges = ranges.map_err(|error| Failure::Usage(error.to_string()))?;
    if ranges.is_empty() {
        let old = both.predecessor().scheme.name;
        let new = both.successor().name;
        return Err(Failure::Data(format!("neither {old} nor {new} has ids from that period")));
    }
    Ok(ranges)
}

/// How to write ids as text.
struct Text<'a> {
    scheme: Scheme,
    /// Both layouts, if the configuration has a predecessor.
    succession: Option<Succession>,
    /// The notation of another system's ids.
    codec: Option<Codec>,
    /// The requested form; `None` for the scheme's own.
    form: Option<Form>,
    /// The prefix, for typed ids.
    prefix: Option<Prefix<'a>>,
}

impl Text<'_> {
    fn form(&self) -> Form {
        self.form.unwrap_or(self.scheme.text)
    }

    fn form_name(&self) -> &'static str {
        self.codec.map_or(self.form().name(), |codec| codec.name)
    }

    /// Writes the first and the last id of a range.
    fn write(&self, [first, last]: [u128; 2]) -> [String; 2] {
        match &self.codec {
            Some(codec) => [codec.write(first, 0), codec.write(last, u32::MAX)],
            None => [first, last].map(|word| self.in_form(word)),
        }
    }

    fn in_form(&self, word: u128) -> String {
        match self.prefix {
            Some(prefix) => self.scheme.typed(prefix, word).to_string(),
            None if self.form() == Form::Decimal => self.number(word),
            None => self.scheme.format_as(word, self.form()).to_string(),
        }
    }

    /// Formats the id in decimal. It is negative if an old layout has overflowed into the sign bit.
    fn number(&self, word: u128) -> String {
        let is_signed = self.succession.is_some_and(|both| both.predecessor().is_signed);
        match u64::try_from(word) {
            Ok(word) if is_signed => word.cast_signed().to_string(),
            _ => word.to_string(),
        }
    }

    /// Returns whether the strings sort in the order of the ids. Typed ids do, because they all
    /// have the same length.
    fn sorts(&self) -> bool {
        self.codec.map_or(self.prefix.is_some() || self.form().sorts(), |codec| codec.sorts())
    }
}

/// Formats the ranges as an SQL `WHERE` clause, with literals of the column's type.
fn clause(
    text: &Text<'_>,
    column: &Column,
    ranges: &[[u128; 2]],
    kind: Option<ColumnType>,
    dialect: Option<Dialect>,
) -> Result<String, Failure> {
    let kind = kind.map_or_else(|| usual_column_type(text, dialect), Ok)?;
    check_column_type(text, kind)?;
    let column = column.written(dialect).map_err(Failure::usage)?;

    if kind == ColumnType::Text {
        check_collation(dialect)?;
    }

    let mut conditions = Vec::new();
    for &ends in ranges {
        let [first, last] = literals(text, ends, kind, dialect);
        conditions.push(format!("{column} >= {first} AND {column} <= {last}"));
    }
    Ok(match &*conditions {
        [only] => format!("WHERE {only}\n"),
        // The outer brackets let the user append another condition with AND.
        several => format!("WHERE (({}))\n", several.join(") OR (")),
    })
}

/// Fails if a column of this type cannot hold the ids in a way that a range can select.
fn check_column_type(text: &Text<'_>, kind: ColumnType) -> Result<(), Failure> {
    if kind == ColumnType::Text {
        return check_sorts(text);
    }
    if kind == ColumnType::Uuid
        && let Some(codec) = text.codec
    {
        return Err(Failure::usage(format!("{} ids are not UUIDs", codec.name))
            .tip("choose another --column-type, such as text"));
    }
    if text.form.is_some() || text.prefix.is_some() {
        let flag = if text.prefix.is_some() { "--prefix" } else { "--form" };
        return Err(Failure::usage(format!("{flag} works only for a text column"))
            .tip(format!("pass --column-type text, or omit {flag}")));
    }

    let name = text.scheme.name;
    let bits = text.scheme.layout.width();
    if (bits == 64) != (kind == ColumnType::Integer) {
        let fitting = if bits == 64 { "integer" } else { "uuid, binary" };
        return Err(Failure::usage(format!(
            "{name} ids have {bits} bits and do not fit this --column-type"
        ))
        .tip(format!("choose {fitting} or text")));
    }
    Ok(())
}

/// Fails if the ids' strings do not sort in the order of the ids.
fn check_sorts(text: &Text<'_>) -> Result<(), Failure> {
    if text.sorts() {
        return Ok(());
    }

    let tip = match text.codec.filter(Codec::is_form) {
        Some(codec) => {
            format!("store them as numbers, and use `idgen range {}`", codec.scheme.name)
        }
        None => {
            "store them in a form that sorts, such as base32 or hex, and pass it as --form".into()
        }
    };
    let form_name = text.form_name();
    Err(Failure::usage(format!("{form_name} strings do not sort in the order of the ids")).tip(tip))
}

/// Fails unless the clause can name a collation. A column's own collation may select wrong rows.
fn check_collation(dialect: Option<Dialect>) -> Result<(), Failure> {
    if dialect.is_none() {
        return Err(Failure::usage("a text column needs a collation that compares bytes")
            .tip("add --dialect postgres, mysql or sqlite to get a clause with such a collation"));
    }

    note(
        "this clause compares bytes, so the stored ids must have the same letter case as its bounds",
    );
    Ok(())
}

/// Returns the type of the column if only one is usual. A clause for the wrong type selects no rows.
fn usual_column_type(text: &Text<'_>, dialect: Option<Dialect>) -> Result<ColumnType, Failure> {
    let choices = match (text.codec, text.scheme.layout.width(), text.scheme.text) {
        (None, 64, Form::Decimal) => return Ok(ColumnType::Integer),
        (None, _, Form::Uuid) if dialect == Some(Dialect::Postgres) => return Ok(ColumnType::Uuid),
        (_, 64, _) => "integer or text",
        (Some(_), ..) => "text, or binary for BINARY or BLOB",
        (None, ..) => "uuid, text, or binary for BINARY(16) or BLOB",
    };
    let name = text.scheme.name;
    Err(Failure::usage(format!(
        "--sql needs the column's type, because {name} ids are stored in several ways"
    ))
    .tip(format!("pass --column-type {choices}")))
}

/// Formats the ends of a range as SQL literals.
fn literals(
    text: &Text<'_>,
    ends: [u128; 2],
    kind: ColumnType,
    dialect: Option<Dialect>,
) -> [String; 2] {
    let hex =
        Text { codec: text.codec.map(|codec| codec.in_hex()), form: Some(Form::Hex), ..*text };
    match kind {
        ColumnType::Integer => ends.map(|word| text.number(word)),
        ColumnType::Uuid => {
            ends.map(|word| format!("'{}'", text.scheme.format_as(word, Form::Uuid)))
        }
        ColumnType::Binary => hex.write(ends).map(|id| binary_literal(&id, dialect)),
        ColumnType::Text => text.write(ends).map(|id| text_literal(&id, dialect)),
    }
}

/// Formats a range as one line of JSON.
fn record(text: &Text<'_>, ends: [u128; 2]) -> String {
    let scheme = &text.scheme;
    let ids = text.write(ends);
    let [first, last] = [0, 1].map(|at| {
        let word = ends[at];
        let own = text.succession.and_then(|both| both.scheme_of(word));
        End {
            id: ids[at].clone(),
            time: own.unwrap_or(*scheme).time(word).map(|time| time.to_string()),
            scheme: own.map(|own| own.name.to_string()),
        }
    });

    let form = if text.prefix.is_some() { Form::Base32 } else { text.form() };
    let form = if text.codec.is_some() && text.form.is_none() { "native" } else { form.name() };
    let prefix = text.prefix.map(Prefix::as_str);
    let record = Record { scheme: scheme.name.as_str(), prefix, form, first, last };
    input::json_line(&record)
}

/// A range as a JSON object.
#[derive(Serialize)]
struct Record<'a> {
    scheme: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    prefix: Option<&'a str>,
    form: &'static str,
    first: End,
    last: End,
}

/// One end of a range.
#[derive(Serialize)]
struct End {
    id: String,
    /// When the id's tick begins.
    time: Option<String>,
    /// The scheme of this id, if the configuration has a predecessor.
    #[serde(skip_serializing_if = "Option::is_none")]
    scheme: Option<String>,
}
