//! The prefix of the table names in SQL: `idgen`, or `"ids".idgen` with a PostgreSQL schema.

use idgen_connect::Address;

/// The address's prefix after its schema. Returns `None` if it names no single schema, or one that
/// cannot stand in our statements, where quotes end a literal, and `?` and `$` mark a parameter.
pub(crate) fn qualified_prefix(address: &Address) -> Option<String> {
    let schema = address.schema()?;
    let prefix = address.prefix();
    let is_plain = |c: char| c.is_alphanumeric() || "_-. ".contains(c);
    if schema.is_empty() || !schema.chars().all(is_plain) {
        return None;
    }
    Some(format!("\"{schema}\".{prefix}"))
}

/// Returns the schema without its quotes, and the rest of the prefix.
pub(super) fn split_prefix(prefix: &str) -> (Option<&str>, &str) {
    match prefix.rsplit_once('.') {
        Some((schema, rest)) => (Some(schema.trim_matches('"')), rest),
        None => (None, prefix),
    }
}
