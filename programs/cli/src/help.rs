//! Lays out the help: subcommands by task, flags by topic, and `-h` on one screen.

use std::ffi::OsString;

use clap::builder::StyledStr;
use clap::{Arg, Command};

use crate::width::columns;

const GROUPS: [(&str, &[&str]); 5] = [
    ("Commands", &["generate", "inspect", "verify", "serve"]),
    ("Commands for several machines", &["store", "sequence", "node", "fleet"]),
    ("Commands for databases", &["migrate", "range", "sql"]),
    ("Commands for converting ids", &["convert", "public", "name"]),
    ("Commands for choosing a scheme", &["plan", "schemes", "validate", "bench"]),
];

/// The heading of the subcommands that are in no group. They come last.
const OTHER_TASKS: &str = "Commands for other tasks";

/// The headings of flags. A heading applies to a subcommand that has one of the flags before the `|`.
const TOPICS: [(&str, &str); 12] = [
    ("Input", "encoding | input column key binary time_column"),
    ("Times", "time_format | zone time_unit repeated_hour"),
    ("Your own scheme", "layout | config epoch tick node_bits"),
    ("Generator", "spread | node block max_drift max_wait"),
    ("Store", "store | state replica stateless always_renew"),
    ("Store", "stateless | namespace window"),
    ("Output", "json | form prefix add_column html svg list all steps upper braces to_bytes"),
    ("Old ids and their references", "created | from key key_order reference dismiss"),
    ("Backfill", "workers | chunk_rows duty max_lag lag_patience"),
    ("Access", "allow_anonymous | token_file lend_key_file lend_second_key_file allowed_hosts"),
    ("Gossip", "gossip | gossip_listen gossip_advertise gossip_secret_file"),
    ("Logs", "log_level | log_format access_log"),
];

/// A subcommand with up to this many flags needs no headings.
const FEW_FLAGS: usize = 8;

/// `-h` prefers these flags, in this order. The others follow as they are declared.
const COMMON: &str = "count scheme from to at times rate machines store json node form column key";

/// The lines of a small terminal, without one for the prompt.
const SCREEN_LINES: usize = 23;

pub(crate) fn grouped(all: Command) -> Command {
    // A subcommand has its own help, and should not wait for this one.
    if std::env::args_os().nth(1).is_some_and(|first| all.find_subcommand(first).is_some()) {
        return all;
    }
    let rest = ungrouped(&all);
    let groups = GROUPS.into_iter().chain([(OTHER_TASKS, &*rest)]);
    let lists: String = groups.map(|group| listed(&all, group)).collect();
    let style = *all.get_styles().get_header();
    all.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{lists}{style}Options:{style:#}\n{{options}}{{after-help}}"
    ))
}

/// The help that a command line asks for.
pub(crate) fn asked(root: &mut Command, words: &[OsString]) -> StyledStr {
    // Parsing has prepared the subcommands that it went through. Preparing all of them takes longer.
    if words.iter().any(|word| word == "help") {
        root.build();
    }
    let flag = words.iter().position(|word| word == "-h" || word == "--help");
    let mut command = &*root;
    for word in words[..flag.unwrap_or(words.len())].iter().filter(|word| *word != "help") {
        command = command.find_subcommand(word).unwrap_or(command);
    }
    let is_short = flag.is_some_and(|at| words[at] == "-h");
    match is_short {
        true if command.get_name() == root.get_name() => overview(root),
        true => short(command),
        false => whole(command.clone()),
    }
}

/// `idgen -h`: a line for each subcommand of the first group, and one for each other group.
fn overview(root: &Command) -> StyledStr {
    let rest = ungrouped(root);
    let mut groups = GROUPS.into_iter().chain([(OTHER_TASKS, &*rest)]);
    let style = *root.get_styles().get_header();
    let mut lists = groups.next().map(|group| listed(root, group)).unwrap_or_default();
    lists += &format!("{style}More commands:{style:#}\n");
    for (heading, names) in groups {
        let names: Vec<_> = members(root, names).map(Command::get_name).collect();
        let task = heading.trim_start_matches("Commands ");
        lists += &format!("  {task:<22}  {}\n", names.join(", "));
    }
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{lists}\n{}More: idgen --help",
        examples(root)
    );
    root.clone().help_template(template).render_help()
}

/// The heading of a group, and a line for each of its subcommands.
fn listed(all: &Command, (heading, names): (&str, &[&str])) -> String {
    let members =
        members(all, names).enumerate().map(|(order, it)| it.clone().display_order(order));
    let list = Command::new("").subcommands(members).disable_help_subcommand(true);
    let list = list.help_template("-\n{subcommands}").render_help().ansi().to_string();
    let style = *all.get_styles().get_header();
    format!("{style}{heading}:{style:#}{}\n", list.trim_start_matches('-'))
}

/// The visible subcommands with these names.
fn members<'a>(all: &'a Command, names: &'a [&str]) -> impl Iterator<Item = &'a Command> {
    // `find_subcommand` would also match aliases, and so list one command several times.
    let named = |name: &&str| all.get_subcommands().find(|it| it.get_name() == *name);
    names.iter().filter_map(named).filter(|it| !it.is_hide_set())
}

fn ungrouped(all: &Command) -> Vec<&str> {
    let is_grouped = |name: &str| GROUPS.iter().any(|(_, names)| names.contains(&name));
    all.get_subcommands()
        .map(Command::get_name)
        .filter(|it| !is_grouped(it) && *it != "help")
        .collect()
}

/// The first two examples that fit on a line, with a heading.
fn examples(command: &Command) -> String {
    let after = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let is_example = |line: &&str| line.starts_with("  idgen ") && line.len() <= columns();
    let lines: String =
        after.lines().filter(is_example).take(2).map(|it| format!("{it}\n")).collect();
    if lines.is_empty() { lines } else { format!("Examples:\n{lines}\n") }
}

/// All of the help. clap's own long form gives each flag three lines, and repeats the list of schemes.
fn whole(mut command: Command) -> StyledStr {
    let ids: Vec<_> = flags(&command).map(|arg| arg.get_id().to_string()).collect();
    let topic = |arg: &Arg| {
        let has = |list: &str, id: &str| list.split(' ').any(|it| it == id);
        let applies = |list: &str| {
            list.split_once('|').is_some_and(|(keys, _)| ids.iter().any(|id| has(keys, id)))
        };
        let mut topics = TOPICS.iter().filter(|_| ids.len() > FEW_FLAGS && !arg.is_positional());
        topics.find(|(_, list)| has(list, arg.get_id().as_str()) && applies(list)).map(|it| it.0)
    };
    if let Some(about) = command.get_long_about().cloned() {
        command = command.about(about);
    }
    let mut command = command.mut_args(|arg| {
        let mut help =
            arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
        // Long lists of schemes are explained once, for the first argument.
        let values: Vec<_> =
            arg.get_possible_values().into_iter().filter(|it| !it.is_hide_set()).collect();
        let is_explained = (values.len() <= FEW_FLAGS || arg.get_index() == Some(1))
            && arg.get_id() != "color"
            && values.iter().any(|value| value.get_help().is_some());
        for value in values.iter().filter(|_| is_explained) {
            help += &format!(
                "\n- {}: {}",
                value.get_name(),
                value.get_help().unwrap_or(&StyledStr::new())
            );
        }
        let arg = if is_explained { arg.hide_possible_values(true) } else { arg };
        let arg = if arg.get_id() == "color" { arg.display_order(usize::MAX) } else { arg };
        let (heading, help) = match arg.get_id().as_str() {
            "help" => (None, "Print this help; -h prints a summary".into()),
            "color" => (None, help),
            _ => (topic(&arg), help),
        };
        let is_settled = arg.get_help_heading().is_some() || heading.is_none();
        if is_settled { arg.help(help) } else { arg.help(help).help_heading(heading) }
    });
    command.render_help()
}

/// The usage, and as many of the most common flags as fit on one screen.
fn short(command: &Command) -> StyledStr {
    let mut ranked: Vec<_> = flags(command).collect();
    let rank =
        |arg: &Arg| COMMON.split(' ').position(|id| id == arg.get_id()).unwrap_or(usize::MAX);
    ranked.sort_by_key(|arg| (!arg.is_required_set(), rank(arg)));
    let name = command.get_bin_name().unwrap_or_default();
    let examples = examples(command);
    let mut tries = (0..=ranked.len().min(SCREEN_LINES / 2)).rev().map(|count| {
        let summary = command.clone().mut_args(|arg| {
            let is_shown =
                arg.is_positional() || ranked[..count].iter().any(|it| it.get_id() == arg.get_id());
            let help = first_clause(arg.get_help());
            let arg = arg.help(help).help_heading(None).hide_short_help(!is_shown);
            if arg.get_action().takes_values() { arg.hide_possible_values(true) } else { arg }
        });
        let examples = if command.get_subcommands().count() > FEW_FLAGS { "" } else { &examples };
        summary.after_help(format!("{examples}More: {name} --help")).render_help()
    });
    let fitting = tries.find(|help| help.to_string().lines().count() <= SCREEN_LINES);
    fitting.unwrap_or_else(|| names_only(command))
}

/// The summary of a command with too many subcommands for a line each.
fn names_only(command: &Command) -> StyledStr {
    let names = command.get_subcommands().map(Command::get_name).filter(|name| *name != "help");
    let names = names.collect::<Vec<_>>().join(", ");
    let name = command.get_bin_name().unwrap_or_default();
    let summary = command.clone().help_template("{about}\n\n{usage-heading} {usage}{after-help}");
    summary.after_help(format!("Commands: {names}\n\nMore: {name} --help")).render_help()
}

/// The visible flags, without those that every subcommand has.
fn flags(command: &Command) -> impl Iterator<Item = &Arg> {
    let is_own = |arg: &&Arg| !matches!(arg.get_id().as_str(), "help" | "color");
    command.get_arguments().filter(|arg| !arg.is_positional() && !arg.is_hide_set()).filter(is_own)
}

fn first_clause(help: Option<&StyledStr>) -> String {
    let help = help.map(ToString::to_string).unwrap_or_default();
    // Parsed text: the help of each flag must make sense up to the first of these marks.
    let end = [". ", "; ", ": ", " [default"].iter().filter_map(|mark| help.find(mark)).min();
    help[..end.unwrap_or(help.len())].into()
}
