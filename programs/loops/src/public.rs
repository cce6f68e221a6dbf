//! The cipher of `idgen public`. These functions only make this crate compile it.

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
/// If the text is not a public id of this scheme and these keys.
#[inline(never)]
pub fn decode(public: &PublicIds<Numbers>, scheme: &Scheme, text: &str) -> Result<u128, Error> {
    public.decode_as(scheme, text)
}
