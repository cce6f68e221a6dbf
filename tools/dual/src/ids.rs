//! The two ids of an entity. They have different types, so that the compiler tells them apart.

use std::fmt;

/// An id of the old scheme.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Old<T>(pub T);

/// An id of the new scheme.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct New<T>(pub T);

/// An id of either scheme, as it comes from a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Either<O, N> {
    /// An old id.
    Old(Old<O>),
    /// A new id.
    New(New<N>),
}

impl<O: fmt::Display, N: fmt::Display> fmt::Display for Either<O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Old(Old(id)) => id.fmt(f),
            Self::New(New(id)) => id.fmt(f),
        }
    }
}

/// The known ids of an entity: at least one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Known<O, N> {
    /// Its old id, if that is known.
    pub old: Option<Old<O>>,
    /// Its new id, if that is known.
    pub new: Option<New<N>>,
}

impl<O, N> From<Old<O>> for Known<O, N> {
    fn from(old: Old<O>) -> Self {
        Self { old: Some(old), new: None }
    }
}

impl<O, N> From<New<N>> for Known<O, N> {
    fn from(new: New<N>) -> Self {
        Self { old: None, new: Some(new) }
    }
}

impl<O, N> From<Either<O, N>> for Known<O, N> {
    fn from(id: Either<O, N>) -> Self {
        match id {
            Either::Old(old) => old.into(),
            Either::New(new) => new.into(),
        }
    }
}
