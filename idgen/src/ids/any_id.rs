//! `AnyId`: an id whose scheme is chosen at run time.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Mutex;

use idgen_core::layout::Parts;
use idgen_core::{Inspection, Scheme, UnixTime};
use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;

/// An id whose scheme is chosen at run time, as returned by [`AnyIds`](crate::AnyIds). It is
/// displayed and serialised as a string in its scheme's default encoding.
///
/// Ids of the same scheme are ordered by their integer values. Ids of different schemes are not
/// comparable, so this type does not implement `Ord`. Sort a list with
/// `sort_by_key(|id| id.word())`. However, an old id that was read with a
/// [successor's](crate::succession) file is comparable with the successor's ids.
#[derive(Clone, Copy)]
pub struct AnyId {
    word: u128,
    scheme: &'static Scheme,
    /// For a predecessor's id, the scheme of the handle that has read it.
    successor: Option<&'static Scheme>,
}

impl AnyId {
    #[inline]
    pub(super) const fn unchecked(word: u128, scheme: &'static Scheme) -> Self {
        Self { word, scheme, successor: None }
    }

    /// Makes the id comparable with the ids of this scheme too.
    pub(super) const fn succeeded_by(self, successor: &'static Scheme) -> Self {
        Self { successor: Some(successor), ..self }
    }

    /// Returns the id as an integer. For a 64-bit scheme, the upper half is 0.
    #[must_use]
    #[inline]
    pub const fn word(self) -> u128 {
        self.word
    }

    /// Returns the id's scheme.
    #[must_use]
    pub const fn scheme(self) -> &'static Scheme {
        self.scheme
    }

    /// Splits the id into its tick, node id, sequence number and remaining bits.
    #[must_use]
    pub const fn parts(self) -> Parts {
        self.scheme.layout.unpack(self.word)
    }

    /// Returns the value of the named field, or `None` if the layout has no such field.
    #[must_use]
    pub fn field(self, name: &str) -> Option<u64> {
        self.scheme.layout.field(name).map(|field| field.of(self.word))
    }

    /// Returns the id's timestamp, which is the start of its tick, or `None` if the scheme has no
    /// timestamp.
    #[must_use]
    pub fn time(self) -> Option<UnixTime> {
        self.scheme.time(self.word)
    }

    /// Returns a value that displays the id's text, its timestamp and a diagram of its fields.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// let id = idgen::AnyIds::for_test("snowflake", 7)?.generate()?;
    /// assert!(id.inspect().to_string().contains("│ datacenter │ worker │ sequence │"));
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn inspect(self) -> Inspection {
        Inspection { scheme: *self.scheme, word: self.word }
    }
}

impl fmt::Display for AnyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.scheme.text.pad(&self.scheme.format(self.word), f)
    }
}

/// Formats the id in the same way as `{:x}` formats an [`Id`](idgen_core::Id).
impl fmt::LowerHex for AnyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.scheme.text.write_hex(self.word, false, f)
    }
}

/// Formats the id like `{:x}`, but in upper case.
impl fmt::UpperHex for AnyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.scheme.text.write_hex(self.word, true, f)
    }
}

impl fmt::Debug for AnyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{self}", self.scheme.name)
    }
}

/// Returns the same string as `to_string`.
impl From<AnyId> for String {
    fn from(id: AnyId) -> Self {
        id.to_string()
    }
}

impl From<AnyId> for u128 {
    #[inline]
    fn from(id: AnyId) -> Self {
        id.word
    }
}

impl PartialEq for AnyId {
    fn eq(&self, other: &Self) -> bool {
        self.word == other.word && self.scheme == other.scheme
    }
}

impl Eq for AnyId {}

impl Hash for AnyId {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.word.hash(state);
    }
}

/// Compares ids of the same scheme by their integer values. Ids of different schemes are not
/// comparable, unless a handle with a successor's file has returned both.
impl PartialOrd for AnyId {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        let is_alike = std::ptr::eq(self.scheme, other.scheme)
            || self.scheme == other.scheme
            || self.successor == Some(other.scheme)
            || other.successor == Some(self.scheme);
        is_alike.then(|| self.word.cmp(&other.word))
    }
}

#[cfg(feature = "serde")]
impl serde::Serialize for AnyId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.scheme.format(self.word))
    }
}

/// Returns a copy of the scheme that is never freed, so that an id can refer to it and still be
/// `Copy`. The process keeps one copy of each scheme.
#[must_use]
pub fn interned(scheme: &Scheme) -> &'static Scheme {
    static SCHEMES: PerProcess<Mutex<Vec<&'static Scheme>>> = PerProcess::new();
    let mut schemes = SCHEMES.here().lock().ignore_poison();

    if let Some(known) = schemes.iter().copied().find(|known| *known == scheme) {
        return known;
    }

    let copy: &'static Scheme = Box::leak(Box::new(*scheme));
    schemes.push(copy);
    copy
}
