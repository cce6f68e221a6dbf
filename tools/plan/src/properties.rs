//! Markdown tables of the schemes' properties that do not depend on a load. docs/start/choosing.md shows
//! them.

use std::collections::{HashMap, HashSet};

use idgen_core::blueprint::Blueprint;
use idgen_core::catalog::{Entry, Settings};
use idgen_core::generator::ErasedGenerator;
use idgen_core::layout::Field;
use idgen_core::{Name, Scheme};

use crate::load::Database;
use crate::spelling::{grouped, year};

/// The number of ids to sample from a scheme with data fields.
const SAMPLED: usize = 100;

/// Returns a Markdown table with a row for each scheme. It shows the text form, the order, the
/// coordination needed, the capacity, and what the ids reveal.
///
/// `sample` must return consecutive ids from one generator of the given scheme. They are used to
/// find out whether the ids are ordered, and whether the next one can be guessed.
#[must_use]
pub fn schemes_table(catalog: &[Entry], sample: &dyn Fn(&Entry) -> Vec<u128>) -> String {
    let head =
        ["scheme", "bits", "text", "order", "next one", "tells", "needs", "ids/s a node", "until"];
    table(catalog, &head, &|entry| {
        let scheme = &entry.scheme;
        let capacity = scheme.capacity();
        let sampled = entry.generates().then(|| sample(entry)).or_else(|| sample_with_data(scheme));
        vec![
            scheme.layout.width().to_string(),
            text(entry),
            sampled.as_deref().map_or("none".into(), |words| order(entry, words)),
            sampled.as_deref().map_or("set by its name", guess).into(),
            reveals(entry, sampled.as_deref().unwrap_or_default()),
            needs(entry),
            match capacity.ids_per_second {
                Some(rate) if scheme.layout.payload_bits() == 0 || has_data(scheme) => {
                    readable(rate)
                }
                _ => "any".into(),
            },
            capacity.last.map_or("any time".into(), year),
        ]
    })
}

/// A row for each scheme: its type in JavaScript and in each database.
#[must_use]
pub fn columns_table(catalog: &[Entry]) -> String {
    table(catalog, &["scheme", "JavaScript", "PostgreSQL", "MySQL, MariaDB", "SQLite"], &|entry| {
        let scheme = &entry.scheme;
        let javascript = match (scheme.capacity().fits_javascript, scheme.layout.width()) {
            (true, _) => "number",
            (false, 64) => "BigInt, string in JSON",
            _ => "string",
        };
        let columns = [Database::Postgres, Database::MariaDb, Database::Sqlite]
            .map(|database| column(Some(scheme), scheme.layout.significant_bits(), database));
        [javascript.into()].into_iter().chain(columns).collect()
    })
}

/// Returns the SQL type of a column that holds ids of this many bits and sorts them correctly.
/// `scheme` is `None` for plain numbers.
pub(crate) fn column(scheme: Option<&Scheme>, bits: u32, database: Database) -> String {
    let (integer, bytes) = match database {
        Database::Postgres => ("BIGINT", "UUID"),
        Database::MariaDb => ("BIGINT", "BINARY(16)"),
        Database::Sqlite => ("INTEGER", "BLOB"),
    };
    match (bits, scheme.and_then(|scheme| scheme.capacity().last_signed)) {
        _ if scheme.is_some_and(|scheme| scheme.layout.width() > 64) => bytes.into(),
        (64, _) if database == Database::MariaDb => "BIGINT UNSIGNED".into(),
        (64, Some(last)) => format!("{integer}, until {}", year(last)),
        // Avoid SMALLINT on SQLite, where only a column declared as INTEGER can auto-increment.
        (..16, _) if database != Database::Sqlite => "SMALLINT".into(),
        (..32, _) => "INTEGER".into(),
        _ => integer.into(),
    }
}

fn table(catalog: &[Entry], head: &[&str], cells: &dyn Fn(&Entry) -> Vec<String>) -> String {
    let mut table = format!("| {} |\n|{}\n", head.join(" | "), "---|".repeat(head.len()));
    for entry in catalog {
        table += &format!("| `{}` | {} |\n", entry.scheme.name, cells(entry).join(" | "));
    }
    table
}

fn has_data(scheme: &Scheme) -> bool {
    scheme.layout.data_fields().next().is_some()
}

/// Consecutive ids of a scheme with data fields, which are set to 0. The scheme's catalog entry
/// has no generator.
fn sample_with_data(scheme: &Scheme) -> Option<Vec<u128>> {
    if !has_data(scheme) {
        return None;
    }
    let generator = Blueprint::new(*scheme).ok()?.generator(&Settings::with_node(0)).ok()?;
    let mut words = vec![0; SAMPLED];
    generator.fill_words(&mut words).ok().map(|()| words)
}

/// The text form, its greatest length, and whether texts sort by time like the ids.
fn text(entry: &Entry) -> String {
    let scheme = &entry.scheme;
    let greatest = scheme.pack(scheme.layout.unpack(u128::MAX)).unwrap_or_default();
    let sorts = if scheme.text.sorts() && scheme.layout.is_time_ordered() { ", sorts" } else { "" };
    format!("{}, {}{sorts}", scheme.text, scheme.format(greatest).len())
}

/// The order of one generator's ids.
fn order(entry: &Entry, words: &[u128]) -> String {
    let ticks = words.iter().map(|&word| entry.scheme.layout.unpack(word).tick);
    if entry.scheme.layout.is_time_ordered() && words.windows(2).all(|pair| pair[0] < pair[1]) {
        "increasing".into()
    } else if entry.scheme.timebase.is_some() && ticks.is_sorted() {
        "times only".into()
    } else {
        "none".into()
    }
}

/// Says whether the next id can be guessed. An id counts as guessable if the difference between
/// consecutive ids is usually the same.
fn guess(words: &[u128]) -> &'static str {
    let mut steps = HashMap::new();
    for pair in words.windows(2) {
        *steps.entry(pair[1].wrapping_sub(pair[0])).or_insert(0) += 1;
    }
    let usual = steps.into_values().max().unwrap_or(0);
    if 2 * usual > words.len() { "can be guessed" } else { "cannot be guessed" }
}

/// Lists what an outsider can learn from an id.
///
/// `words` are sample ids from one generator. If their node fields differ, the scheme fills that
/// field with random bits by default. In such a scheme, an id reveals its node only if the user
/// sets a node id.
fn reveals(entry: &Entry, words: &[u128]) -> String {
    let layout = &entry.scheme.layout;
    let mut revealed = Vec::new();
    if entry.scheme.timebase.is_some() {
        revealed.push("time");
    } else if layout.tick_bits() > 0 {
        revealed.push("count");
    }
    if layout.node_bits() > 0 {
        let nodes: HashSet<_> = words.iter().map(|&word| layout.unpack(word).node).collect();
        revealed.push(if nodes.len() == 1 { "node" } else { "node if you set it" });
    }
    let data: Vec<_> = layout.data_fields().map(Field::name).collect();
    revealed.extend(data.iter().map(Name::as_str));
    if revealed.is_empty() { "nothing".into() } else { revealed.join(", ") }
}

/// The coordination that a generator needs.
fn needs(entry: &Entry) -> String {
    let nodes = entry.scheme.capacity().nodes;
    match (entry.makes_ids(), entry.needs_node()) {
        (false, _) => "names".into(),
        (true, false) => "nothing".into(),
        (true, true) if nodes == 1 => "one generator".into(),
        (true, true) => format!("one of {} node ids", readable(nodes)),
    }
}

/// 4,096,000, or 2.8e14 for a long number.
fn readable(number: u128) -> String {
    let number = number as f64;
    if number < 1e9 { grouped(number) } else { format!("{number:.1e}") }
}
