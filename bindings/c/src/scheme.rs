//! The functions of `idgen_scheme`.

use std::ffi::c_uint;
use std::ptr;

use idgen_binding::{Error, Form, Ids, Scheme, seconds_and_nanos};

use crate::boundary::{
    Array, Chars, Failure, Id, IdText, Out, Output, Status, Text, answer, answer_quickly, free,
    handle, required, status,
};

const NANOS: i64 = 1_000_000_000;

/// `IDGEN_NAME_SIZE` bytes.
type Name = Chars<24>;

/// `idgen_time`.
#[repr(C)]
struct Time {
    seconds: i64,
    nanoseconds: u32,
}

impl Time {
    #[inline]
    fn of(nanos: i128) -> Option<Self> {
        seconds_and_nanos(nanos).map(|(seconds, nanoseconds)| Self { seconds, nanoseconds })
    }

    fn nanos(&self) -> Result<i128, Error> {
        match i64::from(self.nanoseconds) {
            part @ ..NANOS => Ok(i128::from(self.seconds) * i128::from(NANOS) + i128::from(part)),
            part => Err(Error::invalid(format_args!(
                "nanoseconds is {part}, but must be less than one second"
            ))),
        }
    }
}

/// `idgen_field`.
#[repr(C)]
struct Field {
    name: Name,
    value: u64,
}

/// `idgen_inspection`.
#[repr(C)]
struct Inspection {
    scheme: Name,
    has_time: bool,
    has_node: bool,
    has_sequence: bool,
    time: Time,
    node: u64,
    sequence: u64,
    field_count: usize,
    fields: [Field; 12],
}

/// `idgen_range`.
#[repr(C)]
struct Range {
    is_empty: bool,
    first: Id,
    last: Id,
}

#[unsafe(no_mangle)]
extern "C" fn idgen_scheme_find(
    name: Text,
    scheme: Out<'_, Option<Box<Scheme>>>,
    error: Out<'_, Failure>,
) -> Status {
    handle(scheme, error, || Scheme::find(name.required("name")?))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_scheme_of(
    ids: Option<&Ids>,
    scheme: Out<'_, Option<Box<Scheme>>>,
    error: Out<'_, Failure>,
) -> Status {
    handle(scheme, error, || required(ids, "ids").map(Ids::scheme))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_scheme_bits(scheme: Option<&Scheme>) -> c_uint {
    scheme.map_or(0, |scheme| scheme.bits().into())
}

#[unsafe(no_mangle)]
extern "C" fn idgen_scheme_free(scheme: Option<Box<Scheme>>) {
    free(scheme);
}

#[unsafe(no_mangle)]
extern "C" fn idgen_parse(
    scheme: Option<&Scheme>,
    text: Text,
    form: Text,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    let attempt = |out: &mut Output<'_, Id>| {
        scheme?.try_parse(text.bytes()?, try_form_of(form)?).map(|id| out.write(id.into()))
    };
    answer_quickly(id, error, attempt, move || {
        required(scheme, "scheme")?.parse(text.required("text")?, form_of(form)?).map(Id::from)
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_format(
    scheme: Option<&Scheme>,
    id: Id,
    form: Text,
    text: Out<'_, IdText>,
    error: Out<'_, Failure>,
) -> Status {
    let attempt = |out: &mut Output<'_, IdText>| {
        scheme?.try_format(id.into(), try_form_of(form)?, |text| out.write(text.into()))
    };
    answer_quickly(text, error, attempt, move || {
        Ok(required(scheme, "scheme")?.format(id.into(), form_of(form)?)?.into())
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_to_bytes(
    scheme: Option<&Scheme>,
    id: Id,
    bytes: Array<u8>,
    size: usize,
    error: Out<'_, Failure>,
) -> Status {
    status(error, || {
        let scheme = required(scheme, "scheme")?;
        let made = scheme.to_bytes(id.into())?;
        if size != made.len() {
            return Err(Error::invalid(format_args!(
                "size is {size}, but an id of {} has {} bytes",
                scheme.name(),
                made.len()
            )));
        }

        let out = bytes.start(size, "bytes")?;
        // SAFETY: the header asks for room for `size` bytes. With a constant size, no `memcpy` is called.
        unsafe {
            match size {
                8 => ptr::copy_nonoverlapping(made.as_ptr(), out, 8),
                _ => ptr::copy_nonoverlapping(made.as_ptr(), out, 16),
            }
        };
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_from_bytes(
    scheme: Option<&Scheme>,
    bytes: Array<u8>,
    size: usize,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    answer(id, error, || {
        // SAFETY: the header asks for `size` bytes.
        let bytes = unsafe { std::slice::from_raw_parts(bytes.start(size, "bytes")?, size) };
        required(scheme, "scheme")?.read_bytes(bytes).map(Id::from)
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_time_of(
    scheme: Option<&Scheme>,
    id: Id,
    time: Out<'_, Time>,
    error: Out<'_, Failure>,
) -> Status {
    let attempt = |out: &mut Output<'_, Time>| {
        Time::of(scheme?.try_time(id.into())?).map(|time| out.write(time))
    };
    answer_quickly(time, error, attempt, move || {
        let nanos = required(scheme, "scheme")?.time(id.into())?;
        Time::of(nanos).ok_or_else(|| Error::invalid("the id's time is too large for idgen_time"))
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_at(
    scheme: Option<&Scheme>,
    time: Time,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    answer(id, error, || required(scheme, "scheme")?.at(time.nanos()?).map(Id::from))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_inspect(
    scheme: Option<&Scheme>,
    id: Id,
    inspection: Out<'_, Inspection>,
    error: Out<'_, Failure>,
) -> Status {
    answer(inspection, error, || {
        let found = required(scheme, "scheme")?.inspect(id.into())?;
        let time = found.time().and_then(Time::of);
        let mut parts = Inspection {
            scheme: Name::new(found.scheme_name()),
            has_time: time.is_some(),
            has_node: found.node().is_some(),
            has_sequence: found.sequence().is_some(),
            time: time.unwrap_or(Time { seconds: 0, nanoseconds: 0 }),
            node: found.node().unwrap_or(0),
            sequence: found.sequence().unwrap_or(0),
            field_count: found.values().count(),
            fields: std::array::from_fn(|_| Field { name: Name::new(""), value: 0 }),
        };

        for (field, (name, value)) in parts.fields.iter_mut().zip(found.names().zip(found.values()))
        {
            *field = Field { name: Name::new(name.as_str()), value };
        }
        Ok(parts)
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_between(
    scheme: Option<&Scheme>,
    from: Time,
    to: Time,
    range: Out<'_, Range>,
    error: Out<'_, Failure>,
) -> Status {
    answer(range, error, || {
        let ids = required(scheme, "scheme")?.between(from.nanos()?, to.nanos()?)?;
        let (first, last) = ids.map_or((1, 0), std::ops::RangeInclusive::into_inner);
        Ok(Range { is_empty: first > last, first: first.into(), last: last.into() })
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_shard_of_key(
    scheme: Option<&Scheme>,
    key: Array<u8>,
    size: usize,
    shard: Out<'_, u64>,
    error: Out<'_, Failure>,
) -> Status {
    answer(shard, error, || {
        // SAFETY: the header asks for `size` bytes that last for the call.
        let key = unsafe { std::slice::from_raw_parts(key.start(size, "key")?, size) };
        required(scheme, "scheme")?.shard_of_key(key)
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_uuid_of_name(
    version: u32,
    space: Text,
    name: Array<u8>,
    size: usize,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    answer(id, error, || {
        // SAFETY: the header asks for `size` bytes.
        let name = unsafe { std::slice::from_raw_parts(name.start(size, "name")?, size) };
        idgen_binding::uuid_of_name(version, space.required("space")?, name).map(Id::from)
    })
}

fn form_of(name: Text) -> Result<Option<Form>, Error> {
    name.optional("form")?.map(idgen_binding::form).transpose()
}

#[inline(always)]
fn try_form_of(name: Text) -> Option<Option<Form>> {
    if name.is_null() { Some(None) } else { named_form(name).map(Some) }
}

#[inline(never)]
fn named_form(name: Text) -> Option<Form> {
    form_of(name).ok()?
}
