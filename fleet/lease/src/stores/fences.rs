//! Truncates a holder's windows at a configuration change, so that the old namespace issues ids
//! only before the change, and the new namespace only from then on.
//!
//! A *fence* is the time at which a voted [change](crate::change) takes effect. A namespace can
//! have two: one where it begins, and one where it ends. The store keeps them in *notes*, short
//! strings that a holder reads after each grant.
//!
//! A change is *binding* once it is committed, and *final* once it can no longer be aborted. A node
//! id's *mark* is the end of its last window. A *reserve* is a second namespace with long windows for
//! outages. It shares the fences of the namespace that it belongs to, the *usual* one.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::{Name, UnixTime, Window};

use super::notes::{advance_stage, configuration, interrupt_and_read_last_mark, sync_change};
use crate::rules::configuration::{Change, Configuration, Stage};
use crate::rules::grant::first_after;
use crate::rules::margins::{before, nanos};
use crate::rules::records::Records;
use crate::{Ask, Block, Hold, Realm, Remedy, StoreError};

/// A holder that needs no window reads the notes this often, so that it votes in time.
const IDLE_REFRESH: Duration = Duration::from_secs(15);

/// A holder whose window has reached the fence reads them this often, to notice an abort.
const FENCED_REFRESH: Duration = Duration::from_millis(500);

/// The store may lose its notes between a grant and the reading of the notes. How a holder is
/// protected from that depends on the kind of store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoreKind {
    /// A server grants only to a holder that has read the notes since the last
    /// [`interrupt`](crate::change::Changes::interrupt).
    Server,
    /// A folder cannot enforce that. So after reading the notes, the holder checks that its own record
    /// is still there.
    Folder,
}

/// Takes a block with `take`, and cuts its windows at the fences of its configuration.
///
/// `namespace` is that of `realm`, or for a reserve the usual namespace.
pub(crate) fn acquire_fenced(
    store: impl Records + 'static,
    realm: &Realm,
    namespace: Name,
    kind: StoreKind,
    take: impl FnOnce() -> Result<Box<dyn Hold>, StoreError>,
) -> Result<Box<dyn Hold>, StoreError> {
    // A scheme without time cannot be changed by a vote.
    if realm.scheme().timebase.is_none() {
        return take();
    }

    // A process that cannot follow a change asks again and again. If the change is known to be final,
    // refuse without a request to the store.
    let mut fences = Fences::new(Arc::new(store), realm, namespace);
    if let Some(known) = fences.store.known().change_ending(namespace)
        && known.stage == Stage::Final
    {
        fences.check_not_over(&known)?;
    }

    fences.refresh()?;
    if let Some(end) = &fences.ending_change {
        fences.check_not_over(end)?;
    }

    let hold = take()?;
    fences.prepare_next_namespace(hold.begins());

    // `take` may have created the namespace's record, which the refresh above could not see.
    fences.recheck_at_next_refresh();
    Ok(Box::new(FencedHold { hold, fences, kind, unchecked_window: None }))
}

/// Wraps a hold, and cuts its windows at the fences.
#[derive(Debug)]
struct FencedHold {
    hold: Box<dyn Hold>,
    fences: Fences,
    kind: StoreKind,
    /// A granted window after which the notes could not be read. The next call reads them again.
    unchecked_window: Option<Window>,
}

/// The changes around a namespace, as they were last read.
#[derive(Clone, Debug)]
pub(crate) struct Fences {
    store: Arc<dyn Records>,
    realm: Realm,
    /// The usual namespace, which differs from that of `realm` for a reserve.
    namespace: Name,
    /// The changes that have led to the namespace, the latest first. All are final.
    past_changes: Vec<Change>,
    /// The first tick that the namespace may grant.
    begins: u64,
    /// The binding change that ends the namespace.
    ending_change: Option<Change>,
    /// Whether this process has fenced the namespace, because of `ending_change`.
    is_fenced: bool,
    refreshed_at: UnixTime,
}

impl Fences {
    /// Fences that have not been read yet.
    pub(crate) fn new(store: Arc<dyn Records>, realm: &Realm, namespace: Name) -> Self {
        Self {
            store,
            realm: *realm,
            namespace,
            past_changes: Vec::new(),
            begins: 0,
            ending_change: None,
            is_fenced: false,
            refreshed_at: UnixTime::EPOCH,
        }
    }

    /// The same fences, to be read through another connection to their store.
    pub(crate) fn with_connection(&self, store: Arc<dyn Records>) -> Self {
        Self { store, ..self.clone() }
    }

    pub(crate) const fn begins(&self) -> u64 {
        self.begins
    }

    pub(crate) const fn ending_change(&self) -> Option<&Change> {
        self.ending_change.as_ref()
    }

    fn is_for_reserve(&self) -> bool {
        self.realm.namespace() != self.namespace
    }

    /// Makes the next refresh check the namespace's record again, which may have been created only
    /// now.
    pub(crate) fn recheck_at_next_refresh(&mut self) {
        self.is_fenced = false;

        // If the store has once forgotten a change, the first tick depends on the time of the loss
        // in that record. `refresh` computes the first tick only if its list of changes differs
        // from this one, so force that by dropping those changes here.
        self.past_changes.retain(|origin| !origin.was_forgotten());
    }

    /// Reads the changes that begin and end the namespace.
    pub(crate) fn refresh(&mut self) -> Result<(), StoreError> {
        let store = &*self.store;
        self.refreshed_at = store.wall();

        let past_changes = self.finalize_past_changes()?;
        if past_changes != self.past_changes {
            self.begins = self.establish_first_tick(&past_changes)?;
            self.past_changes = past_changes;
        }

        let end = sync_change(store, self.namespace)?.filter(Change::is_binding);
        if end != self.ending_change {
            self.ending_change = end;
            self.is_fenced = false;
        }

        // A fenced namespace reveals the loss of its change. The operator's command fences it too, but
        // may have been killed.
        if self.ending_change.is_some() && !self.is_fenced {
            store.set_fenced(self.namespace, true)?;
            self.is_fenced = true;
        }
        Ok(())
    }

    /// Makes the changes that have led to the namespace final, and returns them, the latest first.
    fn finalize_past_changes(&self) -> Result<Vec<Change>, StoreError> {
        let store = &*self.store;
        let mut past_changes = Vec::new();
        let mut namespace = self.namespace;

        while let Some(origin) = configuration(store, namespace)? {
            // A holder may enter the namespace this long before its fence. A reserve is taken
            // earlier, so that it is ready if the store fails just before the fence.
            let lead = if self.is_for_reserve() { origin.reserve_lead() } else { origin.window };
            past_changes.push(make_final(store, &origin, lead)?);
            namespace = origin.replaces;
        }
        Ok(past_changes)
    }

    /// Begins the wait of the next namespace, if the holder has to wait here until the tick `begins`.
    ///
    /// After the store has lost writes, both namespaces have a wait. A waiting holder does nothing
    /// else, so without this call the two would add up.
    fn prepare_next_namespace(&self, begins: u64) {
        let Some(end) = &self.ending_change else { return };
        if self.is_for_reserve() {
            return;
        }

        let must_wait = self.realm.tick_at(self.store.wall()).is_some_and(|now| now < begins);
        if must_wait {
            // If this fails, the first window comes later.
            let _ = self.store.prepare(&end.configuration.realm(&self.realm));
        }
    }

    /// Whether a change that was last seen undecided has its fence before this tick.
    fn is_proposed_before(&self, tick: u64) -> bool {
        let Some(change) = self.store.known().change_ending(self.namespace) else { return false };
        let is_undecided = self.ending_change.is_none() && !change.is_aborted();
        is_undecided && change.configuration.fence_tick(&self.realm) < tick
    }

    fn was_read_longer_ago_than(&self, age: Duration) -> bool {
        (self.store.wall().as_nanos() - self.refreshed_at.as_nanos()).abs() >= nanos(age)
    }

    /// Returns the first tick that this namespace may grant, which is normally that of its fence.
    ///
    /// If a change has kept the layout, the old and the new namespace make the same ids. So the
    /// result also lies after all old windows, and the old holders are made to read the change.
    fn establish_first_tick(&self, past_changes: &[Change]) -> Result<u64, StoreError> {
        let Some(latest) = past_changes.first() else { return Ok(0) };
        let mut first = latest.configuration.fence_tick(&self.realm);

        for change in
            past_changes.iter().take_while(|change| change.configuration.keeps_id_format())
        {
            let Configuration { replaces, old_wait, .. } = change.configuration;
            let reserve = self.store.fleet()?.reserve().map(|reserve| reserve.namespace(replaces));
            for namespace in [replaces].into_iter().chain(reserve) {
                first = first.max(interrupt_and_read_last_mark(&*self.store, namespace, change)?);
            }

            // While the store had forgotten the change, it may have granted old windows past the
            // fence. After a second loss, the marks above would not show them. So also wait for the
            // longest old window, counted from the last loss.
            if change.was_forgotten() {
                let written_back_at = UnixTime::from_nanos(change.restored.into());
                let loss = self.store.last_loss(self.namespace)?.unwrap_or(written_back_at);
                first = first.max(first_after(&self.realm, loss, old_wait));
            }
        }
        Ok(first)
    }

    /// Fails if the change that ends the namespace has taken effect.
    fn check_not_over(&self, end: &Change) -> Result<(), StoreError> {
        if self.store.wall() >= end.configuration.at { Err(end.replaced_error()) } else { Ok(()) }
    }

    /// How many ticks from `from` on lie before the fence. Fails if there is none.
    pub(crate) fn ticks_left(&self, from: u64) -> Result<u64, StoreError> {
        let Some(end) = &self.ending_change else { return Ok(u64::MAX) };
        let left = end.configuration.fence_tick(&self.realm).saturating_sub(from);
        if left == 0 { Err(end.replaced_error()) } else { Ok(left) }
    }

    /// The part of a window that lies between the fences. Fails if there is none, or if the vote has
    /// excluded the block.
    pub(crate) fn cut(&self, window: Window, block: Block) -> Result<Window, StoreError> {
        if let Some(origin) = self.past_changes.first()
            && let Some(nodes) = &origin.configuration.nodes
            && !(nodes.contains(&block.first()) && nodes.contains(&block.last()))
        {
            let why = format!("{} has only the node ids {nodes:?}", self.namespace);
            return Err(StoreError::Lost { what: block.to_string(), why });
        }

        let start = window.start().max(self.begins);
        let end = window.end().min(start.saturating_add(self.ticks_left(start)?));
        Window::new(start, end).map_err(|_empty| {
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

    advance_stage(store, replaces, |change| {
        let wanted_change =
            change.filter(|change| change.configuration.namespace == wanted.namespace);
        match wanted_change.map(|change| change.stage) {
            Some(Stage::Final) => return Ok(Stage::Final),
            Some(Stage::Committed) => {}
            _ => {
                let why = "but it is not committed; use the earlier settings";
                return Err(refuse(Remedy::Redeploy, why));
            }
        }

        if store.wall() < before(at, lead) {
            let why = format!("which begins at {at}; use the earlier settings until then");
            return Err(refuse(Remedy::Wait, &why));
        }

        // The ids of a new layout lie above all that the old one can make until `gap_ends`. If no
        // process has followed by then, the change may have been aborted, and brought back by a
        // restored backup. Old ids may since have grown into the new range.
        if wanted.ids.is_some_and(|ids| store.wall() >= ids.gap_ends) {
            let why = "but no process began it before its gap ended; run `idgen fleet abort`";
            return Err(refuse(Remedy::Abort, why));
        }

        // Releases that know no votes would continue past the fence, so lock them out first.
        store.set_fenced(replaces, true)?;
        Ok(Stage::Final)
    })
}

impl FencedHold {
    /// Reads the notes.
    ///
    /// If the process has too many open files, it cannot read a folder's notes, although renewals still
    /// work. A holder that knows of no change may then continue: it has not voted, so a commit takes
    /// its lock away.
    fn refresh_tolerating_file_limit(&mut self) -> Result<(), StoreError> {
        let Err(error) = self.fences.refresh() else { return Ok(()) };

        let Fences { store, namespace, past_changes, .. } = &self.fences;
        let knows_no_change = past_changes.is_empty()
            && store.known().change_ending(*namespace).is_none_or(|change| change.is_aborted());
        let may_continue =
            self.kind == StoreKind::Folder && knows_no_change && error.is_limit_on_files();
        if may_continue { Ok(()) } else { Err(error) }
    }

    /// Asks the store for a window that ends by the known fence.
    fn request_window(&mut self, ask: Ask) -> Result<Window, StoreError> {
        let from = ask.from.max(self.hold.begins());

        // At the fence, look whether the change was aborted, and keep the block in case it is.
        let is_at_fence = self.fences.ticks_left(from).is_err();
        if is_at_fence && self.fences.was_read_longer_ago_than(FENCED_REFRESH) {
            self.fences.refresh()?;
            self.hold.keep()?;
        }

        // The proposal may be committed by now. A mark past its fence would make all
        // holders wait in the next namespace.
        if self.fences.is_proposed_before(from.saturating_add(ask.length)) {
            self.fences.refresh()?;
        }

        let length = ask.length.min(self.fences.ticks_left(from)?);
        self.hold.grant(Ask { length, ..ask })
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Hold for FencedHold {
    crate::forward_hold_queries!(hold);

    fn begins(&self) -> u64 {
        let begins = match self.unchecked_window {
            Some(window) => window.start(),
            None => self.hold.begins(),
        };
        begins.max(self.fences.begins)
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        let window = match self.unchecked_window {
            Some(window) => window,
            None => self.request_window(ask)?,
        };

        // A change may have been committed during the request, so read the notes before using the
        // window. Save the window first: if the read fails, the next call must not request another.
        self.unchecked_window = Some(window);
        self.refresh_tolerating_file_limit()?;
        if self.kind == StoreKind::Folder {
            // If the folder was just removed, the missing notes looked like "no change". On a
            // folder, `keep_resting` only checks the lock and the record, and so detects that.
            self.hold.keep_resting()?;
        }

        self.unchecked_window = None;
        self.fences.cut(window, self.block())
    }

    fn keep(&mut self) -> Result<(), StoreError> {
        self.hold.keep()?;
        if self.fences.was_read_longer_ago_than(IDLE_REFRESH) {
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
        if self.fences.was_read_longer_ago_than(IDLE_REFRESH) {
            self.refresh_tolerating_file_limit()
        } else {
            Ok(())
        }
    }

    fn release(self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        self.hold.release(reached)
    }
}
