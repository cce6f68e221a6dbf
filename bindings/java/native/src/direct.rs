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
use crate::scheme::form_at;

/// A Java array for an id's text, which has at most 39 bytes.
type Text = [u8; 40];

/// Returns the addresses of the functions below, in their order.
#[jni_mangle("idgen.Native")]
pub fn direct_functions<'local>(env: EnvUnowned<'local>, _: JClass<'local>) -> JLongArray<'local> {
    let functions = [
        next_long as *const (),
        next_halves as *const (),
        next_text as *const (),
        parse as *const (),
        format as *const (),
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
    next(ids, |ids, id| write_text(&ids.text(id), out))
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
        let bytes = unsafe { std::slice::from_raw_parts(text, length.try_into().ok()?) };
        let text = str::from_utf8(bytes).ok()?;
        let id = of.if_scheme_is_ready(|scheme| scheme.parse(text, form_at(form)).ok())?;
        Some(write_halves(id, out))
    })
}

extern "C" fn format(of: Address, high: jlong, low: jlong, form: jint, out: &mut Text) -> jint {
    let id = whole(high, low);
    attempt(|| {
        of.if_scheme_is_ready(|scheme| {
            Some(write_text(&scheme.format(id, form_at(form)).ok()?, out))
        })
    })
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

/// Writes the text, and returns its length.
#[inline(always)]
fn write_text(text: &TextBuf, out: &mut Text) -> jint {
    let bytes = text.as_bytes();
    out[..bytes.len()].copy_from_slice(bytes);
    bytes.len().try_into().unwrap_or_default()
}
