//! Reads the UUIDs that MongoDB exports as binary data.
//!
//! Source: MongoDB's Extended JSON. Version 2 writes `{"$binary": {"base64": "…", "subType": "04"}}`,
//! and version 1 `{"$binary": "…", "$type": "04"}`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use idgen_core::text::Form;

use crate::error::Fault;

/// The only subtype that defines the order of a UUID's bytes. In subtype 3, each driver has its own.
const UUID: [&[u8]; 2] = [b"04", b"4"];

/// An object with the key `$binary`, as far as it has been read.
#[derive(Debug, Default)]
pub(crate) struct Binary {
    /// The number of open containers, including the object.
    pub(crate) depth: usize,
    pub(crate) base64: Vec<u8>,
    /// Whether its subtype is that of a UUID in the standard order.
    pub(crate) is_uuid: bool,
}

impl Binary {
    pub(crate) fn new(depth: usize) -> Self {
        Self { depth, ..Self::default() }
    }

    /// Takes note of a scalar inside the object.
    pub(crate) fn see(&mut self, path: &[u8], text: &[u8]) {
        if path.ends_with(b".subType") || path.ends_with(b".$type") {
            self.is_uuid = UUID.contains(&text);
        } else {
            text.clone_into(&mut self.base64);
        }
    }

    /// Returns the data as the text of a UUID. `is_exact` accepts any subtype.
    pub(crate) fn uuid(&self, is_exact: bool) -> Result<Vec<u8>, Fault> {
        let bytes = STANDARD.decode(&self.base64).ok().and_then(|bytes| bytes.try_into().ok());
        let word = u128::from_be_bytes(bytes.ok_or(Fault::NoUuid)?);
        if !self.is_uuid && !is_exact {
            return Err(Fault::ByteOrder);
        }
        Ok(Form::Uuid.encode(word).as_bytes().into())
    }
}
