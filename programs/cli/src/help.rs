//! Groups the subcommands of `idgen --help` by task. clap itself has only one list.

use clap::Command;

/// A subcommand that is in no group comes last.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Commands", &["generate", "inspect", "verify", "serve"]),
    ("Commands for several machines", &["store", "sequence", "node", "fleet"]),
    ("Commands for databases", &["migrate", "range", "sql"]),
    ("Commands for other forms of ids", &["convert", "public", "name"]),
    ("Commands for choosing a scheme", &["plan", "schemes", "validate", "bench"]),
];

pub(crate) fn grouped(all: Command) -> Command {
    let is_grouped = |name: &&str| GROUPS.iter().any(|(_, names)| names.contains(name));
    // A subcommand has its own help, and should not wait for this one.
    if std::env::args_os().nth(1).is_some_and(|first| all.find_subcommand(first).is_some()) {
        return all;
    }
    let rest: Vec<_> =
        all.get_subcommands().map(Command::get_name).filter(|it| !is_grouped(it)).collect();
    let (style, mut lists) = (*all.get_styles().get_header(), String::new());
    for (heading, names) in GROUPS.into_iter().chain([("Commands for other tasks", &*rest)]) {
        // `find_subcommand` would also match aliases, and so list one command several times.
        let named = |name: &&str| all.get_subcommands().find(|it| it.get_name() == *name).cloned();
        let members = names.iter().filter_map(named);
        let members = members.enumerate().map(|(order, member)| member.display_order(order));
        let list = Command::new("").subcommands(members).disable_help_subcommand(true);
        let list = list.help_template("-\n{subcommands}").render_help().ansi().to_string();
        lists += &format!("{style}{heading}:{style:#}{}\n", list.trim_start_matches('-'));
    }
    all.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{lists}{style}Options:{style:#}\n{{options}}{{after-help}}"
    ))
}
