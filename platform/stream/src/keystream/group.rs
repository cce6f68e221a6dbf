//! Defines what all implementations of the cipher share. Each makes random 128-bit words in groups,
//! and sets an id's constant bits (such as a UUID's version) in each word.

/// Number of words (AES blocks) that are made together. A round of AES takes several cycles, so the
/// processor must work on many blocks at once to stay busy.
pub const GROUP: usize = 16;

/// The constant bits of an id. A stamped word is `random & keep | set`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// The bits that stay random.
    pub keep: u128,
    /// The bits that are always 1.
    pub set: u128,
}

impl Stamp {
    /// Leaves all bits random.
    pub const NONE: Self = Self { keep: u128::MAX, set: 0 };
}

/// The constants of the key expansion: FIPS 197, section 5.2.
#[allow(dead_code, reason = "some targets have only the portable cipher")]
pub(super) const ROUND_CONSTANTS: [u8; 10] = [1, 2, 4, 8, 0x10, 0x20, 0x40, 0x80, 0x1B, 0x36];
