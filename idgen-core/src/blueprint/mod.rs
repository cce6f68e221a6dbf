//! Chooses and builds the generator for a layout. The handles, the catalog, the configuration files
//! and the testkit all use this one decision.
//!
//! **Invariant:** the layout and the timebase alone choose the [`Method`], so a type and a file with
//! the same layout need the same lease.

mod building;
#[cfg(feature = "random")]
mod inlined;
mod method;
#[cfg(feature = "random")]
mod optional_node;
mod risks;
mod shape;
mod uuid;

#[cfg(feature = "random")]
pub use inlined::Inlined;
pub use method::Method;
pub use shape::Shape;

pub use crate::scheme::OptionalNode;

use self::method::{is_wide, unsupported_field};
use crate::generator::BuildError;
use crate::layout::{Kind, Layout, Shifts};
use crate::{IdScheme, Scheme};

/// The most random bits that may be turned into a counter. UUIDv7 uses the same number.
const MOST_COUNTER_BITS: u32 = 20;

/// The recommended minimum of random bits in an id with a timestamp. A counter leaves this many.
const RANDOM_BITS_WITH_TIME: u32 = 48;

/// A scheme, together with the method for building its generator.
#[derive(Clone, Copy, Debug)]
pub struct Blueprint {
    scheme: Scheme,
    method: Method,
    /// The layout as the generator fills it: see [`line`](Self::line).
    line: Layout,
    /// Whether the sequence of `line` is the user's choice.
    has_own_sequence: bool,
}

impl Blueprint {
    /// Creates the blueprint for a scheme that was configured by a file or by flags.
    ///
    /// # Errors
    /// Returns the same errors as [`of`](Self::of). Also fails if the layout has data but no node
    /// id, or is a UUID layout with a non-standard epoch or tick. `of` accepts both, because
    /// existing programs define such types. Only `of` accepts a computed field, which its run-time
    /// generators leave at 0.
    pub fn new(scheme: Scheme) -> Result<Self, BuildError> {
        scheme.refuse_computed()?;
        let method = Method::of(&scheme)?;
        if let Some(data) = scheme.layout.first_of(&[Kind::Data])
            && !method.needs_lease()
        {
            let why = "holds data, which needs a node id in the same layout; add a node field, or \
                       change this field's kind to random or shard";
            return Err(unsupported_field(&scheme, data, why));
        }

        uuid::check_time(&scheme)?;
        Self::with_line(scheme, method, scheme.layout)
    }

    /// Creates the blueprint for a compile-time scheme.
    ///
    /// # Errors
    /// Returns an error if no method suits the layout, or its tick and sequence do not fit in a
    /// counter.
    pub fn of<S: IdScheme>() -> Result<Self, BuildError> {
        let scheme = Scheme::of::<S>();
        Self::with_line(scheme, Method::of(&scheme)?, S::LINE)
    }

    /// Returns the generation method.
    #[must_use]
    pub const fn method(&self) -> Method {
        self.method
    }

    /// Returns the kind of generator that the scheme gets.
    #[must_use]
    pub const fn shape(&self) -> Shape {
        Shape::of(self.method, &self.line)
    }

    /// Returns the layout that the generator fills in. It may use some of the scheme's random bits
    /// as a sequence.
    #[must_use]
    pub const fn line(&self) -> &Layout {
        &self.line
    }

    /// Returns the layout to pass to a [`Dressing`](crate::layout::Dressing). This is
    /// [`line`](Self::line), minus the sequence if the generator counts it separately from the
    /// tick.
    #[must_use]
    pub const fn counted(&self) -> Layout {
        let has_separate_sequence = self.method.needs_lease() && is_wide(&self.line);
        if has_separate_sequence { self.line.without_sequence() } else { self.line }
    }

    /// Decides which layout the generator fills. `own` is the one that the scheme suggests: a
    /// type's [`IdScheme::LINE`].
    fn with_line(scheme: Scheme, method: Method, own: Layout) -> Result<Self, BuildError> {
        let layout = scheme.layout;
        let has_own_sequence = own.sequence_bits() > 0;
        let line = match method {
            Method::Tailed if has_own_sequence || own != layout => own,
            Method::Tailed => with_widest_counter(&layout).unwrap_or(layout),
            Method::WithPayload if own.divides_only_random_bits_of(&layout) => own,
            _ => layout,
        };

        let blueprint = Self { scheme, method, line, has_own_sequence };
        Shifts::for_layout(&blueprint.counted(), 0)?;
        Shifts::for_layout(&line.sequence_alone(), 0)?;
        Ok(blueprint)
    }
}

impl Scheme {
    /// Rejects schemes with data fields, for callers that cannot pass data with each id.
    ///
    /// # Errors
    /// If the layout has [such fields](Layout::data_fields).
    #[doc(hidden)]
    pub fn refuse_data(&self) -> Result<(), BuildError> {
        let scheme = self.name;
        match self.layout.data_fields().next() {
            Some(_) if self.layout.shard_field().is_some() => Err(BuildError::NoShard { scheme }),
            Some(field) => Err(BuildError::NoData { scheme, field: field.name() }),
            None => Ok(()),
        }
    }
}

/// Turns as many random bits into a sequence as the layout can spare.
///
/// Without a counter, each id would take a tick, and time would run ahead.
fn with_widest_counter(layout: &Layout) -> Option<Layout> {
    let spare = layout.mask_of(Kind::Random).count_ones().saturating_sub(RANDOM_BITS_WITH_TIME);
    let widths = (1..=spare.min(MOST_COUNTER_BITS)).rev();
    let mut lines = widths.filter_map(|bits| layout.with_counter(bits));
    lines.find(|line| Shifts::for_layout(line, 0).is_ok())
}
