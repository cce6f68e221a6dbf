//! The native half of idgen's package for Java: the methods of the class `idgen.Native`.
//!
//! A `long` holds the bits of an unsigned number. An id crosses the boundary as two of them, the
//! high half first.
//!
//! **Invariant:** a call that finds an id or a number in memory makes no call to the JVM.

#![expect(unreachable_pub, reason = "`jni_mangle` needs `pub`")]

mod call;
mod handle;
mod ids;
mod log;
mod scheme;
mod sequence;
mod slot;
