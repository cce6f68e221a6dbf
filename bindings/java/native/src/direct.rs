//! The functions behind the class `Direct`, which Java calls without JNI.
//!
//! Such a call is several times as fast, and may use Java's arrays in place. But the garbage
//! collector must wait for its end. So these functions only use what is in memory, and return 0 or
//! `false` otherwise, also after a panic. Java then falls back on JNI, where it can wait or
//! get an exception.
//!
//! **Invariant:** no function here waits, closes a handle, or calls the JVM.

use std::panic::{AssertUnwindSafe, catch_unwind};

use idgen_binding::{Ids, TextBuf};
use jni::objects::{JClass, JLongArray};
use jni::sys::{jint, jlong};
use jni::{EnvUnowned, jni_mangle};

use crate::call::{halves, longs, run, whole};
use crate::handle::Address;
use crate::scheme::{InspectedNumbers, form_at, inspected_numbers, unix_nanos};

/// A Java array for an id's text, which has at most 39 bytes.
type Text = [u8; 40];

/// A Java array for a prefixed or a public id, which has at most 97 bytes.
type LongText = [u8; 97];

/// Returns the addresses of the functions below, in their order.
#[jni_mangle("idgen.Native")]
pub fn direct_functions<'local>(env: EnvUnowned<'local>, _: JClass<'local>) -> JLongArray<'local> {
    let functions = [
        next_long as *const (),
        next_halves as *const (),
        next_text as *const (),
        parse as *const (),
        format as *const (),
        parse_prefixed as *const (),
        format_prefixed as *const (),
        is_valid as *const (),
        time_of as *const (),
        time_of_uuid as *const (),
        at as *const (),
        inspect as *const (),
        between as *const (),
        uuid_of_name as *const (),
        encode as *const (),
        decode as *const (),
    ];
    run(env, |env| longs(env, &functions.map(|function| function as jlong)))
}

/// If the id is 0, Java asks for another, so that one is skipped.
extern "C" fn next_long(ids: Address) -> jlong {
    next(ids, |_, id| halves(id)[1])
}

extern "C" fn next_halves(ids: Address, out: &mut [jlong; 2]) -> bool {
    next(ids, |_, id| write_halves(id, out))
}

extern "C" fn next_text(ids: Address, out: &mut Text) -> jint {
    next(ids, |ids, id| write_id_text(ids.text(id), out))
}

/// # Safety
/// `text` must point to `length` bytes.
unsafe extern "C" fn parse(
    of: Address,
    text: *const u8,
    length: jint,
    form: jint,
    out: &mut [jlong; 2],
) -> bool {
    attempt(|| {
        // SAFETY: the caller guarantees the length.
        let text = unsafe { borrow_bytes(text, length) }?;
        let id = of.if_scheme_is_ready(|scheme| scheme.try_parse(text, form_at(form)))?;
        Some(write_halves(id, out))
    })
}

extern "C" fn format(of: Address, high: jlong, low: jlong, form: jint, out: &mut Text) -> jint {
    let id = whole(high, low);
    attempt(|| {
        of.if_scheme_is_ready(|scheme| {
            scheme.try_format(id, form_at(form), |text| write_id_text(text, out))
        })
    })
}

/// A negative `prefix_length` accepts any prefix.
///
/// # Safety
/// `text` and `prefix` must point to that many bytes.
unsafe extern "C" fn parse_prefixed(
    of: Address,
    text: *const u8,
    length: jint,
    prefix: *const u8,
    prefix_length: jint,
    out: &mut [jlong; 2],
) -> bool {
    attempt(|| {
        // SAFETY: the caller guarantees the length.
        let text = unsafe { borrow_text(text, length) }?;
        let prefix = match prefix_length {
            ..0 => None,
            // SAFETY: the caller guarantees the length.
            _ => Some(unsafe { borrow_text(prefix, prefix_length) }?),
        };

        let id = of.if_scheme_is_ready(|scheme| scheme.parse_prefixed(text, prefix).ok())?;
        Some(write_halves(id, out))
    })
}

/// # Safety
/// `prefix` must point to `length` bytes.
unsafe extern "C" fn format_prefixed(
    of: Address,
    prefix: *const u8,
    length: jint,
    high: jlong,
    low: jlong,
    out: &mut LongText,
) -> jint {
    attempt(|| {
        // SAFETY: the caller guarantees the length.
        let prefix = unsafe { borrow_text(prefix, length) }?;
        of.if_scheme_is_ready(|scheme| {
            Some(write_text(scheme.format_prefixed(prefix, whole(high, low)).ok()?.as_bytes(), out))
        })
    })
}

extern "C" fn is_valid(of: Address, high: jlong, low: jlong) -> bool {
    attempt(|| of.if_scheme_is_ready(|scheme| Some(scheme.is_valid(whole(high, low)))))
}

/// Returns nanoseconds since 1970. They fit from the year 1678 to 2261.
extern "C" fn time_of(of: Address, high: jlong, low: jlong) -> jlong {
    attempt(|| of.if_scheme_is_ready(|scheme| scheme.try_time(whole(high, low))?.try_into().ok()))
}

/// Returns nanoseconds since 1970, like [`time_of`].
extern "C" fn time_of_uuid(high: jlong, low: jlong) -> jlong {
    attempt(|| idgen_binding::time_of_uuid(whole(high, low)).ok()?.try_into().ok())
}

extern "C" fn at(of: Address, seconds: jlong, nanos: jint, out: &mut [jlong; 2]) -> bool {
    attempt(|| {
        let id = of.if_scheme_is_ready(|scheme| scheme.at(unix_nanos(seconds, nanos)).ok())?;
        Some(write_halves(id, out))
    })
}

extern "C" fn inspect(of: Address, high: jlong, low: jlong, out: &mut InspectedNumbers) -> bool {
    attempt(|| {
        let found = of.if_scheme_is_ready(|scheme| scheme.inspect(whole(high, low)).ok())?;
        *out = inspected_numbers(&found)?;
        Some(true)
    })
}

/// Writes the halves of the first and the last id. An empty range counts as a failure.
extern "C" fn between(
    of: Address,
    from_seconds: jlong,
    from_nanos: jint,
    to_seconds: jlong,
    to_nanos: jint,
    out: &mut [[jlong; 2]; 2],
) -> bool {
    let from = unix_nanos(from_seconds, from_nanos);
    let to = unix_nanos(to_seconds, to_nanos);
    attempt(|| {
        let range = of.if_scheme_is_ready(|scheme| scheme.between(from, to).ok()?)?;
        *out = [halves(*range.start()), halves(*range.end())];
        Some(true)
    })
}

/// # Safety
/// `namespace` and `name` must point to that many bytes.
unsafe extern "C" fn uuid_of_name(
    version: jint,
    namespace: *const u8,
    namespace_length: jint,
    name: *const u8,
    name_length: jint,
    out: &mut [jlong; 2],
) -> bool {
    attempt(|| {
        // SAFETY: the caller guarantees the length.
        let namespace = unsafe { borrow_text(namespace, namespace_length) }?;
        // SAFETY: the caller guarantees the length.
        let name = unsafe { borrow_bytes(name, name_length) }?;

        let uuid = idgen_binding::uuid_of_name(version.cast_unsigned(), namespace, name).ok()?;
        Some(write_halves(uuid, out))
    })
}

extern "C" fn encode(ids: Address, high: jlong, low: jlong, out: &mut LongText) -> jint {
    attempt(|| Some(write_text(ids.public().ok()?.encode(whole(high, low)).ok()?.as_bytes(), out)))
}

/// # Safety
/// `text` must point to `length` bytes.
unsafe extern "C" fn decode(
    ids: Address,
    text: *const u8,
    length: jint,
    out: &mut [jlong; 2],
) -> bool {
    attempt(|| {
        // SAFETY: the caller guarantees the length.
        let text = unsafe { borrow_text(text, length) }?;
        Some(write_halves(ids.public().ok()?.decode(text).ok()?, out))
    })
}

/// # Safety
/// `bytes` must point to `length` bytes, which stay unchanged while the result is in use.
#[inline(always)]
unsafe fn borrow_bytes<'a>(bytes: *const u8, length: jint) -> Option<&'a [u8]> {
    // SAFETY: the caller guarantees the length.
    Some(unsafe { std::slice::from_raw_parts(bytes, length.try_into().ok()?) })
}

/// # Safety
/// As for [`borrow_bytes`].
#[inline(always)]
unsafe fn borrow_text<'a>(bytes: *const u8, length: jint) -> Option<&'a str> {
    // SAFETY: this function has the same contract.
    str::from_utf8(unsafe { borrow_bytes(bytes, length) }?).ok()
}

/// Generates an id and converts it, if the handle is busy and has one available.
#[inline(always)]
fn next<T: Default>(ids: Address, convert: impl FnOnce(&Ids, u128) -> T) -> T {
    attempt(|| ids.if_busy_ids(|ids| Some(convert(ids, ids.try_generate()?))))
}

#[inline(always)]
fn attempt<T: Default>(call: impl FnOnce() -> Option<T>) -> T {
    catch_unwind(AssertUnwindSafe(call)).ok().flatten().unwrap_or_default()
}

#[inline(always)]
fn write_halves(id: u128, out: &mut [jlong; 2]) -> bool {
    *out = halves(id);
    true
}

/// Writes an id's text, and returns its length.
#[inline(always)]
fn write_id_text(text: TextBuf, out: &mut Text) -> jint {
    *out = text.to_padded();
    text.as_bytes().len().try_into().unwrap_or_default()
}

/// Writes a prefixed or a public id, and returns its length.
#[inline(always)]
fn write_text(bytes: &[u8], out: &mut LongText) -> jint {
    out[..bytes.len()].copy_from_slice(bytes);
    bytes.len().try_into().unwrap_or_default()
}
