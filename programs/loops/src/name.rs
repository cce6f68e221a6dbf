//! Hashes one name, for `idgen name`.

use std::cell::Cell;

use idgen::IdScheme;
use idgen::text::Form;
use idgen::uuid::{Namespace, UuidV3, UuidV5, UuidV8};
use idgen_input::escaped;
use md5::{Digest, Md5};

use crate::batch::Quick;

/// How a name becomes a UUID.
#[derive(Clone, Copy, Debug)]
pub enum Hash {
    /// Version 3 without a namespace, as in Java's `UUID.nameUUIDFromBytes`.
    Java,
    /// Version 3.
    V3(Namespace),
    /// Version 5.
    V5(Namespace),
    /// Version 8.
    V8(Namespace),
}

/// Hashes names, and finds the first that deserves a warning.
#[derive(Debug)]
pub struct Namer {
    /// The hash function and its namespace.
    pub hash: Hash,
    /// The text form of the UUIDs.
    pub form: Form,
    /// Whether the names come from a selected column or key.
    pub is_selected: bool,
    /// Whether warnings are suppressed, either from the start or because one was already returned.
    pub is_quiet: Cell<bool>,
}

impl Namer {
    /// Appends the UUID of a name, without a line end.
    pub fn append(&self, name: &[u8], out: &mut Vec<u8>) {
        let word = match self.hash {
            Hash::Java => UuidV3::LAYOUT.stamp(u128::from_be_bytes(Md5::digest(name).into())),
            Hash::V3(namespace) => UuidV3::of_name(namespace, name).word(),
            Hash::V5(namespace) => UuidV5::of_name(namespace, name).word(),
            Hash::V8(namespace) => UuidV8::of_name(namespace, name).word(),
        };
        out.extend_from_slice(self.form.encode(word).as_bytes());
    }

    /// Returns a warning about a name, but only once.
    pub fn first_warning(&self, name: &str) -> Option<&'static str> {
        let warning = warning(name, self.is_selected)?;
        let was_quiet = self.is_quiet.replace(true);
        (!was_quiet).then_some(warning)
    }
}

impl Quick for Namer {
    fn answer(&self, name: &str, _: Option<Form>, out: &mut Vec<u8>) -> bool {
        // These bytes cannot cause a warning. Using `&` instead of `&&` lets the compiler vectorise
        // the loop.
        let is_harmless = |all: bool, byte: u8| {
            all & matches!(byte, b'-'..=b'z') & (byte != b';') & (byte != b'[')
        };

        // A short name could be the label of a totals row, which `warning` checks for.
        let may_be_total = self.is_selected && name.len() <= "total".len();
        let is_fine = (!may_be_total && name.bytes().fold(true, is_harmless))
            || (!name.contains('\0')
                && (self.is_quiet.get() || warning(name, self.is_selected).is_none()));

        if is_fine && !name.is_empty() {
            self.append(name.as_bytes(), out);
            out.push(b'\n');
        }
        is_fine && !name.is_empty()
    }
}

/// Returns a warning if the name seems to include something by accident, such as spaces or a whole
/// CSV row. The user could not tell from the resulting UUID that the wrong text was hashed.
fn warning(name: &str, is_selected: bool) -> Option<&'static str> {
    let has_columns = name.contains(['\t', ',', ';']) && !name.contains(['=', '/']);
    if name.trim() != name {
        Some("including the whitespace around it")
    } else if !is_selected && (has_columns || name.starts_with(['"', '{', '['])) {
        Some("as a whole line; to read CSV or JSON, pass --column or --key")
    } else if is_selected && matches!(&*name.to_lowercase(), "total" | "grand total" | "sum") {
        Some("as a name, although its row may hold the totals of the table")
    } else if escaped(name) != name {
        Some("including its invisible characters")
    } else if name.contains(|part: char| part.is_whitespace() && part != ' ') {
        Some("with a special space in it, such as a no-break space")
    } else if name.contains(|part| ('\u{300}'..='\u{36f}').contains(&part)) {
        Some("with its combining accents; composed letters (NFC) give another UUID")
    } else {
        None
    }
}
