//! idgen's C library. `include/idgen.h` documents it, and declares the types that this crate
//! mirrors.
//!
//! **Invariant:** no function is declared `unsafe`. Instead, each argument's type states what the
//! header requires of the caller: `Option<&T>` for a pointer that is null or valid, and the types
//! in `boundary` for strings, outputs and errors.

mod boundary;
mod ids;
mod log;
mod metrics;
mod prefixed;
mod public;
mod scheme;
mod sequence;

use std::ffi::{c_char, c_int};

#[unsafe(no_mangle)]
extern "C" fn idgen_version() -> *const c_char {
    concat!(env!("CARGO_PKG_VERSION"), "\0").as_ptr().cast()
}

#[unsafe(no_mangle)]
extern "C" fn idgen_status_text(status: c_int) -> *const c_char {
    match status {
        0 => c"success",
        1 => c"an argument or a setting is invalid",
        2 => c"no id is available at the moment",
        3 => c"an operator must act",
        4 => c"the handle is closed",
        5 => c"idgen has a bug",
        _ => c"unknown status",
    }
    .as_ptr()
}

#[unsafe(no_mangle)]
extern "C" fn idgen_error_kind(error: Option<&boundary::Failure>) -> c_int {
    error.map_or(0, boundary::Failure::status)
}

#[unsafe(no_mangle)]
extern "C" fn idgen_close_all() {
    idgen_binding::close_all();
}

#[unsafe(no_mangle)]
extern "C" fn idgen_after_restore() {
    idgen_binding::after_restore();
}
