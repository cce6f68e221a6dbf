//! Handles a command line that uses another tool's subcommands or flags.
//!
//! If every such word is an exact synonym of ours, the command runs. Otherwise the error suggests
//! the equivalent idgen command, or says that there is none.
//!
//! **Invariant:** only a line that does not parse gets here, so no working line changes its meaning.

mod table;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};
use clap::{ArgMatches, Command};

use self::table::{FLAGS, HEX_NAME, Meaning, NAME_FLAGS, Row, SIDES, SUBCOMMANDS, not_generated};
use crate::command_line::grammar;
use crate::commands::convert;
use crate::input::plausible::likely_scheme;
use crate::input::times::is_time;

/// Why a command line is not run.
pub(crate) struct Rejection {
    pub(crate) error: clap::Error,
    /// Whether the error's tips already contain the complete equivalent command.
    pub(crate) has_command: bool,
}

impl From<clap::Error> for Rejection {
    fn from(error: clap::Error) -> Self {
        Self { error, has_command: false }
    }
}

/// Translates a command line that did not parse. If the translation is exact, it replaces `words`
/// and is parsed instead. Otherwise it becomes a tip in the error.
pub(crate) fn answer(
    root: &mut Command,
    words: &mut Vec<OsString>,
    mut error: clap::Error,
) -> Result<ArgMatches, Rejection> {
    let texts: Option<VecDeque<_>> =
        words.iter().skip(1).map(|word| Some(word.to_str()?.into())).collect();
    let Some(given) = texts.filter(|texts| error.use_stderr() && !texts.is_empty()) else {
        return Err(error.into());
    };

    let mut line = Translation::of(root, given);
    let ours: Vec<_> =
        words.iter().take(1).cloned().chain(line.words.iter().map(Into::into)).collect();
    let parsed = grammar::matches(root, &ours);
    if line.fit == Fit::Same {
        *words = ours;
        return Ok(parsed?);
    }

    // A conversion that parses can still be impossible, as from a UUID to a snowflake.
    if let [name, from, to, ..] = &*line.words
        && name == "convert"
        && parsed.is_ok()
        && let Some(obstacle) = convert::obstacle(from, to)
    {
        line.fit = Fit::Nothing;
        line.remarks = vec![obstacle];
    }

    let works = line.fit == Fit::Near && parsed.is_ok();
    let command = match works {
        true => Some(format!("run `idgen {}`", for_a_shell(&line.words))),
        false => line.lacks_generate.then(|| "to generate ids, begin with `idgen generate`".into()),
    };

    let tips: Vec<_> = command.into_iter().chain(line.remarks).map(Into::into).collect();
    if !tips.is_empty() {
        // clap's own suggestions are based on spelling, and would contradict ours.
        for kind in [
            ContextKind::SuggestedArg,
            ContextKind::SuggestedSubcommand,
            ContextKind::SuggestedValue,
            ContextKind::Usage,
        ] {
            error.remove(kind);
        }
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
    Err(Rejection { error, has_command: works })
}

/// How well the translation matches what the user asked for, from best to worst.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// Every translated word is an exact synonym, so the command runs.
    #[default]
    Same,
    /// The translation is close, so it is only suggested.
    Near,
    /// Some word has no equivalent in idgen.
    Nothing,
}

/// A command line translated to idgen's subcommands and flags, without the program's name.
#[derive(Default)]
struct Translation {
    words: Vec<String>,
    /// The worst fit among the words so far.
    fit: Fit,
    /// Explanations to print as tips.
    remarks: Vec<String>,
    /// Whether the line began with a scheme that idgen generates.
    lacks_generate: bool,
    /// The scheme that a flag has chosen.
    scheme: Option<String>,
    /// The values of `--from` and `--to` in `convert`.
    sides: [Option<String>; 2],
}

impl Translation {
    fn of(root: &Command, mut given: VecDeque<String>) -> Self {
        let mut line = Self::default();
        line.name_subcommand(root, &mut given);

        let mut command = root;
        while let Some(word) = given.pop_front() {
            if word == "--" {
                line.words.push(word);
                line.words.extend(given.drain(..));
            } else if word.starts_with('-') && word != "-" {
                line.flag(command, Flag::new(&word, &mut given));
            } else if let Some(inner) = command.find_subcommand(&word) {
                command = inner;
                line.words.push(word);
            } else {
                line.value(command, word);
            }
        }

        if let Some(scheme) = line.scheme.take() {
            // A plain `uuid` leaves the version open.
            if line.words.get(1).is_some_and(|word| word == "uuid") {
                line.words.remove(1);
            }
            line.words.insert(1, scheme);
        }
        line.insert_sides();
        line
    }

    /// Turns `--from` and `--to` into the first two arguments. Without `--from`, guesses the source
    /// scheme from the first id.
    fn insert_sides(&mut self) {
        let [from, to] = std::mem::take(&mut self.sides);
        if let Some(from) = from {
            self.words.insert(1, from);
        } else if to.is_some()
            && let Some(guessed) = self.words.get(1).and_then(|id| likely_scheme(id))
        {
            self.words.insert(1, guessed);
        }
        if let Some(to) = to {
            self.words.insert(self.words.len().min(2), to);
        }
    }

    /// Puts our subcommand at the start of `given`. Most other tools have no subcommands, and only
    /// generate ids.
    fn name_subcommand(&mut self, root: &Command, given: &mut VecDeque<String>) {
        let has_our_subcommand = given.iter().any(|word| root.find_subcommand(word).is_some());
        let listed = meanings(SUBCOMMANDS, &given[0]).next();
        if let Some(meaning) = listed {
            given[0] = self.take(meaning).unwrap_or_default().into();
        } else if !has_our_subcommand
            && (given[0].starts_with('-') || idgen_guess::own_name(&given[0]).is_some())
        {
            self.fit = self.fit.max(Fit::Near);
            self.lacks_generate = idgen_guess::own_name(&given[0]).is_some_and(is_generated);
            given.push_front("generate".into());
        }

        if given[0] == "generate" && given.iter().any(|word| is_name_flag(word)) {
            self.fit = self.fit.max(Fit::Near);
            given[0] = "name".into();
            self.scheme = Some("uuid-v5".into());

            if !given.iter().any(|word| is_namespace_flag(word)) {
                self.take(Meaning::Near("", "the namespace is dns, url, oid, x500 or a UUID"));
                given.insert(1, "--namespace=dns".into());
            }
        }
    }

    /// Translates a flag, and takes its value from the command line if it has one.
    fn flag(&mut self, command: &Command, mut flag: Flag<'_>) {
        match (command.get_name(), flag.name) {
            ("name", name) if is_name_flag(name) => {
                self.fit = self.fit.max(Fit::Near);
                self.words.extend(flag.take_value());
            }
            ("name", "--hex" | "-x") => {
                self.take(HEX_NAME);
            }
            ("convert", side @ ("--from" | "--to")) => {
                self.take(SIDES);
                self.sides[usize::from(side == "--to")] = flag.take_value();
            }
            _ => self.general_flag(command, flag),
        }
    }

    /// Translates a flag that means the same in every subcommand.
    fn general_flag(&mut self, command: &Command, mut flag: Flag<'_>) {
        let own = find_flag(command, flag.name);

        // A flag such as `--ulid` names a scheme.
        if let Some(scheme) = flag.name.strip_prefix("--").and_then(idgen_guess::own_name)
            && own.is_none()
            && applies(Meaning::Near("--scheme", ""), command)
        {
            self.fit = self.fit.max(Fit::Near);
            return self.words.extend(["--scheme".into(), scheme.into()]);
        }

        // A row for the flag and its value wins.
        if let Some(meaning) = flag.meaning_with_value(command) {
            if let Some(ours) = self.take(meaning) {
                let value = flag.take_value().unwrap_or_default();
                self.replace(meaning, ours, value.trim_start_matches('@'));
            }
            return;
        }

        // A row for the flag alone applies only if we have no flag of that name.
        if own.is_none()
            && let Some(meaning) = flag_meaning(command, flag.name)
        {
            if let Some(ours) = self.take(meaning) {
                let value = if ours.contains("{}") { flag.take_value() } else { None };
                self.replace(meaning, ours, &value.unwrap_or_default());
            }
            return;
        }

        // The flag stays as it is.
        self.words.push(flag.word.into());
        if own.is_some_and(|arg| arg.get_action().takes_values()) && flag.attached.is_none() {
            self.words.extend(flag.take_value());
        }
    }

    /// Adds our replacement for a flag, with the flag's value in place of `{}`.
    fn replace(&mut self, meaning: Meaning, ours: &str, value: &str) {
        let mut words = ours.split_whitespace().map(|word| word.replace("{}", value));
        match meaning {
            Meaning::Scheme(_) => self.scheme = words.next(),
            _ => self.words.extend(words),
        }
    }

    /// Translates a positional argument.
    fn value(&mut self, command: &Command, word: String) {
        let scheme = idgen_guess::own_name(&word);
        match (command.get_name(), scheme) {
            // A short number, as in `idgen generate 5`, is probably meant as the count.
            ("generate", None) if kind_of(&word) == "N" && word.len() < 10 => {
                self.fit = self.fit.max(Fit::Near);
                self.words.push("-n".into());
            }
            ("generate", Some(name)) if !is_generated(name) => {
                self.fit = Fit::Nothing;
                self.remarks.push(not_generated(name));
            }
            // The line began with `generate`, whose `uuid` is version 4.
            ("name", Some(name)) if self.scheme.is_some() => {
                if name != "uuid-v4" {
                    self.scheme = Some(name.into());
                }
                return;
            }
            _ => {}
        }
        self.words.push(word);
    }

    /// Records how well a meaning fits, and returns our replacement for it.
    fn take(&mut self, meaning: Meaning) -> Option<&'static str> {
        let (fit, ours, remark) = match meaning {
            Meaning::Same(ours) => (Fit::Same, Some(ours), ""),
            Meaning::Near(ours, remark) => (Fit::Near, Some(ours), remark),
            Meaning::Scheme(ours) => (Fit::Near, Some(ours), ""),
            Meaning::Nothing(remark) => (Fit::Nothing, None, remark),
        };

        self.fit = self.fit.max(fit);
        if !remark.is_empty() && !self.remarks.iter().any(|known| known == remark) {
            self.remarks.push(remark.into());
        }
        ours
    }
}

/// A flag as the user typed it, with the words that follow it.
struct Flag<'a> {
    word: &'a str,
    name: &'a str,
    /// The value after `=`.
    attached: Option<&'a str>,
    rest: &'a mut VecDeque<String>,
}

impl<'a> Flag<'a> {
    fn new(word: &'a str, rest: &'a mut VecDeque<String>) -> Self {
        match word.split_once('=') {
            Some((name, value)) => Self { word, name, attached: Some(value), rest },
            None => Self { word, name: word, attached: None, rest },
        }
    }

    /// Returns the attached value, or else removes the next word from the command line.
    fn take_value(&mut self) -> Option<String> {
        self.attached.map(str::to_owned).or_else(|| self.rest.pop_front())
    }

    /// Looks for a row of [`FLAGS`] that has both this flag and the kind of its value.
    fn meaning_with_value(&self, command: &Command) -> Option<Meaning> {
        let value = self.attached.or(self.rest.front().map(String::as_str)).unwrap_or_default();
        let meaning = flag_meaning(command, &format!("{} {}", self.name, kind_of(value)));
        if meaning.is_none() && is_time(value) {
            return flag_meaning(command, &format!("{} T", self.name));
        }
        meaning
    }
}

/// Returns the first meaning in [`FLAGS`] that the subcommand supports.
fn flag_meaning(command: &Command, words: &str) -> Option<Meaning> {
    meanings(FLAGS, words).find(|meaning| applies(*meaning, command))
}

fn meanings(rows: &'static [Row], word: &str) -> impl Iterator<Item = Meaning> {
    rows.iter()
        .filter(move |(words, _)| words.split(", ").any(|listed| listed == word))
        .map(|(_, meaning)| *meaning)
}

/// Returns whether the subcommand supports the replacement that a meaning stands for.
fn applies(meaning: Meaning, command: &Command) -> bool {
    match meaning {
        Meaning::Same(ours) | Meaning::Near(ours, _) => match ours.split_whitespace().next() {
            Some("--scheme") => command.get_arguments().any(|arg| arg.get_id() == "scheme"),
            flag => flag.is_none_or(|flag| find_flag(command, flag).is_some()),
        },
        Meaning::Scheme(_) => matches!(command.get_name(), "generate" | "name"),
        // In a subcommand that handles no single ids, `--size` or `--output` means something else.
        Meaning::Nothing(_) => {
            ["--form", "--node"].iter().any(|flag| find_flag(command, flag).is_some())
        }
    }
}

fn find_flag<'c>(command: &'c Command, name: &str) -> Option<&'c clap::Arg> {
    command.get_arguments().find(|arg| grammar::is_called(arg, name))
}

fn is_generated(scheme: &str) -> bool {
    idgen::catalog()
        .iter()
        .chain(idgen::presets())
        .any(|entry| entry.scheme.name.as_str() == scheme)
}

fn is_name_flag(word: &str) -> bool {
    NAME_FLAGS.contains(&word.split('=').next().unwrap_or(word))
}

fn is_namespace_flag(word: &str) -> bool {
    word == "-n" || (word.starts_with("--n") && !is_name_flag(word))
}

/// Classifies a flag's value in the notation of [`FLAGS`].
fn kind_of(value: &str) -> &str {
    match value.as_bytes() {
        [b'@', ..] => "@",
        digits @ [_, ..] if digits.iter().all(u8::is_ascii_digit) => "N",
        _ => value,
    }
}

/// Joins the words of a command line, so that a shell splits them in the same way.
pub(super) fn for_a_shell(words: &[String]) -> String {
    words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
}

/// Quotes a word if it contains characters that are special to a shell.
fn quoted(word: &str) -> Cow<'_, str> {
    let is_plain =
        word.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_./:=@+,".contains(letter));
    match is_plain && !word.is_empty() {
        true => word.into(),
        false => format!("'{}'", word.replace('\'', r"'\''")).into(),
    }
}
