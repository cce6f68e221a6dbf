//! Finds the id after a prefix, as in Medusa's `prod_01H4…` and OpenStack's `req-018f94d4-…`.

use idgen_core::text::Form;

use crate::error::MAX_ID_BYTES;
use crate::name::is_word_char;
use crate::number::is_digits;

/// Splits a string into a prefix, the id after it, and that id's form.
///
/// The prefix begins with a letter, and `_` or `-` follows it. The id is a UUID, a ULID, or a number
/// of 17 to 19 digits. The function returns `None` for a TypeID, which has
/// [stricter rules](idgen_core::typed).
///
/// # Example
/// ```
/// use idgen_core::text::Form;
///
/// let found = idgen_input::prefixed("prod_01H455VB4PEX5VSKNK084SN02Q");
/// assert_eq!(found, Some(("prod", "01H455VB4PEX5VSKNK084SN02Q", Form::Base32)));
/// assert_eq!(idgen_input::prefixed("INV-2024"), None);
/// ```
#[must_use]
pub fn prefixed(text: &str) -> Option<(&str, &str, Form)> {
    const UUID_BYTES: usize = 36;
    if text.len() > MAX_ID_BYTES || !text.starts_with(|first: char| first.is_ascii_alphabetic()) {
        return None;
    }

    let is_valid = |form: Form, id: &str| form.decode::<u128>(id).is_ok();
    let uuid = text.len().checked_sub(UUID_BYTES).and_then(|at| text.split_at_checked(at));
    let (start, id, form) = match uuid.filter(|(_, id)| is_valid(Form::Uuid, id)) {
        Some((start, id)) => (start, id, Form::Uuid),
        None => {
            let (start, id) = text.split_at(text.rfind(['_', '-'])? + 1);
            let is_typed = start.ends_with('_') && !id.contains(char::is_uppercase);
            let is_mixed = id.contains(char::is_uppercase) && id.contains(char::is_lowercase);
            let form = match id.len() {
                17..=19 if is_digits(id) => Form::Decimal,
                26 if !is_typed && !is_mixed && is_valid(Form::Base32, id) => Form::Base32,
                32 if is_valid(Form::Hex, id) => Form::Hex,
                _ => return None,
            };
            (start, id, form)
        }
    };

    let prefix = start.strip_suffix(['_', '-'])?;
    prefix.chars().all(is_word_char).then_some((prefix, id, form))
}
