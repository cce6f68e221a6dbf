//! Snowflake layouts of other generators.

use std::time::Duration;

use idgen_core::catalog::Entry;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Name, Scheme, Timebase, UnixTime};
use idgen_snowflake::others::{
    Edb, EdbTimeshard, PgEdge, PgEdgeNodeLast, UnixSnowflake, Yitter, YitterDotnet,
};

use crate::format::Format;
use crate::habits::{FEW_NODES, FROM_ZERO, Usual, within};

/// Layouts of other generators that consist of a tick, a node id and a sequence. Each has a
/// [`scheme`](Format::scheme), from which `idgen-core` can also build a generator.
pub static PRESETS: &[Format] = &[
    described(&UnixSnowflake::ENTRY).weight(3.0).since(2010).nodes(FEW_NODES).sequences(FROM_ZERO),
    yitter(&Yitter::ENTRY).weight(1.1),
    yitter(&YitterDotnet::ENTRY),
    postgres(&PgEdge::ENTRY).sequences(FROM_ZERO),
    postgres(&PgEdgeNodeLast::ENTRY).sequences(FROM_ZERO),
    postgres(&Edb::ENTRY).since(2021).sequences(FROM_ZERO),
    postgres(&EdbTimeshard::ENTRY).weight(0.05),
];

/// A sign bit, 41 bits of tick, 10 of node id and 12 of sequence.
pub(crate) const SIGNED: Layout = PgEdge::LAYOUT;

/// A scheme of decimal ids with ticks of a millisecond.
pub(crate) const fn millis(name: &str, layout: Layout, epoch_millis: i64) -> Scheme {
    let timebase = Timebase::new(UnixTime::from_millis(epoch_millis), Duration::from_millis(1));
    Scheme { name: Name::new(name), layout, timebase: Some(timebase), text: Form::Decimal }
}

const fn described(entry: &Entry) -> Format {
    Format::of(entry.scheme).described(entry.about, entry.source)
}

const fn yitter(entry: &Entry) -> Format {
    /// The sequence numbers 0 to 4 are reserved.
    const FROM_FIVE: Usual = &[within(5..=5, 0.7), within(6..=9, 0.15), within(5..=63, 0.14)];
    described(entry).copied().since(2021).nodes(FEW_NODES).sequences(FROM_FIVE)
}

const fn postgres(entry: &Entry) -> Format {
    described(entry).copied().weight(0.6).nodes(FEW_NODES)
}

pub(crate) const fn tick(bits: u8) -> Field {
    Field::new(Kind::Tick, bits)
}
