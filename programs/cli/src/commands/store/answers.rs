//! Reads an operator's answers, as typed on a terminal, or passed in a flag or a file.

use std::path::Path;

use clap::{Args, Command};
use idgen::sequence::recovery::Issued;
use idgen::sequence::{Kind, Stride};

use crate::commands::sequence::flags::KindFlags;
use crate::exit::Failure;

/// What the operator knows about a sequence: its greatest issued number, and its flags.
#[derive(Args)]
struct Known {
    greatest: u64,
    #[arg(long, conflicts_with_all = ["cycle", "format", "ordered"])]
    plain: bool,
    #[arg(long)]
    stride: Option<Stride>,
    #[arg(long)]
    limit: Option<u64>,
    #[arg(long)]
    skip: Option<u64>,
    #[command(flatten)]
    kind: KindFlags,
}

/// Parses `NAME=N`, and the flags after it. The name ends at the first `=` that is followed by a
/// number.
pub(super) fn issued(text: &str) -> Result<Issued, Failure> {
    let mut splits = text.match_indices('=').map(|(at, _)| (&text[..at], &text[at + 1..]));
    let is_number =
        |rest: &str| rest.split(' ').next().is_some_and(|word| word.parse::<u64>().is_ok());

    let (name, rest) = splits.find(|(_, rest)| is_number(rest)).ok_or_else(|| {
        Failure::Usage(format!("'{text}' is not of the form NAME=NUMBER, such as orders=48213"))
    })?;
    issued_of(name, rest)
}

/// Reads a file in which each line is blank, or has the form that [`issued`] parses.
pub(super) fn issued_in_file(path: &Path) -> Result<Vec<Issued>, Failure> {
    let file = path.display();
    let text = idgen::lease::saved::read_text(path)
        .map_err(|error| Failure::Data(format!("cannot read {file}: {error}")))?;

    let mut answers = Vec::new();
    for (number, line) in (1_u64..).zip(text.lines()) {
        if line.trim().is_empty() {
            continue;
        }
        answers.push(issued(line).map_err(|failure| match failure {
            Failure::Usage(why) => Failure::Usage(format!("{file}, line {number}: {why}")),
            other => other,
        })?);
    }
    Ok(answers)
}

/// Parses `N`, and the flags after it.
pub(super) fn issued_of(name: &str, text: &str) -> Result<Issued, Failure> {
    // Building a flag parser for each line of a large file would take seconds.
    if let Ok(greatest) = text.parse() {
        return Ok(Issued::new(name, greatest));
    }

    let Known { greatest, plain, stride, limit, skip, kind } = flags(text)?;
    let mut issued = Issued::new(name, greatest);
    issued.stride = stride;
    issued.limit = limit;
    issued.skip = skip;
    issued.kind = kind.kind()?.or(plain.then_some(Kind::Plain));
    Ok(issued)
}

/// Writes the flags of an answer, except for `--skip`, each after a space. [`issued_of`] reads them.
pub(super) fn flags_of(Issued { kind, stride, limit, .. }: &Issued) -> String {
    let mut flags = match kind {
        Some(Kind::Plain) => " --plain".into(),
        Some(Kind::Ordered) => " --ordered".into(),
        Some(Kind::Cycle { low, high, reuse_after }) => {
            format!(" --cycle {low}..{high} --reuse-after {}s", reuse_after.as_secs())
        }
        Some(Kind::Dated { format, period, zone, is_ordered }) => {
            let [format, zone] =
                [format, zone].map(|text| shlex::try_quote(text).unwrap_or_default());
            let ordered = if *is_ordered { " --ordered" } else { "" };
            format!(" --format={format} --per {period} --zone {zone}{ordered}")
        }
        _ => String::new(),
    };
    flags.extend(stride.map(|stride| format!(" --stride {stride}")));
    flags.extend(limit.map(|limit| format!(" --limit {limit}")));
    flags
}

/// Parses a string as a shell and clap would parse a command line.
pub(super) fn flags<T: Args>(text: &str) -> Result<T, Failure> {
    let refuse = |why: &str| Failure::Usage(format!("in '{text}': {why}"));
    let line = if cfg!(windows) { with_escaped_separators(text) } else { text.into() };
    let words = shlex::split(&line).ok_or_else(|| refuse("a quote is not closed"))?;

    let command = T::augment_args(Command::new("").no_binary_name(true).disable_help_flag(true));
    command.try_get_matches_from(words).and_then(|matches| T::from_arg_matches(&matches)).map_err(
        |error| {
            let message = error.to_string();
            refuse(message.trim_start_matches("error: ").split("\n\n").next().unwrap_or_default())
        },
    )
}

/// Doubles the backslashes of unquoted Windows paths, which would be read as escapes and dropped.
/// Quoted text and real escapes keep their meaning.
fn with_escaped_separators(text: &str) -> String {
    let mut line = String::new();
    let mut quote = None;
    let mut is_escaped = false;

    for character in text.chars() {
        if is_escaped {
            let begins_name = character.is_alphanumeric() || matches!(character, '.' | '_');
            if begins_name && quote.is_none() {
                line.push('\\');
            }
            is_escaped = false;
        } else if quote == Some(character) {
            quote = None;
        } else if quote.is_none() && matches!(character, '"' | '\'') {
            quote = Some(character);
        } else {
            is_escaped = character == '\\' && quote != Some('\'');
        }
        line.push(character);
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_of_an_answer_give_the_same_answer() {
        for text in [
            "7 --plain --stride odd --limit 99",
            "7 --ordered --stride 2/3",
            "7 --cycle 1..99 --reuse-after 12h",
            "7 --format='-B {date}-{n:04}' --per month --zone UTC --ordered",
        ] {
            let read = |text: &str| issued_of("bills", text).ok();
            let written = read(text).map(|issued| format!("7{}", flags_of(&issued)));
            let again = written.as_deref().and_then(read);
            assert!(again.is_some(), "{text}: {written:?}");
            assert_eq!(format!("{again:?}"), format!("{:?}", read(text)));
        }
    }

    #[test]
    fn only_the_backslashes_of_an_unquoted_path_are_doubled() {
        let path = r"C:\Users\.config\ids.toml";
        assert_eq!(shlex::split(&with_escaped_separators(path)).unwrap(), [path]);

        for text in [r"'INV\A\{n}'", r#""C:\a b\c""#, r"\\\\host\\share", r"kind\(data\)\ x"] {
            assert_eq!(with_escaped_separators(text), text);
        }
    }
}
