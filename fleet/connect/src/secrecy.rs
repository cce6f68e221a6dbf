//! Keeps the password of an address out of messages, even if it is in the wrong place.

use idgen_address::password::{passwords, without_password};

use crate::escapes::{decoded, letters, name_and_value};

/// The names under which client libraries take a password.
const NAMES: [&str; 5] = ["password", "passwd", "pass", "pwd", "sslpassword"];

/// Whether a wrong separator has made a password a part of this text, as in `app;password=secret`.
/// A URL with a password counts too.
pub(crate) fn has_joined_password(text: &str) -> bool {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || "_.".contains(c);
    let ends_with_name = |before: &str| {
        let name = before.trim_end().rsplit(|c| !is_in_name(c)).next().unwrap_or_default();
        NAMES.contains(&&*letters(name))
    };
    text.match_indices('=').any(|(at, _)| ends_with_name(&text[..at]))
        || (text.contains("://") && !passwords(text).is_empty())
}

/// An option without its secrets, or `None` if nothing of it can be shown.
pub(crate) fn shown_option(option: &str) -> Option<String> {
    let shown = without_password(&format!("x?{option}"));
    let shown = shown.strip_prefix("x?")?;
    (!has_joined_password(&decoded(name_and_value(shown).1))).then(|| shown.into())
}

/// The name of an unknown option, unless it may be a password or a part of one.
pub(crate) fn shown_name<'a>(name: &'a str, passwords: &[&str]) -> &'a str {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    let has_value = !is_plain && NAMES.iter().any(|known| letters(&decoded(name)).contains(known));
    // After an unescaped `&`, the rest of a password looks like the name of an option.
    let is_rest =
        passwords.iter().any(|password| password.split('&').skip(1).any(|part| part == name));
    if has_value || is_rest { "…" } else { name }
}

/// Replaces a password in `text` with an ellipsis. A short password is left alone inside a longer
/// word, because gaps in familiar words would garble the text and reveal the password.
pub(crate) fn without(text: &str, password: &str) -> String {
    const SHORT: usize = 5;
    let mut hidden = String::new();
    let mut kept_from = 0;

    for (at, _) in text.match_indices(password) {
        let end = at + password.len();
        let is_in_word = text[..at].ends_with(char::is_alphanumeric)
            || text[end..].starts_with(char::is_alphanumeric);
        if password.len() > SHORT || !is_in_word {
            hidden.extend([&text[kept_from..at], "…"]);
            kept_from = end;
        }
    }
    hidden + &text[kept_from..]
}
