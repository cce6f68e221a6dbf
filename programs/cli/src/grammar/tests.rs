//! Walks clap's tree, so that no subcommand can have a grammar of its own.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

use clap::{CommandFactory, FromArgMatches};

use super::*;
use crate::cli::Cli;

/// The subcommands that do work, each with its path. They have the global flags too.
fn leaves() -> Vec<(String, Command)> {
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();
    let mut leaves = Vec::new();
    let mut open = vec![(String::new(), root)];
    while let Some((path, command)) = open.pop() {
        let inner = command.get_subcommands().filter(|it| !it.is_hide_set());
        open.extend(inner.map(|it| (format!("{path} {}", it.get_name()), it.clone())));
        if !command.has_subcommands() {
            leaves.push((path.trim().to_owned(), command));
        }
    }
    leaves
}

fn has(command: &Command, id: &str) -> bool {
    command.get_arguments().any(|arg| arg.get_id() == id)
}

/// The subcommand with all that it requires, except for a scheme.
fn least(path: &str, command: &Command) -> String {
    let arguments =
        command.get_positionals().filter(|it| it.is_required_set() && it.get_id() != "scheme");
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

/// Parses command lines, and returns what each means.
fn parser() -> impl FnMut(String) -> String {
    let mut root = Cli::command();
    move |line| {
        let words: Vec<_> = ["idgen"].into_iter().chain(line.split(' ')).map(Into::into).collect();
        let found = matches(&mut root, &words).unwrap_or_else(|error| panic!("{line}: {error}"));
        format!("{:?}", Cli::from_arg_matches(&found).unwrap())
    }
}

/// The name of a scheme that the subcommand takes, with a blank before it.
fn scheme(path: &str) -> &'static str {
    match path {
        "name" => " uuid-v5",
        "range" | "sql" | "migrate plan" | "migrate start" | "migrate rehearse" => " uuid-v7",
        _ => "",
    }
}

#[test]
fn a_scheme_is_an_argument_or_a_flag_and_has_the_same_names() {
    let (mut meaning, mut count) = (parser(), 0);
    for (path, command) in leaves() {
        let lists_schemes = |arg: &&Arg| {
            arg.get_possible_values()
                .iter()
                .any(|it| matches!(it.get_name(), "snowflake" | "uuid-v5"))
        };
        let takes_scheme =
            has(&command, "scheme") || command.get_arguments().any(|it| lists_schemes(&it));
        // `convert` has two schemes, which only their places tell apart.
        if !(takes_scheme || has(&command, "generators")) || path == "convert" {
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
fn a_store_is_an_argument_or_a_flag() {
    // These work on servers only. `torture` has --keep for a folder.
    const WITHOUT_FOLDER: [&str; 4] = ["store setup", "store reserve", "plan", "torture"];
    let (mut meaning, folder) = (parser(), env!("CARGO_MANIFEST_DIR"));
    for (path, command) in
        leaves().into_iter().filter(|(_, it)| has(it, "store") || has(it, "state"))
    {
        let least = least(&path, &command) + scheme(&path);
        let mut spellings = vec![("--store", "redis://cache")];
        spellings.extend((!WITHOUT_FOLDER.contains(&&*path)).then_some(("--state", folder)));
        for (flag, place) in spellings.into_iter().filter(|(_, place)| !place.contains(' ')) {
            let expected = meaning(format!("{least} {flag} {place}"));
            // A migration has a database too, so it needs the flag. The setup has an own argument.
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
    let (mut meaning, mut count) = (parser(), 0);
    for (path, command) in leaves().into_iter().filter(|(_, it)| has(it, "encoding")) {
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
        migrate pause, migrate resume, migrate export, migrate views, migrate rename, migrate forget, \
        migrate adopt, migrate segments find, migrate segments start, migrate segments forget";
    let mut meaning = parser();
    for (path, command) in leaves() {
        if has(&command, "json") || !WITHOUT_JSON.split(", ").any(|it| it == path) {
            let least = least(&path, &command) + scheme(&path);
            assert_ne!(meaning(format!("{least} --json")), meaning(least));
        }
    }
}
