//! Exports each way to make a UUID or a ULID to JavaScript. `ids.test.mjs` checks the ids.

#![cfg(target_family = "wasm")]

use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::prelude::*;
use idgen::uuid::{UuidV1, UuidV6};
use wasm_bindgen::prelude::*;

/// Makes `count` ids in the named way, and returns their strings.
#[wasm_bindgen]
pub fn ids(way: &str, count: usize) -> Result<Vec<String>, JsError> {
    Ok(match way {
        "UuidV1::generate" => texts(count, UuidV1::generate),
        "UuidV4::generate" => texts(count, UuidV4::generate),
        "UuidV6::generate" => texts(count, UuidV6::generate),
        "UuidV7::generate" => texts(count, UuidV7::generate),
        "Ulid::generate" => texts(count, Ulid::generate),
        "UuidV7::generator" => texts_from(count, &UuidV7::generator()?)?,
        "Ulid::generator" => texts_from(count, &Ulid::generator()?)?,
        _ => return Err(JsError::new("unknown way to make ids")),
    })
}

/// Waits as a generator does if it has no id for the current tick.
#[wasm_bindgen]
pub fn wait(millis: u32) {
    SystemClock.wait(Duration::from_millis(millis.into()));
}

fn texts<S: IdScheme>(count: usize, generate: fn() -> Id<S>) -> Vec<String> {
    (0..count).map(|_| generate().to_string()).collect()
}

fn texts_from(count: usize, ids: &impl Generator) -> Result<Vec<String>, JsError> {
    (0..count).map(|_| Ok(ids.generate()?.to_string())).collect()
}
