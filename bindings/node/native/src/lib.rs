//! The native half of idgen's Node package. `bindings/node/src/native.ts` declares its exports, and
//! the other TypeScript files in that folder are the public interface.
//!
//! **Invariant:** no call waits for a store on a thread that runs JavaScript, unless that thread is
//! ending.

#![expect(unreachable_pub, missing_debug_implementations, reason = "only JavaScript uses these")]

mod background;
mod direct;
mod ids;
mod log;
mod next;
mod opaque;
mod public;
mod scheme;
mod sequence;
mod slot;
mod value;

/// Returns the functions that `Direct` in `native.ts` declares.
#[napi_derive::napi(catch_unwind)]
pub fn direct_functions() -> direct::Functions {
    direct::Functions(&[ids::FUNCTIONS, public::FUNCTIONS, scheme::FUNCTIONS, sequence::FUNCTIONS])
}
