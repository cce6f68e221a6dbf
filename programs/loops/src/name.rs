//! Hashes one name, for `idgen name`.

use idgen::IdScheme;
use idgen::text::Form;
use idgen::uuid::{Namespace, UuidV3, UuidV5, UuidV8};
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

/// Hashes names.
#[derive(Debug)]
pub struct Namer {
    /// The hash function and its namespace.
    pub hash: Hash,
    /// The text form of the UUIDs.
    pub form: Form,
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
}

impl Quick for Namer {
    fn answer(&self, name: &str, _: Option<Form>, out: &mut Vec<u8>) -> bool {
        // Using `&` instead of `&&` lets the compiler vectorise the loop.
        let is_ascii = name.bytes().fold(true, |all, byte| all & (byte.wrapping_sub(1) < 0x7F));
        let is_readable = !name.is_empty() && (is_ascii || !name.contains(['\0', '\u{fffd}']));

        if is_readable {
            self.append(name.as_bytes(), out);
            out.push(b'\n');
        }
        is_readable
    }
}
