//! Describes the schemes of this crate, for programs that list them.

use idgen_core::blueprint::Inlined;
use idgen_core::catalog::Entry;

use crate::{UuidV1, UuidV3, UuidV4, UuidV5, UuidV6, UuidV7, UuidV8};

/// The catalog entries for this crate's schemes.
///
/// By default, generators of versions 1 and 6 fill the node field with random bits. If you pass a
/// node id instead, the ids are unique only if no two generators use that node id for the same
/// range of time.
pub const CATALOG: &[Entry] = &[
    Entry::new::<UuidV1>(
        "100 ns since 1582, low bits first; its texts do not sort by time",
        "RFC 9562, section 5.1",
        "57 random bits in each 100 ns, or a node id and windows of time that never overlap",
    )
    .made_by(Inlined::<UuidV1>::boxed)
    .without_node(),
    Entry::new::<UuidV3>(
        "the MD5 of a name; only for compatibility",
        "RFC 9562, section 5.3",
        "the names, and MD5, for which collisions are easy to make",
    ),
    Entry::new::<UuidV4>(
        "122 random bits, in no order",
        "RFC 9562, section 5.4",
        "122 random bits",
    )
    .made_by(Inlined::<UuidV4>::boxed)
    .without_node(),
    Entry::new::<UuidV5>(
        "the SHA-1 of a name",
        "RFC 9562, section 5.5",
        "the names, and SHA-1, for which collisions can be made at some cost",
    ),
    Entry::new::<UuidV6>(
        "version 1 with the time first, so that texts sort by it",
        "RFC 9562, section 5.6",
        "57 random bits in each 100 ns, or a node id and windows of time that never overlap",
    )
    .made_by(Inlined::<UuidV6>::boxed)
    .without_node(),
    Entry::new::<UuidV7>(
        "Unix milliseconds, a counter and 54 random bits: recommended",
        "RFC 9562, sections 5.7 and 6.2 (method 1)",
        "54 random bits, and a counter that starts at a random value in each millisecond",
    )
    .made_by(Inlined::<UuidV7>::boxed)
    .without_node(),
    Entry::new::<UuidV8>(
        "122 custom bits: the SHA-256 of a name, or a 64-bit id",
        "RFC 9562, section 5.8",
        "the names or the ids, and the namespace",
    ),
];
