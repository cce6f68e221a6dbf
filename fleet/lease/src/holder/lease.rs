//! [`Lease`]: the settings with which a process takes a node id, and the limits that follow from them.
//!
//! A *window* is a range of ticks that the store has granted. The *keeper* is the thread that renews
//! it. A fleet can vote for a [change](crate::change) of its *configuration*, such as a new layout.
//! Each configuration has its own namespace, and gets its own copy of the `Lease`.

use core::time::Duration;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_core::catalog::Settings;
use idgen_core::clock::{Clock, ProcessClock, SystemClock};
use idgen_core::generator::wait::{DEFAULT_MAX_WAIT, default_max_wait};
use idgen_core::succession::Succession;
use idgen_core::{IdScheme, Scheme, UnixTime};
use idgen_fork::SignalMask;

use crate::rules::configuration::{Change, Configuration};
use crate::rules::grant::Reach;
use crate::rules::store::MAX_START_WAIT;
use crate::text::warning::write_to_stderr;
use crate::{Event, Idle, Interval, LeaseError, Realm, Store, StoreError, Wanted, Watch};

/// The default idle time after which a lease rests, which means that it stops renewing windows.
const REST_AFTER: Duration = Duration::from_secs(5);

/// A builder that leases a node id from a store, and starts a generator with that node id.
///
/// | setting | default |
/// |---|---|
/// | [`node`](Self::node) | any free one |
/// | [`settings`](Self::settings) | those of the generator |
/// | [`namespace`](Realm::named) | the scheme's name |
/// | [`interval`](Self::interval) | as long as the store allows: about 2 s for a folder |
/// | [`max_start_wait`](Self::max_start_wait) | 10 s |
/// | [`when_idle`](Self::when_idle) | [`Idle::Auto`]: an idle lease normally stops renewing |
/// | [`rest_after`](Self::rest_after) | 5 s |
/// | [`watch`](Self::watch) | events go only to `tracing`, if that feature is on; a wait of over 15 s and a clock that the store moves ahead also to standard error |
/// | [`without_keeper`](Self::without_keeper) | not set: a background thread renews the windows |
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::generator::{Builder, Generator};
/// use idgen_lease::{Event, FileStore, Lease};
/// use idgen_snowflake::Snowflake;
///
/// let folder = tempfile::tempdir()?;
/// let longest = Duration::from_millis(50);
/// let ids = Lease::of::<Snowflake>(FileStore::new(folder.path()).longest_window(longest))
///     .node(7)
///     .watch(|event: &Event| eprintln!("{event:?}"))
///     .start(|settings| Builder::<Snowflake>::new().settings(settings).laned())?;
/// assert_eq!(ids.generate()?.node(), 7);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
#[must_use = "a lease makes no generator before `start` is called"]
pub struct Lease {
    pub(crate) realm: Realm,
    pub(crate) store: Arc<dyn Store>,
    pub(crate) settings: Settings,
    pub(crate) interval: Option<Interval>,
    pub(crate) max_start_wait: Duration,
    pub(crate) watch: Option<Arc<dyn Watch>>,
    /// The mask of the thread that started the lease, if the watch may need it.
    pub(crate) signal_mask: Option<SignalMask>,
    /// Whether a background thread renews the windows.
    pub(crate) has_keeper: bool,
    /// Whether a call that has no window renews it, in place of the keeper thread.
    pub(crate) is_scripted: bool,
    pub(crate) takes_reserve: bool,
    pub(crate) idle: Idle,
    pub(crate) rest_after: Duration,
    /// The latest change of the layout that the lease has followed.
    pub(crate) succession: Option<Succession>,
    /// When the layout of `realm` replaced an earlier one, if it did.
    pub(crate) since: Option<UnixTime>,
    /// The change to that layout, if the process's own settings name it.
    pub(crate) configured_succession: Option<Box<Succession>>,
    /// How long before its first tick the lease requests the first window.
    pub(crate) request_lead: Duration,
    /// Whether the start waits for the first tick itself, and not only until it is within the drift.
    pub(crate) waits_for_window: bool,
    /// Whether events are left out, because another configuration is in use.
    pub(crate) is_quiet: bool,
    /// How many changes of configuration the lease has followed.
    pub(crate) changes_followed: u32,
    /// Whether the generator's layout is compiled in, so that it cannot switch to a voted one.
    pub(crate) has_static_layout: bool,
    /// Why the lease must not start, if it was made from an invalid setting.
    pub(crate) refusal: Option<Arc<str>>,
}

impl Lease {
    /// If starting a lease has to wait longer than this, the lease prints a warning. The limit is
    /// above the 12 s that a new server waits with the default window.
    #[doc(hidden)]
    pub const LONG_WAIT: Duration = Duration::from_secs(15);

    /// A lease of a node id of the scheme `S`, in the namespace that has the scheme's name.
    pub fn of<S: IdScheme>(store: impl Store + 'static) -> Self {
        Self::new(Realm::of(Scheme::of::<S>()), store)
    }

    /// A lease of a node id, for the namespace and scheme in `realm`.
    pub fn new(realm: Realm, store: impl Store + 'static) -> Self {
        Self {
            realm,
            store: Arc::new(store),
            settings: Settings::default(),
            interval: None,
            max_start_wait: MAX_START_WAIT,
            watch: None,
            signal_mask: None,
            has_keeper: true,
            is_scripted: false,
            takes_reserve: true,
            idle: Idle::Auto,
            rest_after: REST_AFTER,
            succession: None,
            since: None,
            configured_succession: None,
            request_lead: Duration::ZERO,
            waits_for_window: false,
            is_quiet: false,
            changes_followed: 0,
            has_static_layout: false,
            refusal: None,
        }
    }

    /// The namespace and the scheme in which the lease takes a node id.
    #[must_use]
    pub const fn realm(&self) -> &Realm {
        &self.realm
    }

    /// Takes exactly this node id. A forked child then cannot issue ids, because its parent holds
    /// the node id.
    pub fn node(mut self, node: u64) -> Self {
        self.settings.node = Some(node);
        self
    }

    /// Returns the node id that the lease asks for, if it has a fixed one.
    #[doc(hidden)]
    #[must_use]
    pub const fn fixed_node(&self) -> Option<u64> {
        self.settings.node
    }

    /// Makes each start fail with this message, for a caller that cannot return an error itself.
    #[doc(hidden)]
    pub fn refusing(self, why: &str) -> Self {
        Self { refusal: Some(why.into()), ..self }
    }

    /// Settings of the generator: node id, size of the block of node ids, drift and waits.
    pub fn settings(mut self, settings: Settings) -> Self {
        self.settings = settings;
        self
    }

    /// Says that the lease's layout is a successor, and when it began. After the next change of the
    /// layout, [`Leased::succession`](crate::Leased::succession) then omits still older ids.
    pub fn since(mut self, change: Option<UnixTime>) -> Self {
        self.since = change;
        self
    }

    /// Like [`since`](Self::since). The lease also [reminds](crate::change::Changes::recall) a store
    /// that has lost the change.
    pub fn succeeding(self, succession: Option<Succession>) -> Self {
        Self {
            since: succession.map(|succession| succession.change()),
            configured_succession: succession.map(Box::new),
            ..self
        }
    }

    /// Leases node ids in this namespace. The realm must have the generator's scheme.
    pub fn in_realm(self, realm: Realm) -> Self {
        Self { realm, ..self }
    }

    /// Sets how far ahead the lease reserves ticks. For a scheme with a clock, the default is the
    /// store's longest window minus the generator's allowed drift.
    pub fn interval(mut self, interval: Interval) -> Self {
        self.interval = Some(interval);
        self
    }

    /// Sets how long [`start`](Self::start) may wait. It has to wait if its first window begins in
    /// the future.
    ///
    /// A new store might replace a lost one, whose windows are still in use. So a new store delays
    /// its first window by its maximum window length (at least two ticks). `start` always waits out
    /// this delay, even if `wait` is shorter.
    pub fn max_start_wait(mut self, wait: Duration) -> Self {
        self.max_start_wait = wait;
        self
    }

    /// Sets what the lease does while no ids are made. To keep renewing the window even then, pass
    /// [`Idle::Renew`].
    pub fn when_idle(mut self, idle: Idle) -> Self {
        self.idle = idle;
        self
    }

    /// Sets the idle time after which the lease rests (stops renewing its window). A time shorter
    /// than two ticks counts as two ticks.
    pub fn rest_after(mut self, idle: Duration) -> Self {
        self.rest_after = idle;
        self
    }

    /// Takes no node id from the store's reserve. If the store becomes unreachable, id generation
    /// then stops when the current window ends. Use this in a batch job, because a killed process
    /// blocks its reserve node id until the reserve's long window has ended.
    pub fn without_reserve(mut self) -> Self {
        self.takes_reserve = false;
        self
    }

    /// Makes the start wait until the clock has reached the first window, so that the first ids are
    /// not ahead of it. This serves the hybrid clocks of `idgen`.
    #[doc(hidden)]
    pub fn waiting_for_window(self, waits_for_window: bool) -> Self {
        Self { waits_for_window, ..self }
    }

    /// Reports every event to this callback.
    pub fn watch(mut self, watch: impl Watch + 'static) -> Self {
        self.watch = Some(Arc::new(watch));
        self
    }

    /// Turns off the keeper thread, which renews windows in the background. The program must then
    /// call [`Leased::keep`](crate::Leased::keep) itself. That call blocks on the disk, and so does
    /// dropping the generator.
    pub fn without_keeper(mut self) -> Self {
        self.has_keeper = false;
        self
    }

    /// Prepares the lease for a scripted clock, which no background thread can wait for. A call that
    /// has no window then renews it.
    #[doc(hidden)]
    pub fn scripted(self) -> Self {
        Self { is_scripted: true, ..self.without_keeper() }
    }

    pub(crate) fn wanted(&self) -> Result<Wanted, LeaseError> {
        if let Some(why) = &self.refusal {
            return Err(StoreError::Unsupported { why: why.to_string() }.into());
        }

        let bits = self.settings.block_bits;
        match self.settings.node {
            Some(node) => self.realm.block(node, bits).map(Wanted::This),
            // Building the first block only checks that this size fits the layout.
            None => self.realm.block(0, bits).map(|_| Wanted::Any { bits }),
        }
    }

    pub(crate) fn max_wait(&self) -> Duration {
        self.settings.max_wait.unwrap_or(default_max_wait(self.realm.scheme().timebase))
    }

    /// The time without ids after which the lease rests. `None` if it never rests.
    pub(crate) fn idle_limit(&self) -> Option<Duration> {
        // After a rest, the first call has to wait for the store. With a short `max_wait` it would
        // fail.
        let rests = match self.idle {
            Idle::Auto => self.has_keeper && self.max_wait() >= DEFAULT_MAX_WAIT,
            Idle::Rest => true,
            Idle::RestIfCallsWait => self.max_wait() >= DEFAULT_MAX_WAIT,
            Idle::Renew => false,
        };
        if !rests {
            return None;
        }

        // The keeper thread sees activity only when the generator moves on to a new tick. So within
        // one tick, even a busy lease looks idle. A limit of at least two ticks prevents that
        // mistake.
        Some(self.rest_after.max(self.two_ticks()))
    }

    fn two_ticks(&self) -> Duration {
        self.realm.scheme().timebase.map_or(Duration::ZERO, |base| base.tick() * 2)
    }

    /// The change that ends the namespace, as far as this process knows.
    pub(crate) fn ending_change(&self) -> Option<Change> {
        self.store.changes()?.known().change_ending(self.realm.namespace())
    }

    /// The change that has begun the namespace, as far as this process knows.
    pub(crate) fn beginning_change(&self) -> Option<Change> {
        self.store.changes()?.known().change_beginning(self.realm.namespace())
    }

    /// [`Store::longest_window`] in the lease's configuration.
    pub(crate) fn longest_window(&self) -> Duration {
        match self.beginning_change() {
            Some(change) => change.configuration.window,
            None => self.store.longest_window(),
        }
    }

    /// [`Store::longest_start`] in the lease's configuration.
    pub(crate) fn longest_start(&self) -> Duration {
        // The store knows only its own window. If a vote has chosen a longer one, add the
        // difference.
        self.store.longest_start()
            + self.longest_window().saturating_sub(self.store.longest_window())
    }

    /// Checks that the process's own settings name the voted configuration, so that it would be safe
    /// if the store forgot the vote. Both outcomes carry the reason for the process's ballot.
    pub(crate) fn check_settings(&self) -> Result<String, String> {
        let window = self.longest_window();
        let configured_window = self.store.changes().map(|store| store.own_window());

        // `succession` is set only if the lease had to leave the layout with which it was started.
        if self.succession.is_some() {
            Err("its own settings still have an earlier layout".into())
        } else if configured_window.is_some_and(|configured_window| configured_window < window) {
            Err(format!("its own settings have a window shorter than {window:?}"))
        } else {
            Ok("its own settings match this configuration".into())
        }
    }

    /// Returns a copy of the lease for the configuration `new`, or the reason why this process
    /// cannot switch to it.
    pub(crate) fn for_configuration(&self, new: &Configuration) -> Result<Self, String> {
        let mut lease = Self {
            realm: new.realm(&self.realm),
            changes_followed: self.changes_followed + 1,
            ..self.clone()
        };

        let succession = new.succession(self.realm.scheme()).map_err(|error| error.to_string())?;
        if let Some(succession) = succession {
            if self.has_static_layout {
                return Err("its layout is compiled in".into());
            }
            lease.succession = Some(succession.after(self.since));
            lease.since = Some(succession.change());
        }
        Ok(lease)
    }

    /// How far ahead of the clock a usual window may reach.
    pub(crate) fn reach(&self) -> Reach {
        Reach::of(self.realm.scheme().timebase, self.longest_window())
    }

    pub(crate) fn report(&self, event: &Event) {
        if self.is_quiet {
            return;
        }
        #[cfg(feature = "tracing")]
        super::trace::event(&self.realm, event);

        let Some(watch) = &self.watch else { return };
        match (event, &self.signal_mask) {
            // A watch may answer these events with a signal that stops the program. During routine
            // events, our thread must not take a signal that the program awaits with `sigwait`.
            (Event::Lost { .. } | Event::Failed { .. }, Some(mask)) => {
                mask.run(|| watch.event(event));
            }
            _ => watch.event(event),
        }
    }

    /// Remembers the calling thread's signal mask for the watch.
    pub(crate) fn with_signal_mask(self) -> Self {
        let is_needed = self.watch.as_ref().is_some_and(|watch| watch.may_use_signals());
        let signal_mask = if is_needed { Some(SignalMask::of_this_thread()) } else { None };
        Self { signal_mask, ..self }
    }

    /// Tells the operator why the start will wait so long. A program without a log would seem to hang.
    pub(crate) fn warn_of_wait(&self, wait: Duration, until: UnixTime) {
        if wait <= Self::LONG_WAIT || self.is_quiet {
            return;
        }

        // A window has at least two ticks. So with very long ticks, those decide the wait.
        let cause = match self.two_ticks() {
            ticks if ticks > self.longest_start() => format!("two ticks of {:?}", ticks / 2),
            _ => "the store's longest window".into(),
        };
        let message = format!(
            "waiting up to {} s, until {until}, so that no id of an earlier process or of a lost \
             store can repeat; a start can wait for {cause}",
            wait.as_secs()
        );
        self.warn(&message);
    }

    /// Tells the operator, once in a process, that the store has moved the clock past wall time.
    /// `now` is the tick that the generator's clock shows after the move.
    pub(crate) fn warn_if_ahead(&self, now: u64) {
        // It guards no other memory.
        static HAS_WARNED: AtomicBool = AtomicBool::new(false);

        let Some(base) = self.realm.scheme().timebase else { return };
        // A generator with a clock of its own, as in a test, has not moved the process's clock.
        let Some(process_time) = ProcessClock::latest_shown() else { return };
        let shown = base.time_of(now).min(process_time);
        let lead_millis = shown.as_millis() - SystemClock.wall().as_millis();

        if lead_millis <= 1_000 || self.is_quiet || HAS_WARNED.swap(true, Ordering::Relaxed) {
            return;
        }

        let seconds = lead_millis / 1_000 + 1;
        self.warn(&format!(
            "the store has a later time than the system clock, so this process's ids are \
             {seconds} s in the future, including its UUIDs and ULIDs; check the clocks \
             (date -u); if a state folder has recorded a wrong time, stop all its processes for \
             {seconds} s, because a restart keeps the gap"
        ));
    }

    /// Sends a warning to `tracing`, or else to standard error unless the program shows events itself.
    fn warn(&self, message: &str) {
        #[cfg(feature = "tracing")]
        if super::trace::warning(&self.realm, message) {
            return;
        }
        if !self.watch.as_ref().is_some_and(|watch| watch.shows_waits()) {
            write_to_stderr(&format!("{}: {message}", self.realm.namespace()));
        }
    }
}

impl fmt::Debug for Lease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("Lease");
        debug.field("realm", &self.realm).field("store", &self.store).finish_non_exhaustive()
    }
}
