//! The catalog: the list of all schemes.

use idgen_core::catalog::Entry;
use once_cell::race::OnceBox;

/// Returns all schemes of the enabled features, grouped by family.
///
/// # Example
/// ```
/// # #[cfg(feature = "snowflake")]
/// assert!(idgen::catalog().iter().any(|entry| entry.scheme.name.as_str() == "snowflake"));
/// ```
#[must_use]
pub fn catalog() -> &'static [Entry] {
    static ENTRIES: OnceBox<Vec<Entry>> = OnceBox::new();
    ENTRIES.get_or_init(|| {
        Box::new(FAMILIES.iter().flat_map(|family| family.iter().copied()).collect())
    })
}

/// Looks up a scheme or [preset](presets) by name. Returns `None` if it is unknown, or its feature
/// is not enabled.
///
/// # Example
/// ```
/// # #[cfg(feature = "snowflake")]
/// assert!(idgen::find("twitter").is_some());
/// assert!(idgen::find("unknown").is_none());
/// ```
#[must_use]
pub fn find(name: &str) -> Option<&'static Entry> {
    built_in().find(|entry| entry.scheme.name.as_str() == name)
}

/// Returns the layouts of other systems, such as `yitter` and `pgedge`. They are accepted wherever
/// a scheme name is, but are not listed in the [`catalog`].
#[must_use]
pub fn presets() -> &'static [Entry] {
    #[cfg(feature = "snowflake")]
    return idgen_snowflake::others::ENTRIES;
    #[cfg(not(feature = "snowflake"))]
    &[]
}

/// Returns the catalog's entries, followed by the presets.
pub(crate) fn built_in() -> impl Iterator<Item = &'static Entry> + Clone {
    catalog().iter().chain(presets())
}

/// Explains why [`find`] does not know a name, if the reason is a disabled feature.
#[cfg(any(feature = "lease", feature = "config"))]
pub(crate) fn missing_feature(name: &str) -> Option<String> {
    match NAMES_BY_FEATURE.iter().find(|(_, names)| names.split(' ').any(|known| known == name)) {
        Some((feature, _)) => Some(format!("enable the `{feature}` feature of idgen")),
        None if catalog().is_empty() => {
            Some("enable a scheme's feature of idgen, or `all-schemes`".into())
        }
        None => None,
    }
}

/// The schemes and presets that each feature adds. A disabled feature's crate is not compiled, so
/// this list cannot come from the catalog. A test compares the two.
#[cfg(any(feature = "lease", feature = "config"))]
const NAMES_BY_FEATURE: &[(&str, &str)] = &[
    (
        "snowflake",
        "snowflake twitter discord mastodon leaf baidu js53 unix-snowflake yitter yitter-dotnet \
         pgedge pgedge-node-last edb edb-timeshard",
    ),
    ("sonyflake", "sonyflake sonyflake-v2"),
    ("instagram", "instagram sharded"),
    ("uuid", "uuid-v1 uuid-v3 uuid-v4 uuid-v5 uuid-v6 uuid-v7 uuid-v8"),
    ("wide", "nano128 ulid"),
    ("lamport", "lamport hlc"),
];

/// The catalog of each family of schemes whose feature is enabled.
///
/// These are references to statics. Copying their values here would compile every generator again
/// in this crate.
static FAMILIES: &[&&[Entry]] = &[
    #[cfg(feature = "snowflake")]
    &idgen_snowflake::COMPILED_CATALOG,
    #[cfg(feature = "sonyflake")]
    &idgen_sonyflake::COMPILED_CATALOG,
    #[cfg(feature = "instagram")]
    &idgen_instagram::COMPILED_CATALOG,
    #[cfg(feature = "uuid")]
    &idgen_uuid::COMPILED_CATALOG,
    #[cfg(feature = "wide")]
    &idgen_128::COMPILED_CATALOG,
    #[cfg(feature = "lamport")]
    &idgen_lamport::COMPILED_CATALOG,
];

/// Runs `$check` once for each scheme in the [`catalog`], with `$scheme` as an alias for its type.
/// The `lists` test checks that no scheme is missing.
///
/// An optional first word selects a group: `narrow` ids have 64 bits and leave the sign bit 0,
/// `full` ids use all 64 bits, and `wide` ids have 128.
#[cfg(feature = "all-schemes")]
#[doc(hidden)]
#[macro_export]
macro_rules! each_scheme {
    (narrow $scheme:ident => $check:expr) => {{
        $crate::each_scheme!(@ $scheme => $check; snowflake: Snowflake Twitter Leaf Baidu Js53);
        $crate::each_scheme!(@ $scheme => $check; sonyflake: Sonyflake SonyflakeV2);
        $crate::each_scheme!(@ $scheme => $check; instagram: Sharded);
        $crate::each_scheme!(@ $scheme => $check; lamport: Lamport);
    }};
    (full $scheme:ident => $check:expr) => {{
        $crate::each_scheme!(@ $scheme => $check; snowflake: Discord Mastodon);
        $crate::each_scheme!(@ $scheme => $check; instagram: Instagram);
    }};
    (wide $scheme:ident => $check:expr) => {{
        $crate::each_scheme!(@ $scheme => $check; uuid: UuidV1 UuidV3 UuidV4 UuidV5 UuidV6 UuidV7 UuidV8);
        $crate::each_scheme!(@ $scheme => $check; wide: Nano128 Ulid);
        $crate::each_scheme!(@ $scheme => $check; lamport: Hlc);
    }};
    ($scheme:ident => $check:expr) => {{
        $crate::each_scheme!(narrow $scheme => $check);
        $crate::each_scheme!(full $scheme => $check);
        $crate::each_scheme!(wide $scheme => $check);
    }};
    (@ $scheme:ident => $check:expr; $family:ident: $($name:ident)+) => {
        $({
            type $scheme = $crate::$family::$name;
            $check
        })+
    };
}

#[cfg(all(test, feature = "all-schemes", feature = "lease"))]
mod tests {
    use super::*;

    #[test]
    fn each_scheme_is_listed_under_its_feature() {
        for entry in built_in() {
            let family = entry.type_name().split("::").next().unwrap().trim_start_matches("idgen_");
            let feature = if family == "128" { "wide" } else { family };
            let name = entry.scheme.name;

            let expected = format!("enable the `{feature}` feature of idgen");
            let advice = missing_feature(name.as_str());
            assert_eq!(advice, Some(expected), "add {name} to NAMES_BY_FEATURE");
        }

        let listed = NAMES_BY_FEATURE.iter().flat_map(|(_, names)| names.split(' '));
        assert_eq!(listed.count(), built_in().count());
        assert_eq!(missing_feature("snowfake"), None);
    }
}
