//! Checks that a process that starts with the old settings can switch to a new layout or tick.
//!
//! Running processes vote against a change that they cannot switch to. But if none is running, the
//! change would be committed unopposed, and afterwards no process could start.

use core::time::Duration;

use idgen_core::blueprint::{Blueprint, Method};
use idgen_core::catalog::Settings;
use idgen_core::clock::ScriptedClock;
use idgen_core::generator::{Builder, Start};
use idgen_core::{Scheme, UnixTime};

use crate::rules::grant::Reach;

/// Checks that an `AnyIds` for `old` with these settings can start in the scheme `new` at the time `at`.
pub(super) fn check(
    old: &Scheme,
    settings: &Settings,
    new: &Scheme,
    at: UnixTime,
    window: Duration,
) -> Result<(), String> {
    try_start(old, settings, new, at, window).map_err(|why| {
        format!(
            "a process with the old settings could not follow: {why}; write a successor's file \
             with `idgen plan --successor-of`, and deploy that"
        )
    })
}

fn try_start(
    old: &Scheme,
    settings: &Settings,
    new: &Scheme,
    at: UnixTime,
    window: Duration,
) -> Result<(), String> {
    // A running process can follow only if both layouts consist of tick, node id and sequence. A
    // handle keeps the data fields with which it started, and one that borrows its node id from a
    // server fills no random bits.
    if Method::of(old) != Ok(Method::Shared) {
        return Err(format!("{} ids have random bits or data", old.name));
    }
    if Method::of(new) != Ok(Method::Shared) {
        return Err("the new layout has random bits or data".into());
    }
    Blueprint::new(*new).map_err(|error| error.to_string())?;

    // Build a generator as such a process would, with any node id, at the time of the change.
    let mut settings = *settings;
    settings.node.get_or_insert(0);
    settings.start = Start::Nothing;
    let builder = Builder::of(*new).clock(ScriptedClock::at(at)).settings(&settings);
    let generator = builder.erased().map_err(|error| {
        format!("{error}, so the new configuration needs a different value for that setting")
    })?;

    let drift = generator.windowed().map_or(0, |line| line.max_drift());
    if !Reach::of(new.timebase, window).has_room_for(drift) {
        return Err(format!("a window of {window:?} is too short for its drift in these ticks"));
    }
    Ok(())
}
