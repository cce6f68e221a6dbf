//! ULIDs: 48 bits of milliseconds and 80 random bits, in 26 characters that sort by time.
//!
//! ```
//! use idgen::ulid::Ulid;
//!
//! let id = Ulid::generate();
//! println!("{id}"); // 01K8ZQ4Y7D9S2M6V3T0XWBRCHE
//! assert_eq!(id.to_string().parse(), Ok(id));
//! ```
//!
//! ULIDs need no node id or store. For batches and settings, use [`Ids<Ulid>`](crate::Ids). They
//! convert to and from the `ulid` crate's `Ulid` type.
//!
//! This module needs the `wide` feature, or its alias `ulid`. The [`wide`](crate::wide) module also
//! has the other 128-bit ids that are not UUIDs.

#[doc(inline)]
pub use idgen_128::Ulid;
