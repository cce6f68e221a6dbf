//! An internal crate with the helpers that several of idgen's tools share.
//! Do not depend on it: any release may change its items.

pub mod escape;
pub mod html;
pub mod memory;
pub mod prose;
