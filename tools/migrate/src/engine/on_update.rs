//! What a foreign key does when the key that it points to changes.

use crate::schema::Reference;

/// What a foreign key does when the key that it points to changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OnUpdate {
    /// The reference gets the new value.
    Cascade,
    /// The reference becomes NULL.
    SetNull,
    /// The reference gets its default.
    SetDefault,
    /// The database refuses the change.
    Refuse,
}

/// Parses the ON UPDATE action from the clauses of a foreign key.
pub(crate) fn on_update(reference: &Reference) -> OnUpdate {
    let clauses = reference.clauses.to_ascii_uppercase();
    let words: Vec<_> = clauses.split_whitespace().collect();
    let Some(place) = words.windows(2).position(|pair| pair == ["ON", "UPDATE"]) else {
        return OnUpdate::Refuse;
    };

    match &words[place + 2..] {
        ["CASCADE", ..] => OnUpdate::Cascade,
        ["SET", "NULL", ..] => OnUpdate::SetNull,
        ["SET", "DEFAULT", ..] => OnUpdate::SetDefault,
        _ => OnUpdate::Refuse,
    }
}
