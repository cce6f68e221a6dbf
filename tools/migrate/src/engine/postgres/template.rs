//! Fills in the PL/pgSQL templates of the folder `sql`.
//!
//! A placeholder is written `{{name}}`. A line that begins with `---` is a note for maintainers, and
//! is left out, as is the file's last line ending. All other text reaches the database as it is.

/// Replaces each placeholder with its value, which the caller must have quoted.
///
/// Values are never searched for placeholders, so a table may be called `{{table}}`.
///
/// # Panics
/// If a placeholder has no value. That depends only on the template and the call, not on any input.
pub(super) fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let lines = template.lines().filter(|line| !line.trim_start().starts_with("---"));
    let code = Vec::from_iter(lines).join("\n");

    let mut sql = String::new();
    let mut rest = code.as_str();
    while let Some((before, opened)) = rest.split_once("{{")
        && let Some((placeholder, after)) = opened.split_once("}}")
    {
        let Some((_, value)) = values.iter().find(|(name, _)| *name == placeholder) else {
            panic!("the placeholder {placeholder} has no value");
        };
        sql += before;
        sql += value;
        rest = after;
    }
    sql + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_that_looks_like_template_syntax_stays_text() {
        let values = [("a", "{{b}}"), ("b", "{{a}}\r\n--- c")];
        assert_eq!(fill("{{a}}, {{b}}", &values), "{{b}}, {{a}}\r\n--- c");
    }

    #[test]
    fn notes_and_the_line_endings_of_a_checkout_do_not_reach_the_database() {
        let template = "--- {{note}}\r\nBEGIN\r\n  --- note\r\n  -- comment\r\nEND\r\n";
        assert_eq!(fill(template, &[]), "BEGIN\n  -- comment\nEND");
    }
}
