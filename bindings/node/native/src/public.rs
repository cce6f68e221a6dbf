//! Encrypted ids for use in URLs.

use idgen_binding::{Environment, Error, PublicIds};
use napi_derive::napi;

use crate::direct::{Call, Table, Value};
use crate::opaque::Opaque;
use crate::value::{Code, Id, Variables, throwing};

pub struct NativePublicIds {
    ids: PublicIds,
    is_bigint: bool,
}

#[napi]
pub fn public_ids(
    prefix: String,
    scheme: String,
    keys: Option<String>,
    is_bigint: bool,
    variables: Variables,
) -> napi::Result<Opaque<NativePublicIds>, Code> {
    let open = || throwing(|| PublicIds::open(&prefix, &scheme, keys.as_deref()));
    Ok(Opaque(NativePublicIds { ids: Environment::from(variables).apply(open)?, is_bigint }))
}

pub(crate) const FUNCTIONS: Table = &[(c"encode", encode), (c"decode", decode)];

fn encode(call: &Call) -> Result<Value, Error> {
    let NativePublicIds { ids, .. } = call.opaque(0)?;
    Ok(call.make(ids.encode(call.id(1, &ids.scheme)?)?))
}

fn decode(call: &Call) -> Result<Value, Error> {
    let NativePublicIds { ids, is_bigint } = call.opaque(0)?;
    let id = call.with_text(1, |text| ids.decode(text))?;
    Ok(call.make(if *is_bigint { Id::Number(id) } else { Id::Text(ids.scheme.text(id)) }))
}
