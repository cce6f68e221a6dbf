//! Adds a tip to the parser's error for a common mistake, and removes the parser's own advice where
//! that would mislead.

use std::error::Error as _;
use std::ffi::OsString;
use std::num::{IntErrorKind, ParseIntError};
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};
use idgen::public::KEYS_VARIABLE;

use crate::command_line::grammar;
use crate::command_line::neighbours::for_a_shell;
use crate::input::plausible::inspect_hint;
use crate::input::times::{at_hint, has_zone, is_time};
use crate::scheme::arguments::grouped;

/// A command line that the parser has rejected.
pub(super) struct Mistake<'a> {
    root: &'a Command,
    /// The innermost subcommand that the line names.
    command: &'a Command,
    /// The arguments, without the program's name.
    words: Vec<String>,
    error: clap::Error,
}

impl<'a> Mistake<'a> {
    pub(super) fn new(root: &'a Command, words: &[OsString], error: clap::Error) -> Self {
        let words: Vec<String> =
            words.iter().skip(1).map(|word| word.to_string_lossy().into()).collect();

        let mut command = root;
        for word in &words {
            command = command.find_subcommand(word).unwrap_or(command);
        }
        Self { root, command, words, error }
    }

    /// Returns the error to print. `has_command` says that its tips already have the command to run.
    pub(super) fn explained(mut self, has_command: bool) -> clap::Error {
        if let Some(message) = self.missing_file() {
            return clap::Error::raw(self.error.kind(), message + "\n");
        }

        self.forget_flag_as_value();
        if !has_command && let Some(tip) = self.id_without_subcommand() {
            self.error.remove(ContextKind::SuggestedSubcommand);
            self.set_tip(tip);
        } else if let Some(tip) = self.misplaced_value() {
            // The value was not meant for this argument, so the argument's values are of no use.
            self.error.remove(ContextKind::ValidValue);
            self.error.remove(ContextKind::SuggestedValue);
            self.set_tip(tip);
        } else if let Some(tip) = self.other_tip() {
            self.set_tip(tip);
        }
        self.error
    }

    fn misplaced_value(&self) -> Option<String> {
        self.unquoted_time()
            .or_else(|| self.value_without_flag())
            .or_else(|| self.bare_host())
            .or_else(|| self.database_without_flag())
            .or_else(|| self.time_as_target())
    }

    fn other_tip(&self) -> Option<String> {
        self.id_before_schemes()
            .or_else(|| self.negative_span())
            .or_else(|| self.bad_number())
            .or_else(|| self.time_as_file())
            .or_else(|| self.secret_as_flag())
            .or_else(|| self.missing_subcommand())
    }

    /// `idgen name uuid-v5 oders.csv --column email`: the file does not exist, so it was taken for
    /// a name, which conflicts with the flag.
    fn missing_file(&self) -> Option<String> {
        let flag = self.flag_against_list()?;
        let file =
            self.words.iter().find(|word| is_like_file(word) && !Path::new(word).exists())?;
        Some(format!("{flag} reads from a file or standard input, but there is no file '{file}'"))
    }

    /// `idgen public encode order 12345 --key secret`.
    fn secret_as_flag(&self) -> Option<String> {
        let is_public = self.words.first()? == "public";
        (is_public && self.flag_against_list()? == "--key").then(|| {
            format!("--key selects a value in JSON input; put the secret key in {KEYS_VARIABLE}")
        })
    }

    /// Returns the flag for reading files that conflicts with the list of ids or names.
    fn flag_against_list(&self) -> Option<&str> {
        if self.error.kind() != ErrorKind::ArgumentConflict {
            return None;
        }
        let sides = [self.quoted(ContextKind::InvalidArg)?, self.quoted(ContextKind::PriorArg)?];
        if !sides.iter().any(|side| side.ends_with("...")) {
            return None;
        }
        let mut names = sides.into_iter().filter_map(|side| side.split(' ').next());
        names.find(|name| ["--column", "--key", "--encoding"].contains(name))
    }

    /// Removes the advice to pass an unknown flag as a value, after `--`. Only a name to hash can
    /// look like a flag.
    fn forget_flag_as_value(&mut self) {
        let is_unknown = self.error.kind() == ErrorKind::UnknownArgument;
        if is_unknown && !self.has_other_tool_tip() && self.command.get_name() != "name" {
            self.error.remove(ContextKind::Suggested);
        }
    }

    /// `idgen ID` or `idgen show ID`.
    fn id_without_subcommand(&self) -> Option<String> {
        let begins_with_flag = self.words.first()?.starts_with('-');
        let has_no_subcommand = self.error.kind() == ErrorKind::InvalidSubcommand
            || (self.error.kind() == ErrorKind::UnknownArgument && begins_with_flag);
        if !has_no_subcommand || self.is_in_group() {
            return None;
        }
        self.words.iter().find_map(|word| inspect_hint(word))
    }

    /// `idgen migrate users`.
    fn missing_subcommand(&self) -> Option<String> {
        if self.error.kind() != ErrorKind::InvalidSubcommand || !self.is_in_group() {
            return None;
        }
        let shown = self.command.get_subcommands().filter(|inner| !inner.is_hide_set());
        let names: Vec<_> = shown.map(Command::get_name).filter(|name| *name != "help").collect();
        let group = self.command.get_name();
        Some(format!("after {group}, put one of these subcommands: {}", names.join(", ")))
    }

    /// `idgen range --from 2026-03-01 10:00`.
    fn unquoted_time(&self) -> Option<String> {
        let at = self.stray_position()?;
        let [.., flag, _] = &self.words[..at] else { return None };
        if !flag.starts_with("--") {
            return None;
        }

        // The time may have further words, such as its zone. Take as many as possible.
        let mut candidates =
            (at..self.words.len()).rev().map(|last| self.words[at - 1..=last].join(" "));
        let time = candidates.find(|time| is_time(time))?;

        let is_zone_known =
            has_zone(&time) || self.words.iter().any(|word| word.starts_with("--zone"));
        // `--zone` does not apply to every flag, but a zone inside the time does.
        let zone = if is_zone_known { "" } else { " UTC" };
        Some(format!("put the whole time in quotes, as in {flag} '{time}{zone}'"))
    }

    /// `idgen sql postgres`, which lacks `--dialect`.
    fn value_without_flag(&self) -> Option<String> {
        let at = self.stray_position()?;
        let mut flags = self.command.get_arguments().filter(|arg| accepts(arg, &self.words[at]));
        let flag = flags.find_map(Arg::get_long)?;

        let mut words = self.words.clone();
        words.insert(at, format!("--{flag}"));
        let line: Vec<_> =
            ["idgen".into()].into_iter().chain(words.iter().map(Into::into)).collect();
        Some(match grammar::matches(&mut self.root.clone(), &line) {
            Ok(_) => format!("run `idgen {}`", for_a_shell(&words)),
            Err(_) => format!("put the flag before this value, as in --{flag} {}", self.words[at]),
        })
    }

    /// `idgen store check localhost:5432`. The tip omits the argument, which may have a password.
    fn bare_host(&self) -> Option<String> {
        let takes_store = self.command.get_arguments().any(|arg| arg.get_id() == "store");
        let word = &self.words[self.stray_position()?];
        let (host, rest) = word.rsplit_once(':')?;
        let port = rest.split('/').next()?;

        let is_host = host.contains('.') || host.contains(char::is_alphabetic);
        (takes_store && is_host && !word.contains("://") && port.parse::<u16>().is_ok()).then(|| {
            "begin a store's address with its kind, as in postgres://USER@HOST:PORT/DATABASE or \
             redis://HOST:PORT"
                .into()
        })
    }

    /// `idgen migrate plan shop.db orders`. The tip omits the address, which may have a password.
    fn database_without_flag(&self) -> Option<String> {
        self.stray_position()?;
        let takes_database = self.command.get_arguments().any(|arg| arg.get_id() == "database");
        let has_flag = self.words.iter().any(|word| word.starts_with("--database"));
        let has_database = self.words.iter().any(|word| is_like_database(word));

        (takes_database && has_database && !has_flag).then(|| {
            "put --database before the database's address, as in --database sqlite:PATH or \
             --database postgres://USER@HOST/DATABASE"
                .into()
        })
    }

    /// `idgen convert ID`.
    fn id_before_schemes(&self) -> Option<String> {
        let is_id = self.quoted(ContextKind::InvalidValue).and_then(inspect_hint).is_some();
        (self.command.get_name() == "convert" && is_id).then(|| {
            "name the source and the target first, as in `idgen convert uuid hex ID`".into()
        })
    }

    /// `idgen convert snowflake time ID`.
    fn time_as_target(&self) -> Option<String> {
        const TIME_WORDS: [&str; 4] = ["time", "timestamp", "date", "datetime"];
        let word = self.quoted(ContextKind::InvalidValue)?.to_lowercase();
        if self.command.get_name() != "convert" || !TIME_WORDS.contains(&&*word) {
            return None;
        }

        if self.quoted(ContextKind::InvalidArg)?.contains("FROM") {
            return Some("to get the ids of a time, use `idgen range`".into());
        }
        let source = self.words.get(self.stray_position()? - 1)?;
        let flag = idgen_guess::find(source).map(|_| format!(" --scheme {source}"));
        Some(format!(
            "to get the time of an id, pass it to `idgen inspect{}`; for a table, add --add-column time",
            flag.unwrap_or_default()
        ))
    }

    /// `idgen range --from -1h`, in which clap takes the span for a flag.
    fn negative_span(&self) -> Option<String> {
        if self.error.kind() != ErrorKind::UnknownArgument {
            return None;
        }
        let unknown = self.quoted(ContextKind::InvalidArg)?;
        let at = self.words.iter().position(|word| word.starts_with(unknown))?;
        let flag = self.words[..at].last()?;

        let time = format!("{} ago", self.words[at].strip_prefix('-')?);
        let takes_time = ["--from", "--to", "--at"].contains(&&**flag);
        (takes_time && is_time(&time))
            .then(|| format!("write a time in the past with 'ago', as in {flag} '{time}'"))
    }

    /// `idgen generate --times TIME`.
    fn time_as_file(&self) -> Option<String> {
        if self.command.get_name() != "generate" {
            return None;
        }
        let flag = self.words.iter().position(|word| word == "--times")?;
        at_hint(self.words.get(flag + 1)?)
    }

    /// Explains what an integer argument expects. Rust's own message is "invalid digit found in
    /// string", and clap takes a negative number for an unknown flag.
    fn bad_number(&self) -> Option<String> {
        let argument = self.quoted(ContextKind::InvalidArg)?;
        if self.error.kind() == ErrorKind::UnknownArgument {
            let is_negative = argument.starts_with('-') && argument.parse::<i64>().is_ok();
            return (is_negative && !self.has_other_tool_tip())
                .then(|| "this command takes no negative numbers".into());
        }

        let error = self.error.source()?.downcast_ref::<ParseIntError>()?;
        if *error.kind() != IntErrorKind::InvalidDigit {
            return None;
        }
        let value = self.quoted(ContextKind::InvalidValue).unwrap_or_default();
        Some(match grouped(value) {
            Ok(number) => format!("write the number without separators, as in {number}"),
            Err(_) if argument.starts_with('<') => {
                "pass a whole number here, or check whether two arguments are swapped".into()
            }
            Err(_) => "pass a whole number, 0 or greater".into(),
        })
    }

    /// Returns the index of the word that no positional argument has accepted.
    fn stray_position(&self) -> Option<usize> {
        let argument = self.quoted(ContextKind::InvalidArg)?;
        let word = match self.error.kind() {
            _ if argument.starts_with('-') => return None,
            ErrorKind::UnknownArgument => argument,
            ErrorKind::InvalidValue => self.quoted(ContextKind::InvalidValue)?,
            _ => return None,
        };
        self.words.iter().rposition(|given| given == word)
    }

    /// Returns whether the line has reached a subcommand, such as `migrate`.
    fn is_in_group(&self) -> bool {
        !std::ptr::eq(self.command, self.root)
    }

    /// `neighbours::answer` removes the usage line when it adds a tip of its own.
    fn has_other_tool_tip(&self) -> bool {
        self.error.get(ContextKind::Usage).is_none()
    }

    /// Returns the argument or value that the error quotes.
    fn quoted(&self, kind: ContextKind) -> Option<&str> {
        match self.error.get(kind)? {
            ContextValue::String(text) => Some(text),
            _ => None,
        }
    }

    fn set_tip(&mut self, tip: String) {
        self.error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
}

/// Returns whether a flag lists this word among its values.
fn accepts(flag: &Arg, word: &str) -> bool {
    flag.get_action().takes_values()
        && flag.get_possible_values().iter().any(|value| value.matches(word, false))
}

/// Returns whether a word is an address, or the path of a file.
fn is_like_database(word: &str) -> bool {
    word.contains("://") || word.starts_with("sqlite:") || Path::new(word).is_file()
}

/// Returns whether a word ends in an extension such as `.csv`.
fn is_like_file(word: &str) -> bool {
    const EXTENSIONS: [&str; 12] =
        ["csv", "tsv", "txt", "json", "jsonl", "ndjson", "log", "sql", "gz", "bz2", "xz", "zst"];
    word.rsplit_once('.').is_some_and(|(_, end)| EXTENSIONS.contains(&&*end.to_lowercase()))
}
