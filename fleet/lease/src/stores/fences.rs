//! Keeps the windows of a hold within the time of their configuration.
//!
//! A *fence* is the time at which a voted [change](crate::change) takes effect. A namespace can
//! have two: one where it begins, and one where it ends. The store keeps them in *notes*, short
//! texts that a holder reads after each grant.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::{Name, UnixTime, Window};

use super::notes::{advance, configuration, last_mark, next};
use crate::rules::configuration::{Change, Configuration, Stage};
use crate::rules::grant::first_after;
use crate::rules::margins::{before, nanos};
use crate::rules::records::Records;
use crate::{Ask, Block, Hold, Realm, Remedy, StoreError};

/// A holder that needs no window reads the notes this often, so that it votes in time.
const IDLE_REFRESH: Duration = Duration::from_secs(15);

/// A holder whose window has reached the fence reads them this often, to notice an abort.
const FENCED_REFRESH: Duration = Duration::from_millis(500);

/// Takes a block with `take`, and cuts its windows at the fences of its configuration.
///
/// `namespace` is that of `realm`, or for a reserve the usual namespace.
///
/// The store may lose its notes between a grant and the reading of the notes. On a server, a holder
/// has read them since the last [`interrupt`](crate::change::Changes::interrupt). A folder has no
/// token, so it sets `rechecks`: the holder then checks after the reading that its record is still
/// there.
pub(crate) fn acquire_fenced(
    store: impl Records + 'static,
    realm: &Realm,
    namespace: Name,
    rechecks: bool,
    take: impl FnOnce() -> Result<Box<dyn Hold>, StoreError>,
) -> Result<Box<dyn Hold>, StoreError> {
    if realm.scheme().timebase.is_none() {
        return take();
    }
    let mut fences = Fences::new(Arc::new(store), realm, namespace);
    // A process that cannot follow asks again and again. It need not bother the store.
    fences.check_not_over(
        fences.store.known().next(namespace).filter(|it| it.stage == Stage::Final),
    )?;
    fences.refresh()?;
    fences.check_not_over(fences.end.clone())?;
    let hold = take()?;
    fences.prepare_next(hold.begins());
    fences.recheck_at_next_refresh();
    Ok(Box::new(FencedHold { hold, fences, rechecks, unchecked: None }))
}

/// Wraps a hold, and cuts its windows at the fences.
#[derive(Debug)]
struct FencedHold {
    hold: Box<dyn Hold>,
    fences: Fences,
    rechecks: bool,
    /// A granted window after which the notes could not be read. The next call reads them again.
    unchecked: Option<Window>,
}

/// The changes around a namespace, as they were last read.
#[derive(Clone, Debug)]
pub(crate) struct Fences {
    store: Arc<dyn Records>,
    realm: Realm,
    namespace: Name,
    /// The changes that have led to the namespace, the latest first. All are final.
    origins: Vec<Change>,
    /// The first tick that the namespace may grant.
    begins: u64,
    /// The binding change that ends the namespace.
    end: Option<Change>,
    /// Whether programs that know no changes are kept out, because of `end`.
    excludes_old_releases: bool,
    refreshed_at: UnixTime,
}

impl Fences {
    /// Fences that have not been read yet.
    pub(crate) fn new(store: Arc<dyn Records>, realm: &Realm, namespace: Name) -> Self {
        Self {
            store,
            realm: *realm,
            namespace,
            origins: Vec::new(),
            begins: 0,
            end: None,
            excludes_old_releases: false,
            refreshed_at: UnixTime::EPOCH,
        }
    }

    /// The same fences, to be read through another connection to their store.
    pub(crate) fn through(&self, store: Arc<dyn Records>) -> Self {
        Self { store, ..self.clone() }
    }

    pub(crate) const fn begins(&self) -> u64 {
        self.begins
    }

    pub(crate) const fn end(&self) -> Option<&Change> {
        self.end.as_ref()
    }

    /// Makes the next refresh check the namespace's record again, which may have been created only
    /// now.
    pub(crate) fn recheck_at_next_refresh(&mut self) {
        self.excludes_old_releases = false;
        self.origins.retain(|origin| origin.restored == 0);
    }

    /// Reads the changes that begin and end the namespace.
    pub(crate) fn refresh(&mut self) -> Result<(), StoreError> {
        let store = &*self.store;
        self.refreshed_at = store.wall();
        let mut origins = Vec::new();
        let mut namespace = self.namespace;
        while let Some(origin) = configuration(store, namespace)? {
            let is_reserve = self.realm.namespace() != self.namespace;
            let lead = if is_reserve { origin.reserve_lead() } else { origin.window };
            origins.push(make_final(store, &origin, lead)?);
            namespace = origin.replaces;
        }
        if origins != self.origins {
            self.begins = self.first_tick(&origins)?;
            self.origins = origins;
        }
        let end = next(store, self.namespace)?.filter(Change::is_binding);
        self.excludes_old_releases &= end == self.end;
        self.end = end;
        // The operator's command does this too, but it may have been killed.
        if self.end.is_some() && !self.excludes_old_releases {
            store.set_fenced(self.namespace, true)?;
            self.excludes_old_releases = true;
        }
        Ok(())
    }

    /// A holder that has to wait until the tick `begins` does nothing else meanwhile. After a loss,
    /// the next namespace has a wait too. This call begins it, so that the two do not add up.
    fn prepare_next(&self, begins: u64) {
        if let Some(end) = self.end.as_ref().filter(|_| self.realm.namespace() == self.namespace)
            && self.realm.tick_at(self.store.wall()).is_some_and(|now| now < begins)
        {
            // If this fails, the first window comes later.
            let _ = self.store.prepare(&end.configuration.realm(&self.realm));
        }
    }

    /// Whether a change that was last seen undecided has its fence before this tick.
    fn is_proposed_before(&self, tick: u64) -> bool {
        let change = self.store.known().next(self.namespace).filter(|_| self.end.is_none());
        change.is_some_and(|it| {
            it.stage != Stage::Aborted && it.configuration.fence(&self.realm) < tick
        })
    }

    fn is_older_than(&self, age: Duration) -> bool {
        (self.store.wall().as_nanos() - self.refreshed_at.as_nanos()).abs() >= nanos(age)
    }

    /// The fence, or the end of all windows of earlier namespaces with the same ids if that is later.
    fn first_tick(&self, origins: &[Change]) -> Result<u64, StoreError> {
        let mut first = origins.first().map_or(0, |it| it.configuration.fence(&self.realm));
        for same in origins.iter().take_while(|it| it.configuration.ids.is_none()) {
            let Configuration { replaces, old_wait, .. } = same.configuration;
            let reserve = self.store.fleet()?.reserve().map(|it| it.namespace(replaces));
            for namespace in [replaces].into_iter().chain(reserve) {
                first = first.max(last_mark(&*self.store, namespace, same)?);
            }
            // The store may have forgotten the change, granted old windows, and forgotten those too.
            if same.restored != 0 {
                let loss = self.store.last_loss(self.namespace)?;
                let loss = loss.unwrap_or(UnixTime::from_nanos(same.restored.into()));
                first = first.max(first_after(&self.realm, loss, old_wait));
            }
        }
        Ok(first)
    }

    fn check_not_over(&self, end: Option<Change>) -> Result<(), StoreError> {
        let over = end.filter(|it| self.store.wall() >= it.configuration.at);
        over.map_or(Ok(()), |change| Err(change.replaced()))
    }

    /// How many ticks from `from` on lie before the fence. Fails if there is none.
    pub(crate) fn ticks_left(&self, from: u64) -> Result<u64, StoreError> {
        let Some(end) = &self.end else { return Ok(u64::MAX) };
        let left = end.configuration.fence(&self.realm).saturating_sub(from);
        if left == 0 { Err(end.replaced()) } else { Ok(left) }
    }

    /// The part of a window that lies between the fences.
    pub(crate) fn cut(&self, window: Window, block: Block) -> Result<Window, StoreError> {
        let nodes = self.origins.first().and_then(|it| it.configuration.nodes.as_ref());
        if let Some(nodes) =
            nodes.filter(|it| !it.contains(&block.first()) || !it.contains(&block.last()))
        {
            let why = format!("{} has only the node ids {nodes:?}", self.namespace);
            return Err(StoreError::Lost { what: block.to_string(), why });
        }
        let start = window.start().max(self.begins);
        let end = window.end().min(start.saturating_add(self.ticks_left(start)?));
        Window::new(start, end).map_err(|_| {
            let namespace = self.namespace;
            let begins = self.realm.dated(start);
            let why = format!("grants no ticks of {namespace} before {begins}; wait until then");
            Remedy::Wait.error(&self.store.place(), why)
        })
    }
}

/// Makes sure that the change to this configuration cannot be aborted any more. Fails if its fence is
/// more than `lead` away.
fn make_final(
    store: &dyn Records,
    wanted: &Configuration,
    lead: Duration,
) -> Result<Change, StoreError> {
    let Configuration { number, replaces, at, .. } = *wanted;
    let refuse = |remedy: Remedy, why: &str| {
        remedy.error(&store.place(), format!("has the configuration {number} of {replaces}, {why}"))
    };
    advance(store, replaces, |change| {
        match change.filter(|it| it.configuration.namespace == wanted.namespace).map(|it| it.stage)
        {
            Some(Stage::Final) => return Ok(Stage::Final),
            Some(Stage::Committed) => {}
            _ => {
                return Err(refuse(
                    Remedy::Redeploy,
                    "but it is not committed; use the earlier settings",
                ));
            }
        }
        if store.wall() < before(at, lead) {
            let why = format!("which begins at {at}; use the earlier settings until then");
            return Err(refuse(Remedy::Wait, &why));
        }
        // An old backup may have undone an abort. The old ids have then passed the gap.
        if wanted.ids.is_some_and(|ids| store.wall() >= ids.gap_ends) {
            let why = "but no process began it before its gap ended; run `idgen fleet abort`";
            return Err(refuse(Remedy::Abort, why));
        }
        store.set_fenced(replaces, true).map(|()| Stage::Final)
    })
}

impl FencedHold {
    /// Reads the notes. A holder in a folder can do without them while it may open no more files,
    /// unless it knows of a change: it then has not voted, so a commit takes its lock away.
    fn refresh(&mut self) -> Result<(), StoreError> {
        let Err(error) = self.fences.refresh() else { return Ok(()) };
        let Fences { store, namespace, origins, .. } = &self.fences;
        let is_plain = origins.is_empty()
            && store.known().next(*namespace).is_none_or(|it| it.stage == Stage::Aborted);
        if self.rechecks && is_plain && error.is_limit_on_files() { Ok(()) } else { Err(error) }
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Hold for FencedHold {
    crate::forward_hold_queries!(hold);

    fn begins(&self) -> u64 {
        self.unchecked.map_or_else(|| self.hold.begins(), |it| it.start()).max(self.fences.begins)
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        let window = match self.unchecked {
            Some(window) => window,
            None => {
                let from = ask.from.max(self.hold.begins());
                if self.fences.ticks_left(from).is_err()
                    && self.fences.is_older_than(FENCED_REFRESH)
                {
                    self.fences.refresh()?;
                    self.hold.keep()?;
                }
                // The proposal may be committed by now. A mark past its fence would make all
                // holders wait in the next namespace.
                if self.fences.is_proposed_before(from.saturating_add(ask.length)) {
                    self.fences.refresh()?;
                }
                let length = ask.length.min(self.fences.ticks_left(from)?);
                *self.unchecked.insert(self.hold.grant(Ask { length, ..ask })?)
            }
        };
        self.refresh()?;
        if self.rechecks {
            self.hold.keep_resting()?;
        }
        self.unchecked = None;
        self.fences.cut(window, self.block())
    }

    fn keep(&mut self) -> Result<(), StoreError> {
        self.hold.keep()?;
        if self.fences.is_older_than(IDLE_REFRESH) {
            // No window depends on this refresh.
            let _ = self.fences.refresh();
        }
        Ok(())
    }

    fn keep_period(&self) -> Duration {
        self.hold.keep_period().min(IDLE_REFRESH)
    }

    fn keep_resting(&mut self) -> Result<(), StoreError> {
        self.hold.keep_resting()?;
        if self.fences.is_older_than(IDLE_REFRESH) { self.refresh() } else { Ok(()) }
    }

    fn release(self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        self.hold.release(reached)
    }
}
