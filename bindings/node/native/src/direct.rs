//! Functions that use plain Node-API. napi's own wrappers allocate for each string and `bigint`, and
//! take several times as long as parsing an id.

use std::ffi::{CStr, c_void};
use std::ptr;

use idgen_binding::{Error, Scheme, TextBuf, guard};
use napi::bindgen_prelude::{FromNapiValue, ToNapiValue};
use napi::{JsError, check_status, sys};

use crate::opaque;
use crate::value::{bigint, exception, out_of_range, string};

/// No function has more arguments.
const MAX_ARGUMENTS: usize = 4;

/// A string of up to this many characters is copied to the stack. That includes every id.
const SHORT_TEXT: usize = 98;

/// The size of `scratch` in `native.ts`, through which a function passes several numbers or bytes.
pub(crate) const SCRATCH_BYTES: usize = 128;

/// The body of a function.
pub(crate) type Body = fn(&Call) -> Result<Value, Error>;

/// Functions with their names in JavaScript.
pub(crate) type Table = &'static [(&'static CStr, Body)];

/// Becomes an object that has these functions as its properties.
pub struct Functions(pub(crate) &'static [Table]);

/// The result of a function. It is null if Node is terminating the thread.
pub(crate) struct Value(sys::napi_value);

/// A running call, with its arguments. A missing argument is `undefined`.
pub(crate) struct Call {
    env: sys::napi_env,
    arguments: [sys::napi_value; MAX_ARGUMENTS],
}

impl ToNapiValue for Functions {
    unsafe fn to_napi_value(env: sys::napi_env, all: Self) -> napi::Result<sys::napi_value> {
        let mut object = ptr::null_mut();
        // SAFETY: the caller vouches for `env`.
        check_status!(unsafe { sys::napi_create_object(env, &raw mut object) })?;

        for &(name, body) in all.0.iter().copied().flatten() {
            let length = name.count_bytes().cast_signed();
            let name = name.as_ptr();
            let mut function = ptr::null_mut();
            // SAFETY: as above. `enter` expects a `Body` as the function's data.
            unsafe {
                let data = body as *mut c_void;
                let out = &raw mut function;
                check_status!(sys::napi_create_function(
                    env,
                    name,
                    length,
                    Some(enter),
                    data,
                    out
                ))?;
                check_status!(sys::napi_set_named_property(env, object, name, function))?;
            }
        }
        Ok(object)
    }
}

unsafe extern "C" fn enter(env: sys::napi_env, info: sys::napi_callback_info) -> sys::napi_value {
    let mut call = Call { env, arguments: [ptr::null_mut(); MAX_ARGUMENTS] };
    let mut count = MAX_ARGUMENTS;
    let mut data = ptr::null_mut();
    // SAFETY: Node passes a valid `env` and `info`, and then this cannot fail. The data is a `Body`.
    let body = unsafe {
        let arguments = call.arguments.as_mut_ptr();
        sys::napi_get_cb_info(env, info, &raw mut count, arguments, ptr::null_mut(), &raw mut data);
        std::mem::transmute::<*mut c_void, Body>(data)
    };

    match guard(|| body(&call)) {
        Ok(value) => value.0,
        // SAFETY: Node passes a valid `env`.
        Err(error) => unsafe { throw(env, error) },
    }
}

/// Throws the error, and returns what the function must then return.
///
/// # Safety
/// `env` must be the environment of the running function.
#[cold]
pub(crate) unsafe fn throw(env: sys::napi_env, error: Error) -> sys::napi_value {
    // SAFETY: the caller vouches for `env`.
    unsafe { JsError::from(exception(error)).throw_into(env) };
    ptr::null_mut()
}

// Only `enter` creates a `Call`, so its environment and arguments are valid in each method below. If an
// argument has another type, Node returns a status and writes nothing.
impl Call {
    #[inline(always)]
    pub(crate) fn is_string(&self, index: usize) -> bool {
        let mut found = sys::ValueType::napi_undefined;
        // SAFETY: see above.
        unsafe { sys::napi_typeof(self.env, self.arguments[index], &raw mut found) };
        found == sys::ValueType::napi_string
    }

    /// Passes a string argument to `read`, as UTF-8. An unpaired surrogate becomes U+FFFD.
    #[inline(always)]
    pub(crate) fn with_text<T>(
        &self,
        index: usize,
        read: impl FnOnce(&str) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let value = self.arguments[index];
        // Node copies UTF-16 several times as fast as it encodes UTF-8. It adds a NUL, so the buffer
        // has room to show that a string is too long.
        let mut units = [0_u16; SHORT_TEXT + 2];
        let mut length = usize::MAX;
        // SAFETY: see above. The buffer has this many units.
        unsafe {
            let start = units.as_mut_ptr();
            sys::napi_get_value_string_utf16(self.env, value, start, units.len(), &raw mut length);
        }

        let mut buffer = [0; SHORT_TEXT];
        let long_text;
        read(match units.get(..length).and_then(|units| as_ascii(units, &mut buffer)) {
            Some(text) => text,
            None => {
                long_text = self.long_text(value)?;
                &long_text
            }
        })
    }

    #[cold]
    fn long_text(&self, value: sys::napi_value) -> Result<String, Error> {
        // SAFETY: see above.
        unsafe { String::from_napi_value(self.env, value) }.map_err(|_| wrong_type())
    }

    /// Passes the bytes of a `Uint8Array` argument to `read`, which must not run JavaScript.
    pub(crate) fn with_bytes<T>(
        &self,
        index: usize,
        read: impl FnOnce(&[u8]) -> Result<T, Error>,
    ) -> Result<T, Error> {
        // SAFETY: see above. The argument keeps its memory alive during the call.
        let bytes = unsafe { <&[u8]>::from_napi_value(self.env, self.arguments[index]) };
        read(bytes.map_err(|_| wrong_type())?)
    }

    /// Reads a `bigint` argument from 0 to 2^64 - 1. Returns `None` for anything else.
    #[inline(always)]
    pub(crate) fn narrow_bigint(&self, index: usize) -> Option<u64> {
        let value = self.arguments[index];
        let mut number = 0;
        let mut is_exact = false;
        // SAFETY: see above.
        unsafe {
            sys::napi_get_value_bigint_uint64(self.env, value, &raw mut number, &raw mut is_exact)
        };
        is_exact.then_some(number)
    }

    /// Reads a `bigint` argument as its sign and its magnitude. Returns `None` if the magnitude has
    /// more than 128 bits, or the argument has another type.
    #[inline(always)]
    pub(crate) fn bigint(&self, index: usize) -> Option<(bool, u128)> {
        let value = self.arguments[index];
        let mut words = [0_u64; 2];
        let mut count = words.len();
        let mut sign = 0;
        // SAFETY: see above. Node writes at most `count` words, and then how many the number has.
        let status = unsafe {
            let words = words.as_mut_ptr();
            sys::napi_get_value_bigint_words(self.env, value, &raw mut sign, &raw mut count, words)
        };

        let magnitude = u128::from(words[1]) << 64 | u128::from(words[0]);
        (status == sys::Status::napi_ok && count <= words.len()).then_some((sign != 0, magnitude))
    }

    /// Reads an argument that is a `bigint`, or a string in the scheme's text form.
    #[inline(always)]
    pub(crate) fn id(&self, index: usize, scheme: &Scheme) -> Result<u128, Error> {
        if let Some(id) = self.narrow_bigint(index) {
            return Ok(id.into());
        }
        if self.is_string(index) {
            return self.with_text(index, |text| scheme.parse(text, None));
        }

        match self.bigint(index) {
            Some((false, id)) => Ok(id),
            _ => Err(out_of_range::<u128>("the id")),
        }
    }

    pub(crate) fn count(&self, index: usize) -> Result<usize, Error> {
        let mut count = 0;
        // SAFETY: see above.
        let status =
            unsafe { sys::napi_get_value_uint32(self.env, self.arguments[index], &raw mut count) };
        if status == sys::Status::napi_ok { Ok(count as usize) } else { Err(wrong_type()) }
    }

    /// Reads an argument that was an [`Opaque`](opaque::Opaque) result.
    #[inline(always)]
    pub(crate) fn opaque<T: 'static>(&self, index: usize) -> Result<&T, Error> {
        // SAFETY: see above. The argument keeps its value alive during the call.
        unsafe { opaque::read(self.env, self.arguments[index]) }.ok_or_else(wrong_type)
    }

    /// Passes the memory of the scratch buffer to `access`, which must not run JavaScript.
    #[inline(always)]
    pub(crate) fn with_scratch<T>(
        &self,
        index: usize,
        access: impl FnOnce(&mut [u8; SCRATCH_BYTES]) -> T,
    ) -> Result<T, Error> {
        let value = self.arguments[index];
        let mut data = ptr::null_mut();
        let mut size = 0;
        // SAFETY: see above.
        unsafe { sys::napi_get_arraybuffer_info(self.env, value, &raw mut data, &raw mut size) };
        if size != SCRATCH_BYTES {
            return Err(wrong_type());
        }

        // SAFETY: the buffer has this size, and belongs to this thread.
        Ok(access(unsafe { &mut *data.cast() }))
    }

    #[inline(always)]
    pub(crate) fn make_text(&self, text: &TextBuf) -> Value {
        // SAFETY: see above.
        Value(unsafe { string(self.env, text) })
    }

    #[inline(always)]
    pub(crate) fn make_bigint(&self, number: u128) -> Value {
        // SAFETY: see above.
        Value(unsafe { bigint(self.env, number) })
    }

    /// Converts any other result.
    #[inline(always)]
    pub(crate) fn make<T: ToNapiValue>(&self, value: T) -> Value {
        // SAFETY: see above.
        Value(unsafe { T::to_napi_value(self.env, value) }.unwrap_or(ptr::null_mut()))
    }
}

/// Narrows a string, if it is ASCII and fits into the buffer.
#[inline(always)]
fn as_ascii<'a>(units: &[u16], buffer: &'a mut [u8]) -> Option<&'a str> {
    let bytes = buffer.get_mut(..units.len())?;
    let mut all_bits = 0;
    for (byte, &unit) in bytes.iter_mut().zip(units) {
        [*byte, _] = unit.to_le_bytes();
        all_bits |= unit;
    }

    // SAFETY: ASCII is valid UTF-8.
    (all_bits < 0x80).then(|| unsafe { str::from_utf8_unchecked(bytes) })
}

#[cold]
fn wrong_type() -> Error {
    Error::invalid("an argument has the wrong type")
}
