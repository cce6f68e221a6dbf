//! `Inspection`: the parts of an id, which a package reads without allocating.

use idgen::UnixTime;
use idgen::layout::{Field, Kind};

use crate::TextBuf;

/// An id, with the scheme that decodes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Inspection {
    scheme: &'static idgen::Scheme,
    id: u128,
}

impl Inspection {
    /// The greatest number of fields that an id has.
    pub const MAX_FIELDS: usize = idgen::layout::MAX_FIELDS;

    #[inline]
    pub(crate) const fn new(scheme: &'static idgen::Scheme, id: u128) -> Self {
        Self { scheme, id }
    }

    /// Returns a number that stands for the id's scheme until the process ends. A package can cache
    /// the names of the scheme and its fields under this key.
    #[must_use]
    #[inline]
    pub fn scheme_key(&self) -> usize {
        std::ptr::from_ref(self.scheme).addr()
    }

    /// Returns the name of the id's scheme.
    #[must_use]
    #[inline]
    pub fn scheme_name(&self) -> &'static str {
        self.scheme.name.as_str()
    }

    /// Returns the id in the scheme's text form.
    #[must_use]
    pub fn text(&self) -> TextBuf {
        self.scheme.format(self.id)
    }

    /// Returns when the id's tick began, in nanoseconds since 1970, if the scheme keeps time.
    #[must_use]
    #[inline]
    pub fn time(&self) -> Option<i128> {
        self.scheme.time(self.id).map(UnixTime::as_nanos)
    }

    /// Returns the node id, if the layout has one.
    #[must_use]
    #[inline]
    pub fn node(&self) -> Option<u64> {
        let layout = &self.scheme.layout;
        (layout.node_bits() > 0).then(|| layout.unpack(self.id).node)
    }

    /// Returns the number within the tick, if the layout has one.
    #[must_use]
    #[inline]
    pub fn sequence(&self) -> Option<u64> {
        let layout = &self.scheme.layout;
        (layout.sequence_bits() > 0).then(|| layout.unpack(self.id).sequence)
    }

    /// Returns the name of each field but the unused ones, from the highest bits to the lowest.
    #[inline]
    pub fn names(&self) -> impl Iterator<Item = idgen::Name> {
        self.fields().map(Field::name)
    }

    /// Returns the values of the same fields as [`names`](Self::names).
    #[inline]
    pub fn values(&self) -> impl Iterator<Item = u64> {
        self.fields().map(|field| field.of(self.id))
    }

    #[inline]
    fn fields(&self) -> impl Iterator<Item = &'static Field> + use<> {
        self.scheme.layout.fields().iter().filter(|field| field.kind() != Kind::Unused)
    }
}
