//! `Ids`: a generator that can be closed.

mod data;
mod observing;
mod without_store;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen::generator::ErasedGenerator;
use idgen::metrics::{Meter, OpenedGenerator};
use idgen::{AnyIds, GenerateError, Place, Recipe, lease};

use crate::ending::Ending;
use crate::error::is_failure_of_store;
use crate::exit::{Close, Listed};
use crate::options::widened;
use crate::origin::{self, Destination, Home};
use crate::sharers::Sharers;
use crate::{Error, Health, Kind, Options, Pending, Scheme, TextBuf, log, metrics};

/// How many ids [`Ids::fill`] generates at a time. They fit in the CPU's L1 cache.
const CHUNK: usize = 1_024;

/// A handle that generates ids of one scheme.
#[derive(Clone, Debug)]
pub struct Ids(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    ids: AnyIds,
    /// It guards no other memory: the lease itself stops ids when it is closed.
    is_closed: AtomicBool,
    listed: Listed,
    bits: u8,
    /// `None` if the scheme needs no store.
    home: Option<Arc<Home>>,
    sharers: Arc<Sharers>,
    /// In a handle from `with_field`: the handle that was opened, and that closes the lease.
    owner: Option<Ids>,
    /// It must be the last field, so that it is dropped after `ids`, which shares its lease.
    ending: Arc<Ending>,
}

impl Ids {
    /// Opens a handle. If the scheme needs a node id, the call waits for the store: 2 s in a new
    /// folder, and 12 s on a server that has no records. Otherwise it is ready at once.
    ///
    /// `IDGEN_METRICS` decides whether its calls are measured.
    pub fn open(options: Options) -> Pending<Self> {
        Self::opening(options, None)
    }

    /// Opens a handle whose calls are measured or not, whatever `IDGEN_METRICS` says.
    pub fn open_measured(options: Options, is_measured: bool) -> Pending<Self> {
        Self::opening(options, Some(is_measured))
    }

    fn opening(mut options: Options, is_measured: Option<bool>) -> Pending<Self> {
        Pending::new(async move {
            log::subscribe();
            let mut recipe = Recipe::load_with_data(&options.scheme)?;
            recipe.settings = recipe.settings.overridden_by(options.overrides());

            let has_node = recipe.settings.node.is_some();

            // A deserialised handle must find the store that its original used.
            let mut destination = Destination::default();
            if let Some(origin) = options.origin.take() {
                let environment = crate::Environment::current();
                let finding = Pending::blocking(move || {
                    origin::store_of(&origin, Home::of_ids(None, has_node))
                });
                let found = finding.within(environment).await;
                if matches!(&found, Err(error) if error.kind == Kind::Unavailable) {
                    metrics::of_process().open_failed(recipe.scheme.name.as_str());
                }
                destination = found?;
                options.store.clone_from(&destination.store);
            }

            let home =
                recipe.needs_node().then(|| Home::of_ids(options.store.as_deref(), has_node));
            if matches!(&home, Some(Ok(home)) if home.may_grant_block()) {
                recipe = widened(recipe, options.block_bits);
            }
            let place = match (&options.store, options.node) {
                (Some(store), _) => Some(Place::at(store)?),
                // The argument wins over IDGEN_NODE.
                (None, Some(_)) => Some(Place::from_env_or_folder()?),
                (None, None) => None,
            };

            let adjusted = |lease: lease::Lease| {
                if options.declines_reserve { lease.without_reserve() } else { lease }
            };
            let opened = AnyIds::open_adjusted(recipe, place, adjusted).await;
            if opened.as_ref().is_err_and(is_failure_of_store) {
                metrics::of_process().open_failed(recipe.scheme.name.as_str());
            }
            let ids = opened.map_err(|error| destination.explain(error.into()))?;

            let counts_calls = is_measured.unwrap_or_else(metrics::are_calls_measured);
            let meter = metrics::of_process().open_meter(&OpenedGenerator {
                name: recipe.scheme.name.as_str(),
                scheme: recipe.scheme,
                probe: ids.lease_probe(),
                counts_calls,
            });
            let ids = if counts_calls { ids.with_meter(meter.clone()) } else { ids };

            Ok(Self::new(ids, home.transpose()?, Some(meter)))
        })
    }

    /// Creates a deterministic handle for tests, which generates the same ids in every run and in
    /// every language.
    ///
    /// # Errors
    /// Returns an error if the scheme is unknown.
    pub fn for_test(scheme: &str, seed: u64) -> Result<Self, Error> {
        Ok(Self::new(AnyIds::for_test(scheme, seed)?, None, None))
    }

    fn new(ids: AnyIds, home: Option<Home>, meter: Option<Meter>) -> Self {
        let place = home.as_ref().map(Home::place);
        let ending = Ending { lease: ids.lease().cloned(), place, meter };
        Self::listed(Shared {
            bits: ids.scheme().layout.width(),
            ids,
            is_closed: false.into(),
            listed: Listed::default(),
            home: home.map(Arc::new),
            sharers: Arc::new(Sharers::one()),
            owner: None,
            ending: Arc::new(ending),
        })
    }

    fn listed(shared: Shared) -> Self {
        let shared = Arc::new(shared);
        shared.listed.ensure(&shared);
        Self(shared)
    }

    /// Returns a string for [`Options::origin`], with which another process can open a handle on
    /// the same fleet, or `None` if the scheme needs no store. The first call may query a local
    /// server.
    ///
    /// If the string omits the password, the other process uses its own `IDGEN_STORE`, provided
    /// that it refers to the same fleet.
    pub fn origin(&self, with_password: bool) -> Pending<Option<String>> {
        let home = self.0.home.clone();
        Pending::blocking(move || home.map(|home| home.origin(with_password)).transpose())
    }

    /// Whether the records are in a folder or a file, which other machines cannot use.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.0.home.as_ref().is_some_and(|home| home.path().is_some())
    }

    /// Returns another handle on the same lease and meter. Each is closed separately, and the last
    /// [`close`](Self::close) releases the node id. After that, this returns `None`.
    #[must_use]
    pub fn share(&self) -> Option<Self> {
        // The new handle may be gone when a forked child exits.
        self.enlist();
        self.0.sharers.join().then(|| Self::listed(self.0.on_same_lease(self.0.ids.clone())))
    }

    /// The next id, if there is one now. After `None`, call [`generate`](Self::generate).
    #[must_use]
    #[inline(always)]
    pub fn try_generate(&self) -> Option<u128> {
        // A handle with an owner has data, and so always gets to `try_again`, which checks the owner.
        if !self.0.is_closed.load(Ordering::Relaxed)
            && let Some(id) = self.0.ids.try_generate_word_now()
        {
            return Some(id);
        }

        // With an out parameter, the fast path's result stays in registers. An `Option` that both paths
        // returned would pass through memory.
        let mut id = 0;
        self.try_again(&mut id).then_some(id)
    }

    /// The next id. The call waits for up to [`Options::max_wait`].
    pub fn generate(&self) -> Pending<u128> {
        let this = self.clone();
        Pending::new(async move {
            let mut word = [0];
            this.fill_async(&mut word).await.map(|()| word[0])
        })
    }

    /// Fills the front of `out` with the ids that there are now, and returns their number.
    #[must_use]
    pub fn try_fill(&self, out: &mut [u128]) -> usize {
        if self.is_closed() || out.is_empty() {
            return 0;
        }
        self.0.ids.try_fill_words(out).inspect_err(|_| self.enlist()).unwrap_or(0)
    }

    /// Makes `count` ids, and passes them to `write` in order, up to 1,024 at a time. If there is no
    /// id at the moment, calls `wait` for the next ones. It can be [`Pending::block`].
    ///
    /// # Errors
    /// The first error of `write` or `wait`. Also if the handle is closed.
    #[inline]
    pub fn fill<E: From<Error>>(
        &self,
        count: usize,
        mut write: impl FnMut(&[u128]) -> Result<(), E>,
        mut wait: impl FnMut(Pending<Vec<u128>>) -> Result<Vec<u128>, E>,
    ) -> Result<(), E> {
        self.check_open()?;
        let (mut chunk, mut left) = (vec![0; count.min(CHUNK)], count);
        while left > 0 {
            let wanted = left.min(CHUNK);
            let mut made = self.try_fill(&mut chunk[..wanted]);
            if made == 0 {
                // Busy threads would take the rest of the tick, so one id for each wait is too few.
                chunk = wait(self.generate_batch(wanted))?;
                made = wanted;
            }
            write(&chunk[..made])?;
            left -= made;
        }
        Ok(())
    }

    /// `count` ids, for a caller that cannot use [`fill`](Self::fill) because it must not block. Get
    /// `count` from [`batch_size`](crate::batch_size).
    pub fn generate_batch(&self, count: usize) -> Pending<Vec<u128>> {
        let this = self.clone();
        Pending::new(async move {
            let mut words = vec![0; count];
            this.fill_async(&mut words).await.map(|()| words)
        })
    }

    /// The width of the ids: 64 or 128.
    #[must_use]
    #[inline(always)]
    pub fn bits(&self) -> u8 {
        self.0.bits
    }

    /// The text of an id that this handle has made. It is ASCII, and has at most 39 bytes. For other
    /// ids and forms, use [`Scheme::format`].
    #[must_use]
    #[inline(always)]
    pub fn text(&self, id: u128) -> TextBuf {
        // `Scheme::format` is not inlined, and its result would be copied.
        let form = self.0.ids.scheme_of_own(id).text;
        match u64::try_from(id) {
            Ok(id) if self.bits() == 64 => form.encode(id),
            _ => form.encode(id),
        }
    }

    /// The scheme, which reads, writes and inspects ids. It changes if the fleet changes its layout,
    /// so do not keep it. This works on a closed handle too.
    #[must_use]
    #[inline]
    pub fn scheme(&self) -> Scheme {
        Scheme::new(self.0.ids.scheme(), self.0.ids.latest_succession())
    }

    /// The state of the lease. The call does not wait, except
    /// [once in a forked child](lease::Leased::health).
    ///
    /// # Errors
    /// If the handle is closed.
    pub fn health(&self) -> Result<Health, Error> {
        self.check_open()?;
        self.enlist();
        Ok(Health::of(&self.0.ids))
    }

    /// Whether the handle's calls are counted and timed.
    #[must_use]
    pub fn is_measured(&self) -> bool {
        self.0.ids.meter().is_some()
    }

    /// This handle's metrics in the OpenMetrics text format. Empty unless the handle is measured.
    #[must_use]
    pub fn metrics(&self) -> String {
        let Some(meter) = self.0.ids.meter() else { return String::new() };
        metrics::of_process().encode_meter(meter)
    }

    /// This handle's `generator` label in [`metrics`](crate::metrics()). `None` for a test handle.
    #[must_use]
    pub fn metrics_label(&self) -> Option<String> {
        self.0.ending.meter.as_ref().map(Meter::label)
    }

    /// Whether a call would get an id now.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        self.enlist();
        !self.is_closed() && self.0.ids.can_generate()
    }

    /// Wall time minus the time in new ids, in milliseconds.
    ///
    /// # Errors
    /// If the handle is closed.
    pub fn clock_gap_millis(&self) -> Result<i64, Error> {
        self.check_open()?;
        let gap = self.0.ids.clock_gap();
        let millis = gap.size().as_millis().try_into().unwrap_or(i64::MAX);
        Ok(if gap.seconds() < 0.0 { -millis } else { millis })
    }

    /// Releases the node id, and waits up to 1 s for the store. Later calls fail, and so do calls
    /// that are waiting for the store. Closing twice does nothing. To close without blocking, wrap
    /// this in [`Pending::blocking`].
    ///
    /// # Errors
    /// Only after a panic.
    pub fn close(&self) -> Result<(), Error> {
        let was_open = self.0.mark_closed();
        let is_last = was_open && self.0.owner.is_none() && self.0.sharers.leave();
        if is_last { crate::guard(|| self.0.close()) } else { Ok(()) }
    }

    /// Whether the handle was closed.
    #[must_use]
    #[inline(always)]
    pub fn is_closed(&self) -> bool {
        self.0.is_closed.load(Ordering::Relaxed) || self.owner().0.is_closed.load(Ordering::Relaxed)
    }

    /// Whether this is the only clone, so that dropping it would close the handle.
    #[must_use]
    pub fn is_last(&self) -> bool {
        self.0.owner.is_none() && Arc::strong_count(&self.0) == 1
    }

    async fn fill_async(&self, out: &mut [u128]) -> Result<(), Error> {
        self.begin_call()?;
        self.end_call(self.0.ids.fill_words_async(out).await.map_err(|failed| failed.error))
    }

    /// Prepares a call that may wait.
    fn begin_call(&self) -> Result<(), Error> {
        self.check_open()?;
        self.enlist();
        Ok(())
    }

    /// Converts the result of such a call. It fails if the handle was closed meanwhile.
    fn end_call<T>(&self, made: Result<T, GenerateError>) -> Result<T, Error> {
        self.check_open()?;
        made.map_err(|error| Error::of_call(error, self.0.ids.scheme()))
    }

    #[cold]
    #[inline(never)]
    fn try_again(&self, out: &mut u128) -> bool {
        if self.is_closed() {
            return false;
        }
        if let Some(id) = self.0.ids.try_generate_word_untimed() {
            *out = id;
            return true;
        }

        self.enlist();
        self.0.ids.try_generate_word().inspect(|&id| *out = id).is_ok()
    }

    fn check_open(&self) -> Result<(), Error> {
        if self.is_closed() { Err(Error::closed()) } else { Ok(()) }
    }

    /// The first call of a forked child makes it lease a node id, which its exit must give back.
    #[cold]
    fn enlist(&self) {
        let owner = &self.owner().0;
        owner.listed.ensure(owner);
    }
}

impl Shared {
    /// Makes later calls fail, and returns whether the handle was open.
    fn mark_closed(&self) -> bool {
        !self.is_closed.swap(true, Ordering::Relaxed)
    }

    /// The state of another open handle on this lease and meter.
    fn on_same_lease(&self, ids: AnyIds) -> Self {
        Self {
            ids,
            is_closed: false.into(),
            listed: Listed::default(),
            home: self.home.clone(),
            sharers: Arc::clone(&self.sharers),
            owner: None,
            ending: Arc::clone(&self.ending),
            ..*self
        }
    }
}

impl Close for Shared {
    fn close(&self) -> Result<(), Error> {
        self.mark_closed();
        self.sharers.end();
        self.ending.close();
        Ok(())
    }
}
