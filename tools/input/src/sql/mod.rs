//! Reads one column of an SQL dump, as pg_dump, mysqldump and SQLite write them.
//!
//! The values come from `INSERT … VALUES` and from `COPY … FROM stdin`. `CREATE TABLE` gives the
//! names of the columns if an `INSERT` has none. `kinds` lists the statements that are skipped, and any
//! other statement is invalid. So are rows that the parser has passed over, which `guard` notices.
//!
//! The `sqlparser` crate cannot be used, because it needs the whole text in memory, and a dump may have
//! any size.

mod definition;
mod delimiter;
mod guard;
mod identity;
mod kinds;
mod lexer;
mod repeated;
mod routine;
mod row;
mod selection;
mod statements;

pub(crate) use statements::Dump;

/// Whether an input with this first line may be a dump.
pub(crate) fn may_begin(line: &str) -> bool {
    ["--", "/*", "\\restrict ", "\\connect "]
        .iter()
        .any(|start| line.trim_start().starts_with(start))
        || is_statement(line)
}

/// Whether the line may begin a statement that precedes the rows of a script, such as `TRUNCATE users;`.
/// Without a later [`is_statement`], the input may just be text that contains ids.
pub(crate) fn is_preamble(line: &str) -> bool {
    const VERBS: [&str; 16] = [
        "alter", "begin", "call", "comment", "create", "declare", "delete", "do", "drop", "grant",
        "lock", "select", "set", "truncate", "update", "use",
    ];
    let first = line.split_whitespace().next().unwrap_or_default();
    VERBS.iter().any(|verb| first.eq_ignore_ascii_case(verb))
        || ["\\c", "\\set", "\\echo"].contains(&first)
}

/// The ends of the prompts of shells and of SQL clients.
const PROMPTS: [&str; 4] = ["> ", "# ", "$ ", "% "];

/// Whether the line is a client's message, a prompt, or a `REM` line from Oracle's tools.
pub(crate) fn is_client_message(line: &str) -> bool {
    let start = line.chars().take(80).collect::<String>().to_ascii_lowercase();
    let first = start.split(' ').next().unwrap_or_default();

    let is_comment = ["/*", "*/"].iter().any(|mark| line.contains(mark)) || first == "--";
    let is_known = first.ends_with(':')
        || ["rem", "prompt", "spool", "enter", "password", "warning"].contains(&first)
        || PROMPTS.iter().any(|prompt| start.contains(prompt));
    is_known && !is_comment && !first.contains([',', ';', '\t', '{', '"'])
}

/// Whether the line has a word with which the rows of a statement may begin.
pub(crate) fn may_begin_rows(line: &str) -> bool {
    ["values", "value", "stdin"].iter().any(|keyword| has_word(line.as_bytes(), keyword))
}

/// Whether the line may begin the definition of a routine.
pub(crate) fn may_begin_routine(line: &str) -> bool {
    line.split_whitespace().next().is_some_and(|first| first.eq_ignore_ascii_case("create"))
}

fn has_word(text: &[u8], keyword: &str) -> bool {
    let mut words = text.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_');
    words.any(|word| word.eq_ignore_ascii_case(keyword.as_bytes()))
}

/// Whether the line begins a statement that is usual at the start of a dump.
pub(crate) fn is_statement(line: &str) -> bool {
    const STARTS: [&str; 15] = [
        "insert into ",
        "insert ignore ",
        "insert or ",
        "insert [",
        "replace into ",
        "upsert into ",
        "create table ",
        "create database ",
        "drop table ",
        "lock tables ",
        "pragma ",
        "begin;",
        "begin transaction",
        "start transaction",
        "/*!40",
    ];
    let line = line.trim().chars().take(4_096).collect::<String>().to_ascii_lowercase();
    let line = Vec::from_iter(line.split_whitespace()).join(" ");

    // A pasted session may have a prompt before the statement, such as `mysql>` or `shop=#`.
    let prompt = line.split_once(['>', '#']).filter(|(name, _)| {
        name.starts_with("mariadb [")
            || !(name.is_empty() || name.contains([' ', ',', '\t', '"', '<']))
    });
    let line = prompt.map_or(&*line, |(_, rest)| rest.trim_start());

    STARTS.iter().any(|start| line.starts_with(start))
        || (line.starts_with("copy ") && line.contains(" from stdin"))
        || (["set ", "use "].iter().any(|start| line.starts_with(start)) && line.ends_with(';'))
        || line.starts_with("use [")
        || matches!(line, "insert" | "insert into")
        || (line.starts_with("insert ") && (line.contains("values (") || line.contains("values(")))
        || (is_preamble(line)
            && line.split(';').any(|part| part.trim_start().starts_with("insert into ")))
}
