//! Small limits, with which the models run the real rules of `idgen_lease::remote`.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};
use idgen_lease::remote::{Acquisition, Holding, Incarnation, Margins, Present, Record};
use idgen_lease::{Ask, Block, Realm};

/// A scheme with one node id. Its ticks are milliseconds since 1970.
pub(crate) const REALM: Realm = Realm::of(Scheme {
    name: Name::new("model"),
    layout: Layout::new(64, &[Field::new(Kind::Unused, 32), Field::new(Kind::Tick, 32)]),
    timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1))),
    text: Form::Decimal,
});

/// How many ticks the clocks of the store's servers may be ahead of true time.
pub(crate) const SERVER_SKEW: u64 = 1;

/// How many ticks the clock of a client that holds a lease may be ahead of the store's clock.
pub(super) const MAX_SKEW: u64 = 1;

/// The longest window that a client may reserve, in ticks. Two is the minimum, because a window
/// must be able to cover the current tick and the next.
pub(super) const LONGEST_WINDOW: u64 = 2;

pub(crate) const MARGINS: Margins = Margins {
    longest_window: Duration::from_millis(LONGEST_WINDOW),
    max_skew: Duration::from_millis(MAX_SKEW),
    server_skew: Duration::from_millis(SERVER_SKEW),
};

/// The node id that both clients want.
pub(crate) fn node() -> Block {
    REALM.block(0, 0).unwrap_or_else(|error| unreachable!("{error}"))
}

/// The first instant of a tick.
pub(crate) const fn time(tick: u64) -> UnixTime {
    UnixTime::from_millis(tick as i64)
}

/// Takes the node id and asks for a window in one step, by the real rules. `read` is the incarnation
/// that the client has read. Returns the start and the end of the window, unless the store refuses.
pub(crate) fn next_window(
    (realm, margins): (Realm, Margins),
    present: &Present<'_>,
    read: Incarnation,
    mark: u64,
    length: u64,
) -> Option<(u8, u8)> {
    let records = [(node(), Record { stamp: 0, mark, term: 0, written: present.now })];
    let acquisition = Acquisition::new(&realm, &margins, &read, node(), 1, records);
    let (_, record) = acquisition.decide(present, &records).ok()?.pop()?;
    let mut holding = Holding::new(realm, margins, read, &acquisition);
    let update = holding.ask(Ask { from: 0, length }, present.now).ok()?;
    update.decide(present, Some(&record)).ok()?;
    let window = holding.granted()?;
    Some((window.start().try_into().ok()?, window.end().try_into().ok()?))
}
