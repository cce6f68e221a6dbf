//! Compares the lists that cannot come from the catalog with it. Each failure names the edit that a new
//! scheme or store still lacks.

mod packages;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use idgen::catalog::Entry;
use idgen::{IdScheme, Scheme};
use toml::Table;

use crate::every_scheme::{crate_and_type, is_same_kind};

/// A path from the repository's root.
fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(file)
}

fn read(file: &str) -> String {
    fs::read_to_string(path(file)).unwrap()
}

/// The features of the crate `idgen`.
fn features() -> Table {
    read("idgen/Cargo.toml").parse::<Table>().unwrap()["features"].as_table().unwrap().clone()
}

fn has(list: &toml::Value, item: &str) -> bool {
    list.as_array().unwrap().iter().any(|it| it.as_str() == Some(item))
}

/// The crates of the schemes, such as `idgen-uuid`.
fn families() -> BTreeSet<String> {
    let crates = fs::read_dir(path("")).unwrap().map(Result::unwrap);
    let crates = crates.filter(|it| it.path().join("Cargo.toml").exists());
    let names = crates.map(|it| it.file_name().into_string().unwrap());
    names.filter(|name| name.starts_with("idgen-") && name != "idgen-core").collect()
}

/// The compiler shows an alias only within its crate, but rustdoc's search finds it.
#[test]
fn each_name_of_another_crate_in_the_manual_is_an_alias() {
    let page = read("docs/start/compared.md");
    let (_, table) = page.split_once("| in uuid, ulid or ferroid |").unwrap();
    let rows = table.lines().skip(2).take_while(|line| line.starts_with('|'));
    let names = rows.flat_map(|row| row.split('|').nth(1).unwrap().split('`').skip(1).step_by(2));
    let crates = families().into_iter().chain(["idgen-core".into()]);
    let files = crates.flat_map(|name| fs::read_dir(path(&name).join("src")).unwrap());
    let mut sources = read("idgen/src/ids/typed.rs");
    sources.extend(files.filter_map(|file| fs::read_to_string(file.unwrap().path()).ok()));
    let aliases: String = sources.lines().filter(|line| line.contains("doc(alias")).collect();
    let (found, missing): (Vec<_>, Vec<_>) =
        names.partition(|name| aliases.contains(&format!("\"{name}\"")));
    assert!(found.len() > 20 && missing.is_empty(), "add doc(alias) for {missing:?}");
}

#[test]
fn each_family_is_in_the_workspace_the_features_and_the_catalog() {
    let workspace = read("Cargo.toml").parse::<Table>().unwrap();
    let features = features();
    let in_catalog = idgen::catalog().iter().map(|entry| crate_and_type(entry).0);
    let in_catalog: BTreeSet<_> = in_catalog.collect();
    for family in families() {
        let is_tested = has(&workspace["workspace"]["default-members"], &family);
        assert!(is_tested, "add {family} to default-members in Cargo.toml");

        let dependency = format!("dep:{family}");
        let Some((feature, _)) = features.iter().find(|(_, list)| has(list, &dependency)) else {
            panic!("add a feature that enables {dependency} to idgen/Cargo.toml");
        };
        let is_in_all = has(&features["all-schemes"], feature);
        assert!(is_in_all, "add {feature} to the feature all-schemes in idgen/Cargo.toml");

        let export = format!("pub use {} as {feature};", family.replace('-', "_"));
        let glob = format!("pub use {}::*;", family.replace('-', "_"));
        let exports = read("idgen/src/lib.rs");
        let is_module =
            exports.contains(&format!("pub mod {feature} {{")) && exports.contains(&glob);
        assert!(exports.contains(&export) || is_module, "add `{export}` to idgen/src/lib.rs");
        assert!(in_catalog.contains(&family), "add {family} to FAMILIES in idgen/src/schemes.rs");
    }
    assert_eq!(families(), in_catalog, "a family's folder must have the name of its crate");
}

/// The group of the macro `each_scheme!` to which a scheme belongs.
fn group(scheme: &Scheme) -> &'static str {
    match (scheme.layout.width(), scheme.capacity().fits_i64) {
        (64, true) => "narrow",
        (64, false) => "full",
        _ => "wide",
    }
}

#[test]
fn the_list_of_types_has_each_scheme_in_its_group() {
    let mut listed = Vec::new();
    idgen::each_scheme!(narrow S => listed.push((S::NAME, "narrow")));
    idgen::each_scheme!(full S => listed.push((S::NAME, "full")));
    idgen::each_scheme!(wide S => listed.push((S::NAME, "wide")));
    for entry in idgen::catalog() {
        let group = group(&entry.scheme);
        assert!(
            listed.contains(&(entry.scheme.name.as_str(), group)),
            "add {} to the group {group} of each_scheme! in idgen/src/schemes.rs",
            crate_and_type(entry).1
        );
    }
    for (name, _) in &listed {
        assert!(idgen::find(name).is_some(), "add {name} to the CATALOG of its crate");
    }
    assert_eq!(listed.len(), idgen::catalog().len(), "each_scheme! has a type twice");
}

#[test]
fn the_guesser_knows_each_scheme() {
    for entry in idgen::catalog().iter().chain(idgen::presets()) {
        let known = idgen_guess::find(entry.scheme.name.as_str()).and_then(|format| format.scheme);
        let (family, name) = crate_and_type(entry);
        assert!(
            known == Some(entry.scheme),
            "add ours::<{name}>() to SCHEMES in tools/guess/src/known.rs; tools/guess/Cargo.toml \
             must depend on {family}"
        );
    }
}

/// The benchmark cannot depend on this crate, so the test reads its source.
#[test]
fn cargo_bench_measures_each_kind_of_scheme() {
    let source = read("benches/schemes/schemes.rs");
    let rows = source.lines().filter(|line| line.contains("measure(&mut group"));
    let words: BTreeSet<_> =
        rows.flat_map(|row| row.split(|it: char| !it.is_alphanumeric())).collect();
    let is_measured = |entry: &&Entry| words.contains(crate_and_type(entry).1);
    for entry in idgen::catalog().iter().filter(|entry| entry.makes_ids()) {
        let (family, name) = crate_and_type(entry);
        assert!(
            idgen::catalog().iter().filter(is_measured).any(|other| is_same_kind(entry, other)),
            "add a row for {name} to benches/schemes/schemes.rs; benches/schemes/Cargo.toml must \
             depend on {family}"
        );
    }
}

#[test]
fn each_kind_of_store_has_a_feature_in_all_stores() {
    let features = features();
    for kind in idgen_connect::Kind::ALL {
        let name = kind.name();
        let feature = features.get(&format!("store-{name}"));
        assert!(
            feature.is_some_and(|list| has(list, &format!("idgen-store/{name}"))),
            "add the feature store-{name}, which enables idgen-store/{name}, to idgen/Cargo.toml"
        );
        // This only reads the address.
        #[cfg(feature = "all-stores")]
        if let Err(error) = idgen::store::RemoteStore::connect(&format!("{name}://127.0.0.1:1")) {
            panic!("add {kind:?} to of_address in fleet/store/src/connect.rs: {error}");
        }
    }

    // The app chooses its TLS provider.
    let is_store = |name: &&String| name.starts_with("store-") && !name.starts_with("store-tls-");
    for feature in features.keys().filter(is_store) {
        let is_in_all = has(&features["all-stores"], feature);
        assert!(is_in_all, "add {feature} to the feature all-stores in idgen/Cargo.toml");
    }
}
