//! A lease's reserve: a second node id with a long window, for the time without a usual window.
//!
//! The keeper thread extends the long window, the *stock*, while the store answers. A caller whose
//! usual window has ended cuts a short *slice* from the stock for the reserve's generator. That needs
//! no request, so it works while the keeper thread hangs.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::generator::ErasedGenerator;
use idgen_core::restore;

use super::granting::{Built, Lines, cause, within_layout};
use super::interval::Progress;
use super::switch::Turn;
use crate::rules::grant::Reach;
use crate::rules::process::lock;
use crate::{Block, Hold, Lease, LeaseError, ReserveHealth, ReserveStore, StoreError};

/// A usual window is as long as this many slices.
const SLICES: u64 = 100;

/// The order of the locks is `keeping`, the switch, `stock`.
#[derive(Default)]
pub(crate) struct Reserve {
    /// Held during calls to the store, so callers never lock it.
    keeping: Mutex<Keeping>,
    stock: Mutex<Option<Stock>>,
    /// Why the stock was not extended.
    error: Mutex<Option<Arc<StoreError>>>,
}

/// Ticks that the store has granted to a block of the reserve.
#[derive(Clone, Copy)]
struct Stock {
    block: Block,
    /// The generator's index in the switch.
    index: usize,
    start: u64,
    end: u64,
    /// The [era](restore::era) in which the block was requested. In a later one, several copies of
    /// the process may have the stock.
    era: u64,
}

#[derive(Default)]
struct Keeping {
    /// The hold, and the era in which it was requested.
    hold: Option<(Box<dyn Hold>, u64)>,
    /// The tick at which the store is asked next.
    due: Option<u64>,
}

impl Reserve {
    pub(crate) fn has_stock(&self) -> bool {
        lock(&self.stock).is_some()
    }

    /// Gives the reserve's generator a slice. Returns its block if the reserve was not in use.
    pub(crate) fn open<G: ErasedGenerator>(
        &self,
        lease: &Lease,
        lines: &Lines<G>,
        turn: &Turn<'_, Built<G>>,
    ) -> Option<Block> {
        let (Stock { block, index, end, era, .. }, now) = self.usable(lease, lines)?;
        let (was_in_use, current) = (turn.is_open(index), lines.switch.current());
        let is_alike = lines.current().namespace == lease.realm.namespace();
        let reached = if is_alike && !was_in_use { turn.seal(current) } else { 0 };
        let start = now.max(reached).max(lines.switch.end(index));
        let ahead = start.max(now.saturating_add(lines.line(index).max_drift()));
        turn.open(
            index,
            start..end.min(ahead.saturating_add(1 + lease.reach().ticks() / SLICES)),
            era,
        )?;
        (!was_in_use).then_some(block)
    }

    /// Takes a block of the reserve and extends its stock, if that is due at the tick `now`. Returns
    /// whether it has tried that, or has given up a reserve that the store has ended.
    ///
    /// Unless `is_urgent`, the first attempt comes a window later. So a short job takes no reserve:
    /// if it is killed, its block is lost for the whole outage.
    pub(crate) fn keep(
        &self,
        lease: &Lease,
        lines: &Lines<impl ErasedGenerator>,
        now: u64,
        is_urgent: bool,
    ) -> bool {
        let Some(store) = store_of(lease) else {
            let had_one = lock(&self.keeping).due.take().is_some();
            if had_one {
                self.release(lines);
            }
            return had_one;
        };
        let (mut keeping, period) = (lock(&self.keeping), lease.reach().ticks());
        let due =
            *keeping.due.get_or_insert(if is_urgent { now } else { now.saturating_add(period) });
        let is_set_back = due > now.saturating_add(period);
        if (now < due && !is_set_back) || lines.switch.has_ended() {
            return false;
        }
        let mut error = self.extend(&mut keeping, lease, lines, &store).err().map(cause);
        // Only a server's failure and a fence leave the block with this process. Otherwise it takes
        // another.
        let stays = |it: &StoreError| matches!(it, StoreError::Server { .. }) || it.is_replaced();
        if !error.as_deref().is_none_or(stays) && keeping.hold.take().is_some() {
            error = self.extend(&mut keeping, lease, lines, &store).err().map(cause);
        }
        // Without a block, each attempt reads all records of the reserve.
        let pause = if keeping.hold.is_some() { period / 2 } else { period };
        keeping.due = Some(now.saturating_add(pause));
        *lock(&self.error) = error;
        true
    }

    fn extend(
        &self,
        keeping: &mut Keeping,
        lease: &Lease,
        lines: &Lines<impl ErasedGenerator>,
        ReserveStore { store, realm, outage, .. }: &ReserveStore,
    ) -> Result<(), LeaseError> {
        let era = restore::era();
        let hold = match keeping.hold.take().filter(|(_, asked_in)| *asked_in == era) {
            Some((hold, _)) => hold,
            None => lines.take(lease, (store, realm), &drop)?,
        };
        let (hold, _) = keeping.hold.insert((hold, era));
        let (block, begins) = (hold.block(), hold.begins());
        let old = lock(&self.stock).filter(|it| (it.block, it.end, it.era) == (block, begins, era));
        if old.is_none() {
            // After a loss, the store grants no window for long.
            hold.keep()?;
        }
        let index = lines.index_of(lease, block)?;
        let (line, reach) = (lines.line(index), Reach::of(realm.scheme().timebase, *outage));
        let ask = Progress { now: line.now(), reached: 0, end: begins }.ask(reach.ticks(), reach);
        let Some(Ok(ask)) = ask.map(|ask| within_layout(line, ask)) else {
            return Ok(hold.keep()?);
        };
        let window = hold.grant(ask)?;
        let start = old.filter(|it| it.end == window.start()).map_or(window.start(), |it| it.start);
        *lock(&self.stock) = Some(Stock { block, index, start, end: window.end(), era });
        Ok(())
    }

    /// Gives the block and the unused stock back to the store.
    pub(crate) fn release(&self, lines: &Lines<impl ErasedGenerator>) {
        let (mut keeping, turn) = (lock(&self.keeping), lines.switch.turn());
        let reached = lock(&self.stock).take().map_or(0, |stock| turn.seal(stock.index));
        drop(turn);
        if let Some((hold, _)) = keeping.hold.take().filter(|(_, era)| *era == restore::era()) {
            // If this fails, the block is free when the stock has ended, as after a crash.
            let _ = hold.release(reached);
        }
    }

    /// Frees the block without giving back any of the stock.
    pub(crate) fn abandon(&self) {
        lock(&self.keeping).hold = None;
    }

    /// The state of the reserve, or `None` if the lease has none.
    pub(crate) fn health(
        &self,
        lease: &Lease,
        lines: &Lines<impl ErasedGenerator>,
    ) -> Option<ReserveHealth> {
        let (outage, base) = (store_of(lease)?.outage, lease.realm.scheme().timebase?);
        let usable = self.usable(lease, lines).filter(|_| !lines.switch.has_ended());
        let ticks = usable.map_or(0, |(stock, now)| stock.end - now);
        Some(ReserveHealth {
            outage,
            block: usable.map(|(stock, _)| stock.block),
            left: Duration::from_nanos(ticks.saturating_mul(base.tick_nanos())),
            is_in_use: usable.is_some_and(|(stock, _)| lines.switch.turn().is_open(stock.index)),
            error: lock(&self.error).clone(),
        })
    }

    /// The stock and the present tick, if the reserve may issue that tick.
    fn usable(&self, lease: &Lease, lines: &Lines<impl ErasedGenerator>) -> Option<(Stock, u64)> {
        let stock = lock(&self.stock).filter(|stock| stock.era == restore::era())?;
        let now = lines.line(stock.index).now();
        let has_opened = store_of(lease).is_none_or(|it| Some(now) > lease.realm.tick_at(it.from));
        (has_opened && (stock.start..stock.end).contains(&now)).then_some((stock, now))
    }
}

/// The store's reserve. A lease with a fixed node id takes none, because its ids must have that one.
fn store_of(lease: &Lease) -> Option<ReserveStore> {
    lease
        .store
        .reserve(&lease.realm)
        .filter(|_| lease.takes_reserve && lease.settings.node.is_none())
}
