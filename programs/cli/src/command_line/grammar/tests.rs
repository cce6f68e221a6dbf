//! Checks every subcommand in clap's tree, so that none can deviate from the common grammar.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

use clap::{CommandFactory, FromArgMatches};

use super::*;
use crate::command_line::cli::Cli;

/// Returns the subcommands that have no subcommands, each with its path. They include the global
/// flags.
fn leaves() -> Vec<(String, Command)> {
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();

    let mut leaves = Vec::new();
    let mut open = vec![(String::new(), root)];
    while let Some((path, command)) = open.pop() {
        let inner = command.get_subcommands().filter(|inner| !inner.is_hide_set());
        open.extend(inner.map(|inner| (format!("{path} {}", inner.get_name()), inner.clone())));
        if !command.has_subcommands() {
            leaves.push((path.trim().to_owned(), command));
        }
    }
    leaves
}

fn has(command: &Command, id: &str) -> bool {
    command.get_arguments().any(|arg| arg.get_id() == id)
}

fn takes_scheme(command: &Command) -> bool {
    let lists_schemes = |arg: &Arg| {
        arg.get_possible_values()
            .iter()
            .any(|value| matches!(value.get_name(), "snowflake" | "uuid-v5"))
    };
    has(command, "scheme")
        || has(command, "generators")
        || command.get_arguments().any(lists_schemes)
}

/// Returns a command line with every required argument of the subcommand, except for a scheme.
fn least(path: &str, command: &Command) -> String {
    let arguments =
        command.get_positionals().filter(|arg| arg.is_required_set() && arg.get_id() != "scheme");
    let sample = |arg: &Arg| match arg.get_id().as_str() {
        "from" | "to" if path == "convert" => " uuid",
        "url" => " redis://source",
        "shell" => " bash",
        _ => " 1",
    };

    let flags = match path {
        "range" => " --at now",
        "name" => " --namespace dns",
        "fleet propose" => " --nodes 0-9",
        "migrate rehearse" => " --on copy",
        _ => "",
    };

    format!("{path}{}{flags}", arguments.map(sample).collect::<String>())
}

/// Returns a function that parses a command line, and formats the result for comparison.
fn parser() -> impl FnMut(String) -> String {
    let mut root = Cli::command();
    move |line| {
        let words: Vec<_> = ["idgen"].into_iter().chain(line.split(' ')).map(Into::into).collect();
        let found = matches(&mut root, &words).unwrap_or_else(|error| panic!("{line}: {error}"));
        format!("{:?}", Cli::from_arg_matches(&found).unwrap())
    }
}

/// Returns the name of a scheme that the subcommand accepts, with a space before it.
fn scheme(path: &str) -> &'static str {
    match path {
        "name" => " uuid-v5",
        "range" | "sql" | "migrate plan" | "migrate start" | "migrate prepare"
        | "migrate rehearse" => " uuid-v7",
        _ => "",
    }
}

#[test]
fn a_scheme_is_an_argument_or_a_flag_and_has_the_same_names() {
    let mut meaning = parser();
    let mut count = 0;
    for (path, command) in leaves() {
        // `convert` has two schemes, which only their places tell apart.
        if !takes_scheme(&command) || path == "convert" {
            continue;
        }

        let least = least(&path, &command);
        let [own, alias] = if path == "name" { ["uuid-v5", "V5"] } else { ["uuid-v7", "UUIDv7"] };
        let expected = meaning(format!("{least} {own}"));
        assert!(expected.contains(own), "{expected}");
        assert_eq!(meaning(format!("{least} --scheme {own}")), expected);
        assert_eq!(meaning(least.replacen(&path, &format!("{path} --scheme={own}"), 1)), expected);

        // The server looks up its names itself.
        if path != "serve" {
            assert_eq!(meaning(format!("{least} {alias}")), expected);
        }
        count += 1;
    }

    assert!(count >= 14, "{count}");
    assert_eq!(meaning("convert v7 ULID".into()), meaning("convert uuid-v7 ulid".into()));
}

#[test]
fn an_own_scheme_works_wherever_a_scheme_does() {
    const EXCEPTIONS: [(&str, &str); 4] = [
        ("name", "a standard fixes the layouts of its UUIDs"),
        ("schemes", "it describes the catalog; `plan` describes an own scheme"),
        ("serve", "its --config is the server's file; --generator takes the file of a scheme"),
        ("migrate", "it has two schemes, and accepts only those of the catalog and the presets"),
    ];
    let mut meaning = parser();
    let mut count = 0;
    for (path, command) in leaves().into_iter().filter(|(_, command)| takes_scheme(command)) {
        if let Some((_, why)) =
            EXCEPTIONS.iter().find(|(name, _)| path.split(' ').next() == Some(name))
        {
            assert!(!has(&command, "layout"), "{path} is listed because {why}");
            continue;
        }
        let least = least(&path, &command);
        assert!(meaning(format!("{least} --config own.toml")).contains("own.toml"));
        let flags = "--layout 41:10:12 --epoch 2020-01-01";
        assert!(meaning(format!("{least} {flags}")).contains("layout: Some"));
        count += 1;
    }
    assert!(count >= 12, "{count}");
}

#[test]
fn a_store_is_an_argument_or_a_flag() {
    // These work on servers only. `torture` has --keep for a folder.
    const WITHOUT_FOLDER: [&str; 4] = ["store setup", "store reserve", "plan", "torture"];
    let mut meaning = parser();
    let folder = env!("CARGO_MANIFEST_DIR");
    for (path, command) in
        leaves().into_iter().filter(|(_, command)| has(command, "store") || has(command, "state"))
    {
        let least = least(&path, &command) + scheme(&path);
        let mut spellings = vec![("--store", "redis://cache")];
        spellings.extend((!WITHOUT_FOLDER.contains(&&*path)).then_some(("--state", folder)));
        for (flag, place) in spellings.into_iter().filter(|(_, place)| !place.contains(' ')) {
            let expected = meaning(format!("{least} {flag} {place}"));
            // `migrate` also takes a database address, so it needs the flag. `store setup` has its
            // own argument.
            if !path.starts_with("migrate") && path != "store setup" {
                assert_eq!(meaning(format!("{least} {place}")), expected, "{path}");
            }
        }
    }
    #[cfg(feature = "stores")]
    assert!(meaning("sequence next redis://cache".into()).contains("name: \"redis://cache\""));
}

#[test]
fn a_file_is_an_argument_or_a_flag() {
    let mut meaning = parser();
    let mut count = 0;
    for (path, command) in leaves().into_iter().filter(|(_, command)| has(command, "encoding")) {
        let times = if path == "generate" { " ulid --times" } else { "" };
        let least = least(&path, &command) + scheme(&path) + times + " --column 1";
        let expected = meaning(format!("{least} --input Cargo.toml --input -"));
        if !has(&command, "files") {
            assert_eq!(meaning(format!("{least} Cargo.toml -")), expected, "{path}");
        }
        count += 1;
    }
    assert!(count >= 7, "{count}");
    assert!(meaning("name uuid-v3 Cargo.toml".into()).contains("names: [\"Cargo.toml\"]"));
}

#[test]
fn json_is_a_flag_without_a_value() {
    // These print a script, a file, a log, or a sentence about what they have done.
    const WITHOUT_JSON: &str = "completions, serve, sql, public key, store sql, store range, \
        store reserve, store move, store recover, fleet propose, fleet abort, sequence confirm, \
        sequence resume, sequence from-database, sequence from-redis, sequence from-leaf, \
        migrate prepare, migrate finish, \
        migrate pause, migrate resume, migrate export, migrate views, migrate rename, migrate forget, \
        migrate adopt, migrate repair, migrate segments find, migrate segments start, \
        migrate segments forget";
    let mut meaning = parser();
    for (path, command) in leaves() {
        if has(&command, "json") || !WITHOUT_JSON.split(", ").any(|listed| listed == path) {
            let least = least(&path, &command) + scheme(&path);
            assert_ne!(meaning(format!("{least} --json")), meaning(least));
        }
    }
}
