//! `Public`: a typed id whose text is encrypted with the keys that the process has installed.

use std::fmt;
use std::str::FromStr;
use std::sync::RwLock;

use idgen_fork::IgnorePoison;

use super::{Error, Numbers, PublicIds};
use crate::typed::{Entity, TypedId};
use crate::wrapper::wrapper;
use crate::{Id, IdScheme};

/// What `Display` prints without keys. A public id has no spaces, so this never parses.
const WITHOUT_KEYS: &str = "<public id without keys; call PublicIds::install>";

static INSTALLED: RwLock<Vec<PublicIds<Numbers>>> = RwLock::new(Vec::new());

wrapper! {
    /// A typed id that is encrypted as text, and plain in a database.
    ///
    /// `Display`, `FromStr` and serde use the keys from [`PublicIds::install`]. Without them,
    /// `Display` prints a fixed text that never parses, and the other two fail. `{:?}` prints
    /// `Public(..)`, so that it cannot reveal the id.
    #[derive(Clone, Copy, PartialEq, Eq, Hash)]
    Public: Prefixed
}

/// A type that [`Public`] can wrap: a [`TypedId`], whose prefix selects the keys.
#[diagnostic::on_unimplemented(
    message = "`Public` needs a `TypedId`, but `{Self}` has no prefix to select its keys",
    note = "write `Public<TypedId<Order, Snowflake>>`, or call `PublicIds::encode` for a plain id"
)]
pub trait Prefixed {}

impl<E: Entity, S: IdScheme> Prefixed for TypedId<E, S> {}

impl<S> PublicIds<S> {
    /// Installs these keys for [`Public`] to use for the entity with this prefix, replacing any
    /// earlier ones.
    pub fn install(&self) {
        let mut all = INSTALLED.write().ignore_poison();
        all.retain(|other| other.prefix != self.prefix);
        all.push(self.for_scheme());
    }
}

fn with_keys<E: Entity, T>(call: impl FnOnce(&PublicIds<Numbers>) -> T) -> Result<T, Error> {
    let all = INSTALLED.read().ignore_poison();
    all.iter().find(|ids| ids.prefix == E::PREFIX).map(call).ok_or(Error::NotInstalled(E::PREFIX))
}

impl<E: Entity, S: IdScheme> Public<TypedId<E, S>> {
    fn encrypted(self) -> Result<String, Error> {
        with_keys::<E, _>(|ids| ids.encrypt(self.0.id().word()))
    }
}

impl<E: Entity, S: IdScheme> From<Id<S>> for Public<TypedId<E, S>> {
    fn from(id: Id<S>) -> Self {
        Self(TypedId::new(id))
    }
}

impl<T: Prefixed> fmt::Debug for Public<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Public").finish_non_exhaustive()
    }
}

impl<E: Entity, S: IdScheme> fmt::Display for Public<TypedId<E, S>> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // An error would make `to_string` panic.
        f.pad(self.encrypted().as_deref().unwrap_or(WITHOUT_KEYS))
    }
}

impl<E: Entity, S: IdScheme> FromStr for Public<TypedId<E, S>> {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let word = with_keys::<E, _>(|ids| ids.decrypt(text))?;
        word.and_then(|word| Id::from_word(word).ok()).map(Self::from).ok_or(Error::Text)
    }
}

/// Serialises the id as its public string, in every format.
#[cfg(feature = "serde")]
impl<E: Entity, S: IdScheme> serde::Serialize for Public<TypedId<E, S>> {
    fn serialize<Z: serde::Serializer>(&self, serializer: Z) -> Result<Z::Ok, Z::Error> {
        serializer.serialize_str(&self.encrypted().map_err(serde::ser::Error::custom)?)
    }
}

#[cfg(feature = "serde")]
impl<'de, E: Entity, S: IdScheme> serde::Deserialize<'de> for Public<TypedId<E, S>> {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::serde::parse(&String::deserialize(deserializer)?)
    }
}
