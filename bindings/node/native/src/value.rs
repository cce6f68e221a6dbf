//! Numbers, ids and errors as JavaScript values.

use std::ptr;

use idgen_binding::{Environment, Error, Language, TextBuf, guard};
use napi::bindgen_prelude::{BigInt, ToNapiValue};
use napi::{Env, JsError, sys};
use napi_derive::napi;

/// The status of an error, which becomes its `code` in JavaScript.
pub(crate) type Code = String;

/// `process.env`, as the caller sees it.
#[napi(object, object_to_js = false)]
pub struct Variables {
    pub all: Vec<(String, String)>,
    pub is_complete: bool,
}

impl From<Variables> for Environment {
    fn from(variables: Variables) -> Self {
        Self::new(variables.all, variables.is_complete)
    }
}

/// Runs a call, and turns its error or its panic into an exception.
pub(crate) fn throwing<T>(call: impl FnOnce() -> Result<T, Error>) -> napi::Result<T, Code> {
    guard(call).map_err(exception)
}

pub(crate) fn exception(error: Error) -> napi::Error<Code> {
    let code = format!("ERR_IDGEN_{}", error.kind.name().to_uppercase());
    napi::Error::new(code, error.message_in(Language::Node))
}

/// Creates the exception as a JavaScript value, which keeps its `code` when it rejects a promise.
pub(crate) fn rejection(env: Env, error: Error) -> napi::Error {
    JsError::from(exception(error)).into_unknown(env).into()
}

/// Reads a `bigint` argument. A number that `T` cannot hold is an error.
pub(crate) fn unsigned<T: TryFrom<u128>>(what: &str, number: &BigInt) -> Result<T, Error> {
    let (is_negative, value, is_exact) = number.get_u128();
    match T::try_from(value) {
        Ok(value) if is_exact && !is_negative => Ok(value),
        _ => Err(out_of_range::<T>(what)),
    }
}

#[cold]
pub(crate) fn out_of_range<T>(what: &str) -> Error {
    let bits = size_of::<T>() * 8;
    Error::invalid(format_args!("{what} must be at least 0 and less than 2^{bits}"))
}

/// An id as a string or as a `bigint`. napi's own types for these allocate, which doubles the cost.
pub enum Id {
    Text(TextBuf),
    Number(u128),
}

impl ToNapiValue for Id {
    #[inline(always)]
    unsafe fn to_napi_value(env: sys::napi_env, id: Self) -> napi::Result<sys::napi_value> {
        // SAFETY: this method has the same contract.
        let value = unsafe {
            match &id {
                Self::Text(text) => string(env, text),
                Self::Number(id) => bigint(env, *id),
            }
        };
        if value.is_null() {
            Err(napi::Error::from_reason("cannot create an id"))
        } else {
            Ok(value)
        }
    }
}

/// Returns null if Node refuses.
///
/// # Safety
/// `env` must be the environment of this thread, inside a handle scope.
#[inline(always)]
pub(crate) unsafe fn string(env: sys::napi_env, text: &TextBuf) -> sys::napi_value {
    let text = text.as_bytes();
    let start = text.as_ptr().cast();
    let length = text.len().cast_signed();
    let mut value = ptr::null_mut();
    // SAFETY: the caller vouches for `env`. Node copies the text during the call.
    unsafe { sys::napi_create_string_latin1(env, start, length, &raw mut value) };
    value
}

/// Returns null if Node refuses.
///
/// # Safety
/// As for [`string`].
#[inline(always)]
#[expect(clippy::cast_possible_truncation, reason = "it takes the halves")]
pub(crate) unsafe fn bigint(env: sys::napi_env, id: u128) -> sys::napi_value {
    let mut value = ptr::null_mut();
    // SAFETY: the caller vouches for `env`. Node copies the words during the call.
    unsafe {
        match [id as u64, (id >> 64) as u64] {
            [low, 0] => sys::napi_create_bigint_uint64(env, low, &raw mut value),
            words => sys::napi_create_bigint_words(env, 0, 2, words.as_ptr(), &raw mut value),
        }
    };
    value
}
