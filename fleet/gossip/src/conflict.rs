//! A duplicate node id, and the ids that may have repeated because of it.

use core::fmt;
use core::ops::{Range, RangeInclusive};
use std::net::SocketAddr;

use idgen_core::layout::Parts;
use idgen_core::{Scheme, UnixTime};
use idgen_lease::Realm;

use crate::claim::Claim;

/// This process and another member have held the same node id at the same time.
///
/// `Display` writes the whole report as one line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Conflict {
    /// The namespace and the scheme.
    pub realm: Realm,
    /// The node ids that both have held.
    pub nodes: RangeInclusive<u64>,
    /// The address of the other member.
    pub other: SocketAddr,
    /// Whether this process has given up the node id because of the conflict.
    pub has_yielded: bool,
    /// Whether at least one of the two has stopped using the node id. Until then the span grows.
    pub is_over: bool,
    /// Where ids may have repeated. `None` if the two had no windows at the same time.
    pub span: Option<Span>,
}

/// The ticks in which ids may have repeated. Every duplicate of the conflict lies within.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Span {
    /// The ticks.
    pub ticks: Range<u64>,
    /// The same as times. `None` if the ids contain no time.
    pub times: Option<Range<UnixTime>>,
    /// The least and the greatest id of these ticks, of any node id. `None` if the scheme's ids are
    /// not in the order of their ticks.
    pub ids: Option<RangeInclusive<u128>>,
}

impl Conflict {
    pub(crate) fn between(realm: Realm, ours: &Claim, theirs: &Claim, other: SocketAddr) -> Self {
        Self {
            realm,
            nodes: ours.nodes.0.max(theirs.nodes.0)..=ours.nodes.1.min(theirs.nodes.1),
            other,
            has_yielded: ours.yielded_to.is_some(),
            is_over: ours.has_ended() || theirs.has_ended(),
            span: shared_ticks(ours, theirs).map(|ticks| Span::of(realm.scheme(), ticks)),
        }
    }

    /// The ids of the span as a condition for SQL, such as `id BETWEEN 4194304 AND 8388607`. Ids of
    /// more than 64 bits are quoted, in their scheme's text form.
    #[must_use]
    pub fn sql(&self) -> Option<String> {
        let scheme = self.realm.scheme();
        let ids = self.span.as_ref()?.ids.as_ref()?;
        let literal = |&id: &u128| match scheme.layout.width() {
            ..=64 => id.to_string(),
            _ => format!("'{}'", scheme.format(id)),
        };
        Some(format!("id BETWEEN {} AND {}", literal(ids.start()), literal(ids.end())))
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let namespace = self.realm.namespace();
        let other = self.other;
        match (self.nodes.start(), self.nodes.end()) {
            (first, last) if first == last => write!(f, "{namespace}: node id {first} is doubled"),
            (first, last) => write!(f, "{namespace}: node ids {first} to {last} are doubled"),
        }?;

        let outcome = match (self.has_yielded, self.is_over) {
            (true, _) => "this process started later, and has stopped using it",
            (false, true) => "one of the two has stopped using it",
            (false, false) => "both may still use it",
        };
        write!(f, " with the member {other}; {outcome}; ")?;

        let Some(span) = &self.span else { return f.write_str("no id has repeated") };
        match &span.times {
            Some(times) => write!(f, "ids from {} to {}", times.start, times.end),
            None => write!(f, "ids of the ticks {} to {}", span.ticks.start, span.ticks.end - 1),
        }?;
        f.write_str(if self.is_over { " may have repeated" } else { " may have repeated so far" })?;
        self.sql().map_or(Ok(()), |sql| write!(f, ": {sql}"))
    }
}

impl Span {
    fn of(scheme: &Scheme, ticks: Range<u64>) -> Self {
        let layout = &scheme.layout;
        let greatest = scheme.layout.unpack(u128::MAX);
        let least = layout.pack(Parts { tick: ticks.start, ..Parts::default() });
        let last = layout.pack(Parts { tick: greatest.tick.min(ticks.end - 1), ..greatest });
        let ids = if layout.is_time_ordered() { least.ok().zip(last.ok()) } else { None };
        let times = scheme.timebase.map(|base| base.time_of(ticks.start)..base.time_of(ticks.end));
        Self { ticks, times, ids: ids.map(|(least, last)| least..=last) }
    }
}

/// The ticks that both claims have, or can still get.
///
/// Only a claim that has ended limits the span. The last known window of an open claim does not:
/// its member may have received another window since, for ticks that a member with a fast clock has
/// already used.
fn shared_ticks(ours: &Claim, theirs: &Claim) -> Option<Range<u64>> {
    let ended =
        [ours, theirs].into_iter().filter(|claim| claim.has_ended()).map(|claim| claim.ticks.end);
    let end = ended.min().unwrap_or(ours.ticks.end.max(theirs.ticks.end));
    let ticks = ours.ticks.start.max(theirs.ticks.start)..end;
    [&ours.ticks, &theirs.ticks, &ticks].iter().all(|range| !range.is_empty()).then_some(ticks)
}
