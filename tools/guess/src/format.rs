//! Describes a kind of id: its name, where it is published, and how to decode it.

use idgen_core::layout::Layout;
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, UnixTime};

use crate::decoded::Decoded;
use crate::habits::{EarlyYears, Habits, InitialCounter, Usual, UsualFields};
use crate::spelling::Spelling;
use crate::uuid::Swap;

pub(crate) type Decoder = fn(&str) -> Option<Decoded>;

/// A kind of id that this crate can decode.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    name: Name,
    /// What the ids are. Empty for schemes with a catalog entry, which describes them.
    pub about: &'static str,
    /// Where the format is published. Empty for schemes with a catalog entry.
    pub source: &'static str,
    /// The layout and text form, if the ids are 64-bit or 128-bit integers written in a [`Form`].
    pub scheme: Option<Scheme>,
    pub(crate) decoder: Option<Decoder>,
    pub(crate) habits: Habits,
    /// Common ways to write these ids, each with its cost: -log2 of its probability.
    spellings: &'static [(Spelling, f64)],
}

impl Format {
    /// Creates a format from a scheme alone. The format knows nothing about typical ids of the
    /// scheme, such as which node ids are common.
    #[must_use]
    pub const fn of(scheme: Scheme) -> Self {
        let mut format = Self { scheme: Some(scheme), ..Self::named(scheme.name) };
        if let Some(base) = scheme.timebase {
            format.habits.since = base.epoch();
        }
        format
    }

    /// The name, such as `discord` or `objectid`.
    #[must_use]
    pub const fn name(&self) -> &str {
        self.name.as_str()
    }

    /// Whether its ids are UUIDs, of any version.
    #[must_use]
    pub fn is_uuid(&self) -> bool {
        self.scheme
            .as_ref()
            .is_some_and(|scheme| scheme.text == Form::Uuid && scheme.layout.width() == 128)
    }

    /// If the format's first ids came from a counter, returns the least id that did not, and a note
    /// that says so.
    #[doc(hidden)]
    #[must_use]
    pub const fn counted_ids(&self) -> Option<(u128, &'static str)> {
        match self.habits.counter {
            Some(InitialCounter { limit, note }) => Some((limit, note)),
            None => None,
        }
    }

    /// Returns -log2 of the probability of this spelling, or `None` if the format never uses it.
    pub(crate) fn spelling_cost(&self, spelling: Spelling) -> Option<f64> {
        if let Some(&(_, cost)) = self.spellings.iter().find(|(usual, _)| *usual == spelling) {
            return Some(cost);
        }
        let scheme = self.scheme.as_ref()?;
        match spelling {
            Spelling::Form(form) if form == scheme.text => Some(0.0),
            Spelling::Form(Form::Hex) if self.is_uuid() => Some(2.0),
            Spelling::Form(Form::Uuid) => Some(16.0),
            Spelling::Form(_) => Some(12.0),
            // Consider swapped bytes only if the layout has version bits. Without them, a swapped
            // id cannot be told from an ordinary one.
            Spelling::Swapped(swap, form) if has_version(&scheme.layout) => {
                let cost = if swap == Swap::Microsoft { 8.0 } else { 11.0 };
                Some(cost + self.spelling_cost(Spelling::Form(form))?)
            }
            _ => None,
        }
    }

    /// Creates a format with default habits. The builder methods below each set the field of the
    /// same or a similar name; `Habits` explains them.
    const fn named(name: Name) -> Self {
        let since = UnixTime::EPOCH;
        let habits = Habits {
            weight: 1.0,
            since,
            nodes: &[],
            sequences: &[],
            is_running: false,
            ticks: &[],
            apparent: None,
            is_copied: false,
            is_ours: false,
            early: None,
            counter: None,
        };
        Self { name, about: "", source: "", scheme: None, decoder: None, habits, spellings: &[] }
    }

    pub(crate) const fn decoded_by(name: &str, decoder: Decoder) -> Self {
        Self { decoder: Some(decoder), ..Self::named(Name::new(name)) }
    }

    pub(crate) const fn described(self, about: &'static str, source: &'static str) -> Self {
        Self { about, source, ..self }
    }

    pub(crate) const fn weight(mut self, weight: f64) -> Self {
        self.habits.weight = weight;
        self
    }

    /// Sets the first year of use, in 1970..=2100.
    pub(crate) const fn since(mut self, year: i64) -> Self {
        let days = (year - 1970) * 365 + (year - 1969) / 4;
        self.habits.since = UnixTime::from_seconds(days * 86_400);
        self
    }

    pub(crate) const fn nodes(mut self, usual: Usual) -> Self {
        self.habits.nodes = usual;
        self
    }

    pub(crate) const fn sequences(mut self, usual: Usual) -> Self {
        self.habits.sequences = usual;
        self
    }

    pub(crate) const fn ticks(mut self, usual: Usual) -> Self {
        self.habits.ticks = usual;
        self
    }

    pub(crate) const fn apparent(mut self, layout: &'static Layout) -> Self {
        self.habits.apparent = Some(layout);
        self
    }

    pub(crate) const fn running(mut self) -> Self {
        self.habits.is_running = true;
        self
    }

    pub(crate) const fn copied(mut self) -> Self {
        self.habits.is_copied = true;
        self
    }

    pub(crate) const fn ours(mut self) -> Self {
        self.habits.is_ours = true;
        self
    }

    pub(crate) const fn early(mut self, limit: u128, nodes: Usual, sequences: Usual) -> Self {
        self.habits.early = Some(EarlyYears { limit, usual: UsualFields { nodes, sequences } });
        self
    }

    pub(crate) const fn counted_below(mut self, limit: u128, note: &'static str) -> Self {
        self.habits.counter = Some(InitialCounter { limit, note });
        self
    }

    pub(crate) const fn spelled(self, spellings: &'static [(Spelling, f64)]) -> Self {
        Self { spellings, ..self }
    }
}

pub(crate) fn has_version(layout: &Layout) -> bool {
    const VERSION: Name = Name::new("ver");
    layout.fields().iter().any(|field| field.name() == VERSION)
}
