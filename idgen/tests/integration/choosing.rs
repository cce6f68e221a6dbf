//! Checks the tables of docs/start/choosing.md. `idgen::plan` computes each cell from the catalog, or
//! from ids that this test generates.
//!
//! `IDGEN_WRITE_DOCS=1 cargo test -p idgen --features plan choosing` writes the tables again.

use std::fs;

use idgen::catalog::Entry;
use idgen::plan::properties::{columns_table, schemes_table};

use crate::every_scheme::generator;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/start/choosing.md");

/// How many ids of each scheme are generated, to check their order and whether the next id can be
/// guessed.
const COUNT: usize = 2_000;

#[test]
fn the_tables_agree_with_the_catalog() {
    let page = fs::read_to_string(PAGE).unwrap();
    let mut written = page.clone();
    let properties = schemes_table(idgen::catalog(), &sample);
    for (name, table) in [("properties", properties), ("columns", columns_table(idgen::catalog()))]
    {
        written = spliced(&written, name, &table);
    }
    if std::env::var_os("IDGEN_WRITE_DOCS").is_some() {
        fs::write(PAGE, &written).unwrap();
    } else {
        assert_eq!(
            page, written,
            "docs/start/choosing.md is out of date; run this test with IDGEN_WRITE_DOCS=1"
        );
    }
}

/// The page must mention every scheme, either in its questions or in its list of ids from other
/// systems. It must not name a scheme that does not exist.
#[test]
fn the_questions_lead_to_every_scheme_and_no_other() {
    let page = fs::read_to_string(PAGE).unwrap();
    let (questions, _) = page.split_once("<!-- properties -->").unwrap();
    let ticked: Vec<&str> = questions.split('`').skip(1).step_by(2).collect();
    for entry in idgen::catalog() {
        let name = entry.scheme.name.as_str();
        assert!(ticked.contains(&name), "no question of choosing.md leads to {name}");
    }
    for name in ticked.iter().filter(|name| !name.contains([' ', ':', '.'])) {
        assert!(idgen::find(name).is_some(), "a question leads to {name}, which is not a scheme");
    }
}

/// Returns the page with this table between its markers.
fn spliced(page: &str, name: &str, table: &str) -> String {
    let begin = format!("<!-- {name} -->\n");
    let end = format!("<!-- end of {name} -->");
    let (before, rest) = page.split_once(&begin).unwrap_or_else(|| panic!("{begin} is missing"));
    let (_, after) = rest.split_once(&end).unwrap_or_else(|| panic!("{end} is missing"));
    format!("{before}{begin}\n{table}\n{end}{after}")
}

fn sample(entry: &Entry) -> Vec<u128> {
    let mut words = vec![0; COUNT];
    generator(entry).fill_words(&mut words).unwrap();
    words
}
