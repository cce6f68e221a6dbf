//! Lets every subcommand accept a scheme, a file or a store either as a positional argument or as a
//! flag.
//!
//! For example, `idgen generate --scheme ulid` becomes `idgen generate ulid`.
//!
//! Each subcommand declares only one of the two spellings. This module rewrites the other spelling
//! into that one. Its rules look only at clap's definitions, so they apply to a new subcommand
//! automatically.
//!
//! **Invariant:** a command line that worked in a release keeps its meaning.

use std::ffi::{OsStr, OsString};
use std::iter::Peekable;
use std::path::Path;

use clap::{Arg, ArgAction, ArgMatches, Command};

/// Flags that imply that the input is a table or a log, so positional arguments must be files.
const TABLE_FLAGS: [&str; 6] = ["column", "key", "encoding", "add_column", "time_column", "times"];

/// Parses a command line in any spelling.
pub(crate) fn matches(root: &mut Command, words: &[OsString]) -> Result<ArgMatches, clap::Error> {
    // A sequence's name may look like an address. So first parse the line without turning an
    // address into `--store`, and do that only if the first attempt fails.
    let rewritten = Line::new(root, words).into_declared_spelling();
    match root.try_get_matches_from_mut(rewritten) {
        Err(error) if error.use_stderr() => {}
        parsed => return parsed,
    }

    let mut line = Line::new(root, words);
    line.store_as_flag();
    let rewritten = line.into_declared_spelling();
    root.try_get_matches_from_mut(rewritten)
}

/// A command line, split as clap will split it.
struct Line<'a> {
    /// The arguments of the subcommand, and the global ones of its parents.
    declared: Vec<&'a Arg>,
    parts: Vec<Part<'a>>,
    /// `--` and all that follows it.
    rest: &'a [OsString],
}

enum Part<'a> {
    /// A positional argument of the subcommand.
    Value(OsString),
    /// A flag with its value, or the name of the program or a subcommand.
    Other(Option<&'a Arg>, Vec<OsString>),
    /// The value of `--scheme`, if the subcommand has no such flag.
    Scheme(OsString),
}

impl<'a> Line<'a> {
    fn new(mut command: &'a Command, words: &'a [OsString]) -> Self {
        let (words, rest) = words.split_at(words.iter().take_while(|word| *word != "--").count());
        let mut line =
            Self { declared: command.get_arguments().collect(), parts: Vec::new(), rest };

        let mut words = words.iter().cloned().peekable();
        line.parts.push(Part::Other(None, words.next().into_iter().collect()));
        while let Some(word) = words.next() {
            if let Some(inner) = command.find_subcommand(&word) {
                command = inner;
                line.declared.retain(|arg| arg.is_global_set());
                line.declared.extend(command.get_arguments());
                line.parts.push(Part::Other(None, vec![word]));
                continue;
            }
            if !is_flag(&word) {
                line.parts.push(Part::Value(word));
                continue;
            }

            line.push_flag(word, &mut words);
        }
        line
    }

    /// Adds a flag. If the flag takes a value that is not attached with `=`, takes the
    /// value from `rest`.
    fn push_flag(&mut self, word: OsString, rest: &mut Peekable<impl Iterator<Item = OsString>>) {
        let text = word.to_string_lossy().into_owned();
        let (name, attached) = match text.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (&*text, None),
        };

        let arg = self.flag(name);
        let is_scheme = name == "--scheme" && arg.is_none() && self.position("scheme").is_some();
        let takes_value = is_scheme || arg.is_some_and(|arg| arg.get_action().takes_values());
        let allows_hyphen = arg.is_some_and(Arg::is_allow_hyphen_values_set);
        let value = rest
            .next_if(|next| takes_value && attached.is_none() && (allows_hyphen || !is_flag(next)));

        self.parts.push(match attached.map(Into::into).or(value.clone()) {
            Some(scheme) if is_scheme => Part::Scheme(scheme),
            _ => Part::Other(arg, [word].into_iter().chain(value).collect()),
        });
    }

    /// Turns an address into `--store`, or the path of a folder into `--state`.
    fn store_as_flag(&mut self) {
        // `idgen migrate` also takes a database address, so a bare address would be ambiguous.
        let has_database = self.flag("--database").is_some_and(Arg::is_global_set);
        if has_database || self.is_given(&["store", "state"]) {
            return;
        }

        // Some subcommands take addresses of their own, such as the source of a takeover. Skip
        // those.
        let own_addresses =
            ["url", "address"].into_iter().filter(|id| self.position(id).is_some()).count();
        let values = self.values();
        let address = values.iter().filter(|(_, text)| is_address(text)).nth(own_addresses);

        if let Some((at, _)) = address {
            self.make_flag(*at, "--store");
        } else if let Some((at, _)) = values.iter().find(|(_, text)| is_folder(text)) {
            self.make_flag(*at, "--state");
        }
    }

    /// Turns file arguments into `--input`, unless they are mixed with ids.
    fn files_as_flags(&mut self) {
        let has_table = self.is_given(&TABLE_FLAGS);
        // Any string is a valid name, so `idgen name` hashes a file's name instead of reading the
        // file.
        if self.position("files").is_some() || (self.position("names").is_some() && !has_table) {
            return;
        }

        let is_file = |text: &str| names_file(text, has_table);
        let mut values = self.values();
        values.drain(..self.required_positionals().min(values.len()));
        if self.has_list() {
            values.retain(|(_, text)| is_file(text) || !is_scheme(text));
            if !values.iter().all(|(_, text)| is_file(text)) {
                return;
            }
        } else {
            values.retain(|(_, text)| match has_table {
                true => !is_scheme(text) && (is_file(text) || text.contains('.')),
                false => is_file(text) && text.contains('.'),
            });
        }

        values.into_iter().for_each(|(at, _)| self.make_flag(at, "--input"));
    }

    /// Makes the scheme an argument or a flag, whichever the subcommand declares.
    fn scheme_as_declared(&mut self) {
        if let Some(position) = self.position("scheme") {
            let Some(at) = self.parts.iter().position(|part| matches!(part, Part::Scheme(_)))
            else {
                return;
            };
            let scheme = self.parts.remove(at);
            let at = self.values().get(position).map_or(self.parts.len(), |(at, _)| *at);
            return self.parts.insert(at, scheme);
        }

        let Some(flag) = self.flag("--scheme") else { return };

        // Among a list of ids, only the first scheme name counts, and only if no flag has chosen
        // one.
        let has_scheme = self.is_given(&[flag.get_id().as_str(), "config", "layout"]);
        let max_schemes = if self.has_list() { usize::from(!has_scheme) } else { usize::MAX };

        let is_listed =
            |text: &str| flag.get_possible_values().iter().any(|value| value.get_name() == text);
        let is_input_file =
            |text: &str| self.position("files").is_some() && Path::new(text).exists();
        let values = self.values().into_iter().skip(self.required_positionals());
        let schemes =
            values.filter(|(_, text)| (is_scheme(text) || is_listed(text)) && !is_input_file(text));

        for (at, _) in schemes.take(max_schemes).collect::<Vec<_>>() {
            self.make_flag(at, "--scheme");
        }
    }

    /// Returns the words, with the files and the scheme spelled as the subcommand declares them.
    fn into_declared_spelling(mut self) -> Vec<OsString> {
        self.files_as_flags();
        self.scheme_as_declared();

        let words = self.parts.into_iter().flat_map(|part| match part {
            Part::Value(word) | Part::Scheme(word) => vec![word],
            Part::Other(_, words) => words,
        });
        words.chain(self.rest.iter().cloned()).collect()
    }

    /// Turns the positional argument at index `at` into the value of a flag, if the subcommand has
    /// that flag.
    fn make_flag(&mut self, at: usize, name: &str) {
        if let (Some(arg), Part::Value(value)) = (self.flag(name), &self.parts[at]) {
            self.parts[at] = Part::Other(Some(arg), vec![name.into(), value.clone()]);
        }
    }

    /// Returns the positional arguments, each with its index in `parts`.
    fn values(&self) -> Vec<(usize, String)> {
        let mut values = Vec::new();
        for (at, part) in self.parts.iter().enumerate() {
            if let Part::Value(word) = part {
                values.push((at, word.to_string_lossy().into_owned()));
            }
        }
        values
    }

    fn is_given(&self, ids: &[&str]) -> bool {
        let is_one = |arg: &Arg| ids.contains(&arg.get_id().as_str());
        self.parts.iter().any(|part| matches!(part, Part::Other(Some(arg), _) if is_one(arg)))
    }

    fn flag(&self, name: &str) -> Option<&'a Arg> {
        self.declared.iter().copied().find(|arg| is_called(arg, name))
    }

    fn positionals(&self) -> impl Iterator<Item = &'a Arg> {
        self.declared.iter().copied().filter(|arg| arg.is_positional())
    }

    fn position(&self, id: &str) -> Option<usize> {
        self.positionals().position(|arg| arg.get_id() == id)
    }

    fn required_positionals(&self) -> usize {
        let is_named = |arg: &Arg| {
            arg.get_id() == "scheme"
                && self.parts.iter().any(|part| matches!(part, Part::Scheme(_)))
        };
        self.positionals().filter(|arg| arg.is_required_set() && !is_named(arg)).count()
    }

    /// Returns whether the last positional argument takes any number of ids, names or files.
    fn has_list(&self) -> bool {
        self.positionals().any(|arg| matches!(arg.get_action(), ArgAction::Append))
    }
}

/// Returns whether `name`, such as `--count` or `-n`, refers to this flag.
pub(crate) fn is_called(arg: &Arg, name: &str) -> bool {
    match name.strip_prefix("--") {
        Some(long) => {
            arg.get_long() == Some(long)
                || arg.get_all_aliases().is_some_and(|aliases| aliases.contains(&long))
        }
        None => arg.get_short().is_some_and(|short| name.chars().eq(['-', short])),
    }
}

fn is_flag(word: &OsStr) -> bool {
    matches!(word.as_encoded_bytes(), [b'-', next, ..] if !next.is_ascii_digit())
}

fn is_address(text: &str) -> bool {
    text.contains("://") || text.starts_with("sqlite:")
}

fn is_folder(text: &str) -> bool {
    text.contains(std::path::is_separator) && Path::new(text).is_dir()
}

/// Returns whether an argument means a file or standard input. `has_table` says whether one of
/// [`TABLE_FLAGS`] is given.
fn names_file(text: &str, has_table: bool) -> bool {
    if text == "-" {
        return true;
    }

    // A file may be named after an id. Nearly every id has a digit, so an argument with a digit
    // must also look like a path.
    let is_path = has_table
        || text.contains(|letter| letter == '.' || std::path::is_separator(letter))
        || !text.contains(char::is_numeric);
    is_path && Path::new(text).metadata().is_ok_and(|found| !found.is_dir())
}

fn is_scheme(text: &str) -> bool {
    idgen_guess::own_name(text).is_some()
}

#[cfg(all(test, unix, feature = "migrate", feature = "serve"))]
mod advice;
#[cfg(test)]
mod tests;
