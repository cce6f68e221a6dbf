//! Tests that the rest of the crate neither tells the engines apart nor contains their SQL.

use std::fs;
use std::path::{Path, PathBuf};

/// The code that may know the engines.
const ENGINES: [&str; 6] = [
    "engine/mariadb",
    "engine/mod.rs",
    "engine/postgres",
    "engine/sqlite",
    "session",
    "store/format",
];

/// The files that are compiled only for tests.
const TESTS: [&str; 3] = ["engine/isolation.rs", "schema/example.rs", "survey/comparison/tests"];

/// Text that names an engine, or is typical of one engine's SQL. In lower case.
#[rustfmt::skip]
const SIGNS: &[&str] = &[
    "engine::postgres", "engine::mariadb", "engine::sqlite",
    // PostgreSQL
    "from pg_", "join pg_", "pg_catalog", "regclass", "?::", " ilike ",
    // MariaDB and MySQL
    "information_schema", "@@", "on duplicate key", "json_table(",
    // SQLite
    "pragma ", "pragma_", "sqlite_schema", "typeof(", "iif(", "unhex(", "collate binary",
];

/// Returns the Rust files below `folder`.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// Returns the lines of a file that have one of the `SIGNS`, apart from comments and tests.
fn engine_specific_lines(file: &Path) -> Vec<String> {
    let text = fs::read_to_string(file).unwrap();
    let code = text.lines().take_while(|line| *line != "mod tests {");

    let mut found = Vec::new();
    for (number, line) in (1..).zip(code) {
        let line = line.trim().to_lowercase();
        if !line.starts_with("//") && SIGNS.iter().any(|sign| line.contains(sign)) {
            found.push(format!("{}:{number}: {line}", file.display()));
        }
    }
    found
}

#[test]
fn only_the_engines_and_the_session_know_the_engines() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");

    let mut found = Vec::new();
    for file in sources(&root) {
        let is_exempt = ENGINES.iter().chain(&TESTS).any(|path| file.starts_with(root.join(path)));
        if !is_exempt {
            found.extend(engine_specific_lines(&file));
        }
    }
    assert!(found.is_empty(), "move this behind `Dialect`:\n{}", found.join("\n"));
}

#[test]
fn the_signs_match_the_sql_of_each_engine() {
    let engines = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/engine");
    for engine in ["mariadb", "postgres", "sqlite"] {
        let catalog = engines.join(engine).join("catalog.rs");
        assert!(!engine_specific_lines(&catalog).is_empty(), "{engine}");
    }
}
