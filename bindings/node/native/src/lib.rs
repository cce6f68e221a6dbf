//! The native half of idgen's package for Node. `bindings/node/src/native.ts` declares what it
//! exports, and the TypeScript beside that file is the public interface.
//!
//! **Invariant:** no call waits for a store on a thread that runs JavaScript, unless that thread is
//! ending.

#![expect(unreachable_pub, missing_debug_implementations, reason = "only JavaScript uses these")]

mod background;
mod ids;
mod log;
mod next;
mod public;
mod scheme;
mod sequence;
mod slot;
mod value;
