//! A lease's reserve: a second node id with a long window, for the time without a usual window.
//!
//! The keeper thread extends the long window, the *stock*, while the store answers. A caller whose
//! usual window has ended cuts a short *slice* from the stock for the reserve's generator. That needs
//! no request, so it works while the keeper thread hangs.
//!
//! **Invariant:** at most one generator of a lease has a window. A change happens under the lock of
//! [`Turn`], and the next generator begins at a tick that the previous one has not used. So ids stay
//! in order.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use idgen_core::generator::ErasedGenerator;
use idgen_core::{Timebase, Window, Windowed, restore};
use idgen_fork::generation;
use once_cell::race::OnceBox;

use super::granting::{Make, build, grant_in_era, line_of, within_layout};
use super::interval::Progress;
use crate::rules::grant::Reach;
use crate::{Block, Hold, Lease, PerProcess, ReserveHealth, ReserveStore, StoreError, Wanted};

/// A usual window is as long as this many slices.
const SLICES: u64 = 100;

pub(crate) struct Reserve<G> {
    /// One generator for each block that the reserve has had. Callers keep references to them, so
    /// the list only grows.
    spares: OnceBox<Spare<G>>,
    process: PerProcess<Own>,
}

struct Spare<G> {
    generator: G,
    block: Block,
    /// The fork generation of the process that built the generator.
    born: u64,
    /// The end of its last slice. Only used under the lock of [`Turn`].
    sliced: AtomicU64,
    next: OnceBox<Self>,
}

#[derive(Default)]
struct Own {
    /// Never held during a call to the store or to a callback.
    turn: Mutex<Turn>,
    /// Held during calls to the store, so callers never lock it. It is locked before `turn`.
    keeping: Mutex<Keeping>,
}

/// Which generator may issue ids.
#[derive(Default)]
struct Turn {
    stock: Option<Stock>,
    is_in_use: bool,
    /// The first tick after all ids from the reserve, while it is not in use.
    reached: u64,
    /// Why the stock was not extended.
    error: Option<Arc<StoreError>>,
}

/// Ticks that the store has granted to a block of the reserve.
#[derive(Clone, Copy)]
struct Stock {
    block: Block,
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

/// What a caller without a usual window can do.
pub(crate) enum Served<'a, G> {
    /// A usual window has arrived meanwhile.
    Usual,
    /// The reserve's generator has a slice. `begins` is its block if the reserve was not in use.
    Spare { generator: &'a G, begins: Option<Block> },
}

impl<G: ErasedGenerator> Reserve<G> {
    pub(crate) const fn new() -> Self {
        Self { spares: OnceBox::new(), process: PerProcess::new() }
    }

    /// Whether a caller may still refer to a generator of the reserve.
    pub(crate) fn has_generators(&self) -> bool {
        self.spares.get().is_some()
    }

    /// Gives the reserve's generator a slice, unless it has one. Returns `None` if there is no stock.
    ///
    /// `usual` is called under the lock. It returns the usual generator's line, and the end of its
    /// window or 0.
    pub(crate) fn serve<'a>(
        &self,
        lease: &Lease,
        usual: impl FnOnce() -> (&'a dyn Windowed, u64),
    ) -> Option<Served<'_, G>> {
        let base = lease.realm.scheme().timebase.filter(|_| self.has_generators())?;
        let (era, from) = (restore::era(), first_usable(lease, base));
        let now = line_of(&self.spares.get()?.generator).now();
        let mut turn = self.turn();
        let stock = turn.stock.filter(|stock| stock.era == era && now >= stock.start.max(from))?;
        let spare = self.spare(stock.block)?;
        let (line, sliced) = (line_of(&spare.generator), spare.sliced.load(Ordering::Relaxed));
        let mut start = now.max(sliced).max(turn.reached);
        if turn.is_in_use && now.max(line.reached()) < sliced {
            return Some(Served::Spare { generator: &spare.generator, begins: None });
        }
        if start >= stock.end {
            return None;
        }
        if !turn.is_in_use {
            let (usual, end) = usual();
            if now.max(usual.reached()) < end {
                return Some(Served::Usual);
            }
            // If the clock steps back, the usual window must not come back to life.
            usual.revoke();
            start = start.max(usual.reached());
        }
        let length = 1 + usual_reach(lease).ticks() / SLICES;
        let end = start.max(now.saturating_add(line.max_drift())).saturating_add(length);
        let slice = Window::new(start, end.min(stock.end)).ok()?;
        line.watch_for_restore();
        grant_in_era(line, slice, era).ok()?;
        spare.sliced.store(slice.end(), Ordering::Relaxed);
        let begins = (!core::mem::replace(&mut turn.is_in_use, true)).then_some(stock.block);
        Some(Served::Spare { generator: &spare.generator, begins })
    }

    /// Stops the reserve's generator, and calls `grant` under the lock, with the first tick that a
    /// usual window may have.
    pub(crate) fn hand_back<R>(&self, grant: impl FnOnce(u64) -> R) -> R {
        let mut turn = self.turn();
        self.stop(&mut turn);
        grant(turn.reached)
    }

    /// Takes a block of the reserve and extends its stock, if that is due by the clock of `usual`.
    /// Returns whether it has tried that, or has given up a reserve that the store has ended.
    pub(crate) fn keep(
        &self,
        lease: &Lease,
        make: &Make<G>,
        usual: &dyn Windowed,
        ended: &AtomicBool,
    ) -> bool {
        let Some(store) = store_of(lease) else {
            let had_one = self.keeping().due.take().is_some();
            if had_one {
                self.release();
            }
            return had_one;
        };
        let (mut keeping, now, period) = (self.keeping(), usual.now(), usual_reach(lease).ticks());
        // A short job takes no reserve: if it is killed, its block is lost for the whole outage.
        let due = *keeping.due.get_or_insert(now.saturating_add(period));
        let is_set_back = due > now.saturating_add(period);
        if (now < due && !is_set_back) || ended.load(Ordering::Relaxed) {
            return false;
        }
        let mut extended = self.extend(&mut keeping, (lease, make), &store, now);
        // Only a server's failure and a fence leave the block with this process. Otherwise it takes
        // another.
        let stays =
            |error: &StoreError| matches!(error, StoreError::Server { .. }) || error.is_replaced();
        if extended.as_ref().is_err_and(|error| !stays(error)) && keeping.hold.take().is_some() {
            extended = self.extend(&mut keeping, (lease, make), &store, now);
        }
        // Without a block, each attempt reads all records of the reserve.
        let pause = if keeping.hold.is_some() { period / 2 } else { period };
        keeping.due = Some(now.saturating_add(pause));
        self.turn().error = extended.err().map(Arc::new);
        if ended.load(Ordering::Acquire) {
            self.close();
        }
        true
    }

    fn extend(
        &self,
        keeping: &mut Keeping,
        (lease, make): (&Lease, &Make<G>),
        ReserveStore { store, realm, outage, .. }: &ReserveStore,
        now: u64,
    ) -> Result<(), StoreError> {
        let era = restore::era();
        let hold = match keeping.hold.take().filter(|(_, asked_in)| *asked_in == era) {
            Some((hold, _)) => hold,
            None => {
                store.acquire(realm, Wanted::Any { bits: lease.settings.block_bits }, &|_| ())?
            }
        };
        let (hold, _) = keeping.hold.insert((hold, era));
        let (block, begins) = (hold.block(), hold.begins());
        let old = self.turn().stock.filter(|it| (it.block, it.end, it.era) == (block, begins, era));
        if old.is_none() {
            // After a loss, the store grants no window for long.
            hold.keep()?;
        }
        let line = line_of(&self.spare_or_build(block, lease, make)?.generator);
        let reach = Reach::of(realm.scheme().timebase, *outage);
        let ask = Progress { now, reached: now, end: begins }.ask(reach.ticks(), reach);
        let Some(Ok(ask)) = ask.map(|ask| within_layout(line, ask)) else { return hold.keep() };
        let window = hold.grant(ask)?;
        let mut turn = self.turn();
        let start = match old.filter(|old| old.end == window.start()) {
            Some(old) => old.start,
            None => {
                self.stop(&mut turn);
                window.start()
            }
        };
        turn.stock = Some(Stock { block, start, end: window.end(), era });
        Ok(())
    }

    /// Stops the reserve's generator, and drops the stock. The call never waits for the store.
    pub(crate) fn close(&self) -> u64 {
        let mut turn = self.turn();
        self.stop(&mut turn);
        turn.stock = None;
        turn.reached
    }

    /// Gives the block and the unused stock back to the store.
    pub(crate) fn release(&self) {
        let mut keeping = self.keeping();
        let reached = self.close();
        if let Some((hold, _)) = keeping.hold.take().filter(|(_, era)| *era == restore::era()) {
            // If this fails, the block is free when the stock has ended, as after a crash.
            let _ = hold.release(reached);
        }
    }

    /// Frees the block without giving back any of the stock.
    pub(crate) fn abandon(&self) {
        self.keeping().hold = None;
    }

    /// The state of the reserve at the tick `now`, or `None` if the lease has none.
    pub(crate) fn health(&self, lease: &Lease, now: u64) -> Option<ReserveHealth> {
        let (outage, base) = (store_of(lease)?.outage, lease.realm.scheme().timebase?);
        let (era, from, turn) = (restore::era(), first_usable(lease, base), self.turn());
        let usable = |it: &Stock| it.era == era && (it.start.max(from)..it.end).contains(&now);
        let stock = turn.stock.filter(usable);
        let ticks = stock.map_or(0, |stock| stock.end - now);
        Some(ReserveHealth {
            outage,
            block: stock.map(|stock| stock.block),
            left: Duration::from_nanos(ticks.saturating_mul(base.tick_nanos())),
            is_in_use: turn.is_in_use && stock.is_some(),
            error: turn.error.clone(),
        })
    }

    fn stop(&self, turn: &mut Turn) {
        if core::mem::take(&mut turn.is_in_use)
            && let Some(spare) = turn.stock.and_then(|stock| self.spare(stock.block))
        {
            let reached = line_of(&spare.generator).seal();
            turn.reached = reached.unwrap_or_else(|| spare.sliced.load(Ordering::Relaxed));
        }
    }

    fn spare(&self, block: Block) -> Option<&Spare<G>> {
        std::iter::successors(self.spares.get(), |spare| spare.next.get())
            .find(|spare| (spare.block, spare.born) == (block, generation()))
    }

    /// Only one thread of a process appends, because the caller has locked `keeping`.
    fn spare_or_build(
        &self,
        block: Block,
        lease: &Lease,
        make: &Make<G>,
    ) -> Result<&Spare<G>, StoreError> {
        if let Some(spare) = self.spare(block) {
            return Ok(spare);
        }
        let generator = build(make, lease.settings, block)
            .map_err(|error| StoreError::NotStarted { why: error.to_string() })?;
        let mut slot = &self.spares;
        while let Some(spare) = slot.get() {
            slot = &spare.next;
        }
        let (born, sliced, next) = (generation(), AtomicU64::new(0), OnceBox::new());
        Ok(slot.get_or_init(|| Box::new(Spare { generator, block, born, sliced, next })))
    }

    fn turn(&self) -> MutexGuard<'_, Turn> {
        self.process.here().turn.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn keeping(&self) -> MutexGuard<'_, Keeping> {
        self.process.here().keeping.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The store's reserve. A lease with a fixed node id takes none, because its ids must have that one.
fn store_of(lease: &Lease) -> Option<ReserveStore> {
    lease.store.reserve(&lease.realm).filter(|_| lease.settings.node.is_none())
}

/// The first tick that the reserve may issue, as far as this process knows.
fn first_usable(lease: &Lease, base: Timebase) -> u64 {
    store_of(lease).map_or(0, |store| base.nearest_tick(store.from).saturating_add(1))
}

fn usual_reach(lease: &Lease) -> Reach {
    Reach::of(lease.realm.scheme().timebase, lease.longest_window())
}
