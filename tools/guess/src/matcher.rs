//! Tests whether an integer is an id of a format, much more quickly than a reading does.

use std::ops::RangeInclusive;

use idgen_core::layout::{Field, Kind, Layout, Parts};
use idgen_core::{IdScheme, Name, UnixTime};
use idgen_uuid::{AnyUuid, UuidV6, UuidV7};

use crate::format::Format;
use crate::habits::recent_period;
use crate::spelling::{Spelled, Spelling};
use crate::uuid;

/// A format, with the facts about its layout that every id is compared with.
#[derive(Clone, Debug)]
pub(crate) struct Matcher<'f> {
    pub(crate) format: &'f Format,
    /// The layout's width in bits, or 0 for a format without a layout.
    width: u8,
    /// The bits that are the same in all ids, and their value.
    constant_mask: u128,
    constant: u128,
    /// Whether the layout accepts every UUID, so that [`uuid::any`] decodes it.
    pub(crate) is_any_uuid: bool,
    has_tick: bool,
    /// The field with the tick, unless the layout splits the tick.
    whole_tick: Option<&'f Field>,
    shared: Option<SharedVersion>,
    /// `None` for a format without a layout.
    pub(crate) roles: Option<Roles<'f>>,
}

/// Where a guess finds the tick, the node id and the sequence of a format. A layout would search its
/// fields again for each id.
#[derive(Clone, Debug)]
pub(crate) struct Roles<'f> {
    layout: &'f Layout,
    pub(crate) tick_bits: u32,
    pub(crate) node_bits: u32,
    pub(crate) sequence_bits: u32,
    pub(crate) payload_bits: u32,
    /// The fields of the tick, the node id and the sequence, as far as the layout has them.
    fields: [Option<&'f Field>; 3],
    /// Whether each of the three has at most one field.
    is_whole: bool,
}

impl<'f> Roles<'f> {
    fn new(layout: &'f Layout) -> Self {
        let bits = [layout.tick_bits(), layout.node_bits(), layout.sequence_bits()];
        let fields = [Kind::Tick, Kind::Node, Kind::Sequence]
            .map(|kind| layout.fields().iter().find(|field| field.kind() == kind));
        let is_whole = fields.map(|field| field.map_or(0, |field| field.bits().into())) == bits;

        let [tick_bits, node_bits, sequence_bits] = bits;
        let payload_bits = layout.payload_bits();
        Self { layout, tick_bits, node_bits, sequence_bits, payload_bits, fields, is_whole }
    }

    /// Returns the same as `Layout::unpack`, but with a payload of 0.
    #[inline]
    pub(crate) fn unpack(&self, word: u128) -> Parts {
        if !self.is_whole {
            return Parts { payload: 0, ..self.layout.unpack(word) };
        }
        let [tick, node, sequence] =
            self.fields.map(|field| field.map_or(0, |field| field.of(word)));
        Parts { tick, node, sequence, payload: 0 }
    }
}

/// A format whose version bits also occur in the UUIDs of another layout.
#[derive(Clone, Copy, Debug)]
enum SharedVersion {
    V6,
    V7,
    DraftV7,
    EntityFramework,
}

impl SharedVersion {
    const ALL: [(Name, Self); 4] = [
        (Name::new(UuidV6::NAME), Self::V6),
        (Name::new(UuidV7::NAME), Self::V7),
        (uuid::DRAFT_V7.name, Self::DraftV7),
        (uuid::ENTITY_FRAMEWORK.name, Self::EntityFramework),
    ];

    fn of(scheme: Name) -> Option<Self> {
        Self::ALL.iter().find(|(name, _)| *name == scheme).map(|&(_, shared)| shared)
    }
}

impl<'f> Matcher<'f> {
    pub(crate) fn new(format: &'f Format) -> Self {
        let mut matcher = Self {
            format,
            width: 0,
            constant_mask: 0,
            constant: 0,
            is_any_uuid: false,
            has_tick: false,
            whole_tick: None,
            shared: None,
            roles: None,
        };
        let Some(scheme) = &format.scheme else { return matcher };

        for field in scheme.layout.fields() {
            let value = match field.kind() {
                Kind::Unused => 0,
                Kind::Version(value) => value,
                _ => continue,
            };
            matcher.constant_mask |= u128::from(field.max()) << field.offset();
            matcher.constant |= u128::from(value) << field.offset();
        }

        matcher.width = scheme.layout.width();
        matcher.is_any_uuid = scheme.layout == AnyUuid::LAYOUT;
        matcher.shared = SharedVersion::of(scheme.name);
        matcher.roles = Some(Roles::new(format.habits.apparent.unwrap_or(&scheme.layout)));

        let mut ticks = scheme.layout.fields().iter().filter(|field| field.kind() == Kind::Tick);
        let first = ticks.next();
        matcher.has_tick = first.is_some();
        matcher.whole_tick = if ticks.next().is_none() { first } else { None };
        matcher
    }

    /// Whether the integer has the layout's width and constant bits.
    pub(crate) fn fits(&self, word: u128, width: u8) -> bool {
        width == self.width && word & self.constant_mask == self.constant
    }

    /// Whether the integer gives a reading that counts in a guess.
    #[inline]
    pub(crate) fn accepts(&self, spelled: &Spelled) -> bool {
        self.fits(spelled.word, spelled.width)
            && !self.is_unusual(spelled.word)
            && self.has_spelling(spelled.spelling)
    }

    /// Whether a guess ignores this id, although it fits: see `Decoded::is_unusual`.
    pub(crate) fn is_unusual(&self, word: u128) -> bool {
        if self.format.habits.counter_of(word).is_some() {
            return self.format.scheme.as_ref().is_none_or(|scheme| scheme.timebase.is_none());
        }
        match self.shared {
            Some(SharedVersion::DraftV7) => !uuid::is_draft_v7(word),
            Some(SharedVersion::EntityFramework) => !uuid::has_dotnet_ticks(word),
            _ => self.is_any_uuid && uuid::has_own_scheme(word),
        }
    }

    /// Returns a note if the id seems to be from a library that has another layout for its version.
    pub(crate) fn other_layout_note(&self, word: u128) -> Option<&'static str> {
        match self.shared? {
            SharedVersion::V6 if uuid::is_google_v6(word) => Some(
                "Go's google/uuid 1.6.0 has another layout; for its time, use --scheme google-uuid-v6",
            ),
            SharedVersion::V7 if uuid::is_draft_v7(word) => Some(
                "the PyPI package uuid7 has another layout; for its time, use --scheme draft-uuid-v7",
            ),
            _ => None,
        }
    }

    /// Returns the time of an id that fits, if it has one and the format has no note about it.
    pub(crate) fn time_without_note(&self, word: u128) -> Option<UnixTime> {
        let has_note =
            self.format.habits.counter_of(word).is_some() || self.other_layout_note(word).is_some();
        if has_note || !self.has_tick { None } else { self.time(word) }
    }

    /// Returns the same as `Scheme::time`, usually without unpacking the other fields.
    #[inline]
    pub(crate) fn time(&self, word: u128) -> Option<UnixTime> {
        let scheme = self.format.scheme.as_ref()?;
        match self.whole_tick {
            Some(tick) => Some(scheme.timebase?.time_of(tick.of(word))),
            None => scheme.time(word),
        }
    }

    /// Returns a range that includes all recent ids, or `None` if the format has none.
    pub(crate) fn recent_words(&self, now: UnixTime) -> Option<RangeInclusive<u128>> {
        let [from, to] = recent_period(now);
        let words = self.format.scheme.as_ref()?.words_between(from, to);
        words.unwrap_or(Some(0..=u128::MAX))
    }

    fn has_spelling(&self, spelling: Spelling) -> bool {
        matches!(spelling, Spelling::Form(_)) || self.format.spelling_cost(spelling).is_some()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::known::formats;

    proptest! {
        #[test]
        fn prop_roles_unpack_as_their_layout_does(bits: u128) {
            for scheme in formats().filter_map(|format| format.scheme.as_ref()) {
                let word = bits >> (128 - scheme.layout.width());
                let parts = Parts { payload: 0, ..scheme.layout.unpack(word) };
                prop_assert_eq!(Roles::new(&scheme.layout).unpack(word), parts);
            }
        }

        #[test]
        fn prop_a_matcher_agrees_with_its_layout(bits: u128) {
            for format in formats() {
                let Some(scheme) = &format.scheme else { continue };
                let matcher = Matcher::new(format);
                let width = scheme.layout.width();

                let any = bits >> (128 - width);
                let valid = any & !matcher.constant_mask | matcher.constant;
                for word in [any, valid] {
                    prop_assert_eq!(matcher.fits(word, width), scheme.layout.check(word).is_ok());
                    prop_assert_eq!(matcher.time(word), scheme.time(word));
                }
            }
        }
    }
}
