//! Parses the declaration of a reference without a foreign key.

use idgen_migrate::plan::Links;

/// Adds a reference that is written as for `--reference`.
pub(super) fn with_reference(links: Links, text: &str) -> Links {
    let polymorphic =
        text.split_once('=').and_then(|(left, value)| Some((left.rsplit_once(':')?, value)));
    match polymorphic {
        Some(((column, type_column), value)) => links.polymorphic(column, type_column, value),
        None => links.reference(text),
    }
}

pub(super) fn links_of(references: &[String]) -> Links {
    references.iter().fold(Links::default(), |links, text| with_reference(links, text))
}
