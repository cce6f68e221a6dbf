//! Compares this workspace with other libraries at the same tasks, side by side.
//! Users do not need this crate: it measures idgen itself.
//!
//! A [`Case`] is one implementation of one task, named `scheme/task/variant/implementation`. Cases
//! form a group, and are compared with each other, if their names differ only in the last part.
//! Each case says what its ids contain. Before it is measured, it checks that its ids are distinct
//! and have the present time.
//!
//! `cargo bench` runs the cases with criterion. The program `compare` measures the cases of each
//! group in turns, and checks the results against the speed goals in [`goals`].

pub mod case;
mod child;
pub mod codecs;
pub mod goals;
pub mod leased;
pub mod nano;
pub mod public;
pub mod snowflake;
pub mod texts;
pub mod ulids;
pub mod uuids;

use std::collections::BTreeSet;

pub use case::Case;

/// Runs the examples of the library comparison pages as tests.
#[cfg(doctest)]
#[doc = include_str!("../../docs/start/compared.md")]
#[doc = include_str!("../api.md")]
pub struct ComparedPage;

/// The name of a set of related cases, such as `uuids`, and the function that makes them.
pub type Family = (&'static str, fn() -> Vec<Case>);

/// All families.
pub const FAMILIES: [Family; 8] = [
    ("snowflake", snowflake::cases),
    ("leased", leased::cases),
    ("uuids", uuids::cases),
    ("ulids", ulids::cases),
    ("nano", nano::cases),
    ("texts", texts::cases),
    ("public", public::cases),
    ("codecs", codecs::cases),
];

/// A package's newest version in the lock file of this build. For our own packages it is the workspace's
/// version.
#[must_use]
pub fn version(package: &str) -> &'static str {
    let lock = include_str!("../../Cargo.lock");
    let entry = format!("name = \"{package}\"\nversion = \"");
    let found = lock.rsplit_once(&entry).and_then(|(_, rest)| rest.split_once('"'));
    found.map_or("?", |(version, _)| version)
}

/// Returns a sentence that names the features that this build adds to the defaults of these
/// libraries.
#[must_use]
pub fn optional_features<'a>(packages: impl IntoIterator<Item = &'a str>) -> String {
    let manifest: toml::Table = include_str!("../Cargo.toml").parse().expect("a manifest");
    let peers = BTreeSet::from_iter(packages.into_iter().filter(|package| *package != "idgen"));

    let mut entries = Vec::new();
    for peer in peers {
        let Some(features) = manifest["dependencies"][peer].get("features") else { continue };
        let features: Vec<String> = features.clone().try_into().expect("a list of features");
        entries.push(format!("{peer} with `{}`", features.join("`, `")));
    }
    format!(
        "Features beyond each library's defaults: {}. Rows marked `+fast-rng` also enable that \
         feature of uuid.",
        entries.join("; ")
    )
}

/// Appends `+fast-rng` to the name of a row, if `uuid` is built with that feature.
#[cfg(feature = "fast-rng")]
#[macro_export]
macro_rules! uuid_row {
    ($name:literal) => {
        concat!($name, "+fast-rng")
    };
}

/// Appends `+fast-rng` to the name of a row, if `uuid` is built with that feature.
#[cfg(not(feature = "fast-rng"))]
#[macro_export]
macro_rules! uuid_row {
    ($name:literal) => {
        $name
    };
}
