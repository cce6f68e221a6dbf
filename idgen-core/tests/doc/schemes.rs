// Schemes for the examples in this crate's documentation, which include this file. They are copies
// of those in `idgen-snowflake` and `idgen-uuid`, because those crates depend on this one.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::typed::{Entity, TypedId};
use idgen_core::{IdScheme, Timebase, UnixTime};

const fn millis_since(epoch_millis: i64) -> Option<Timebase> {
    Some(Timebase::new(UnixTime::from_millis(epoch_millis), Duration::from_millis(1)))
}

pub enum Snowflake {}

impl IdScheme for Snowflake {
    type Word = u64;
    const NAME: &'static str = "snowflake";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 5).named("datacenter"),
            Field::new(Kind::Node, 5).named("worker"),
            Field::new(Kind::Sequence, 12),
        ],
    );
    const TIMEBASE: Option<Timebase> = millis_since(1_577_836_800_000);
    const TEXT: Form = Form::Decimal;
}

pub enum Twitter {}

impl IdScheme for Twitter {
    type Word = u64;
    const NAME: &'static str = "twitter";
    const LAYOUT: Layout = Snowflake::LAYOUT;
    const TIMEBASE: Option<Timebase> = millis_since(1_288_834_974_657);
    const TEXT: Form = Form::Decimal;
}

pub enum UuidV7 {}

impl IdScheme for UuidV7 {
    type Word = u128;
    const NAME: &'static str = "uuid-v7";
    const LAYOUT: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Tick, 48).named("unix_ts_ms"),
            Field::new(Kind::Version(7), 4).named("ver"),
            Field::new(Kind::Random, 12).named("rand_a"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Random, 62).named("rand_b"),
        ],
    );
    const LINE: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Unused, 4),
            Field::new(Kind::Tick, 44).named("unix_ts_ms"),
            Field::new(Kind::Version(7), 4).named("ver"),
            Field::new(Kind::Sequence, 12).named("counter_high"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Sequence, 8).named("counter_low"),
            Field::new(Kind::Random, 54),
        ],
    );
    const TIMEBASE: Option<Timebase> = millis_since(0);
    const TEXT: Form = Form::Uuid;
}

#[cfg(feature = "random")]
impl idgen_core::ReadyScheme for UuidV7 {
    fn generate() -> idgen_core::Id<Self> {
        static IDS: idgen_core::generator::Ready<UuidV7> = idgen_core::generator::Ready::new();
        IDS.generate()
    }
}

pub enum Order {}

impl Entity for Order {
    const PREFIX: &'static str = "order";
}

pub type OrderId = TypedId<Order, UuidV7>;
