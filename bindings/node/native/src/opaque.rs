//! Rust values that JavaScript holds and passes back. The TypeScript classes keep them in private fields.
//!
//! They are Node-API externals. With napi's classes, finding and checking `this` takes ten times as
//! long as generating an id.

use std::any::TypeId;
use std::ffi::c_void;
use std::ops::Deref;
use std::ptr::{self, NonNull};

use idgen_binding::{Error, guard};
use napi::bindgen_prelude::{FromNapiValue, ToNapiValue, TypeName, ValidateNapiValue};
use napi::{ValueType, check_status, sys};

/// A result that JavaScript then owns.
pub struct Opaque<T>(pub(crate) T);

/// An argument that was such a result. Only a function's parameter may have this type, because the
/// value is alive only during the call.
pub struct Borrowed<T>(NonNull<T>);

/// The data of an external.
#[repr(C)]
struct Tagged<T> {
    tag: TypeId,
    value: T,
}

impl<T: 'static> ToNapiValue for Opaque<T> {
    unsafe fn to_napi_value(env: sys::napi_env, this: Self) -> napi::Result<sys::napi_value> {
        let data = Box::into_raw(Box::new(Tagged { tag: TypeId::of::<T>(), value: this.0 })).cast();
        let mut value = ptr::null_mut();
        // SAFETY: the caller vouches for `env`. The external owns the box until `release` drops it.
        check_status!(unsafe {
            sys::napi_create_external(
                env,
                data,
                Some(release::<T>),
                ptr::null_mut(),
                &raw mut value,
            )
        })?;
        Ok(value)
    }
}

unsafe extern "C" fn release<T>(_: sys::napi_env, data: *mut c_void, _: *mut c_void) {
    // SAFETY: the pointer is from `Box::into_raw`, and Node calls this once, on the external's thread.
    let tagged = unsafe { Box::from_raw(data.cast::<Tagged<T>>()) };
    let _ = guard(|| {
        drop(tagged);
        Ok::<(), Error>(())
    });
}

/// Returns the value in an external, unless it has another type.
///
/// # Safety
/// `value` must be valid in `env` for the whole lifetime, and must not be another library's external.
#[inline(always)]
pub(crate) unsafe fn read<'a, T: 'static>(
    env: sys::napi_env,
    value: sys::napi_value,
) -> Option<&'a T> {
    let mut data = ptr::null_mut();
    // SAFETY: the caller vouches for the value. Each of our externals begins with its tag.
    unsafe {
        sys::napi_get_value_external(env, value, &raw mut data);
        let tag = data.cast::<TypeId>().as_ref()?;
        (*tag == TypeId::of::<T>()).then(|| &(*data.cast::<Tagged<T>>()).value)
    }
}

impl<T: 'static> FromNapiValue for Borrowed<T> {
    unsafe fn from_napi_value(env: sys::napi_env, value: sys::napi_value) -> napi::Result<Self> {
        // SAFETY: the value is an argument of the running call.
        let found = unsafe { read::<T>(env, value) };
        found.map(|value| Self(value.into())).ok_or_else(|| {
            napi::Error::from_reason("this class has no public constructor; use its static methods")
        })
    }
}

impl<T> Deref for Borrowed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        // SAFETY: see the type.
        unsafe { self.0.as_ref() }
    }
}

impl<T> TypeName for Borrowed<T> {
    fn type_name() -> &'static str {
        "External"
    }

    fn value_type() -> ValueType {
        ValueType::External
    }
}

impl<T> ValidateNapiValue for Borrowed<T> {}
