//! A handle's `generate` function. It uses plain Node-API and takes no argument, because reading
//! one would take as long as generating the id.

use std::ffi::c_void;
use std::ptr;
use std::rc::Rc;

use idgen_binding::{Error, Ids, guard};
use napi::bindgen_prelude::ToNapiValue;
use napi::{check_status, sys};

use crate::direct::throw;
use crate::slot::Slot;
use crate::value::{bigint, string};

/// Becomes a function without arguments that returns the next id, and keeps the slot alive.
pub struct Next {
    pub(crate) slot: Rc<Slot<Ids>>,
    pub(crate) is_bigint: bool,
}

impl ToNapiValue for Next {
    unsafe fn to_napi_value(env: sys::napi_env, next: Self) -> napi::Result<sys::napi_value> {
        let call: sys::napi_callback =
            Some(if next.is_bigint { generate::<true> } else { generate::<false> });
        let name = c"generate".as_ptr();
        let slot = Rc::into_raw(next.slot).cast_mut().cast();
        let mut function = ptr::null_mut();
        let none = ptr::null_mut();

        // SAFETY: the caller vouches for `env`, and the name has 8 bytes. The function owns one count
        // of the `Rc`, which `release` gives up when the function is collected.
        unsafe {
            check_status!(sys::napi_create_function(env, name, 8, call, slot, &raw mut function))?;
            let release: sys::napi_finalize = Some(release);
            check_status!(sys::napi_add_finalizer(
                env,
                function,
                slot,
                release,
                none,
                none.cast()
            ))?;
        }
        Ok(function)
    }
}

unsafe extern "C" fn generate<const IS_BIGINT: bool>(
    env: sys::napi_env,
    call: sys::napi_callback_info,
) -> sys::napi_value {
    let mut slot = ptr::null_mut::<c_void>();
    let none = ptr::null_mut::<c_void>();
    // SAFETY: Node passes a valid `env` and `call`, and then this cannot fail. The function's data is
    // its slot, which lives as long as the function and stays on this thread.
    let slot = unsafe {
        sys::napi_get_cb_info(env, call, none.cast(), none.cast(), none.cast(), &raw mut slot);
        &*slot.cast::<Slot<Ids>>()
    };

    let made = guard(|| {
        let ids = slot.handle.borrow();
        let ids = ids.as_ref().ok_or_else(Error::closed)?;
        let id = ids.generate_without_store()?;
        // SAFETY: Node opens a handle scope for each call.
        let value = unsafe { if IS_BIGINT { bigint(env, id) } else { string(env, &ids.text(id)) } };
        // Node refuses only while it terminates the thread.
        if value.is_null() { Err(Error::closed()) } else { Ok(value) }
    });
    // SAFETY: Node passes a valid `env`.
    made.unwrap_or_else(|error| unsafe { throw(env, error) })
}

unsafe extern "C" fn release(_: sys::napi_env, slot: *mut c_void, _: *mut c_void) {
    // SAFETY: the pointer is from `Rc::into_raw`, and Node calls this once, on the function's thread.
    let slot = unsafe { Rc::from_raw(slot.cast::<Slot<Ids>>()) };
    let _ = guard(|| {
        drop(slot);
        Ok::<(), Error>(())
    });
}
