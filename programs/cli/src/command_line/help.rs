//! Lays out the help: subcommands by task, flags by topic, and `-h` on one screen.

use std::ffi::OsString;

use clap::builder::StyledStr;
use clap::{Arg, Command};

use crate::text::width::columns;

const GROUPS: [(&str, &[&str]); 5] = [
    ("Commands", &["generate", "inspect", "verify", "serve"]),
    ("Commands for several machines", &["store", "sequence", "node", "fleet"]),
    ("Commands for databases", &["migrate", "range", "sql"]),
    ("Commands for converting ids", &["convert", "public", "name"]),
    ("Commands for choosing a scheme", &["plan", "schemes", "validate", "bench"]),
];

/// The heading of the subcommands that are in no group. They come last.
const OTHER_TASKS: &str = "Commands for other tasks";

/// The headings under which flags are grouped, each with the ids of its flags. A subcommand uses a
/// heading only if it has one of the flags before the `|`.
const TOPICS: [(&str, &str); 13] = [
    ("Input", "encoding | input column key header no_header valid_csv binary time_column"),
    ("Times", "time_format | zone time_unit repeated_hour"),
    ("Your own scheme", "layout | config epoch tick node_bits"),
    ("Generator", "spread | node block max_drift max_wait"),
    ("Store", "store | state replica stateless always_renew"),
    ("Store", "stateless | namespace window"),
    ("Output", "json | form prefix add_column html svg list all steps upper braces to_bytes"),
    ("Old ids", "created | from key key_order zone"),
    ("References", "reference | dismiss text_reference keep_old_ids"),
    ("Backfill", "workers | chunk_rows duty max_lag lag_patience"),
    ("Access", "allow_anonymous | token_file lend_key_file lend_second_key_file allowed_hosts"),
    ("Gossip", "gossip | gossip_listen gossip_advertise gossip_secret_file"),
    ("Logs", "log_level | log_format access_log"),
];

/// A subcommand with up to this many flags needs no headings.
const FEW_FLAGS: usize = 8;

/// The flags that `-h` keeps if it has no room for all.
const COMMON: &str = "count scheme from to at times rate machines store json node form column key";

/// The height of a small terminal, minus one line for the prompt.
const SCREEN_LINES: usize = 23;

/// Makes the top-level help list the subcommands in groups.
pub(crate) fn grouped(all: Command) -> Command {
    // A subcommand never shows this help, so do not spend time on building it.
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

/// Renders the help that the command line asks for.
pub(crate) fn asked(root: &mut Command, words: &[OsString]) -> StyledStr {
    // Parsing has built only the subcommands that it visited. Building all of them is slow, so do
    // it only for `idgen help`.
    if words.iter().any(|word| word == "help") {
        root.build();
    }

    let flag = words.iter().position(|word| word == "-h" || word == "--help");
    let mut command = &*root;
    for word in words[..flag.unwrap_or(words.len())].iter().filter(|word| *word != "help") {
        command = command.find_subcommand(word).unwrap_or(command);
    }

    // `-h` prints a summary that fits one screen; `--help` and `idgen help` print everything.
    let is_short = flag.is_some_and(|at| words[at] == "-h");
    match is_short {
        true if command.get_name() == root.get_name() => overview(root),
        true => short(command),
        false => whole(command.clone()),
    }
}

/// Renders `idgen -h`: one line for each subcommand of the first group, and one for each other
/// group.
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

/// Renders the heading of a group, and one line for each of its subcommands.
fn listed(all: &Command, (heading, names): (&str, &[&str])) -> String {
    let members =
        members(all, names).enumerate().map(|(order, member)| member.clone().display_order(order));
    let list = Command::new("").subcommands(members).disable_help_subcommand(true);
    let list = list.help_template("-\n{subcommands}").render_help().ansi().to_string();

    let style = *all.get_styles().get_header();
    format!("{style}{heading}:{style:#}{}\n", list.trim_start_matches('-'))
}

/// Returns the visible subcommands with these names.
fn members<'a>(all: &'a Command, names: &'a [&str]) -> impl Iterator<Item = &'a Command> {
    // `find_subcommand` would also match aliases, and so list one command several times.
    let named = |name: &&str| all.get_subcommands().find(|command| command.get_name() == *name);
    names.iter().filter_map(named).filter(|command| !command.is_hide_set())
}

fn ungrouped(all: &Command) -> Vec<&str> {
    let is_grouped = |name: &str| GROUPS.iter().any(|(_, names)| names.contains(&name));
    all.get_subcommands()
        .map(Command::get_name)
        .filter(|name| !is_grouped(name) && *name != "help")
        .collect()
}

/// Renders the first two examples that fit on a line, under a heading.
fn examples(command: &Command) -> String {
    let after = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let is_example = |line: &&str| line.starts_with("  idgen ") && line.len() <= columns();
    let lines: String =
        after.lines().filter(is_example).take(2).map(|line| format!("{line}\n")).collect();
    if lines.is_empty() { lines } else { format!("Examples:\n{lines}\n") }
}

/// Renders `--help`. clap's own long help would give each flag three lines, and repeat the list of
/// schemes.
fn whole(mut command: Command) -> StyledStr {
    let flag_ids: Vec<_> = flags(&command).map(|arg| arg.get_id().to_string()).collect();
    if let Some(about) = command.get_long_about().cloned() {
        command = command.about(about);
    }

    let mut command = command.mut_args(|arg| {
        let (arg, help) = with_explained_values(arg);
        let arg = if arg.get_id() == "color" { arg.display_order(usize::MAX) } else { arg };
        let (heading, help) = match arg.get_id().as_str() {
            "help" => (None, "Print this help; -h prints a summary".into()),
            "color" => (None, help),
            _ => (topic(&arg, &flag_ids), help),
        };

        let keeps_heading = arg.get_help_heading().is_some() || heading.is_none();
        if keeps_heading { arg.help(help) } else { arg.help(help).help_heading(heading) }
    });
    command.render_help()
}

/// Returns the heading from [`TOPICS`] for an argument, in a subcommand that has these flags.
fn topic(arg: &Arg, flag_ids: &[String]) -> Option<&'static str> {
    if flag_ids.len() <= FEW_FLAGS || arg.is_positional() {
        return None;
    }

    for (heading, list) in TOPICS {
        let Some((key_flags, _)) = list.split_once('|') else { continue };
        let is_used = flag_ids.iter().any(|id| has_word(key_flags, id));
        if is_used && has_word(list, arg.get_id().as_str()) {
            return Some(heading);
        }
    }
    None
}

fn has_word(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

/// Returns the argument and its help text. If its possible values need explaining, the text lists
/// them, and the argument hides clap's own list.
fn with_explained_values(arg: Arg) -> (Arg, String) {
    let mut help =
        arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
    let values: Vec<_> =
        arg.get_possible_values().into_iter().filter(|value| !value.is_hide_set()).collect();

    // A long list of schemes is explained only once, for the first argument.
    let is_explained = (values.len() <= FEW_FLAGS || arg.get_index() == Some(1))
        && arg.get_id() != "color"
        && values.iter().any(|value| value.get_help().is_some());
    if !is_explained {
        return (arg, help);
    }

    for value in &values {
        let about = value.get_help().cloned().unwrap_or_default();
        help += &format!("\n- {}: {about}", value.get_name());
    }
    (arg.hide_possible_values(true), help)
}

/// Renders `-h` for a subcommand: the usage, and as many of the most common flags as fit on one
/// screen.
fn short(command: &Command) -> StyledStr {
    let mut ranked: Vec<_> = flags(command).collect();
    let rank =
        |arg: &Arg| COMMON.split(' ').position(|id| id == arg.get_id()).unwrap_or(usize::MAX);
    ranked.sort_by_key(|arg| (!arg.is_required_set(), rank(arg)));

    let name = command.get_bin_name().unwrap_or_default();
    let has_many_subcommands = command.get_subcommands().count() > FEW_FLAGS;
    let examples = if has_many_subcommands { String::new() } else { examples(command) };

    // Try with fewer and fewer flags, until the help fits.
    for count in (0..=ranked.len().min(SCREEN_LINES / 2)).rev() {
        let summary = command.clone().mut_args(|arg| summarized(arg, &ranked[..count]));
        let help = summary.after_help(format!("{examples}More: {name} --help")).render_help();
        if help.to_string().lines().count() <= SCREEN_LINES {
            return help;
        }
    }
    names_only(command)
}

/// Shortens an argument's help for `-h`. A flag that is not among `shown_flags` is hidden.
fn summarized(arg: Arg, shown_flags: &[&Arg]) -> Arg {
    let is_shown =
        arg.is_positional() || shown_flags.iter().any(|flag| flag.get_id() == arg.get_id());
    let help = first_clause(arg.get_help());
    let arg = arg.help(help).help_heading(None).hide_short_help(!is_shown);
    if arg.get_action().takes_values() { arg.hide_possible_values(true) } else { arg }
}

/// Renders `-h` for a command that has too many subcommands to give each a line.
fn names_only(command: &Command) -> StyledStr {
    let names = command.get_subcommands().map(Command::get_name).filter(|name| *name != "help");
    let names = names.collect::<Vec<_>>().join(", ");
    let name = command.get_bin_name().unwrap_or_default();
    let summary = command.clone().help_template("{about}\n\n{usage-heading} {usage}{after-help}");
    summary.after_help(format!("Commands: {names}\n\nMore: {name} --help")).render_help()
}

/// Returns the visible flags, except for those that every subcommand has.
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
