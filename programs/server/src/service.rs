//! What the server does, independent of the protocol.
//!
//! **Invariant:** ids and numbers leave the server only through [`Service::order`] and
//! [`Service::take`]. Both check the caller's right to the namespace, the size of the request and
//! the rate limit.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use arc_swap::{ArcSwap, Guard};
use idgen::gossip::Gossip;
use idgen::{Place, STORE_VARIABLE};
use idgen_metrics::Metrics;
use idgen_range::{Sequence, Sequences};

use crate::access::Caller;
use crate::advice::Advice;
use crate::arguments::Arguments;
use crate::config::Config;
use crate::error::Error;
use crate::generators::Generators;
use crate::leftovers::{Leftovers, earlier_folder};
use crate::log::log;
use crate::memory::{Buffer, Memory, Reservation};
use crate::numbers::Numbers;
use crate::refusal::{Reason, Refusal};
use crate::served::Order;
use crate::taken::Taken;

/// Room for the text before and after the ids of an answer.
const FRAME_BYTES: usize = 64;

pub(crate) struct Service {
    pub(crate) generators: Generators,
    pub(crate) metrics: Metrics,
    pub(crate) place: Place,
    pub(crate) gossip: Option<Gossip>,
    pub(crate) numbers: Numbers,
    pub(crate) leftovers: Leftovers,
    memory: Memory,
    arguments: Arguments,
    config: ArcSwap<Config>,
    is_draining: AtomicBool,
}

impl Service {
    pub(crate) fn new(arguments: &Arguments) -> Result<Self, Error> {
        let config = Config::read(arguments)?;
        let (place, metrics) = (place(arguments)?, Metrics::new());
        let (store, options) = (place.sequence_store(), config.sequences.options()?);
        let sequences = match earlier_folder(&place) {
            Some(folder) => Sequences::after_folder(folder, store, options),
            None => Sequences::new(store, options),
        };
        metrics.watch_sequences(&sequences);
        let gossip = crate::gossip::join(arguments, &metrics)?;
        Ok(Self {
            generators: Generators::new(arguments, place.clone(), metrics.clone(), gossip.clone())?,
            gossip,
            metrics,
            leftovers: Leftovers::new(&place, &sequences),
            place,
            numbers: Numbers::new(sequences),
            memory: Memory::default(),
            arguments: arguments.clone(),
            config: ArcSwap::from_pointee(config),
            is_draining: AtomicBool::new(false),
        })
    }

    pub(crate) fn config(&self) -> Guard<Arc<Config>> {
        self.config.load()
    }

    /// Reads the configuration again. If the new configuration is invalid, keeps the old one.
    pub(crate) fn reload(&self) -> Result<(), Error> {
        let new = Config::read(&self.arguments)
            .and_then(|new| self.config().check_change(&new).map(|()| new))
            .inspect_err(|error| log(&format!("the configuration is unchanged: {error}")))?;
        self.config.store(Arc::new(new));
        log("the configuration is reloaded");
        Ok(())
    }

    pub(crate) fn caller(&self, token: Option<&[u8]>) -> Result<Arc<Caller>, Refusal> {
        self.config().access.caller(token).cloned()
    }

    /// Admits a request for ids, and starts the generator if necessary.
    pub(crate) async fn order(
        &self,
        caller: &Caller,
        namespace: &str,
        count: u64,
    ) -> Result<Order<'_>, Refusal> {
        caller.check_namespace(namespace)?;
        let size = self.batch_size(count)?;
        let max_wait = self.config().limits.max_wait;
        let served = self.generators.get(namespace, max_wait).await?;
        caller.charge(count)?;
        Ok(Order { served, count: size, max_wait })
    }

    /// Takes `count` consecutive numbers from a sequence, after checking the caller's rights and
    /// limits.
    pub(crate) async fn take<T: Taken>(
        &self,
        caller: &Caller,
        name: &str,
        count: u64,
    ) -> Result<T, Refusal> {
        caller.check_namespace(name)?;
        let limit = self.config().limits.max_range;
        if count > limit {
            let message = format!("a range may have {limit} numbers at most (limits.max-range)");
            return Err(Reason::TooManyIds.because(message));
        }
        caller.charge(count)?;
        if let Some(run) = self.sequences().cached(name).and_then(|open| open.try_take(count)) {
            return Ok(T::from_buffer(run));
        }
        let (name, creates) = (name.to_owned(), T::MAY_CREATE && self.config().sequences.create);
        let open = if creates { Sequences::open_or_create } else { open_or_explain };
        self.ask(caller, move |sequences| T::from_sequence(&open(sequences, &name)?, count)).await
    }

    /// Opens an existing sequence.
    pub(crate) async fn sequence(&self, caller: &Caller, name: &str) -> Result<Sequence, Refusal> {
        caller.check_namespace(name)?;
        if let Some(sequence) = self.sequences().cached(name) {
            return Ok(sequence);
        }
        let name = name.to_owned();
        self.ask(caller, move |sequences| sequences.open(&name)).await
    }

    /// Creates a sequence unless it exists. Returns whether the sequence is new.
    pub(crate) async fn create(
        &self,
        caller: &Caller,
        name: &str,
        first: u64,
    ) -> Result<bool, Refusal> {
        match self.sequence(caller, name).await {
            Err(refusal)
                if refusal.reason == Reason::NotFound && self.config().sequences.create =>
            {
                caller.charge(1)?;
                let name = name.to_owned();
                self.ask(caller, move |sequences| sequences.create_if_new(&name, first)).await
            }
            opened => opened.map(|_| false),
        }
    }

    /// The sequences, for calls that do not block.
    pub(crate) fn sequences(&self) -> &Sequences {
        &self.numbers.sequences
    }

    /// Makes a blocking call on the sequences, on another thread, and waits up to `max-wait`.
    pub(crate) async fn ask<T: Send + 'static>(
        &self,
        caller: &Caller,
        call: impl FnOnce(&Sequences) -> Result<T, idgen_range::Error> + Send + 'static,
    ) -> Result<T, Refusal> {
        let max_wait = self.config().limits.max_wait;
        let advice = self.advice(caller);
        self.numbers
            .ask(max_wait, move |all| call(all).map_err(|error| advice.refusal(&error)))
            .await
    }

    /// How the errors of sequences name the store for this caller.
    pub(crate) fn advice(&self, caller: &Caller) -> Advice {
        if caller.is_admin { Advice::full(&self.place) } else { Advice::anonymous(&self.place) }
    }

    /// A buffer for an answer with `count` ids of at most `id_bytes` each.
    pub(crate) fn buffer(&self, count: u64, id_bytes: usize) -> Result<Buffer, Refusal> {
        let bytes = self.batch_size(count)?.saturating_mul(id_bytes).saturating_add(FRAME_BYTES);
        self.memory.buffer(bytes, self.config().limits.answer_memory())
    }

    /// Reserves a part of the memory for large answers.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<Reservation, Refusal> {
        self.memory.reserve(bytes, self.config().limits.answer_memory())
    }

    pub(crate) fn begin_drain(&self) {
        self.is_draining.store(true, Relaxed);
    }

    pub(crate) fn is_draining(&self) -> bool {
        self.is_draining.load(Relaxed)
    }

    fn batch_size(&self, count: u64) -> Result<usize, Refusal> {
        let limit = self.config().limits.max_batch;
        usize::try_from(count).ok().filter(|_| count <= limit).ok_or_else(|| {
            let message = format!("a batch may have {limit} ids at most (limits.max-batch)");
            Reason::TooManyIds.because(message)
        })
    }
}

/// Opens a sequence. If the name is unknown because the sequence is elsewhere or may be lost, the
/// error says that, and does not advise creating the sequence.
fn open_or_explain(sequences: &Sequences, name: &str) -> Result<Sequence, idgen_range::Error> {
    sequences.open(name).or_else(|error| match error {
        idgen_range::Error::Unknown { .. } => sequences.check_new(name).and(Err(error)),
        _ => Err(error),
    })
}

/// The folder or the store that the flags name, or else the environment.
fn place(arguments: &Arguments) -> Result<Place, Error> {
    let place = match (&arguments.store, &arguments.state) {
        // A deployment template leaves an empty value if one is missing. On a folder each, the
        // replicas would issue the same numbers.
        (Some(address), _) if address.trim().is_empty() => Err(Error::usage(
            "--store is empty; set it to the address of the store that all replicas share, or to \
             use a folder, remove it or give --state DIR",
        )),
        (Some(address), _) => Place::server(address).map_err(Error::usage),
        (None, Some(folder)) => Ok(Place::in_folder(folder)),
        (None, None) if std::env::var(STORE_VARIABLE).is_ok_and(|it| !it.trim().is_empty()) => {
            Place::from_env().map_err(Error::usage)
        }
        (None, None) => {
            Place::from_env().map_err(|error| Error::usage(format!("{error} or give --state DIR")))
        }
    };
    let place = arguments.window.into_iter().try_fold(place?, Place::with_window);
    place.map_err(Error::usage)?.following().map_err(Error::usage)
}
