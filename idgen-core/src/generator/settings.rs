//! The settings that generators of all schemes have in common.
//!
//! **Invariant:** only this file merges two sets of settings. Each merging function names every
//! field, so adding a setting is a compile error until each function handles it.

use core::time::Duration;

use super::{BuildError, Start};
use crate::{Name, UnixTime};

/// Generator settings that apply to any scheme.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Settings {
    /// The node id. No two generators may use the same one at the same time.
    pub node: Option<u64>,
    /// Makes the generator use a block of 2^`block_bits` consecutive node ids, starting at `node`.
    /// With 0, it uses a single node id.
    pub block_bits: u32,
    /// How far ids may run ahead of the clock. `None` keeps the generator's default.
    pub max_drift: Option<Duration>,
    /// How long a call may wait for an id. `None` keeps the generator's default.
    pub max_wait: Option<Duration>,
    /// The first window of a new generator: the range of ticks in which it may issue ids. To grant
    /// later windows, use [`ErasedGenerator::windowed`](super::ErasedGenerator::windowed).
    pub start: Start,
    /// The earliest time that an id may have: see [`Builder::not_before`](super::Builder::not_before).
    /// Generators that need no [`Builder`](super::Builder), such as those of random ids, ignore it.
    pub not_before: Option<UnixTime>,
    /// Whether to distribute `id % n` evenly at low rates: see
    /// [`Builder::spread`](super::Builder::spread).
    pub spread: bool,
    /// A lease sets this for its generators.
    #[doc(hidden)]
    pub on_jump: crate::clock::OnJump,
}

impl Settings {
    /// Creates settings with the given node id and default values for the rest.
    #[must_use]
    pub fn with_node(node: u64) -> Self {
        Self { node: Some(node), ..Self::default() }
    }

    /// Returns these settings with the user's overrides applied.
    #[doc(hidden)]
    #[must_use]
    pub fn overridden_by(self, chosen: Overrides) -> Self {
        let Self { node, block_bits, max_drift, max_wait, start, not_before, spread, on_jump } =
            self;
        Self {
            node: chosen.node.or(node),
            block_bits: chosen.block_bits.unwrap_or(block_bits),
            max_drift: chosen.max_drift.or(max_drift),
            max_wait: chosen.max_wait.or(max_wait),
            spread: chosen.spread.unwrap_or(spread),
            start,
            not_before,
            on_jump,
        }
    }

    /// Adds `other`'s constraints on the ids, `not_before` and `spread`, to these settings from a
    /// lease. The lease alone decides the node id, the windows and the waits.
    #[doc(hidden)]
    #[must_use]
    pub fn with_demands_of(self, other: Self) -> Self {
        let Self {
            not_before,
            spread,
            node: _,
            block_bits: _,
            max_drift: _,
            max_wait: _,
            start: _,
            on_jump: _,
        } = other;
        // `None` is less than any `Some`, so `max` keeps the later time.
        Self { not_before: self.not_before.max(not_before), spread: self.spread || spread, ..self }
    }

    /// Merges these settings over those that a builder already has.
    #[cfg(feature = "alloc")]
    pub(super) fn on_top_of(self, earlier: Self) -> Self {
        let Self { node, block_bits, max_drift, max_wait, start, not_before, spread, on_jump } =
            self;
        // `Start::Static` is the default, so it stands for "not set".
        let has_start = start != Start::Static;
        Self {
            node,
            block_bits,
            max_drift: max_drift.or(earlier.max_drift),
            max_wait: max_wait.or(earlier.max_wait),
            start: if has_start { start } else { earlier.start },
            not_before: not_before.max(earlier.not_before),
            spread: spread || earlier.spread,
            on_jump: if has_start { on_jump } else { earlier.on_jump },
        }
    }

    /// Returns an error if one of the listed settings is set.
    ///
    /// A scheme calls this with the settings that its generators cannot use. The user then gets an
    /// error instead of having a setting silently ignored.
    ///
    /// # Errors
    /// Returns an error if one of the listed settings is set.
    ///
    /// # Example
    /// ```
    /// use idgen_core::Name;
    /// use idgen_core::catalog::{Setting, Settings};
    ///
    /// let random = Name::new("uuid-v4");
    /// assert!(Settings::default().refuse(random, &[Setting::Node, Setting::MaxWait]).is_ok());
    /// let error = Settings::with_node(7).refuse(random, &[Setting::Node]).unwrap_err();
    /// assert_eq!(error.to_string(), "uuid-v4 generators have no node id; omit this setting");
    /// ```
    pub fn refuse(&self, scheme: Name, settings: &[Setting]) -> Result<(), BuildError> {
        let is_set = |setting: &&Setting| match setting {
            Setting::Node => self.node.is_some(),
            Setting::Block => self.block_bits > 0,
            Setting::MaxDrift => self.max_drift.is_some(),
            Setting::MaxWait => self.max_wait.is_some(),
        };
        match settings.iter().find(is_set) {
            Some(setting) => Err(BuildError::NoSetting { scheme, setting: setting.label() }),
            None => Ok(()),
        }
    }
}

/// Settings from flags or arguments. Each `Some` value overrides the configuration file.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default)]
pub struct Overrides {
    pub node: Option<u64>,
    pub block_bits: Option<u32>,
    pub max_drift: Option<Duration>,
    pub max_wait: Option<Duration>,
    pub spread: Option<bool>,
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

#[cfg(all(test, feature = "alloc"))]
mod tests {
    use super::*;
    use crate::clock::OnJump;

    /// Settings in which no field has its default, and whose numbers are all `n`.
    fn all_set(n: u32) -> Settings {
        Settings {
            node: Some(n.into()),
            block_bits: n,
            max_drift: Some(Duration::from_millis(n.into())),
            max_wait: Some(Duration::from_secs(n.into())),
            start: Start::Nothing,
            not_before: Some(UnixTime::from_seconds(n.into())),
            spread: true,
            on_jump: OnJump::AtOnce,
        }
    }

    #[test]
    fn only_a_chosen_value_replaces_that_of_the_file() {
        let file = all_set(1);
        assert_eq!(file.overridden_by(Overrides::default()), file);
        let Settings { node, max_drift, max_wait, .. } = all_set(2);
        let chosen =
            Overrides { node, block_bits: Some(2), max_drift, max_wait, spread: Some(false) };
        let expected = Settings { spread: false, not_before: file.not_before, ..all_set(2) };
        assert_eq!(file.overridden_by(chosen), expected);
    }

    #[test]
    fn demands_add_the_spread_and_the_later_time() {
        let Settings { not_before, .. } = all_set(2);
        let demanded = Settings { not_before, spread: true, ..Settings::default() };
        assert_eq!(Settings::default().with_demands_of(all_set(2)), demanded);
        assert_eq!(all_set(3).with_demands_of(all_set(2)), all_set(3));
        assert_eq!(all_set(3).with_demands_of(Settings::default()), all_set(3));
    }

    #[test]
    fn a_builder_keeps_what_later_settings_leave_open_except_its_node_ids() {
        let kept = Settings { node: None, block_bits: 0, ..all_set(2) };
        assert_eq!(Settings::default().on_top_of(all_set(2)), kept);
        let replaced = Settings { not_before: kept.not_before, ..all_set(1) };
        assert_eq!(all_set(1).on_top_of(all_set(2)), replaced);
    }
}
