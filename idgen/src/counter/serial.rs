//! `Serial`: the scheme of a sequence's numbers.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Id, IdScheme, Timebase};
use idgen_range::Run;

/// The scheme of the numbers that a [`Sequence`](crate::Sequence) generates. An `Id<Serial>` is a
/// decimal number below 2^63, and a `BIGINT` in a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Serial {}

impl IdScheme for Serial {
    type Word = u64;
    const NAME: &'static str = "serial";
    const LAYOUT: Layout =
        Layout::new(64, &[Field::new(Kind::Unused, 1), Field::new(Kind::Data, 63).named("number")]);
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Decimal;
}

impl Serial {
    pub(super) fn first_of(run: Run) -> Id<Self> {
        Id::from_word(run.first).unwrap_or_else(|_| unreachable!("a sequence ends below 2^63"))
    }
}
