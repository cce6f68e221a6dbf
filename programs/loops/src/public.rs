//! Wrappers for the cipher of `idgen public`. They exist only so that it is compiled in this
//! optimised crate.

use idgen::Scheme;
use idgen::public::{Error, Numbers, PublicIds};

/// See [`PublicIds::encode_as`].
#[must_use]
#[inline(never)]
pub fn encode(public: &PublicIds<Numbers>, scheme: &Scheme, id: u128) -> String {
    public.encode_as(scheme, id)
}

/// See [`PublicIds::decode_as`].
///
/// # Errors
/// Returns an error if the string is not a public id for this scheme and these keys.
#[inline(never)]
pub fn decode(public: &PublicIds<Numbers>, scheme: &Scheme, text: &str) -> Result<u128, Error> {
    public.decode_as(scheme, text)
}
