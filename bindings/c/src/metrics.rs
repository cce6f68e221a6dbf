//! `idgen_metrics`.

use std::ffi::{CString, c_char};
use std::ptr;

use idgen_binding::{Error, Kind};

use crate::boundary::{Failure, Out, Status, answer, deep};

/// A `char *` that `idgen_metrics` has allocated, or null.
#[repr(transparent)]
struct OwnedText(*mut c_char);

#[unsafe(no_mangle)]
extern "C" fn idgen_metrics(mut text: Out<'_, OwnedText>, error: Out<'_, Failure>) -> Status {
    if let Some(text) = &mut text {
        text.write(OwnedText(ptr::null_mut()));
    }
    answer(text, error, || match CString::new(deep(idgen_binding::metrics)) {
        Ok(metrics) => Ok(OwnedText(metrics.into_raw())),
        Err(error) => Err(Error::new(Kind::Internal, error)),
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_metrics_free(text: OwnedText) {
    if !text.0.is_null() {
        // SAFETY: the header asks for an unchanged text from `idgen_metrics`, which is freed once.
        drop(unsafe { CString::from_raw(text.0) });
    }
}
