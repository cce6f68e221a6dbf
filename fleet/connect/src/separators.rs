//! Finds options that a wrong separator has joined to another part of an address.
//!
//! The server would quote a joined password in its error, and a joined mode would have no effect.

use crate::escapes::{decoded, name_and_value};
use crate::kind::Kind;
use crate::parts::Parts;
use crate::protection::is_off;
use crate::secrecy::has_joined_password;
use crate::table::{Effect, Row};

/// Fails if the URL has such an option. No error shows a value.
pub(crate) fn check(kind: Option<Kind>, url: &str) -> Result<(), String> {
    if matches!(kind, Some(Kind::Sqlite) | None) {
        return Ok(());
    }

    let Parts { login, hosts, path } = Parts::of(url);
    // `sent` has the values that reach the server, which could quote them in an error.
    let mut sent = vec![login.unwrap_or_default().0, decoded(hosts), decoded(path)];
    let mut written = vec![decoded(hosts), decoded(path)];
    for option in url.split_once('?').unwrap_or_default().1.split('&') {
        let (name, value) = name_and_value(option);
        let effect = Row::find(kind, name).map_or(Effect::Unread, |row| row.effect);
        // Such a value may hold anything that is escaped.
        let is_free_text = ["application_name", "password", "pass"].contains(&name);
        written.push(if is_free_text { value.into() } else { decoded(value) });
        if !is_free_text && ![Effect::Harmless, Effect::Unread, Effect::Login].contains(&effect) {
            sent.push(decoded(value));
        }
    }

    if sent.iter().any(|text| has_joined_password(text)) {
        return Err(
            "the password is joined to another part of the address; separate options with & in a \
            URL, and with spaces in libpq's form"
                .into(),
        );
    }
    match written.iter().find_map(|text| joined_protection(kind, text)) {
        Some(name) => Err(format!("write & before the option {name}, or a space in libpq's form")),
        None => Ok(()),
    }
}

/// The name of an option within `text` that asks for protection.
fn joined_protection(kind: Option<Kind>, text: &str) -> Option<&'static str> {
    let options = text.split([';', ',', '?', '#', '&', ' ']).skip(1);
    options.filter_map(|option| option.split_once('=')).find_map(|(name, value)| {
        let row = Row::find(kind, name).filter(|row| row.effect.protects() && !is_off(value))?;
        row.names().find(|known| *known == name).or_else(|| row.names().next())
    })
}
