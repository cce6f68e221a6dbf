//! Layouts of existing systems, and one for JavaScript.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

use crate::snowflake::{CLASSIC, millis_since};

/// The snowflake layout of Twitter and X.
///
/// To get a generator, call `idgen::Ids::<Twitter>::from_env()`, which leases a node id. Its ids
/// have the type `Id<Twitter>`; this type only names the scheme.
///
/// An id has 41 bits of milliseconds since 2010-11-04T01:42:54.657Z, a 5-bit datacenter, a 5-bit
/// worker and a 12-bit sequence. The layout lasts until 2080-07-10.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_snowflake::Twitter;
///
/// let id: Id<Twitter> = "1541815603606036480".parse()?;
/// assert_eq!(id.time().unwrap().to_string(), "2022-06-28T16:07:40.105Z");
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// `IdWorker.scala` in github.com/twitter-archive/snowflake, tag snowflake-2010.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Twitter {} // the type of its ids is `Id<Twitter>`

idgen_core::scheme_is_no_id!(Twitter);

impl IdScheme for Twitter {
    type Word = u64;
    const NAME: &'static str = "twitter";
    const LAYOUT: Layout = CLASSIC;
    const TIMEBASE: Option<Timebase> = Some(millis_since(1_288_834_974_657));
    const TEXT: Form = Form::Decimal;
}

/// Discord's snowflake layout.
///
/// To get a generator, call `idgen::Ids::<Discord>::from_env()`, which leases a node id. Its ids
/// have the type `Id<Discord>`; this type only names the scheme.
///
/// An id has 42 bits of milliseconds since 2015-01-01, a 5-bit worker, a 5-bit process and a 12-bit
/// sequence (Discord's *increment*). The layout uses all 64 bits, so ids from 2084-09-06 on are
/// negative as signed integers.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_snowflake::Discord;
///
/// let id: Id<Discord> = "175928847299117063".parse()?;
/// assert_eq!(id.time().unwrap().to_string(), "2016-04-30T11:18:25.796Z");
/// assert_eq!((id.field("worker"), id.field("process"), id.sequence()), (Some(1), Some(0), 7));
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// Discord's developer documentation, *API Reference*, section *Snowflakes*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Discord {} // the type of its ids is `Id<Discord>`

idgen_core::scheme_is_no_id!(Discord);

impl IdScheme for Discord {
    type Word = u64;
    const NAME: &'static str = "discord";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Tick, 42),
            Field::new(Kind::Node, 5).named("worker"),
            Field::new(Kind::Node, 5).named("process"),
            Field::new(Kind::Sequence, 12),
        ],
    );
    const TIMEBASE: Option<Timebase> = Some(millis_since(1_420_070_400_000));
    const TEXT: Form = Form::Decimal;
}

/// Mastodon's id layout: a 48-bit Unix timestamp in milliseconds and a 16-bit sequence, with no
/// node id.
///
/// To get a generator, call `idgen::Ids::<Mastodon>::from_env()`. Its ids have the type
/// `Id<Mastodon>`; this type only names the scheme.
///
/// Mastodon itself computes the 16 bits as a hash of the table name, a secret and the time, plus
/// the value of a database sequence. This hides the number of posts. This crate simply counts from
/// 0 in each millisecond. As there is no node id, run only one generator at a time.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_snowflake::Mastodon;
///
/// let id: Id<Mastodon> = "109372843234780274".parse()?;
/// assert_eq!(id.time().unwrap().to_string(), "2022-11-19T22:32:24.085Z");
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// `lib/mastodon/snowflake.rb` in github.com/mastodon/mastodon.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Mastodon {} // the type of its ids is `Id<Mastodon>`

idgen_core::scheme_is_no_id!(Mastodon);

impl IdScheme for Mastodon {
    type Word = u64;
    const NAME: &'static str = "mastodon";
    const LAYOUT: Layout =
        Layout::new(64, &[Field::new(Kind::Tick, 48), Field::new(Kind::Sequence, 16)]);
    const TIMEBASE: Option<Timebase> = Some(millis_since(0));
    const TEXT: Form = Form::Decimal;
}

/// The layout of Meituan's Leaf in snowflake mode.
///
/// To get a generator, call `idgen::Ids::<Leaf>::from_env()`, which leases a node id. Its ids have
/// the type `Id<Leaf>`; this type only names the scheme.
///
/// An id has 41 bits of milliseconds since 2010-11-04T01:42:54.657Z, a 10-bit worker and a 12-bit
/// sequence.
///
/// # Source
/// `SnowflakeIDGenImpl.java` in github.com/Meituan-Dianping/Leaf. Leaf uses Twitter's epoch by
/// default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Leaf {} // the type of its ids is `Id<Leaf>`

idgen_core::scheme_is_no_id!(Leaf);

impl IdScheme for Leaf {
    type Word = u64;
    const NAME: &'static str = "leaf";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 10).named("worker"),
            Field::new(Kind::Sequence, 12),
        ],
    );
    const TIMEBASE: Option<Timebase> = Some(millis_since(1_288_834_974_657));
    const TEXT: Form = Form::Decimal;
}

/// The default layout of Baidu's UidGenerator.
///
/// This layout has ended, so it has no generator. Parse its ids as `Id<Baidu>`; this type only
/// names the scheme.
///
/// An id has 28 bits of seconds since 2016-05-20 (Beijing time), a 22-bit worker and a 13-bit
/// sequence.
///
/// 28 bits of seconds last 8.5 years: the last tick was 2024-11-20T13:24:15Z. Ids can still be
/// decoded, but building a generator fails. To generate ids, use this layout with your own epoch.
///
/// # Source
/// `DefaultUidGenerator.java` in github.com/baidu/uid-generator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Baidu {} // the type of its ids is `Id<Baidu>`

idgen_core::scheme_is_no_id!(Baidu);

impl IdScheme for Baidu {
    type Word = u64;
    const NAME: &'static str = "baidu";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 28),
            Field::new(Kind::Node, 22).named("worker"),
            Field::new(Kind::Sequence, 13),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::from_seconds(1_463_673_600), Duration::from_secs(1)));
    const TEXT: Form = Form::Decimal;
}

/// A 53-bit snowflake layout, whose ids a JavaScript number holds exactly.
///
/// To get a generator, call `idgen::Ids::<Js53>::from_env()`, which leases a node id. Its ids have
/// the type `Id<Js53>`; this type only names the scheme.
///
/// An id has 41 bits of milliseconds since 2020-01-01, a 6-bit worker and a 6-bit sequence.
///
/// There can be 64 workers, and each can generate 64 ids per millisecond. The ids last until
/// 2089-09-06.
///
/// # Source
/// ECMA-262, *Number.MAX_SAFE_INTEGER*: 2^53 - 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Js53 {} // the type of its ids is `Id<Js53>`

idgen_core::scheme_is_no_id!(Js53);

impl IdScheme for Js53 {
    type Word = u64;
    const NAME: &'static str = "js53";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 11),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 6).named("worker"),
            Field::new(Kind::Sequence, 6),
        ],
    );
    const TIMEBASE: Option<Timebase> = Some(millis_since(1_577_836_800_000));
    const TEXT: Form = Form::Decimal;
}
