//! Parses, formats and inspects ids.

use std::rc::Rc;

use idgen_binding::{Error, Form, Ids, Inspection, Scheme, form, seconds_and_nanos};
use napi_derive::napi;

use crate::direct::{Call, Table, Value};
use crate::opaque::Opaque;
use crate::slot::Slot;
use crate::value::{Code, Id, throwing};

/// The first argument of the functions below.
pub struct NativeScheme {
    origin: SchemeOrigin,
    /// Whether ids are returned as `bigint`s instead of strings.
    is_bigint: bool,
}

enum SchemeOrigin {
    Fixed(Scheme),
    /// The scheme of a handle changes if the fleet changes its layout.
    Handle(Rc<Slot<Ids>>),
}

/// What all ids of one scheme have in common, when they are inspected.
#[napi(object, object_from_js = false)]
pub struct Shape {
    pub scheme: &'static str,
    pub has_time: bool,
    pub has_node: bool,
    pub has_sequence: bool,
    pub names: Vec<String>,
}

#[napi]
pub fn find_scheme(scheme: String, is_bigint: bool) -> napi::Result<Opaque<NativeScheme>, Code> {
    let origin = SchemeOrigin::Fixed(throwing(|| Scheme::find(&scheme))?);
    Ok(Opaque(NativeScheme { origin, is_bigint }))
}

#[napi(catch_unwind)]
pub fn any_uuid_scheme() -> Opaque<NativeScheme> {
    Opaque(NativeScheme { origin: SchemeOrigin::Fixed(Scheme::any_uuid()), is_bigint: false })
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

pub(crate) const FUNCTIONS: Table = &[
    (c"name", |call| Ok(call.make(Target::of(call)?.scheme.name()))),
    (c"bits", |call| Ok(call.make(Target::of(call)?.scheme.bits()))),
    (c"number", |call| Ok(call.make_bigint(Target::of(call)?.id(1)?))),
    (c"parse", parse),
    (c"format", format),
    (c"formatPrefixed", format_prefixed),
    (c"parsePrefixed", parse_prefixed),
    (c"isValid", is_valid),
    (c"time", time),
    (c"timeOfText", time_of_text),
    (c"inspect", inspect),
    (c"inspectWithShape", inspect_with_shape),
    (c"toBytes", to_bytes),
    (c"isUuid", |call| Ok(call.make(uuid_of(call)?.is_some()))),
    (c"uuidToBytes", uuid_to_bytes),
    (c"fromBytes", from_bytes),
    (c"at", at),
    (c"between", between),
    (c"shardOfKey", shard_of_key),
];

fn parse(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    let form = optional_form(call, 2)?;
    Ok(target.make(call.with_text(1, |text| target.scheme.parse(text, form))?))
}

fn format(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    let id = target.id(1)?;
    let form = optional_form(call, 2)?;
    match target.scheme.try_format(id, form, |text| call.make_text(&text)) {
        Some(text) => Ok(text),
        None => Ok(call.make_text(&target.scheme.format(id, form)?)),
    }
}

fn format_prefixed(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    let id = target.id(2)?;
    Ok(call.make(&*call.with_text(1, |prefix| target.scheme.format_prefixed(prefix, id))?))
}

fn parse_prefixed(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    let id = call.with_text(1, |text| {
        call.with_text(2, |prefix| target.scheme.parse_prefixed(text, Some(prefix)))
    })?;
    Ok(target.make(id))
}

fn is_valid(call: &Call) -> Result<Value, Error> {
    let scheme = Target::of(call)?.scheme;
    let is_valid = match call.is_string(1) {
        true => call.with_text(1, |text| Ok(scheme.try_parse(text.as_bytes(), None).is_some()))?,
        false => matches!(call.bigint(1), Some((false, id)) if scheme.is_valid(id)),
    };
    Ok(call.make(is_valid))
}

fn time(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    Ok(call.make(millis(target.scheme.time(target.id(1)?)?)))
}

fn time_of_text(call: &Call) -> Result<Value, Error> {
    Ok(call.make(millis(call.with_text(0, idgen_binding::time_of_text)?)))
}

fn inspect(call: &Call) -> Result<Value, Error> {
    Ok(call.make_text(&inspect_into_scratch(call)?.text()))
}

fn inspect_with_shape(call: &Call) -> Result<Value, Error> {
    let found = inspect_into_scratch(call)?;
    let shape = Shape {
        scheme: found.scheme_name(),
        has_time: found.time().is_some(),
        has_node: found.node().is_some(),
        has_sequence: found.sequence().is_some(),
        names: found.names().map(|name| name.to_string()).collect(),
    };
    Ok(call.make((Id::Text(found.text()), shape)))
}

/// Writes the words that `Scheme.inspect` reads: the scheme's key and the milliseconds as floats,
/// and then the node id, the sequence and each field's value as integers.
fn inspect_into_scratch(call: &Call) -> Result<Inspection, Error> {
    let target = Target::of(call)?;
    let found = target.scheme.inspect(target.id(1)?)?;

    // An address has fewer than 53 significant bits.
    let key = found.scheme_key() as f64;
    let time = found.time().map_or(0.0, millis);
    let first =
        [key.to_bits(), time.to_bits(), found.node().unwrap_or(0), found.sequence().unwrap_or(0)];
    call.with_scratch(2, |scratch| {
        let words = first.into_iter().chain(found.values());
        for (out, word) in scratch.as_chunks_mut().0.iter_mut().zip(words) {
            *out = word.to_ne_bytes();
        }
    })?;
    Ok(found)
}

fn to_bytes(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    let bytes = target.scheme.to_bytes(target.id(1)?)?;
    call.with_scratch(2, |scratch| scratch[..bytes.len()].copy_from_slice(&bytes))?;
    Ok(call.make(bytes.len() as f64))
}

fn uuid_to_bytes(call: &Call) -> Result<Value, Error> {
    let Some(uuid) = uuid_of(call)? else { return Ok(call.make(false)) };
    call.with_scratch(1, |scratch| scratch[..16].copy_from_slice(&uuid.to_be_bytes()))?;
    Ok(call.make(true))
}

fn from_bytes(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    let length = call.count(2)?;
    target.scheme.check_byte_count(length)?;
    let id = call.with_scratch(1, |scratch| target.scheme.read_bytes(&scratch[..length]))??;
    Ok(target.make(id))
}

fn at(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    Ok(target.make(target.scheme.at(nanos(call, 1)?)?))
}

fn between(call: &Call) -> Result<Value, Error> {
    let target = Target::of(call)?;
    let range = target.scheme.between(nanos(call, 1)?, nanos(call, 2)?)?;
    let ends = range.map(|range| (target.result(*range.start()), target.result(*range.end())));
    Ok(call.make(ends))
}

fn shard_of_key(call: &Call) -> Result<Value, Error> {
    let scheme = Target::of(call)?.scheme;
    Ok(call.make_bigint(call.with_bytes(1, |key| scheme.shard_of_key(key))?.into()))
}

/// A call, with the scheme that its first argument currently stands for.
struct Target<'a> {
    call: &'a Call,
    scheme: Scheme,
    is_bigint: bool,
}

impl<'a> Target<'a> {
    #[inline(always)]
    fn of(call: &'a Call) -> Result<Self, Error> {
        let native: &NativeScheme = call.opaque(0)?;
        let scheme = match &native.origin {
            SchemeOrigin::Fixed(scheme) => scheme.clone(),
            SchemeOrigin::Handle(slot) => slot.with(Ids::scheme)?,
        };
        Ok(Self { call, scheme, is_bigint: native.is_bigint })
    }

    #[inline(always)]
    fn id(&self, index: usize) -> Result<u128, Error> {
        self.call.id(index, &self.scheme)
    }

    /// Gives an id the type that the caller has chosen.
    #[inline(always)]
    fn result(&self, id: u128) -> Id {
        if self.is_bigint { Id::Number(id) } else { Id::Text(self.scheme.text(id)) }
    }

    #[inline(always)]
    fn make(&self, id: u128) -> Value {
        self.call.make(self.result(id))
    }
}

impl NativeScheme {
    pub(crate) fn of_handle(handle: Rc<Slot<Ids>>, is_bigint: bool) -> Self {
        Self { origin: SchemeOrigin::Handle(handle), is_bigint }
    }
}

/// Reads the first argument, if it is the string of a UUID that RFC 9562 defines.
#[inline(always)]
fn uuid_of(call: &Call) -> Result<Option<u128>, Error> {
    let uuid = call.with_text(0, |text| Ok(Form::Uuid.try_decode(text.as_bytes())))?;
    Ok(uuid.filter(|&uuid| idgen_binding::is_uuid(uuid)))
}

#[inline(always)]
fn optional_form(call: &Call, index: usize) -> Result<Option<Form>, Error> {
    call.is_string(index).then(|| call.with_text(index, form)).transpose()
}

/// Reads a time in nanoseconds since 1970.
fn nanos(call: &Call, index: usize) -> Result<i128, Error> {
    let nanos = match call.bigint(index) {
        Some((true, magnitude)) => 0_i128.checked_sub_unsigned(magnitude),
        Some((false, magnitude)) => magnitude.try_into().ok(),
        None => None,
    };
    nanos.ok_or_else(|| Error::invalid("the time is out of range"))
}

/// Rounds a time down to milliseconds. The result is exact for every time that a `Date` can hold.
#[inline(always)]
fn millis(nanos: i128) -> f64 {
    let split = seconds_and_nanos(nanos);
    split.map_or(f64::NAN, |(seconds, nanos)| seconds as f64 * 1e3 + f64::from(nanos / 1_000_000))
}
