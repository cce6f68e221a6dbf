//! The settings that generators of all schemes have in common.

use core::time::Duration;

use super::{BuildError, Start};
use crate::{Name, UnixTime};

/// The settings that a program can give to a generator of any scheme.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Settings {
    /// The node id, which names this generator.
    pub node: Option<u64>,
    /// Makes the generator use a block of 2^`block_bits` neighbouring node ids, starting at `node`.
    /// With 0, it uses a single node id.
    pub block_bits: u32,
    /// How far ids may run ahead of the clock. `None` leaves the generator's default.
    pub max_drift: Option<Duration>,
    /// How long a call may wait for an id. `None` leaves the generator's default.
    pub max_wait: Option<Duration>,
    /// The first window of a new generator: the range of ticks in which it may issue ids. To grant
    /// later windows, use [`ErasedGenerator::windowed`](super::ErasedGenerator::windowed).
    pub start: Start,
    /// The earliest time that an id may have: see [`Builder::not_before`](super::Builder::not_before).
    /// Generators that need no [`Builder`](super::Builder), such as those of random ids, ignore it.
    pub not_before: Option<UnixTime>,
    /// Makes `id % n` even at low rates: see [`Builder::spread`](super::Builder::spread).
    pub spread: bool,
    /// A lease sets this for its generators.
    #[doc(hidden)]
    pub on_jump: crate::clock::OnJump,
}

impl Settings {
    /// Settings with this node id, and defaults for the rest.
    #[must_use]
    pub fn with_node(node: u64) -> Self {
        Self { node: Some(node), ..Self::default() }
    }

    /// Returns an error if one of the listed settings is set.
    ///
    /// A scheme calls this with the settings that its generators cannot use. The user then gets an
    /// error instead of having a setting silently ignored.
    ///
    /// # Errors
    /// If one of the listed settings is set.
    ///
    /// # Example
    /// ```
    /// use idgen_core::Name;
    /// use idgen_core::catalog::{Setting, Settings};
    ///
    /// let random = Name::new("uuid-v4");
    /// assert!(Settings::default().refuse(random, &[Setting::Node, Setting::MaxWait]).is_ok());
    /// let error = Settings::with_node(7).refuse(random, &[Setting::Node]).unwrap_err();
    /// assert_eq!(error.to_string(), "uuid-v4 generators have no node id; leave it out");
    /// ```
    pub fn refuse(&self, scheme: Name, settings: &[Setting]) -> Result<(), BuildError> {
        let set = |setting: &&Setting| match setting {
            Setting::Node => self.node.is_some(),
            Setting::Block => self.block_bits > 0,
            Setting::MaxDrift => self.max_drift.is_some(),
            Setting::MaxWait => self.max_wait.is_some(),
        };
        match settings.iter().find(set) {
            Some(setting) => Err(BuildError::NoSetting { scheme, setting: setting.label() }),
            None => Ok(()),
        }
    }
}

/// Names one field of [`Settings`]. A scheme uses these names to tell [`Settings::refuse`] which
/// settings it does not support.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Setting {
    /// [`Settings::node`].
    Node,
    /// [`Settings::block_bits`].
    Block,
    /// [`Settings::max_drift`].
    MaxDrift,
    /// [`Settings::max_wait`].
    MaxWait,
}

impl Setting {
    const fn label(self) -> &'static str {
        match self {
            Self::Node => "node id",
            Self::Block => "block of node ids",
            Self::MaxDrift => "drift",
            Self::MaxWait => "wait",
        }
    }
}
