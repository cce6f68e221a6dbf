//! Takes node ids, and finds or builds their generators.
//!
//! A generator never changes its node id. So a lease builds another one after a fork, after it has
//! lost its node id, and for its reserve. The [`Switch`] says which one is in use.
//!
//! The *reserve* is a second node id for outages of the store. A *block* is one node id or an aligned
//! range of them, and a *line* is the counter of one generator.

use std::sync::Arc;

use idgen_core::catalog::Settings;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::{BuildError, ErasedGenerator, Start};
use idgen_core::{Name, Scheme, Windowed};
use idgen_fork::generation;

use super::counter_limit::CounterLimit;
use super::switch::{HasLine, Switch};
use crate::rules::twins;
use crate::{Ask, Block, Event, Hold, Lease, LeaseError, Realm, Remedy, Store, StoreError, Wanted};

/// Generators are never freed. So once a lease has built this many, it tries to get one of their
/// node ids again before it builds another.
pub(crate) const MANY_GENERATORS: usize = 8;

/// Builds a generator from a scheme and settings.
pub(crate) type Make<G> = Arc<dyn Fn(&Scheme, &Settings) -> Result<G, BuildError> + Send + Sync>;

/// The generators of a lease.
pub(crate) struct Generators<G> {
    pub(crate) make: Make<G>,
    pub(crate) switch: Switch<BlockGenerator<G>>,
    pub(crate) counter_limit: CounterLimit,
}

/// A generator for one block of one namespace.
pub(crate) struct BlockGenerator<G> {
    pub(crate) generator: G,
    pub(crate) namespace: Name,
    pub(crate) block: Block,
    /// How many changes of configuration the lease had followed when it built the generator.
    order: u32,
    /// The fork generation of the process that built it.
    pub(crate) fork_generation: u64,
}

impl<G: ErasedGenerator> HasLine for BlockGenerator<G> {
    fn line(&self) -> &dyn Windowed {
        self.generator.windowed().unwrap_or_else(|| unreachable!("`build` has checked it"))
    }

    fn order(&self) -> u32 {
        self.order
    }

    fn has_positions_of(&self, other: &Self) -> bool {
        self.has_layout_and_timebase_of(other.generator.scheme())
    }
}

impl<G: ErasedGenerator> BlockGenerator<G> {
    /// Whether the generator has the layout, the epoch and the tick of this scheme.
    pub(crate) fn has_layout_and_timebase_of(&self, scheme: &Scheme) -> bool {
        let ours = self.generator.scheme();
        (ours.layout, ours.timebase) == (scheme.layout, scheme.timebase)
    }
}

impl<G: ErasedGenerator> Generators<G> {
    pub(crate) fn new(make: Make<G>) -> Self {
        Self { make, switch: Switch::new(), counter_limit: CounterLimit::default() }
    }

    pub(crate) fn current(&self) -> &BlockGenerator<G> {
        self.switch.generator(self.switch.current())
    }

    /// The counter of the generator with this index, which takes its windows.
    pub(crate) fn line(&self, index: usize) -> &dyn Windowed {
        self.switch.generator(index).line()
    }

    /// Builds a generator for this block of node ids. It has no window yet.
    pub(crate) fn build(
        &self,
        lease: &Lease,
        block: Block,
    ) -> Result<BlockGenerator<G>, LeaseError> {
        let mut settings = lease.settings;
        let scheme = lease.realm.scheme();
        settings.node = Some(block.first());
        settings.start = Start::Nothing;
        settings.on_jump = lease.store.on_jump();

        let generator = (self.make)(scheme, &settings)?;

        // A scheme of random ids has no counter that could take windows.
        generator.windowed().ok_or(LeaseError::NoLine { scheme: scheme.name })?;

        let namespace = lease.realm.namespace();
        let order = lease.changes_followed;
        Ok(BlockGenerator { generator, namespace, block, order, fork_generation: generation() })
    }

    /// The index of the generator for this block. Builds one if the process has none.
    pub(crate) fn find_or_build(&self, lease: &Lease, block: Block) -> Result<usize, LeaseError> {
        if let Some((index, _)) =
            self.built_in_this_process(lease).find(|(_, built)| built.block == block)
        {
            return Ok(index);
        }

        let built =
            self.build(lease, block).map_err(|error| with_advice_after_vote(lease, error))?;
        Ok(self.switch.add(built))
    }

    /// The generators that this process has built in the lease's configuration.
    pub(crate) fn built_in_this_process(
        &self,
        lease: &Lease,
    ) -> impl Iterator<Item = (usize, &BlockGenerator<G>)> {
        let key = (lease.realm.namespace(), generation());
        self.switch
            .generators()
            .filter(move |(_, built)| (built.namespace, built.fork_generation) == key)
    }

    /// Takes a block from the lease's store, or from that of its reserve. The block is not open in
    /// the namespace of the scheme's [twin](twins).
    pub(crate) fn acquire_block(
        &self,
        lease: &Lease,
        store: &dyn Store,
        realm: &Realm,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, LeaseError> {
        let Some(twin) = lease.realm.twin() else {
            return self.take_block(lease, store, realm, events);
        };
        let is_reserve = realm.namespace() != lease.realm.namespace();
        let reserve = if is_reserve { lease.store.reserve(&twin) } else { None };
        let (twins_store, twins_realm) = match &reserve {
            Some(reserve) => (&*reserve.store, &reserve.realm),
            None => (store, &twin),
        };

        // Keep the rejected blocks until the search has ended, so that the store offers others.
        let mut rejected = Vec::new();
        loop {
            let hold = self.take_block(lease, store, realm, events)?;
            if !twins::is_open_in(twins_store, twins_realm, hold.block(), SystemClock.wall())? {
                return Ok(hold);
            }
            if lease.settings.node.is_some() {
                return Err(twins::in_use_error(&lease.realm, &twin, hold.block()).into());
            }
            rejected.push(hold);
        }
    }

    fn take_block(
        &self,
        lease: &Lease,
        store: &dyn Store,
        realm: &Realm,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, LeaseError> {
        let prefers_reuse = lease.settings.node.is_none()
            && self.built_in_this_process(lease).count() >= MANY_GENERATORS;
        if prefers_reuse && let Some(hold) = self.take_earlier_block(lease, store, realm, events)? {
            return Ok(hold);
        }

        let wanted = lease.wanted().map_err(|error| with_advice_after_vote(lease, error))?;
        Ok(store.acquire(realm, wanted, events)?)
    }

    /// Takes a block that already has a generator here, if one is free and needs no wait.
    fn take_earlier_block(
        &self,
        lease: &Lease,
        store: &dyn Store,
        realm: &Realm,
        events: &dyn Fn(Event),
    ) -> Result<Option<Box<dyn Hold>>, StoreError> {
        let nodes = match store.nodes(realm) {
            // A lender lists no node ids, and lets no holder choose.
            Err(StoreError::Unsupported { .. }) => return Ok(None),
            nodes => nodes?,
        };

        let has_clock = realm.scheme().timebase.is_some();
        for (index, built) in self.built_in_this_process(lease) {
            // A scheme without a clock never waits, so all its earlier windows count as ended.
            let now = if has_clock { built.line().now() } else { u64::MAX };
            let mut records = nodes.iter().filter(|node| node.block.overlaps(built.block));
            let is_usable_now = self.switch.end(index) <= now
                && records.all(|node| node.holder.is_none() && node.mark <= now);
            if !is_usable_now {
                continue;
            }

            // Reuse is optional. A lasting error shows again when the caller asks for any block.
            if let Ok(hold) = store.acquire(realm, Wanted::This(built.block), events) {
                return Ok(Some(hold));
            }
        }
        Ok(None)
    }
}

/// Adds advice to an error, if a vote has brought a layout that the lease's settings do not fit.
///
/// `Vote::open` rejects such a layout. But earlier releases could commit one while no process was
/// running to object, and every process with the old settings then fails to start.
fn with_advice_after_vote(lease: &Lease, error: LeaseError) -> LeaseError {
    let has_followed_vote = lease.changes_followed > 0;
    if !has_followed_vote {
        return error;
    }
    let Some(succession) = lease.succession else { return error };

    // Only these errors can come from a mismatch between old settings and a new layout.
    let cause = match &error {
        LeaseError::Build(error) if matches!(**error, BuildError::NoSetting { .. }) => {
            String::new()
        }
        LeaseError::Build(error) if matches!(**error, BuildError::NoSpread { .. }) => {
            format!(" ({error})")
        }
        LeaseError::Node(_) | LeaseError::Block(_) => format!(" ({error})"),
        _ => return error,
    };

    let old = succession.predecessor().scheme.name;
    let why = format!(
        "has voted for a layout that the settings of {old} cannot follow{cause}; run `idgen fleet \
         status --write next.toml` with this scheme and store, and deploy that file"
    );
    Remedy::Redeploy.error("the fleet", why).into()
}

/// The reason that a lease's health gives for a failed attempt to take a node id.
pub(crate) fn cause(error: LeaseError) -> Arc<StoreError> {
    match error {
        LeaseError::Store(error) => error.into(),
        error => StoreError::NotStarted { why: error.to_string() }.into(),
    }
}

/// Shortens a request for a window so that it does not go beyond the layout's last tick. Returns
/// `Err` if the whole request lies beyond that tick, so that the store does not record an unusable
/// window.
pub(crate) fn clamp_to_layout(line: &dyn Windowed, ask: Ask) -> Result<Ask, Ask> {
    match (line.last_tick() + 1).checked_sub(ask.from) {
        None | Some(0) => Err(ask),
        Some(left) => Ok(Ask { length: ask.length.min(left), ..ask }),
    }
}
