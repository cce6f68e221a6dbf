//! Tests the set-up instructions that `idgen plan` prints: shell commands, Rust code and SQL.

use super::run::json;

#[test]
fn the_commands_fetch_the_planned_batch() {
    let load = "--rate 100M/s --architecture ticket --batch 1M";
    prints(load, "shell", &["max-batch = 1000000", "--config idgen-limits.toml", "count=1000000'"]);
}

#[test]
fn a_shared_store_is_prepared_first() {
    let init = "idgen store setup \"$IDGEN_STORE\" --schema idgen\n";
    prints("--rate 200k/s --machines 300", "shell", &[init]);
    prints("--rate 200k/s --machines 600 --database sqlite", "shell", &["STORE\" --no-reserve\n"]);
    prints("--rate 200k/s --machines 300 --js", "shell", &["--for '--config idgen.toml'"]);
    assert!(!json("--rate 200k/s")["setup"]["shell"].to_string().contains("store setup"));
}

#[test]
fn a_counter_gets_the_narrowest_column() {
    let load = "--rate 1/day --sequential --bits";
    prints(&format!("{load} 16"), "sql", &["id SMALLINT"]);
    prints(&format!("{load} 17"), "sql", &["id INTEGER"]);
    prints(&format!("{load} 16 --database sqlite"), "sql", &["id INTEGER"]);
}

#[test]
fn ticket_servers_get_a_client() {
    let load = "--rate 1k/s --architecture ticket";
    prints(load, "rust", &["Client::builder", "1000..=1000", "ids::<idgen::snowflake::Snowflake>"]);
    prints(&format!("{load} --sequential"), "rust", &["client.sequence("]);
    let custom = format!("{load} --layout 40:9:14 --epoch 2025-01-01");
    prints(&custom, "rust", &["Kind::Node, 9", "(1735689600000000000)", "ids::<Planned>"]);
}

#[test]
fn embedded_ranges_get_a_sequence_that_fits_the_column() {
    let load = "--rate 1/s --architecture embedded --sequential --bits 32";
    prints(load, "shell", &["--limit 2147483647"]);
    prints(load, "rust", &["idgen::sequence", "FileSequences"]);
    prints(&format!("{load} --machines 2"), "rust", &["idgen::sequence", "RemoteStore"]);
}

/// The tests of `idgen` check that it exports each crate of schemes under that name.
#[test]
fn the_rust_names_every_scheme_of_the_catalog_by_its_public_path() {
    for entry in idgen::catalog().iter().filter(|entry| entry.generates()) {
        let name = entry.scheme.name.as_str();
        let parts: Vec<_> = entry.type_name().split("::").collect();
        let family = parts[0].strip_prefix("idgen_").unwrap().replace("128", "wide");
        let path = format!("idgen::{family}::{}", parts[parts.len() - 1]);
        let call = match name {
            "hlc" => format!("{path}::clock()"),
            _ => format!("idgen::Ids::<{path}>::from_env()?;\nlet id = ids.generate()?;"),
        };
        prints(&format!("--rate 1/s --architecture embedded --scheme {name}"), "rust", &[&call]);
    }
}

#[test]
fn the_rust_names_the_file_and_the_variables_that_it_needs() {
    let load = "--rate 1k/s --layout 40:9:14 --epoch 2025-01-01 --machines 2";
    prints(load, "rust", &["// Set IDGEN_STORE", "idgen::AnyIds::from_env(\"idgen.toml\")?"]);
    prints(&format!("{load} --window 30s"), "rust", &["idgen::AnyIds::start(plan, lease)?"]);
}

#[test]
fn the_rust_sets_the_window() {
    let load = "--rate 1k/s --window 30s";
    prints(load, "rust", &["from_millis(30000)", ".longest_window("]);
    prints(&format!("{load} --machines 2"), "rust", &["from_millis(30000)", ".margins("]);
}

#[track_caller]
fn prints(load: &str, language: &str, pieces: &[&str]) {
    let plan = json(load);
    let code = plan["setup"][language].as_str().unwrap();
    assert!(pieces.iter().all(|piece| code.contains(piece)), "{code}");
}
