//! The `nano128` scheme: 128-bit ids with a time in nanoseconds, a node id and a sequence.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

#[cfg(feature = "std")]
use idgen_core::generator::Builder;

/// A 128-bit id: a 64-bit timestamp in nanoseconds since 1970, a 48-bit node id and a 16-bit
/// sequence.
///
/// To get a generator, call `idgen::Ids::<Nano128>::from_env()`, which leases a node id. Its ids
/// have the type `Id<Nano128>`; this type only names the scheme.
///
/// The ids of one generator are strictly increasing, and the timestamp lasts until 2554-07-21.
///
/// Generating a single id consumes a whole nanosecond, and the id's sequence number is 0. Only
/// batches use the sequence, with up to 65,536 ids in each nanosecond, so the layout never limits
/// the rate.
///
/// At high rates, a shared background thread caches the time every 500 µs. Between updates, the
/// generator counts up from the cached time, so timestamps can be that much too early. To read the
/// clock for every id, pass one to [`Builder::clock`](idgen_core::generator::Builder::clock).
///
/// # Example
/// ```
/// use idgen_128::Nano128;
/// use idgen_core::{Id, layout::Parts};
///
/// let parts = Parts { tick: 1_577_836_800_000_000_001, node: 7, sequence: 3, payload: 0 };
/// let id = Id::<Nano128>::from_parts(parts)?;
/// assert_eq!(id.to_string(), "15e59a35b98a00010000000000070003");
/// assert_eq!(id.time().unwrap().to_string(), "2020-01-01T00:00:00.000000001Z");
/// # Ok::<(), idgen_core::layout::RangeError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Nano128 {} // an id is an `Id<Nano128>`, from `Ids::<Nano128>::from_env()?`

idgen_core::scheme_is_no_id!(Nano128);

impl IdScheme for Nano128 {
    type Word = u128;
    const NAME: &'static str = "nano128";
    const LAYOUT: Layout = Layout::new(
        128,
        &[Field::new(Kind::Tick, 64), Field::new(Kind::Node, 48), Field::new(Kind::Sequence, 16)],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_nanos(1)));
    const TEXT: Form = Form::Hex;
}

#[cfg(feature = "std")]
impl Nano128 {
    /// Returns a builder for a generator whose node id you assign. Finish it with
    /// [`Builder::ticked`].
    ///
    /// Nothing checks that the node id is unique, and two generators with the same one can produce
    /// duplicate ids.
    pub fn builder() -> Builder<Self> {
        Builder::new()
    }
}
