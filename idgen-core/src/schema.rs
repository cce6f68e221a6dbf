//! Describes the string that serde writes for an id, for JSON Schema and OpenAPI libraries.

#[cfg(feature = "schemars")]
mod schemars;
#[cfg(feature = "utoipa")]
mod utoipa;

use std::ops::RangeInclusive;

use crate::layout::Parts;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme, Word};

/// What a schema says about the text of one id type.
struct Description {
    /// The name under which a document lists the schema.
    name: String,
    title: String,
    summary: String,
    pattern: String,
    /// In characters.
    length: RangeInclusive<usize>,
    example: Option<String>,
}

impl Description {
    fn of_id<S: IdScheme>() -> Self {
        let form = S::TEXT;
        let scheme = S::NAME;
        let bits = S::LAYOUT.width();
        Self {
            name: format!("Id_for_{scheme}"),
            title: format!("{scheme} id"),
            summary: format!(
                "A {scheme} id of {bits} bits in {form} form. A string, because a JSON number may \
                 be rounded to 53 bits."
            ),
            pattern: form.pattern::<S::Word>().into(),
            length: form.width::<S::Word>().unwrap_or(1)..=form.max_width::<S::Word>(),
            example: example::<S>().map(|id| id.to_string()),
        }
    }

    fn of_typed_id<E: Entity, S: IdScheme>() -> Self {
        let prefix = E::PREFIX;
        let scheme = S::NAME;
        let bits = S::LAYOUT.width();
        let before = if prefix.is_empty() { String::new() } else { format!("{prefix}_") };

        // Each base32 digit holds five bits, except the first, which holds the remainder: 4 bits of
        // a 64-bit id, or 3 bits of a 128-bit id.
        let (first, digits) = if S::Word::BITS == u64::BITS { ("0-9a-f", 13) } else { ("0-7", 26) };

        Self {
            name: format!("TypedId_for_{prefix}_and_{scheme}"),
            title: format!("{} id", if prefix.is_empty() { scheme } else { prefix }),
            summary: format!(
                "A {scheme} id of {bits} bits under the prefix '{prefix}', in the text of the \
                 TypeID specification."
            ),
            pattern: format!("^{before}[{first}][0-9a-hjkmnp-tv-z]{{{}}}$", digits - 1),
            length: before.len() + digits..=before.len() + digits,
            example: example::<S>().map(|id| TypedId::<E, S>::new(id).to_string()),
        }
    }
}

/// Returns an example id, whose tick, node id and sequence are each in the middle of their range.
fn example<S: IdScheme>() -> Option<Id<S>> {
    let Parts { tick, node, sequence, payload } = S::LAYOUT.unpack(u128::MAX);
    let [tick, node, sequence] = [tick, node, sequence].map(|greatest| greatest / 2);
    Id::from_parts(Parts { tick, node, sequence, payload: payload / 3 }).ok()
}
