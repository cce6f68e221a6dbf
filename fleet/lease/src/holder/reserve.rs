//! A lease's reserve: a second node id with a long window, for the time without a usual window.
//!
//! A *window* is a range of ticks that the store has granted to a node id. *Usual* node ids and
//! windows are those outside the reserve. The *switch* decides which generator issues ids.
//!
//! The keeper thread extends the long window while the store answers. A caller whose
//! usual window has ended cuts a short *slice* from the long window for the reserve's generator.
//! That needs no request, so it works while the keeper thread hangs.

use core::time::Duration;
use std::hash::{DefaultHasher, Hasher};
use std::sync::{Arc, Mutex};

use idgen_core::generator::ErasedGenerator;
use idgen_core::restore;

use super::generators::{BlockGenerator, Generators, cause, clamp_to_layout};
use super::interval::Progress;
use super::switch::{HasLine, SwitchGuard};
use crate::process::lock;
use crate::rules::grant::Reach;
use crate::{Block, Hold, Lease, LeaseError, ReserveHealth, ReserveStore, StoreError};

/// A usual window is as long as this many slices.
const SLICES_PER_WINDOW: u64 = 100;

/// One process's use of the reserve. Locks are taken in this order: `renewal`, the switch,
/// `long_window`.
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

/// When a lease first asks for a block of the reserve.
#[derive(Clone, Copy)]
pub(crate) enum FirstAttempt {
    Immediate,
    /// One usual window later, so that a short job takes no reserve. If such a job were killed, its
    /// block would be unavailable until the long window has ended.
    Delayed,
}

/// The state that the keeper thread needs to extend the long window.
#[derive(Default)]
struct Renewal {
    hold: Option<Box<dyn Hold>>,
    /// The era in which `hold` was requested.
    request_era: u64,
    /// The tick at which the store is asked next.
    due: Option<u64>,
}

impl Reserve {
    pub(crate) fn has_long_window(&self) -> bool {
        lock(&self.long_window).is_some()
    }

    /// Gives the reserve's generator a slice. Returns its block if the reserve was not in use.
    pub(crate) fn open_slice<G: ErasedGenerator>(
        &self,
        lease: &Lease,
        generators: &Generators<G>,
        guard: &SwitchGuard<'_, BlockGenerator<G>>,
    ) -> Option<Block> {
        let (LongWindow { block, index, end, era, .. }, now) =
            self.usable_window(lease, generators)?;
        let was_in_use = guard.is_open(index);

        // Continue after the last id of the usual generator. Ticks of another namespace may not be
        // comparable, so they do not count.
        let current = generators.switch.current();
        let is_same_namespace = generators.current().namespace == lease.realm.namespace();
        let reached = if is_same_namespace && !was_in_use { guard.seal(current) } else { 0 };
        let start = now.max(reached).max(generators.switch.end(index));

        // Ids may run ahead of the clock by the drift, so the slice's length counts from there.
        let ahead = start.max(now.saturating_add(generators.line(index).max_drift()));
        let slice_ticks = 1 + lease.reach().ticks() / SLICES_PER_WINDOW;
        let slice_end = ahead.saturating_add(slice_ticks).min(end);
        guard.open(index, start..slice_end, era)?;

        if was_in_use { None } else { Some(block) }
    }

    /// Takes a block of the reserve and extends its long window, if that is due at the tick `now`.
    /// Returns whether it has tried that, or has given up a reserve that the store has ended.
    pub(crate) fn extend_if_due(
        &self,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
        now: u64,
        first_attempt: FirstAttempt,
    ) -> bool {
        // The fleet has no reserve. If an attempt was scheduled, an operator has ended it since.
        let Some(store) = reserve_store(lease) else {
            let had_reserve = lock(&self.renewal).due.take().is_some();
            if had_reserve {
                self.release(generators);
            }
            return had_reserve;
        };

        let mut renewal = lock(&self.renewal);
        let usual_window_ticks = lease.reach().ticks();
        let due = *renewal.due.get_or_insert(match first_attempt {
            FirstAttempt::Immediate => now,
            FirstAttempt::Delayed => now.saturating_add(usual_window_ticks),
        });

        // An attempt is never scheduled more than one usual window ahead.
        let was_clock_set_back = due > now.saturating_add(usual_window_ticks);
        let is_due = now >= due || was_clock_set_back;
        if !is_due || generators.switch.has_ended() {
            return false;
        }

        // If the block turns out to be lost or unusable, try once more with another.
        let mut error = self.extend(&mut renewal, lease, generators, &store).err().map(cause);
        if error.as_deref().is_some_and(needs_another_block) && renewal.hold.is_some() {
            renewal.hold = None;
            error = self.extend(&mut renewal, lease, generators, &store).err().map(cause);
        }

        let has_server_failed = matches!(error.as_deref(), Some(StoreError::Server { .. }));
        renewal.due = Some(match renewal.hold {
            Some(_) => now.saturating_add(usual_window_ticks / 2),
            // Processes that have got in each other's way must not all try again together. The pause
            // counts from the end of the attempt, which may have taken seconds.
            None if has_server_failed => {
                let current = generators.current();
                let now = current.line().now();
                now.saturating_add(random_pause(current.block, now, usual_window_ticks))
            }
            // Searching for a block costs the store more than extending a window, so do it half as
            // often.
            None => now.saturating_add(usual_window_ticks),
        });
        *lock(&self.error) = error;
        true
    }

    /// Requests a long window that ends a whole outage from now. Takes a block first if necessary.
    fn extend(
        &self,
        renewal: &mut Renewal,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
        ReserveStore { store, realm, outage, .. }: &ReserveStore,
    ) -> Result<(), LeaseError> {
        // A hold from before a restored snapshot may be shared with other copies of the process.
        let era = restore::era();
        if renewal.request_era != era {
            renewal.hold = None;
        }

        let hold = match renewal.hold.take() {
            Some(hold) => hold,
            None => generators.acquire_block(lease, store, realm, &drop)?,
        };
        renewal.request_era = era;
        let hold = renewal.hold.insert(hold);
        let block = hold.block();
        let begins = hold.begins();

        // The long window that this request continues, if any.
        let old = lock(&self.long_window)
            .filter(|old| old.block == block && old.end == begins && old.era == era);
        if old.is_none() {
            // A store that has lost writes grants no window for a long time. A heartbeat keeps the
            // block meanwhile.
            hold.keep()?;
        }

        let index = generators.find_or_build(lease, block)?;
        let line = generators.line(index);
        let reach = Reach::of(realm.scheme().timebase, *outage);
        let ask = Progress { now: line.now(), reached: 0, end: begins }.ask(reach.ticks(), reach);
        let Some(Ok(ask)) = ask.map(|ask| clamp_to_layout(line, ask)) else {
            // The window reaches far enough, or the layout has no ticks left.
            return Ok(hold.keep()?);
        };

        let window = hold.grant(ask)?;

        // Join adjacent windows. The new one lies in the future, and the old one covers the
        // present.
        let start = match old {
            Some(old) if old.end == window.start() => old.start,
            _ => window.start(),
        };
        *lock(&self.long_window) = Some(LongWindow { block, index, start, end: window.end(), era });
        Ok(())
    }

    /// Gives the block and the unused long window back to the store.
    pub(crate) fn release(&self, generators: &Generators<impl ErasedGenerator>) {
        let mut renewal = lock(&self.renewal);
        let guard = generators.switch.lock();
        let reached = match lock(&self.long_window).take() {
            Some(long_window) => guard.seal(long_window.index),
            None => 0,
        };
        drop(guard);

        // After a restored snapshot, another copy may use the long window, so give none of it back.
        if let Some(hold) = renewal.hold.take()
            && renewal.request_era == restore::era()
        {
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
        let outage = reserve_store(lease)?.outage;
        let base = lease.realm.scheme().timebase?;

        let mut health = ReserveHealth {
            outage,
            block: None,
            left: Duration::ZERO,
            is_in_use: false,
            error: None,
        };
        if let Some((long_window, now)) = self.usable_window(lease, generators)
            && !generators.switch.has_ended()
        {
            let ticks_left = long_window.end - now;
            health.block = Some(long_window.block);
            health.left = Duration::from_nanos(ticks_left.saturating_mul(base.tick_nanos()));
            health.is_in_use = generators.switch.lock().is_open(long_window.index);
        }
        health.error = lock(&self.error).clone();
        Some(health)
    }

    /// The long window and the present tick, if the reserve may issue that tick.
    fn usable_window(
        &self,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
    ) -> Option<(LongWindow, u64)> {
        let long_window =
            lock(&self.long_window).filter(|long_window| long_window.era == restore::era())?;
        let now = generators.line(long_window.index).now();

        // The node ids of a new reserve may have had usual windows until the time `from`.
        let opens_after = reserve_store(lease).and_then(|store| lease.realm.tick_at(store.from));
        let has_opened = opens_after.is_none_or(|tick| now > tick);
        let covers_now = (long_window.start..long_window.end).contains(&now);
        if has_opened && covers_now { Some((long_window, now)) } else { None }
    }
}

/// The store's reserve. A lease with a fixed node id takes none, because its ids must have that one.
fn reserve_store(lease: &Lease) -> Option<ReserveStore> {
    let store = lease.store.reserve(&lease.realm);
    let wants_reserve = lease.takes_reserve && lease.settings.node.is_none();
    if wants_reserve { store } else { None }
}

/// Returns between a quarter of a window and a whole one. The result differs between the holders of
/// usual blocks, and needs no source of random bits, so that a simulation can repeat it.
fn random_pause(usual_block: Block, now: u64, window_ticks: u64) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write_u64(usual_block.first());
    hasher.write_u64(now);

    let shortest = window_ticks / 4;
    shortest + hasher.finish() % (window_ticks - shortest).max(1)
}

/// Whether the process should give up its block after this error. That does not help if the server
/// has failed, or if a vote has ended the namespace.
fn needs_another_block(error: &StoreError) -> bool {
    !matches!(error, StoreError::Server { .. }) && !error.is_replaced()
}
