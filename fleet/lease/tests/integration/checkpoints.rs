//! Shows why the high-water mark is recorded before ids are issued. The same generator, crashes and
//! clock are tried twice: with the record written after the ids are issued, and with the record
//! written before.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::Window;
use idgen_core::clock::ScriptedClock;
use idgen_core::generator::{Builder, Generator, Shared};
use idgen_core::{Id, UnixTime};
use idgen_snowflake::Snowflake;

/// How many ids are issued between two writes of the record.
const EVERY: usize = 10_000;

/// What survives a crash: the tick that the next generator starts at.
#[derive(Default)]
struct Disk(u64);

/// Makes ids, and simulates a crash between two writes of the record.
fn run_until_crash(disk: &mut Disk, clock: &Arc<ScriptedClock>, ahead: bool) -> Vec<Id<Snowflake>> {
    let window = Window::from_start(disk.0.max(1));
    let ids: Shared<Snowflake, _> = Builder::<Snowflake>::on(Arc::clone(clock))
        .node(7)
        .window(window)
        .max_drift(Duration::MAX)
        .shared()
        .unwrap();
    let mut made = Vec::new();
    for _ in 0..5 {
        if ahead {
            // Write the record first, with a tick that the next `EVERY` ids cannot reach. A tick
            // holds 4,096 ids.
            let next = ids.generate().unwrap();
            disk.0 = next.tick() + 1 + (EVERY as u64).div_ceil(4_096);
            made.push(next);
            made.extend(ids.generate_batch(EVERY - 1).unwrap());
        } else {
            made.extend(ids.generate_batch(EVERY).unwrap());
            disk.0 = made.last().unwrap().tick() + 1;
        }
    }
    // The crash comes before the next record.
    if ahead {
        made.extend(ids.generate_batch(1).unwrap().into_iter().filter(|id| id.tick() < disk.0));
    } else {
        made.extend(ids.generate_batch(EVERY - 1).unwrap());
    }
    made
}

fn repeated(ahead: bool) -> usize {
    let clock = Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_700_000_000)));
    let mut disk = Disk::default();
    let mut seen = HashSet::new();
    let mut repeated = 0;
    for _ in 0..5 {
        repeated += run_until_crash(&mut disk, &clock, ahead)
            .into_iter()
            .filter(|id| !seen.insert(*id))
            .count();
        // The clock is set back while the process is down.
        clock.set(UnixTime::from_seconds(1_600_000_000));
    }
    repeated
}

#[test]
fn recording_afterwards_repeats_what_came_after_the_last_record() {
    assert!(repeated(false) > 0, "recording afterwards repeated nothing");
}

#[test]
fn recording_ahead_repeats_nothing() {
    assert_eq!(repeated(true), 0);
}
