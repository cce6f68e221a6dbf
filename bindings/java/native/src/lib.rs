//! The native half of idgen's package for Java: the methods of the classes `idgen.Native` and
//! `idgen.Direct`.
//!
//! A `long` holds the bits of an unsigned number. An id crosses the boundary as two of them, the
//! high half first.
//!
//! **Invariant:** no strong reference leads from here to a Java object, except to a thread that is
//! in a call. So a container can unload the application.

#![expect(unreachable_pub, reason = "`jni_mangle` needs `pub`")]

mod bind;
mod call;
mod collected;
mod copies;
mod daemon;
mod direct;
mod handle;
mod ids;
mod log;
mod pending;
mod scheme;
mod sequence;
mod slot;
mod stripe;
mod wake;
