//! The PostgreSQL schemas that an address names.
//!
//! sqlx would send them as a startup option, which PgBouncer refuses. So callers take the search
//! path out of the address, and either qualify their names or set it after they have connected.

use crate::escapes::{decoded, decoded_value, encoded_value, name_and_value};

/// Returns the last search path in these options, and the options without any.
pub(crate) fn split(options: &[String]) -> (Option<String>, Vec<String>) {
    let mut path = None;
    let mut others = Vec::new();
    for option in options {
        let (name, value) = name_and_value(option);
        match &*decoded(name) {
            "options[search_path]" => path = Some(decoded_value(value)),
            "options" => match split_arguments(&decoded_value(value)) {
                (None, _) => others.push(option.clone()),
                (found, rest) => {
                    path = found;
                    others.extend(
                        (!rest.is_empty()).then(|| format!("options={}", encoded_value(&rest))),
                    );
                }
            },
            _ => others.push(option.clone()),
        }
    }
    (path, others)
}

/// Like `split`, for the server's arguments, such as `-c search_path=ids -c jit=off`.
fn split_arguments(arguments: &str) -> (Option<String>, String) {
    // A backslash escapes a space. Such rare arguments go to the server as they are.
    if arguments.contains('\\') {
        return (None, arguments.into());
    }

    let mut path = None;
    let mut others = Vec::new();
    let mut words = arguments.split_ascii_whitespace();
    while let Some(word) = words.next() {
        let argument = match word {
            "-c" => format!("-c{}", words.next().unwrap_or_default()),
            _ => word.to_owned(),
        };

        let starts = ["-csearch_path=", "--search_path=", "--search-path="];
        match starts.into_iter().find_map(|start| argument.strip_prefix(start)) {
            Some(value) => path = Some(value.to_owned()),
            None => others.push(argument),
        }
    }
    (path, others.join(" "))
}

/// The real name of the schema, if the search path has only one, and it is the same for every role.
pub(crate) fn only_schema(path: &str) -> Option<String> {
    let path = path.trim();
    let name = match path.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(inner) if !inner.replace("\"\"", "").contains('"') => inner.replace("\"\"", "\""),
        None if !path.contains([',', '"', ' ']) => path.to_ascii_lowercase(),
        _ => return None,
    };
    (!["", "$user", "pg_temp"].contains(&&*name)).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_path_is_found_in_each_spelling() {
        for (option, rest) in [
            ("options[search_path]=ids", None),
            ("options%5Bsearch_path%5D=ids", None),
            ("options=-c%20search_path%3Dids", None),
            ("options=--search_path=ids+-c+jit=off", Some("options=-cjit%3Doff")),
        ] {
            let (path, others) = split(&[option.into()]);
            assert_eq!((path.as_deref(), others.first().map(String::as_str)), (Some("ids"), rest));
        }
    }

    #[test]
    fn only_a_single_fixed_name_is_a_schema() {
        assert_eq!(only_schema("Ids").as_deref(), Some("ids"));
        assert_eq!(only_schema(r#""My, ""Ids""""#).as_deref(), Some(r#"My, "Ids""#));
        for path in ["", "a,b", r#""a","b""#, "$user", r#""$user""#] {
            assert_eq!(only_schema(path), None, "{path}");
        }
    }
}
