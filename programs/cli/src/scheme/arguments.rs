//! Arguments that several subcommands share: schemes, text forms and layouts.

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::num::ParseIntError;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Args, Command};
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
    /// Read the scheme and settings from a TOML file
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Use a custom layout: bit widths such as 41:5:5:12, or fields such as
    /// tick=41:worker=10:sequence=12
    #[arg(long, conflicts_with = "config", value_parser = layout)]
    pub(crate) layout: Option<Layout>,
    /// Time of tick 0, such as 2020-01-01, 2020-01-01T00:00:00Z or Unix time
    #[arg(long, value_parser = idgen::config::parse_epoch)]
    pub(crate) epoch: Option<UnixTime>,
    /// Length of a tick, such as 1ms or 10ms
    #[arg(long, value_parser = parse_duration)]
    pub(crate) tick: Option<Duration>,
}

impl Custom {
    /// Returns whether `--config` or `--layout` was passed instead of a scheme name.
    pub(crate) fn has_scheme(&self) -> bool {
        self.config.is_some() || self.layout.is_some()
    }

    /// Returns whether `--epoch` or `--tick` was passed.
    pub(crate) fn sets_time(&self) -> bool {
        self.epoch.is_some() || self.tick.is_some()
    }

    /// Names the flags that were passed among `--epoch` and `--tick`, for a message.
    pub(crate) fn time_flags(&self) -> &'static str {
        match (self.epoch, self.tick) {
            (Some(_), Some(_)) => "--epoch and --tick",
            (Some(_), None) => "--epoch",
            (None, _) => "--tick",
        }
    }
}

/// Parses a duration. `0` needs no unit, and a unit without a number means one of that unit, as in
/// `day`.
pub(crate) fn span(text: &str) -> Result<Duration, &'static str> {
    let spelled_out = match text {
        "0" => "0s".into(),
        _ if text.trim().chars().all(char::is_alphabetic) => format!("1{text}"),
        _ => text.into(),
    };
    parse_duration(&spelled_out).map_err(|_| "expected a duration with a unit, such as 12h or 30d")
}

/// Parses a number that may have thousands separators, such as 1,000 or 1_000_000.
pub(crate) fn grouped(text: &str) -> Result<u64, ParseIntError> {
    let groups: Vec<_> = text.split([',', '_', ' ', '\'']).collect();
    let is_grouped = !groups[0].is_empty() && groups[1..].iter().all(|group| group.len() == 3);
    if is_grouped { groups.concat().parse() } else { text.parse() }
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
pub(crate) fn format_names() -> SchemeNames {
    SchemeNames(|| names(|_| true, |_| true))
}

/// Returns the names of the codecs for which `fits` is true.
pub(crate) fn codec_names(fits: fn(&Codec) -> bool) -> impl Iterator<Item = PossibleValue> {
    Codec::all()
        .filter(move |codec| fits(codec))
        .map(|codec| PossibleValue::new(codec.name).help(codec.about))
}

/// Accepts every scheme of the catalog and every preset, but lists in the help only those for which
/// `fits` is true.
pub(crate) fn names_that(fits: fn(&Entry) -> bool) -> Vec<PossibleValue> {
    let entries = idgen::catalog().iter().chain(idgen::presets());
    entries.map(|entry| value(entry, fits)).collect()
}

/// Parses a scheme name from a list. Ignores letter case, and accepts the names that other tools
/// use for the same scheme.
///
/// The list is built on demand, because building the lists of all subcommands would double the
/// startup time.
#[derive(Clone)]
pub(crate) struct SchemeNames(pub(crate) fn() -> Vec<PossibleValue>);

impl TypedValueParser for SchemeNames {
    type Value = String;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        text: &OsStr,
    ) -> Result<String, clap::Error> {
        let lower = text.to_string_lossy().to_lowercase();
        let names = self.0();

        // Try the name as typed first. Only if it is not in the list, treat it as another tool's
        // name for one of our schemes.
        let is_listed = |name: &&str| names.iter().any(|value| value.get_name() == *name);
        let name =
            [Some(&*lower), idgen_guess::own_name(&lower)].into_iter().flatten().find(is_listed);
        PossibleValuesParser::new(names).parse_ref(command, arg, name.map_or(text, OsStr::new))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.0().into_iter()))
    }
}

/// Like [`SchemeNames`], for a value that may also be a file or a layout.
pub(crate) fn scheme_or_other(text: &str) -> Result<String, Infallible> {
    if idgen_guess::find(text).is_some() || Path::new(text).exists() {
        return Ok(text.into());
    }
    Ok(idgen_guess::own_name(text).unwrap_or(text).into())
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
    schemes
        .chain(others.map(|format| PossibleValue::new(format.name()).help(format.about)))
        .collect()
}

/// Returns the formats that are not in the catalog.
pub(crate) fn other_formats() -> impl Iterator<Item = &'static Format> {
    idgen_guess::formats()
        .filter(|format| is_preset(format) || idgen::find(format.name()).is_none())
}

pub(crate) fn is_preset(format: &Format) -> bool {
    PRESETS.iter().any(|preset| preset.name() == format.name())
}

/// Returns whether the scheme can generate ids today, without a name or other data.
pub(crate) fn generates(entry: &Entry) -> bool {
    entry.generates() && !has_ended(&entry.scheme)
}

/// Returns whether the scheme can generate ids today, possibly with data such as a shard.
pub(crate) fn makes_ids(entry: &Entry) -> bool {
    entry.makes_ids() && !has_ended(&entry.scheme)
}

/// Returns whether the scheme's last tick has passed, according to this machine's clock.
pub(crate) fn has_ended(scheme: &Scheme) -> bool {
    scheme.has_ended(SystemClock.wall())
}

pub(crate) fn form_names() -> PossibleValuesParser {
    PossibleValuesParser::new(Form::ALL.iter().map(|form| form.name()).chain(["native"]))
}

/// Returns the text form with this name, or `None` for `native`, which means the scheme's own form.
pub(crate) fn form(name: &str) -> Option<Form> {
    name.parse().ok()
}

pub(crate) fn layout(text: &str) -> Result<Layout, String> {
    text.parse().map_err(|error: idgen::layout::LayoutError| error.to_string())
}
