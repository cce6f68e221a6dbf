//! JavaScript's clocks, for `wasm32-unknown-unknown`. On other targets this crate is empty.
//! Users do not need this crate: the `js` feature of `idgen` enables it.
//!
//! The crate also makes `getrandom` use `crypto.getRandomValues`.

#![no_std]

#[cfg(all(target_family = "wasm", target_os = "unknown"))]
#[wasm_bindgen::prelude::wasm_bindgen]
extern "C" {
    /// Wall time, in whole milliseconds since 1970.
    #[wasm_bindgen(js_namespace = Date, js_name = now)]
    pub fn date_now() -> f64;

    /// Monotonic time, in milliseconds since the page or the process started.
    #[wasm_bindgen(js_namespace = performance, js_name = now)]
    pub fn performance_now() -> f64;
}
