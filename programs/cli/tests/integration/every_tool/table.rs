//! The table of schemes and tools. It lists the refusals, and every other pair must work.
//!
//! A row names its schemes by the property that makes its reason true. So a new scheme needs no row,
//! unless a tool refuses it for a new reason.

use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::layout::{Field, Kind};
use idgen_rig::Listed;

use super::Tool::{self, *};
use super::changes::REPLACED;

/// These tools refuse these schemes.
pub(super) struct Refusal {
    pub(super) tools: &'static [Tool],
    schemes: fn(&Listed) -> bool,
    /// A part of the message.
    pub(super) says: &'static str,
}

/// The first row that applies decides.
#[rustfmt::skip]
pub(super) const REFUSALS: &[Refusal] = &[
    // Some subcommands take only names.
    row(&[Schemes, Migrate, MigrateFrom], is_sample, "invalid value"),
    row(&[Name], |it| !it.is_from_names(), "invalid value"),

    // No generator makes these ids.
    row(&[Generate, AtTime, Sql, SqlTimes, Bench, Torture, Vote, Lend, Observe, Harness, StoreSetup],
        Listed::is_from_names, "made from names"),
    row(&[Serve], Listed::is_from_names, "nor a scheme that idgen can generate"),
    row(&[Flags, Validate, Testkit], Listed::is_from_names, "holds data, which needs a tick"),
    row(&[Generate, Flags, Bench, Torture, Serve, Observe, Harness, StoreSetup], has_ended, "have come to an end"),
    row(&[Lend], has_ended, "has ended"),
    row(&[Migrate], has_ended, "has passed"),
    row(&[Validate], has_ended, "before now"),
    row(&[Sql], has_ended, "every call of the function would fail"),
    row(&[Successor], has_ended, "no room above"),
    row(&[Vote], has_ended, "its layout ends before"),

    // These tools need a time, or ids that begin with it.
    row(&[Flags], is_counter, "needs --epoch"),
    row(&[Range, Sql, SqlTimes, Migrate, MigrateFrom], has_no_time, "no time"),
    row(&[Range], |it| !it.scheme.layout.is_time_ordered(), "do not sort by time"),
    row(&[SqlTimes], |it| !has_time_for_sql(it), "do not begin with a time that SQL can read"),
    row(&[AtTime, Sql], |it| !it.data().is_empty(), "each id needs"),
    row(&[AtTime], |it| !has_time_and_many_random_bits(it), "cannot be generated for a given time"),
    row(&[Migrate, MigrateFrom], |it| !is_target_of_migrations(it),
        "must have 64 bits of tick, node (2 bits or more)"),
    row(&[Sql], |it| !is_plain_integer(it) && it.name() != "uuid-v7", "not a 64-bit layout with only"),

    // Only 64-bit ids can be replaced, and a vote only replaces one plain layout by another.
    row(&[Successor], |it| is_wide(it) || has_no_time(it), "not 64-bit ids that begin with their time"),
    row(&[AsSuccessor], is_wide, "not 64-bit ids that begin with their time"),
    row(&[Vote], |it| !it.is_leased(), "hold no lease"),
    row(&[Vote], is_counter, "have no timestamp"),
    row(&[Vote], is_wide, "not 64-bit ids that begin with their time"),
    row(&[AsVoted], is_wide, "more than 64 bits"),
    row(&[AsVoted], |it| it.name() == REPLACED, "it already has this configuration"),
    row(&[Vote, AsVoted], has_payload, "random bits or data; write a successor's file"),

    // These tools need a lease, or a causal order.
    row(&[Torture], |it| !it.is_leased(), "use no node ids"),
    row(&[Lend], |it| !it.is_leased() || has_no_time(it) || it.scheme.layout.node_bits() == 0,
        "lack a node id or a time"),
    row(&[Lend], has_payload, "not all borrowers can fill its random bits"),
    row(&[Observe], |it| !is_logical_clock(it), "no logical clock"),
    row(&[Testkit], |it| !it.is_leased() && !is_wide(it), "a repeat is likely"),
    row(&[Bench], has_long_tick, "would mostly wait for the clock"),
];

/// The reason for which the tool refuses the scheme. `None` if it must work.
pub(super) fn refusal(tool: Tool, listed: &Listed) -> Option<&'static str> {
    let applies = |row: &&Refusal| row.tools.contains(&tool) && (row.schemes)(listed);
    REFUSALS.iter().find(applies).map(|row| row.says)
}

const fn row(tools: &'static [Tool], schemes: fn(&Listed) -> bool, says: &'static str) -> Refusal {
    Refusal { tools, schemes, says }
}

fn has_ended(it: &Listed) -> bool {
    it.scheme.has_ended(SystemClock.wall())
}

fn is_sample(it: &Listed) -> bool {
    it.entry.is_none()
}

fn has_no_time(it: &Listed) -> bool {
    it.scheme.timebase.is_none()
}

fn has_long_tick(it: &Listed) -> bool {
    it.scheme.timebase.is_some_and(|base| base.tick() > Duration::from_secs(1))
}

fn is_counter(it: &Listed) -> bool {
    has_no_time(it) && it.scheme.layout.tick_bits() > 0
}

fn is_wide(it: &Listed) -> bool {
    it.scheme.layout.width() > 64
}

/// Whether the ids have random bits or data.
fn has_payload(it: &Listed) -> bool {
    it.scheme.layout.payload_bits() > 0
}

fn is_plain_integer(it: &Listed) -> bool {
    !is_wide(it) && !has_payload(it)
}

fn has_time_and_many_random_bits(it: &Listed) -> bool {
    let layout = &it.scheme.layout;
    let has_bits_of_uuid_v7 = layout.sequence_bits() + layout.payload_bits() >= 74;
    !has_no_time(it) && layout.node_bits() == 0 && has_bits_of_uuid_v7
}

fn is_target_of_migrations(it: &Listed) -> bool {
    let has_lanes = it.scheme.layout.node_bits() >= 2 && it.scheme.layout.sequence_bits() > 0;
    (is_plain_integer(it) && has_lanes) || it.name() == "uuid-v7"
}

/// In 128 bits, SQL reads only a tick of 48 bits at the top.
fn has_time_for_sql(it: &Listed) -> bool {
    let first = it.scheme.layout.fields()[0];
    !is_wide(it) || (first.kind(), first.bits()) == (Kind::Tick, 48)
}

/// The generator of `uuid-v6` has the fields in the right order, but draws the node id for each id.
fn is_logical_clock(it: &Listed) -> bool {
    let kinds = it.scheme.layout.fields().iter().map(Field::kind);
    let mut from_node = kinds.skip_while(|kind| !matches!(kind, Kind::Node | Kind::Shard));
    let has_node_last = from_node.all(|kind| kind != Kind::Sequence);
    it.scheme.layout.is_time_ordered()
        && has_node_last
        && !has_payload(it)
        && it.name() != "uuid-v6"
}
