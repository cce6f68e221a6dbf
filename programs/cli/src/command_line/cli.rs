//! The command line: its subcommands and global flags.

use std::env;
use std::ffi::OsString;
use std::io::Write;

use clap::error::ErrorKind;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use idgen::input::{escaped, excerpt};

use crate::command_line::mistake::Mistake;
use crate::command_line::{grammar, help, neighbours};
#[cfg(unix)]
use crate::commands::torture;
use crate::commands::{
    bench, convert, generate, inspect, name, nodes, plan, range, schemes, sql, validate, verify,
};

/// Generate, inspect and check distributed unique ids.
#[derive(Debug, Parser)]
#[command(name = "idgen", version = VERSION, after_help = EXAMPLES)]
pub(crate) struct Cli {
    /// When to colour the output
    #[arg(long, global = true, value_enum, default_value = "auto")]
    pub(crate) color: Color,
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Cli {
    /// Parses the arguments of the process, or exits with clap's error.
    pub(crate) fn from_arguments() -> Self {
        let mut words = crate::scheme::arguments::command_line();
        if let Some(command) = frequent(&words) {
            return Self { color: Color::Auto, command };
        }

        let mut root = help::grouped(Self::command());
        let matches = grammar::matches(&mut root, &words)
            .or_else(|error| neighbours::answer(&mut root, &mut words, error));
        let parsed = matches.and_then(|matches| Ok(Self::from_arg_matches(&matches)?));

        parsed.unwrap_or_else(|neighbours::Rejection { error, has_command }| {
            if error.kind() == ErrorKind::DisplayHelp {
                let text = help::asked(&mut root, &words);
                // It is not an error if the reader has closed the pipe.
                let _ = write!(anstream::stdout(), "{}", text.ansi());
                std::process::exit(0);
            }

            let error = Mistake::new(&root, &words, error).explained(has_command);
            exit_with(&error)
        })
    }
}

/// Prints clap's error and exits.
///
/// The error quotes an argument as it was typed, so it may be very long, or contain a password or
/// control characters. This function hides the password, and shortens and escapes the rest.
fn exit_with(error: &clap::Error) -> ! {
    let rendered = error.render().ansi().to_string();
    let mut message = crate::exit::without_passwords(&rendered);
    let mut is_changed = message != rendered;

    for argument in env::args_os().skip(1) {
        let argument = argument.to_string_lossy();
        let (flag, value) = argument.split_once('=').unwrap_or_default();
        for part in [&*argument, flag, value] {
            is_changed |= excerpt(part) != part;
            message = message.replace(part, &excerpt(part));
        }
    }

    if !is_changed || !error.use_stderr() {
        error.exit();
    }
    for line in anstream::adapter::strip_str(&message).to_string().lines() {
        anstream::eprintln!("{}", escaped(line));
    }
    std::process::exit(error.exit_code())
}

/// Parses the subcommands that scripts call in loops, without building the parsers of all the
/// others, which would take half of a short run. Returns `None` for help, errors and global flags,
/// because those need the complete parser.
fn frequent(words: &[OsString]) -> Option<Command> {
    fn alone<A: clap::Args>(name: &'static str, words: &[OsString]) -> Option<A> {
        let subcommand = A::augment_args(clap::Command::new(name));
        let mut root = clap::Command::new("idgen").subcommand(subcommand);
        let matches = grammar::matches(&mut root, words).ok()?;
        A::from_arg_matches(matches.subcommand_matches(name)?).ok()
    }

    match words.get(1)?.to_str()? {
        "generate" => alone("generate", words).map(Command::Generate),
        "verify" => alone("verify", words).map(Command::Verify),
        _ => None,
    }
}

const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("IDGEN_COMMIT"), ")");

const EXAMPLES: &str = "\
Examples:
  idgen generate -n 5
  idgen inspect 1541815603606036480
  idgen schemes

Pass a scheme, file or store as a positional argument, or with --scheme, --input or --store.

Exit codes:
  0  success
  1  data: a bad id or file, or a timeout
  2  usage: a bad flag or value";

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Print new ids, one per line
    #[command(after_help = generate::EXAMPLES)]
    Generate(Box<generate::Arguments>),
    /// Decode an id's timestamp and fields, and guess its scheme
    #[command(after_help = inspect::EXAMPLES)]
    Inspect(inspect::Arguments),
    /// List the schemes, or describe one
    #[command(after_help = schemes::EXAMPLES)]
    Schemes(schemes::Arguments),
    /// Serve ids and numbers over HTTP and the Redis protocol
    #[cfg(feature = "serve")]
    #[command(after_help = idgen_server::EXAMPLES)]
    Serve(Box<idgen_server::Arguments>),
    /// Serve ids and number ranges, by starting the program idgen-server
    #[cfg(not(feature = "serve"))]
    #[command(name = "serve", disable_help_flag = true)]
    InstalledServer {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Recommend a scheme for your workload, with its cost and lifetime
    #[command(after_help = plan::EXAMPLES)]
    Plan(Box<plan::PlanArguments>),
    /// Print name-based UUIDs: versions 3, 5 and 8
    #[command(after_help = name::EXAMPLES)]
    Name(name::Arguments),
    /// Convert ids to another scheme or encoding
    #[command(after_help = convert::EXAMPLES)]
    Convert(convert::Arguments),
    /// Encrypt ids for use in URLs, and decrypt them
    #[command(after_help = crate::commands::public::EXAMPLES)]
    Public(crate::commands::public::Arguments),
    /// List, show or release node ids
    #[command(after_help = nodes::EXAMPLES)]
    Node(Box<nodes::Arguments>),
    /// Set up, check or move the store that several machines share
    #[cfg(feature = "stores")]
    #[command(after_help = crate::commands::store::EXAMPLES)]
    Store(Box<crate::commands::store::Arguments>),
    /// Change a running fleet's layout, node id range or window
    #[cfg(feature = "stores")]
    #[command(after_help = crate::commands::fleet::EXAMPLES)]
    Fleet(Box<crate::commands::fleet::Arguments>),
    /// Manage named sequences of plain numbers
    #[cfg(feature = "stores")]
    #[command(after_help = crate::commands::sequence::EXAMPLES)]
    Sequence(Box<crate::commands::sequence::Arguments>),
    /// Print the first and last id in a time range, for index scans
    #[command(after_help = range::EXAMPLES)]
    Range(range::Arguments),
    /// Print SQL functions that generate ids or extract their timestamps
    #[command(after_help = sql::EXAMPLES)]
    Sql(Box<sql::Arguments>),
    /// Change the ids of a live database, phase by phase
    #[cfg(feature = "migrate")]
    #[command(after_help = crate::commands::migrate::EXAMPLES)]
    Migrate(crate::commands::migrate::Arguments),
    /// Explains how to get a command that this build lacks
    #[cfg(not(feature = "migrate"))]
    #[command(hide = true, name = "migrate")]
    #[cfg_attr(not(feature = "stores"), command(aliases = ["fleet", "sequence", "store"]))]
    Missing(Missing),
    /// Check a configuration file and list all errors
    #[command(after_help = validate::EXAMPLES)]
    Validate(validate::Arguments),
    /// Check ids for duplicates, ordering errors and gaps
    #[command(after_help = verify::EXAMPLES)]
    Verify(verify::Arguments),
    /// Stress generators with kills, pauses, forks and wrong clocks, and look for duplicate ids
    #[cfg(unix)]
    #[command(after_help = torture::EXAMPLES)]
    Torture(torture::Arguments),
    /// One generator process of `idgen torture`
    #[cfg(unix)]
    #[command(hide = true)]
    TortureWorker(torture::WorkerArguments),
    /// Measure how fast each scheme is on this machine
    #[command(after_help = bench::EXAMPLES)]
    Bench(bench::Arguments),
    /// Print a completion script for a shell
    #[command(after_help = COMPLETIONS_EXAMPLES)]
    Completions {
        /// The shell to complete for
        shell: clap_complete::Shell,
    },
    /// Write the manual pages to a folder
    #[cfg(feature = "man")]
    #[command(hide = true)]
    Man(crate::commands::man::Arguments),
}

/// The arguments of a command that this build does not include. They are accepted and ignored.
#[cfg(not(feature = "migrate"))]
#[derive(Debug, clap::Args)]
pub(crate) struct Missing {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<String>,
}

const COMPLETIONS_EXAMPLES: &str = "\
Examples:
  idgen completions bash
  idgen completions fish";

/// When to colour.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Color {
    /// On a terminal, unless NO_COLOR is set
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

impl Color {
    pub(crate) fn choice(self) -> anstream::ColorChoice {
        match self {
            Self::Auto => anstream::ColorChoice::Auto,
            Self::Always => anstream::ColorChoice::Always,
            Self::Never => anstream::ColorChoice::Never,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(Into::into).collect()
    }

    #[test]
    fn a_frequent_subcommand_is_parsed_as_the_whole_command_parses_it() {
        for line in [
            "idgen generate",
            "idgen generate --scheme v7 -n 1,000 --json",
            "idgen generate snowflake redis://localhost",
            "idgen verify ids.csv --column id --scheme ulid",
        ] {
            let matches = grammar::matches(&mut Cli::command(), &words(line)).unwrap();
            let whole = Cli::from_arg_matches(&matches).unwrap().command;
            assert_eq!(format!("{:?}", frequent(&words(line)).unwrap()), format!("{whole:?}"));
        }
    }

    #[test]
    fn help_errors_and_global_flags_are_left_to_the_whole_command() {
        for line in ["idgen generate -h", "idgen generate -n", "idgen verify --color never"] {
            assert!(frequent(&words(line)).is_none(), "{line}");
        }
    }
}
