//! Parses, formats and inspects ids.

use std::borrow::Cow;
use std::rc::Rc;

use idgen_binding::{Error, Form, Ids, Scheme, form};
use napi::bindgen_prelude::{BigInt, Either};
use napi_derive::napi;

use crate::slot::Slot;
use crate::value::{Code, Id, throwing, unsigned};

const NANOS_PER_MILLI: i128 = 1_000_000;

#[napi]
pub struct NativeScheme {
    source: SchemeOrigin,
}

enum SchemeOrigin {
    Fixed(Box<Scheme>),
    /// The scheme of a handle changes if the fleet changes its layout.
    Handle(Rc<Slot<Ids>>),
}

#[napi(object, object_from_js = false)]
pub struct Inspection {
    pub scheme: String,
    pub text: String,
    /// Milliseconds since 1970.
    pub time: Option<f64>,
    pub node: Option<u128>,
    pub sequence: Option<u128>,
    pub fields: Vec<(String, u128)>,
}

#[napi]
pub fn find_scheme(scheme: String) -> napi::Result<NativeScheme, Code> {
    throwing(|| Ok(NativeScheme { source: SchemeOrigin::Fixed(Scheme::find(&scheme)?.into()) }))
}

#[napi(catch_unwind)]
pub fn scheme_names() -> Vec<&'static str> {
    Scheme::names().collect()
}

#[napi]
pub fn uuid_of_name(version: u32, namespace: String, name: &[u8]) -> napi::Result<Id, Code> {
    let id = throwing(|| idgen_binding::uuid_of_name(version, &namespace, name))?;
    Ok(Id::Text(Form::Uuid.encode(id)))
}

#[napi]
pub fn typeid(prefix: String, uuid: String) -> napi::Result<String, Code> {
    throwing(|| {
        let uuid = Form::Uuid.decode(&uuid).map_err(Error::invalid)?;
        Ok(idgen_binding::typeid(&prefix, uuid)?.to_string())
    })
}

#[napi]
pub fn parse_typeid(text: String, prefix: Option<String>) -> napi::Result<(String, Id), Code> {
    let (prefix, uuid) = throwing(|| idgen_binding::parse_typeid(&text, prefix.as_deref()))?;
    Ok((prefix.into(), Id::Text(Form::Uuid.encode(uuid))))
}

/// Returns the time of a UUID, ULID or TypeID, in milliseconds since 1970.
#[napi]
pub fn time_of_text(text: String) -> napi::Result<f64, Code> {
    throwing(|| idgen_binding::time_of_text(&text).map(millis))
}

#[napi]
impl NativeScheme {
    #[napi]
    pub fn name(&self) -> napi::Result<String, Code> {
        throwing(|| Ok(self.now()?.name().to_owned()))
    }

    #[napi]
    pub fn bits(&self) -> napi::Result<u8, Code> {
        throwing(|| Ok(self.now()?.bits()))
    }

    #[napi]
    pub fn parse(&self, text: String, form: Option<String>) -> napi::Result<Id, Code> {
        throwing(|| self.now()?.parse(&text, named(form)?).map(Id::Number))
    }

    #[napi]
    pub fn format(&self, id: BigInt, form: Option<String>) -> napi::Result<Id, Code> {
        throwing(|| self.now()?.format(unsigned("the id", &id)?, named(form)?).map(Id::Text))
    }

    #[napi]
    pub fn format_prefixed(&self, prefix: String, id: BigInt) -> napi::Result<String, Code> {
        throwing(|| Ok(self.now()?.format_prefixed(&prefix, unsigned("the id", &id)?)?.to_string()))
    }

    #[napi]
    pub fn parse_prefixed(&self, text: String, prefix: String) -> napi::Result<Id, Code> {
        throwing(|| self.now()?.parse_prefixed(&text, Some(&prefix)).map(Id::Number))
    }

    #[napi]
    pub fn is_valid(&self, id: Either<String, BigInt>) -> napi::Result<bool, Code> {
        throwing(|| {
            let scheme = self.now()?;
            Ok(match id {
                Either::A(text) => scheme.is_text_valid(&text),
                Either::B(number) => {
                    unsigned("the id", &number).is_ok_and(|id| scheme.is_valid(id))
                }
            })
        })
    }

    /// Returns milliseconds since 1970.
    #[napi]
    pub fn time(&self, id: BigInt) -> napi::Result<f64, Code> {
        throwing(|| self.now()?.time(unsigned("the id", &id)?).map(millis))
    }

    #[napi]
    pub fn inspect(&self, id: BigInt) -> napi::Result<Inspection, Code> {
        let found = throwing(|| self.now()?.inspect(unsigned("the id", &id)?))?;
        Ok(Inspection {
            scheme: found.scheme,
            text: found.text,
            time: found.time.map(millis),
            node: found.node.map(u128::from),
            sequence: found.sequence.map(u128::from),
            fields: found.fields.into_iter().map(|(name, value)| (name, value.into())).collect(),
        })
    }

    #[napi]
    pub fn to_bytes(&self, id: BigInt) -> napi::Result<Vec<u8>, Code> {
        throwing(|| Ok(self.now()?.to_bytes(unsigned("the id", &id)?)?.to_vec()))
    }

    #[napi]
    pub fn read_bytes(&self, bytes: &[u8]) -> napi::Result<Id, Code> {
        throwing(|| self.now()?.read_bytes(bytes).map(Id::Number))
    }

    /// The time is in nanoseconds since 1970.
    #[napi]
    pub fn at(&self, time: BigInt) -> napi::Result<Id, Code> {
        throwing(|| self.now()?.at(nanos(&time)?).map(Id::Number))
    }

    #[napi]
    pub fn shard_of_key(&self, key: &[u8]) -> napi::Result<u128, Code> {
        throwing(|| self.now()?.shard_of_key(key).map(u128::from))
    }

    /// The times are nanoseconds since 1970.
    #[napi]
    pub fn between(&self, from: BigInt, to: BigInt) -> napi::Result<Option<(u128, u128)>, Code> {
        throwing(|| {
            let range = self.now()?.between(nanos(&from)?, nanos(&to)?)?;
            Ok(range.map(|range| range.into_inner()))
        })
    }
}

impl NativeScheme {
    pub(crate) fn of_handle(handle: Rc<Slot<Ids>>) -> Self {
        Self { source: SchemeOrigin::Handle(handle) }
    }

    fn now(&self) -> Result<Cow<'_, Scheme>, Error> {
        match &self.source {
            SchemeOrigin::Fixed(scheme) => Ok(Cow::Borrowed(scheme)),
            SchemeOrigin::Handle(slot) => Ok(Cow::Owned(slot.get()?.scheme())),
        }
    }
}

fn named(name: Option<String>) -> Result<Option<Form>, Error> {
    name.as_deref().map(form).transpose()
}

fn nanos(time: &BigInt) -> Result<i128, Error> {
    let (nanos, is_exact) = time.get_i128();
    if is_exact { Ok(nanos) } else { Err(Error::invalid("the time is out of range")) }
}

/// Rounds a time down to milliseconds. The result is exact for every time that a `Date` can hold.
fn millis(nanos: i128) -> f64 {
    nanos.div_euclid(NANOS_PER_MILLI) as f64
}
