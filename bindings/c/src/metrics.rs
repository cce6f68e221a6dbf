//! `idgen_metrics` and `idgen_prometheus_metrics`.

use std::ffi::{CString, c_char};
use std::ptr;

use idgen_binding::{Error, Kind};

use crate::boundary::{Failure, Out, Status, answer, deep};

/// A `char *` that `export` has allocated, or null.
#[repr(transparent)]
struct OwnedText(*mut c_char);

#[unsafe(no_mangle)]
extern "C" fn idgen_metrics(text: Out<'_, OwnedText>, error: Out<'_, Failure>) -> Status {
    export(idgen_binding::metrics, text, error)
}

#[unsafe(no_mangle)]
extern "C" fn idgen_prometheus_metrics(
    text: Out<'_, OwnedText>,
    error: Out<'_, Failure>,
) -> Status {
    export(idgen_binding::prometheus_metrics, text, error)
}

fn export(encode: fn() -> String, mut text: Out<'_, OwnedText>, error: Out<'_, Failure>) -> Status {
    if let Some(text) = &mut text {
        text.write(OwnedText(ptr::null_mut()));
    }
    answer(text, error, || match CString::new(deep(encode)) {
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
