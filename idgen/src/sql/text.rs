//! Quotes names and values, and substitutes them into SQL templates.

use super::error::SqlError;
use super::name::split_name;

/// The maximum length of an identifier in bytes. PostgreSQL truncates longer ones.
const MAX_IDENTIFIER: usize = 63;

/// Removes the quotes around a single name, if it has any.
pub(super) fn unquoted(name: String) -> String {
    match split_name(&name).as_deref() {
        Some([part]) => part.text.clone(),
        _ => name,
    }
}

/// Quotes a table's name, which may begin with its schema.
pub(super) fn table_name(table: &str) -> Result<String, SqlError> {
    let parts: Result<Vec<_>, _> = match split_name(table) {
        Some(parts) => parts.iter().map(|part| identifier(&part.text)).collect(),
        // The name is malformed, for example by an unclosed quote. Split it at every dot, and
        // treat quotes as ordinary characters.
        None => table.split('.').map(identifier).collect(),
    };
    Ok(parts?.join("."))
}

/// Quotes a name for SQL.
pub(super) fn identifier(name: &str) -> Result<String, SqlError> {
    let fits = (1..=MAX_IDENTIFIER).contains(&name.len());
    if !fits || name.contains('\0') {
        return Err(SqlError::Identifier { name: name.into() });
    }
    Ok(format!("\"{}\"", name.replace('"', "\"\"")))
}

/// Quotes a string for SQL, regardless of `standard_conforming_strings`.
pub(super) fn literal(text: &str) -> String {
    let quoted = text.replace('\'', "''");
    if quoted.contains('\\') {
        format!("E'{}'", quoted.replace('\\', "\\\\"))
    } else {
        format!("'{quoted}'")
    }
}

/// Returns a dollar-quote delimiter that ends in `name`, and occurs in none of the strings.
pub(super) fn delimiter(name: &str, texts: &[&str]) -> String {
    let mut mark = format!("${name}$");
    while texts.iter().any(|text| text.contains(&mark)) {
        mark.insert(1, '_');
    }
    mark
}

/// Replaces the template's placeholders with the values. Placeholders inside a value are not
/// expanded.
///
/// If a placeholder is in an SQL comment, control characters in its value become `?`, because a
/// line break would end the comment.
pub(super) fn fill(template: &str, values: &[(&str, String)]) -> String {
    let mut filled = String::with_capacity(template.len() * 2);
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("{{") {
        filled.push_str(before);
        let (name, after) = after.split_once("}}").unwrap_or((after, ""));

        let value = values.iter().find(|(known, _)| *known == name);
        debug_assert!(value.is_some(), "the template has {name}, but there is no such value");
        let value = value.map_or("", |(_, value)| value);

        let line = template[..template.len() - after.len()].lines().next_back();
        match line.is_some_and(|line| line.contains("--")) {
            true => filled.push_str(&value.replace(char::is_control, "?")),
            false => filled.push_str(value),
        }
        rest = after;
    }

    filled.push_str(rest);
    filled.truncate(filled.trim_end().len());
    filled.push('\n');
    filled
}
