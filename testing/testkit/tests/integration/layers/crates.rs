//! The layers of the crates. A crate's folder decides its layer.

use std::collections::BTreeMap;

use super::{checked_crates, in_workspace, read};

/// The beginnings of the folders of each layer, the lowest layer first. `idgen-` stands for the
/// families of schemes, and `idgen/` is the facade. `testing/` is last, so that only tests use it.
const LAYERS: [&str; 9] = [
    "platform/",
    "idgen-core/",
    "idgen-",
    "fleet/",
    "tools/",
    "idgen/",
    "programs/",
    "bindings/",
    "testing/",
];

#[test]
fn no_crate_depends_on_a_higher_layer() {
    let manifest = |folder: &str| read(&in_workspace(folder).join("Cargo.toml"));
    let folders: BTreeMap<String, String> = checked_crates()
        .into_iter()
        .map(|folder| (package_name(&manifest(&folder)), folder))
        .collect();
    let (mut found, mut upward) = (0, Vec::new());
    for folder in folders.values() {
        for used in dependencies(&manifest(folder)).iter().filter_map(|&name| folders.get(name)) {
            found += 1;
            if layer(used) > layer(folder) {
                upward.push(format!("{folder} depends on {used}"));
            }
        }
    }
    assert!(found > 50, "only {found} dependencies between our crates were read");
    assert!(upward.is_empty(), "these dependencies point upward:\n{}", upward.join("\n"));
}

#[test]
fn dependencies_are_read_except_those_of_tests() {
    let manifest = "[features]\nf = []\n[dependencies]\na = \"1\"\n# b = \"1\"\nc.workspace = true\n\
        [dev-dependencies]\nd = \"1\"\n[target.'cfg(unix)'.dependencies]\ne = { path = \"e\" }\n\
        [dependencies.g]\npath = \"g\"\n[build-dependencies]\nh = \"1\"\n";
    assert_eq!(dependencies(manifest), ["a", "c", "e", "g", "h"]);
}

fn layer(folder: &str) -> usize {
    let found = LAYERS.iter().position(|layer| format!("{folder}/").starts_with(layer));
    found.unwrap_or_else(|| panic!("{folder} is in no layer: move it to one of {LAYERS:?}"))
}

fn package_name(manifest: &str) -> String {
    manifest.split_once("\nname = \"").unwrap().1.split_once('"').unwrap().0.to_owned()
}

/// Lists the dependencies in a manifest, for all targets, without those that only tests have.
fn dependencies(manifest: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for table in manifest.split("\n[").filter_map(|table| table.split_once("]\n")) {
        match table {
            (header, _) if header.contains("dev-dependencies") => {}
            (header, keys) if header.ends_with("dependencies") => {
                let lines = keys.lines().filter(|line| line.starts_with(char::is_alphabetic));
                names.extend(lines.filter_map(|line| line.split([' ', '.']).next()));
            }
            (header, _) => names.extend(header.split_once("dependencies.").map(|(_, name)| name)),
        }
    }
    names
}
