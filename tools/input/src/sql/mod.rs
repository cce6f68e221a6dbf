//! Reads one column of an SQL dump, as pg_dump, mysqldump and SQLite write them.
//!
//! The values come from `INSERT … VALUES` and from `COPY … FROM stdin`. `CREATE TABLE` gives the
//! names of the columns if an `INSERT` has none. All other statements are skipped.

mod lexer;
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

/// Whether the line begins a statement that is usual at the start of a dump.
pub(crate) fn is_statement(line: &str) -> bool {
    const STARTS: [&str; 14] = [
        "insert into ",
        "insert ignore ",
        "insert or ",
        "insert [",
        "replace into ",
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
    STARTS.iter().any(|start| line.starts_with(start))
        || (line.starts_with("copy ") && line.contains(" from stdin"))
        || (["set ", "use "].iter().any(|start| line.starts_with(start)) && line.ends_with(';'))
        || line.starts_with("use [")
}
