//! A lease's reserve: a second node id with a long window, for the time without a usual window.
//!
//! *Usual* node ids and windows are those outside the reserve.
//!
//! The keeper thread extends the long window while the store answers. A caller whose
//! usual window has ended cuts a short *slice* from the long window for the reserve's generator.
//! That needs no request, so it works while the keeper thread hangs.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::generator::ErasedGenerator;
use idgen_core::restore;

use super::generators::{BlockGenerator, Generators, cause, within_layout};
use super::interval::Progress;
use super::switch::SwitchGuard;
use crate::process::lock;
use crate::rules::grant::Reach;
use crate::{Block, Hold, Lease, LeaseError, ReserveHealth, ReserveStore, StoreError};

/// A usual window is as long as this many slices.
const SLICES: u64 = 100;

/// The order of the locks is `renewal`, the switch, `long_window`.
#[derive(Default)]
pub(crate) struct Reserve {
    /// Held during calls to the store, so callers never lock it.
    renewal: Mutex<Renewal>,
    long_window: Mutex<Option<LongWindow>>,
    /// Why the long window was not extended.
    error: Mutex<Option<Arc<StoreError>>>,
}

/// Ticks that the store has granted to a block of the reserve.
#[derive(Clone, Copy)]
struct LongWindow {
    block: Block,
    /// The generator's index in the switch.
    index: usize,
    start: u64,
    end: u64,
    /// The [era](restore::era) in which the block was requested. In a later one, several copies of
    /// the process may have the long window.
    era: u64,
}

#[derive(Default)]
struct Renewal {
    /// The hold, and the era in which it was requested.
    hold: Option<(Box<dyn Hold>, u64)>,
    /// The tick at which the store is asked next.
    due: Option<u64>,
}

impl Reserve {
    pub(crate) fn has_long_window(&self) -> bool {
        lock(&self.long_window).is_some()
    }

    /// Gives the reserve's generator a slice. Returns its block if the reserve was not in use.
    pub(crate) fn open<G: ErasedGenerator>(
        &self,
        lease: &Lease,
        generators: &Generators<G>,
        guard: &SwitchGuard<'_, BlockGenerator<G>>,
    ) -> Option<Block> {
        let (LongWindow { block, index, end, era, .. }, now) = self.usable(lease, generators)?;
        let was_in_use = guard.is_open(index);
        let current = generators.switch.current();
        let is_alike = generators.current().namespace == lease.realm.namespace();
        let reached = if is_alike && !was_in_use { guard.seal(current) } else { 0 };
        let start = now.max(reached).max(generators.switch.end(index));
        let ahead = start.max(now.saturating_add(generators.line(index).max_drift()));
        guard.open(
            index,
            start..end.min(ahead.saturating_add(1 + lease.reach().ticks() / SLICES)),
            era,
        )?;
        (!was_in_use).then_some(block)
    }

    /// Takes a block of the reserve and extends its long window, if that is due at the tick `now`.
    /// Returns whether it has tried that, or has given up a reserve that the store has ended.
    ///
    /// Unless `is_urgent`, the first attempt comes a window later. So a short job takes no reserve:
    /// if it is killed, its block is lost for the whole outage.
    pub(crate) fn keep(
        &self,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
        now: u64,
        is_urgent: bool,
    ) -> bool {
        let Some(store) = store_of(lease) else {
            let had_one = lock(&self.renewal).due.take().is_some();
            if had_one {
                self.release(generators);
            }
            return had_one;
        };
        let mut renewal = lock(&self.renewal);
        let period = lease.reach().ticks();
        let due =
            *renewal.due.get_or_insert(if is_urgent { now } else { now.saturating_add(period) });
        let is_set_back = due > now.saturating_add(period);
        if (now < due && !is_set_back) || generators.switch.has_ended() {
            return false;
        }
        let mut error = self.extend(&mut renewal, lease, generators, &store).err().map(cause);
        // Only a server's failure and a fence leave the block with this process. Otherwise it takes
        // another.
        let stays = |it: &StoreError| matches!(it, StoreError::Server { .. }) || it.is_replaced();
        if !error.as_deref().is_none_or(stays) && renewal.hold.take().is_some() {
            error = self.extend(&mut renewal, lease, generators, &store).err().map(cause);
        }
        // Without a block, each attempt reads all records of the reserve.
        let pause = if renewal.hold.is_some() { period / 2 } else { period };
        renewal.due = Some(now.saturating_add(pause));
        *lock(&self.error) = error;
        true
    }

    fn extend(
        &self,
        renewal: &mut Renewal,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
        ReserveStore { store, realm, outage, .. }: &ReserveStore,
    ) -> Result<(), LeaseError> {
        let era = restore::era();
        let hold = match renewal.hold.take().filter(|(_, asked_in)| *asked_in == era) {
            Some((hold, _)) => hold,
            None => generators.take(lease, (store, realm), &drop)?,
        };
        let (hold, _) = renewal.hold.insert((hold, era));
        let block = hold.block();
        let begins = hold.begins();
        let old =
            lock(&self.long_window).filter(|it| (it.block, it.end, it.era) == (block, begins, era));
        if old.is_none() {
            // After a loss, the store grants no window for long.
            hold.keep()?;
        }
        let index = generators.index_of(lease, block)?;
        let line = generators.line(index);
        let reach = Reach::of(realm.scheme().timebase, *outage);
        let ask = Progress { now: line.now(), reached: 0, end: begins }.ask(reach.ticks(), reach);
        let Some(Ok(ask)) = ask.map(|ask| within_layout(line, ask)) else {
            return Ok(hold.keep()?);
        };
        let window = hold.grant(ask)?;
        let start = old.filter(|it| it.end == window.start()).map_or(window.start(), |it| it.start);
        *lock(&self.long_window) = Some(LongWindow { block, index, start, end: window.end(), era });
        Ok(())
    }

    /// Gives the block and the unused long window back to the store.
    pub(crate) fn release(&self, generators: &Generators<impl ErasedGenerator>) {
        let mut renewal = lock(&self.renewal);
        let guard = generators.switch.lock();
        let reached =
            lock(&self.long_window).take().map_or(0, |long_window| guard.seal(long_window.index));
        drop(guard);
        if let Some((hold, _)) = renewal.hold.take().filter(|(_, era)| *era == restore::era()) {
            // If this fails, the block is free when the long window has ended, as after a crash.
            let _ = hold.release(reached);
        }
    }

    /// Frees the block without giving back any of the long window.
    pub(crate) fn abandon(&self) {
        lock(&self.renewal).hold = None;
    }

    /// The state of the reserve, or `None` if the lease has none.
    pub(crate) fn health(
        &self,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
    ) -> Option<ReserveHealth> {
        let outage = store_of(lease)?.outage;
        let base = lease.realm.scheme().timebase?;
        let usable = self.usable(lease, generators).filter(|_| !generators.switch.has_ended());
        let ticks = usable.map_or(0, |(long_window, now)| long_window.end - now);
        Some(ReserveHealth {
            outage,
            block: usable.map(|(long_window, _)| long_window.block),
            left: Duration::from_nanos(ticks.saturating_mul(base.tick_nanos())),
            is_in_use: usable.is_some_and(|(long_window, _)| {
                generators.switch.lock().is_open(long_window.index)
            }),
            error: lock(&self.error).clone(),
        })
    }

    /// The long window and the present tick, if the reserve may issue that tick.
    fn usable(
        &self,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
    ) -> Option<(LongWindow, u64)> {
        let long_window =
            lock(&self.long_window).filter(|long_window| long_window.era == restore::era())?;
        let now = generators.line(long_window.index).now();
        let has_opened = store_of(lease).is_none_or(|it| Some(now) > lease.realm.tick_at(it.from));
        (has_opened && (long_window.start..long_window.end).contains(&now))
            .then_some((long_window, now))
    }
}

/// The store's reserve. A lease with a fixed node id takes none, because its ids must have that one.
fn store_of(lease: &Lease) -> Option<ReserveStore> {
    lease
        .store
        .reserve(&lease.realm)
        .filter(|_| lease.takes_reserve && lease.settings.node.is_none())
}
