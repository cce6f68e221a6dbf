//! Encrypted ids for use in URLs.

use idgen_binding::PublicIds;
use napi::bindgen_prelude::{BigInt, Either};
use napi_derive::napi;

use crate::value::{Code, Id, Variables, throwing, unsigned};

#[napi]
pub struct NativePublicIds {
    ids: PublicIds,
}

#[napi]
pub fn public_ids(
    prefix: String,
    scheme: String,
    keys: Option<String>,
    variables: Variables,
) -> napi::Result<NativePublicIds, Code> {
    let open = || throwing(|| PublicIds::open(&prefix, &scheme, keys.as_deref()));
    Ok(NativePublicIds { ids: idgen_binding::Environment::from(variables).apply(open)? })
}

#[napi]
impl NativePublicIds {
    #[napi]
    pub fn encode(&self, id: Either<String, BigInt>) -> napi::Result<String, Code> {
        throwing(|| match id {
            Either::A(text) => self.ids.encode(self.ids.scheme.parse(&text, None)?),
            Either::B(number) => self.ids.encode(unsigned("the id", &number)?),
        })
    }

    #[napi]
    pub fn decode(&self, text: String, is_bigint: bool) -> napi::Result<Id, Code> {
        throwing(|| match self.ids.decode(&text)? {
            id if is_bigint => Ok(Id::Number(id)),
            id => self.ids.scheme.format(id, None).map(Id::Text),
        })
    }
}
