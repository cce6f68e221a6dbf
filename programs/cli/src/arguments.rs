//! Arguments that several commands share: schemes, forms, layouts.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use idgen::catalog::Entry;
use idgen::clock::{Clock, SystemClock};
use idgen::config::parse_duration;
use idgen::layout::Layout;
use idgen::text::Form;
use idgen::{Scheme, UnixTime};
use idgen_guess::{Codec, Format, PRESETS};

/// Flags that define a custom scheme, or that change the epoch or tick length of a built-in scheme.
#[derive(Args, Clone, Debug)]
pub(crate) struct Custom {
    /// Take scheme and settings from a TOML file
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Use your own layout: bits such as 41:5:5:12, or fields such as tick=41:worker=10:sequence=12
    #[arg(long, requires = "epoch", conflicts_with = "config", value_parser = layout)]
    pub(crate) layout: Option<Layout>,
    /// Time of tick 0, such as 2020-01-01, 2020-01-01T00:00:00Z or Unix time
    #[arg(long, value_parser = idgen::config::parse_epoch)]
    pub(crate) epoch: Option<UnixTime>,
    /// Length of a tick, such as 1ms or 10ms
    #[arg(long, value_parser = parse_duration)]
    pub(crate) tick: Option<Duration>,
}

impl Custom {
    /// Whether the epoch or the tick length is given.
    pub(crate) fn sets_time(&self) -> bool {
        self.epoch.is_some() || self.tick.is_some()
    }
}

/// Parses a duration. `0` needs no unit, and a unit alone means one, as in `day`.
pub(crate) fn span(text: &str) -> Result<Duration, &'static str> {
    let spelled_out = match text {
        "0" => "0s".into(),
        _ if text.trim().chars().all(char::is_alphabetic) => format!("1{text}"),
        _ => text.into(),
    };
    parse_duration(&spelled_out).map_err(|_| "write a span with its unit, such as 12h or 30d")
}

/// Returns the arguments of the process, prepared for clap.
///
/// Some ids, such as those of Firebase, can begin with a hyphen, and clap would mistake them for
/// flags. This function puts a space in front of each such id. The space is trimmed again when the
/// id is read.
pub(crate) fn command_line() -> Vec<OsString> {
    /// Shorter arguments are not treated as ids. A YouTube id has 11 characters, which is longer
    /// than any group of short flags.
    const SHORTEST: usize = 11;
    let mut line: Vec<_> = std::env::args_os().collect();
    for word in line.iter_mut().skip_while(|word| *word != "inspect") {
        let Some(text) = word.to_str().filter(|text| text.len() >= SHORTEST) else { continue };
        let is_flag =
            text.starts_with("--") && (text.contains('=') || !text.contains(char::is_uppercase));
        if text.starts_with('-') && !is_flag {
            *word = format!(" {text}").into();
        }
    }
    line
}

/// Accepts the name of any scheme in the catalog, or of any other id format that idgen can decode.
pub(crate) fn format_names() -> impl TypedValueParser<Value = String> {
    with_aliases(names(|_| true, |_| true))
}

/// The names of the codecs for which `fits` is true.
pub(crate) fn codec_names(fits: fn(&Codec) -> bool) -> impl Iterator<Item = PossibleValue> {
    Codec::all().filter(move |it| fits(it)).map(|it| PossibleValue::new(it.name).help(it.about))
}

/// Accepts every scheme of the catalog and every preset, but lists in the help only those for which
/// `fits` is true.
pub(crate) fn names_that(fits: fn(&Entry) -> bool) -> PossibleValuesParser {
    let entries = idgen::catalog().iter().chain(idgen::presets());
    PossibleValuesParser::new(entries.map(|entry| value(entry, fits)))
}

/// Also accepts the names that other tools give to UUIDs.
pub(crate) fn with_aliases(names: Vec<PossibleValue>) -> impl TypedValueParser<Value = String> {
    const ALIASES: [&str; 7] = ["guid", "uuid4", "uuidv4", "v4", "uuid7", "uuidv7", "v7"];
    let own = |alias: &str| if alias.ends_with('7') { "uuid-v7" } else { "uuid-v4" };
    let usable = ALIASES.iter().filter(|alias| names.iter().any(|it| it.get_name() == own(alias)));
    let hidden = usable.map(|alias| PossibleValue::new(alias).hide(true));
    let parser = PossibleValuesParser::new(names.iter().cloned().chain(hidden));
    // An argument with `ignore_case` passes the name on as it was typed.
    let parser = parser.map(|name| name.to_lowercase());
    parser.map(move |name| if ALIASES.contains(&&*name) { own(&name).into() } else { name })
}

/// Reads a time, `now`, `today`, `yesterday`, or a span with `ago`. Days are those of UTC.
pub(crate) fn instant(text: &str) -> Result<UnixTime, String> {
    let words = text.trim().to_lowercase();
    let now = jiff::Timestamp::from_nanosecond(SystemClock.wall().as_nanos());
    let now = now.map(|now| now.to_zoned(jiff::tz::TimeZone::UTC));
    let time = match &*words {
        "now" => now,
        "today" => now.and_then(|now| now.start_of_day()),
        "yesterday" => now.and_then(|now| now.yesterday()?.start_of_day()),
        _ if words.ends_with("ago") => {
            now.and_then(|now| now.checked_add(words.parse::<jiff::Span>()?))
        }
        _ => return idgen::config::parse_instant(text),
    };
    let time = time.map_err(|_| "write a number and a unit, such as '7 days ago'")?;
    Ok(UnixTime::from_nanos(time.timestamp().as_nanosecond()))
}

fn value(entry: &'static Entry, fits: fn(&Entry) -> bool) -> PossibleValue {
    PossibleValue::new(entry.scheme.name.as_str()).help(entry.about).hide(!fits(entry))
}

/// Returns the names of all schemes in the catalog, and of the other formats for which `other` is
/// true.
///
/// A scheme for which `fits` is false is hidden from the help and from completions. The parser
/// still accepts it, so that the command can explain why it cannot use that scheme.
pub(crate) fn names(fits: fn(&Entry) -> bool, other: fn(&Format) -> bool) -> Vec<PossibleValue> {
    let schemes = idgen::catalog().iter().map(|entry| value(entry, fits));
    let others = other_formats().filter(|format| other(format));
    schemes.chain(others.map(|it| PossibleValue::new(it.name()).help(it.about))).collect()
}

/// The formats that are not in the catalog.
pub(crate) fn other_formats() -> impl Iterator<Item = &'static Format> {
    idgen_guess::formats()
        .filter(|format| is_preset(format) || idgen::find(format.name()).is_none())
}

pub(crate) fn is_preset(format: &Format) -> bool {
    PRESETS.iter().any(|preset| preset.name() == format.name())
}

/// Whether the scheme can generate ids today.
pub(crate) fn generates(entry: &Entry) -> bool {
    entry.generates() && !has_ended(&entry.scheme)
}

/// Whether the scheme's last tick has passed, by this machine's clock.
pub(crate) fn has_ended(scheme: &Scheme) -> bool {
    scheme.has_ended(SystemClock.wall())
}

pub(crate) fn form_names() -> PossibleValuesParser {
    PossibleValuesParser::new(Form::ALL.iter().map(|form| form.name()).chain(["native"]))
}

/// The form with this name; `None` for `native`, which means the scheme's own form.
pub(crate) fn form(name: &str) -> Option<Form> {
    name.parse().ok()
}

pub(crate) fn layout(text: &str) -> Result<Layout, String> {
    text.parse().map_err(|error: idgen::layout::LayoutError| error.to_string())
}
