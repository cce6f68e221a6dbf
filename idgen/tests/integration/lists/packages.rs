//! Checks the lists of schemes that the packages for other languages have.
//!
//! `IDGEN_WRITE_DOCS=1 cargo test lists::` adds what is missing.

use std::collections::BTreeSet;
use std::fs;

use idgen::catalog::Entry;
use idgen::layout::Kind;
use idgen::text::Form;
use idgen::{AnyIds, Recipe, Scheme};

use super::{path, read};

const VECTORS: &str = "bindings/vectors.json";
const STUB: &str = "bindings/python/python/idgen/_native.pyi";
const BROWSER_TABLE: &str = "bindings/node/src/web/schemes.ts";

/// The seed of the vectors, and the number of ids in each.
const SEED: u64 = 7;
const IDS: usize = 3;

/// Fails unless the file has this text already, or may be written.
fn expect_or_write(file: &str, text: &str) {
    if read(file) == text {
        return;
    }
    let may_write = std::env::var_os("IDGEN_WRITE_DOCS").is_some();
    assert!(
        may_write,
        "{file} differs from the catalog; run IDGEN_WRITE_DOCS=1 cargo test lists::"
    );
    fs::write(path(file), text).unwrap();
}

fn vector(scheme: &Scheme) -> String {
    let ids = AnyIds::for_test(scheme.name.as_str(), SEED).unwrap();
    let ids = (0..IDS).map(|_| ids.generate().unwrap());
    let ids: Vec<_> =
        ids.map(|id| format!(r#"{{"number": "{}", "text": "{id}"}}"#, id.word())).collect();
    format!(
        r#"{{"scheme": "{}", "seed": {SEED}, "bits": {}, "ids": [{}]}}"#,
        scheme.name,
        scheme.layout.width(),
        ids.join(", ")
    )
}

/// An existing vector is never written again, because users' tests rely on its ids.
#[test]
fn the_vectors_have_each_scheme_that_needs_no_data() {
    let file = read(VECTORS);
    let (mut repeatable, rest) =
        file.split_once("\n  ],").map(|it| (it.0.to_owned(), it.1)).unwrap();
    for Recipe { scheme, .. } in Recipe::built_in() {
        if !repeatable.contains(&format!(r#"{{"scheme": "{}","#, scheme.name)) {
            repeatable += &format!(",\n    {}", vector(&scheme));
        }
        assert!(repeatable.contains(&vector(&scheme)), "the ids of {} have changed", scheme.name);
    }
    expect_or_write(VECTORS, &format!("{repeatable}\n  ],{rest}"));
}

/// The stub's name for the schemes whose ids have the same Python type as this one's.
fn alias(scheme: &Scheme) -> &'static str {
    match (scheme.layout.width(), scheme.text) {
        (64, _) => "_IntScheme",
        (_, Form::Uuid) => "_UuidScheme",
        _ => "_StrScheme",
    }
}

#[test]
fn the_stub_for_python_has_each_scheme() {
    let schemes = idgen::catalog().iter().chain(idgen::presets()).map(|entry| &entry.scheme);
    let mut stub = read(STUB);
    for name in schemes.clone().map(alias).collect::<BTreeSet<_>>() {
        let start = format!("type {name} = Literal[");
        let (before, rest) = stub.split_once(&start).unwrap();
        let (_, after) = rest.split_once(']').unwrap();
        let members = schemes.clone().filter(|scheme| alias(scheme) == name);
        let lines: String = members.map(|scheme| format!("    \"{}\",\n", scheme.name)).collect();
        stub = format!("{before}{start}\n{lines}]{after}");
    }
    expect_or_write(STUB, &stub);
}

/// The scheme's value in the table for browsers, if it is a decimal number that begins with its time.
fn as_snowflake(Scheme { layout, timebase, text, .. }: &Scheme) -> Option<String> {
    let base = timebase.filter(|base| base.tick_nanos() % 1_000_000 == 0)?;
    let mut fields = layout.fields().iter().skip_while(|field| field.kind() == Kind::Unused);
    let tick = fields.next().filter(|field| field.kind() == Kind::Tick)?;
    let is_free = |kind| !matches!(kind, Kind::Tick | Kind::Unused | Kind::Version(_));
    let fits =
        layout.width() == 64 && *text == Form::Decimal && fields.all(|it| is_free(it.kind()));
    let millis = match base.tick().as_millis() {
        1 => String::new(),
        millis => format!(", {millis}"),
    };
    let bits = layout.significant_bits();
    fits.then(|| format!(r#"snowflake({bits}, {}, "{}"{millis})"#, tick.offset(), base.epoch()))
}

#[test]
fn the_table_for_browsers_has_each_scheme() {
    let file = read(BROWSER_TABLE);
    let (table, rest) = file.split_once("\n};").unwrap();
    let mut table = table.to_owned();
    for Entry { scheme, .. } in idgen::catalog().iter().chain(idgen::presets()) {
        let name = scheme.name.as_str();
        let key =
            if name.contains('-') { format!("\n  {name:?}: ") } else { format!("\n  {name}: ") };
        match (as_snowflake(scheme), table.contains(&key)) {
            (Some(value), false) => table += &format!("{key}{value},"),
            (Some(value), true) => {
                assert!(
                    table.contains(&(key + &value)),
                    "{name} must be {value} in {BROWSER_TABLE}"
                );
            }
            (None, is_listed) => assert!(is_listed, "add {name} to SCHEMES in {BROWSER_TABLE}"),
        }
    }
    expect_or_write(BROWSER_TABLE, &format!("{table}\n}};{rest}"));
}
