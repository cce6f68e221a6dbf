//! What the server does, independent of the protocol.
//!
//! **Invariant:** ids and numbers leave the server only through [`Service::order`] and
//! [`Service::take`]. Both check that the caller may use the namespace, the size of the request
//! and the rate limit.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use arc_swap::{ArcSwap, Guard};
use idgen::Place;
use idgen::gossip::Gossip;
use idgen::lease::StoreError;
use idgen::lease::remote::Lending;
use idgen_fork::IgnorePoison;
use idgen_metrics::{Metrics, Throughput};
use idgen_range::{OpenSequence, Sequences, Status, Texts};
use prometheus_client::collector::Collector;
use sha2::{Digest, Sha256};
use tokio::time::Instant;
use tracing::{error, info, warn};

use crate::access::{Caller, Provenance};
use crate::advice::Advice;
use crate::arguments::Arguments;
use crate::config::{Config, Limits};
use crate::data::{self, Parameter};
use crate::error::Error;
use crate::failure_log::FailureLog;
use crate::generators::Generators;
use crate::leftovers::{Leftovers, earlier_folder};
use crate::memory::{Buffer, Memory, Reservation};
use crate::numbers::{Answer, Numbers, Subject};
use crate::outage::Outage;
use crate::refusal::{Reason, Refusal};
use crate::scope::{self, Scope};
use crate::served::Order;
use crate::taken::{Form, Taken, open_or_explain};
use crate::usage::Occupancy;

/// Room for the text before and after the ids of an answer.
const FRAME_BYTES: usize = 64;

pub(crate) struct Service {
    pub(crate) generators: Generators,
    pub(crate) metrics: Metrics,
    pub(crate) place: Place,
    pub(crate) scope: Scope,
    pub(crate) gossip: Option<Gossip>,
    pub(crate) numbers: Numbers,
    /// The numbers that all sequences have issued in recent seconds.
    pub(crate) numbers_served: Throughput,
    pub(crate) leftovers: Leftovers,
    pub(crate) failure_log: Arc<FailureLog>,
    pub(crate) outage: Arc<Outage>,
    pub(crate) occupancy: Occupancy,
    pub(crate) arguments: Arguments,
    pub(crate) started: Instant,
    /// The current store's address, and its [`Lending`]. Moving to another store replaces both.
    lending: Mutex<Option<(String, Arc<Lending>)>>,
    memory: Memory,
    config: ArcSwap<Config>,
    is_draining: AtomicBool,
}

impl Service {
    pub(crate) fn new(arguments: &Arguments) -> Result<Self, Error> {
        let config = Config::read(arguments, None)?;
        config.certificate_warning().inspect(|warning| warn!("{warning}"));

        let place = scope::place(arguments)?;
        let metrics = Metrics::new();
        if config.ticket_keys.is_some() && place.remote().is_none() {
            return Err(Error::usage(
                "--lend-key-file needs --store, because a state folder cannot lend node ids; on a \
                 single machine, use --store 'sqlite:ids.db?mode=rwc'",
            ));
        }
        if config.ticket_keys.is_some() {
            // The results are not needed. Calling `lending()` has the side effect that the store
            // marks the node ids of this server's generators as belonging to a lender.
            let next = place.next().map(|next| next.next_store().lending());
            drop((place.remote().map(|store| store.lending()), next));
        }

        let store = place.sequence_store();
        let options = config.sequences.options()?;
        let sequences = match earlier_folder(&place) {
            Some(folder) => Sequences::after_folder(folder, store, options),
            None => Sequences::new(store, options),
        };
        metrics.watch_sequences(&sequences);

        let gossip = crate::gossip::join(arguments, &metrics)?;
        let place = gossip.iter().cloned().fold(place, Place::with_gossip);

        Ok(Self {
            generators: Generators::new(arguments, place.clone(), metrics.clone())?,
            gossip,
            numbers_served: metrics.throughput(),
            metrics,
            lending: Mutex::default(),
            leftovers: Leftovers::new(&place, &sequences),
            failure_log: Arc::new(FailureLog::new(place.clone())),
            started: Instant::now(),
            place,
            scope: Scope::of(arguments),
            numbers: Numbers::new(sequences),
            outage: Arc::default(),
            occupancy: Occupancy::default(),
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
        let new = Config::read(&self.arguments, Some(&self.config()))
            .and_then(|new| self.config().check_change(&new).map(|()| new))
            .inspect_err(|error| error!("the configuration is unchanged: {error}"))?;
        new.certificate_warning().inspect(|warning| warn!("{warning}"));
        self.config.store(Arc::new(new));
        info!("the configuration is reloaded");
        Ok(())
    }

    pub(crate) fn caller(
        &self,
        token: Option<&[u8]>,
        source: Provenance,
    ) -> Result<Arc<Caller>, Refusal> {
        self.config().access.caller(token, source).cloned()
    }

    /// Admits a request for ids, and starts the generator if necessary.
    pub(crate) async fn order<'a>(
        &'a self,
        caller: &'a Caller,
        namespace: &str,
        count: u64,
        data: &[Parameter<'_>],
    ) -> Result<Order<'a>, Refusal> {
        let refused = |refusal| caller.refused(refusal);
        let namespace = self.generators.own_name(namespace);
        caller.check_namespace(namespace).map_err(refused)?;
        let limits = self.config().limits;
        let size = batch_size(count, &limits).map_err(refused)?;

        let recipe = self.generators.recipe(namespace).map_err(refused)?;
        let values = data::values(&recipe.scheme, data).map_err(refused)?;

        let served = self.generators.get(namespace, limits.max_wait).await.map_err(refused)?;
        let ids = served.ids_with(&values).map_err(refused)?;
        let charge = caller.charge(count).map_err(refused)?;
        Ok(Order { caller, charge, served, ids, count: size, max_wait: limits.max_wait })
    }

    /// Takes `count` consecutive numbers from a sequence, after checking the caller's permissions
    /// and limits.
    pub(crate) async fn take<T: Taken>(
        &self,
        caller: &Caller,
        name: &str,
        form: Form,
        count: u64,
    ) -> Result<T, Refusal> {
        let charge = caller.admit_range(name, count).map_err(|refusal| caller.refused(refusal))?;

        let buffered =
            self.sequences().cached(name).and_then(|sequence| form.take_buffered(&sequence, count));
        let taken = match buffered {
            Some(run) => run.into(),
            // The box keeps the future small for requests that need not wait.
            None => T::from_texts(Box::pin(self.take_in_turn(caller, name, form, count)).await?),
        };

        charge.served();
        self.numbers_served.add(count);
        Ok(taken)
    }

    /// Checks a request as [`take`](Self::take) would, but takes no number and creates no sequence.
    pub(crate) async fn check_take(
        &self,
        caller: &Caller,
        name: &str,
        form: Form,
        count: u64,
    ) -> Result<(), Refusal> {
        caller.check_range(name, count)?;
        drop(caller.charge(1)?);

        let creates = self.creates(form);
        let subject = Subject::Sequence(name.into());
        let name = name.to_owned();
        let check = move |sequences: &Sequences| match open_or_explain(sequences, &name) {
            Err(idgen_range::Error::Unknown { .. }) if creates => Ok(()),
            opened => opened.and_then(|sequence| {
                form.check(&sequence)?;
                sequence.status().error.map_or(Ok(()), Err)
            }),
        };
        self.ask(caller, subject, check).await
    }

    /// The first `limit` sequences of the store after the name `after` that the caller may use.
    pub(crate) async fn list(
        &self,
        caller: &Arc<Caller>,
        after: String,
        limit: usize,
    ) -> Result<Vec<Status>, Refusal> {
        let max_wait = self.config().limits.max_wait;
        let user = Arc::clone(caller);
        let is_wanted = move |status: &Status| status.name > after && user.may_use(&status.name);
        let found = self.usable_numbers()?.list(max_wait, limit, is_wanted).await;
        found.map_err(|refusal| self.report(caller, refusal))
    }

    /// Opens an existing sequence.
    pub(crate) async fn sequence(
        &self,
        caller: &Caller,
        name: &str,
    ) -> Result<OpenSequence, Refusal> {
        caller.check_namespace(name)?;
        if let Some(sequence) = self.sequences().cached(name) {
            return Ok(sequence);
        }
        let name = name.to_owned();
        self.ask(caller, Subject::Sequence(name.clone()), move |all| all.open(&name)).await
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
                crate::leap::check_leap(None, first)?;
                drop(caller.charge(1)?);
                let max_wait = self.config().limits.max_wait;
                self.told(
                    caller,
                    Box::pin(self.usable_numbers()?.create(name, first, max_wait)).await,
                )
            }
            opened => opened.map(|_| false),
        }
    }

    /// The sequences, for calls that do not block.
    pub(crate) fn sequences(&self) -> &Sequences {
        self.numbers.sequences()
    }

    /// Makes a blocking call on the sequences, in the queue of its subject.
    pub(crate) async fn ask<T: Send + 'static>(
        &self,
        caller: &Caller,
        subject: Subject,
        call: impl FnOnce(&Sequences) -> Result<T, idgen_range::Error> + Send + 'static,
    ) -> Result<T, Refusal> {
        let max_wait = self.config().limits.max_wait;
        self.told(caller, Box::pin(self.usable_numbers()?.ask(subject, max_wait, call)).await)
    }

    /// Returns the current store's [`Lending`], or `None` if the store is a folder.
    pub(crate) fn lending(&self) -> Option<Arc<Lending>> {
        let store = self.place.remote()?;
        let place = store.records().place();
        let mut kept = self.lending.lock().ignore_poison();
        kept.take_if(|(old, _)| *old != place);
        Some(Arc::clone(&kept.get_or_insert_with(|| (place, store.lending().into())).1))
    }

    /// How the errors of sequences name the store for this caller.
    pub(crate) fn advice(&self, caller: &Caller) -> Advice {
        match caller.is_admin {
            true => Advice::full(&self.place),
            false => Advice::without_commands(&self.place, caller.may_see_store()),
        }
    }

    /// Returns a string that identifies this server's fleet, and reveals nothing about its store.
    pub(crate) async fn identity(&self, caller: &Caller) -> Result<String, Refusal> {
        let place = self.place.clone();
        let read = move |_: &Sequences| identity(&place).map_err(idgen_range::Error::unavailable);
        self.ask(caller, Subject::Listing, read).await
    }

    /// The text for Prometheus, with the metrics of `more` at its end.
    pub(crate) fn encode_metrics(&self, more: impl Collector) -> String {
        let config = self.config();
        let tokens = config.access.callers();
        let tokens = tokens.filter_map(|caller| Some((caller.name.clone(), caller.usage.clone()?)));
        let expiry = config.tls.as_ref().and_then(|tls| tls.expiry);
        crate::usage::encode(&self.metrics, self.occupancy.clone(), expiry, tokens.collect(), more)
    }

    /// A buffer for an answer with `count` ids of at most `id_bytes` each.
    pub(crate) fn buffer(&self, count: u64, id_bytes: usize) -> Result<Buffer, Refusal> {
        let limits = &self.config().limits;
        let bytes = batch_size(count, limits)?.saturating_mul(id_bytes).saturating_add(FRAME_BYTES);
        if bytes > limits.answer_memory() {
            let most = (limits.answer_memory() - FRAME_BYTES) / id_bytes;
            return Err(Reason::TooManyIds.because(format!(
                "a response in this format may have at most {most} values (limits.answer-memory-mib)"
            )));
        }
        self.memory.buffer(bytes, limits.answer_memory())
    }

    /// Copies a finished answer into the memory for large answers.
    pub(crate) fn buffer_with(&self, answer: &[u8]) -> Result<Buffer, Refusal> {
        self.memory.copy(answer, self.config().limits.answer_memory())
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

    /// Takes numbers through the sequence's queue, if they cannot be taken from the buffer at once.
    async fn take_in_turn(
        &self,
        caller: &Caller,
        name: &str,
        form: Form,
        count: u64,
    ) -> Result<Texts, Refusal> {
        let max_wait = self.config().limits.max_wait;
        let numbers = self.usable_numbers().map_err(|refusal| caller.refused(refusal))?;
        let answer = numbers.take(name, form, self.creates(form), count, max_wait).await;
        self.told(caller, answer).map_err(|refusal| caller.refused(refusal))
    }

    /// Returns the queues of the sequences, unless the operator has named no store for them.
    fn usable_numbers(&self) -> Result<&Numbers, Refusal> {
        match self.scope {
            Scope::Everything => Ok(&self.numbers),
            _ => Err(Reason::NotFound.because(scope::no_store("sequences"))),
        }
    }

    /// Returns whether a request of this form creates a sequence that does not exist.
    fn creates(&self, form: Form) -> bool {
        form.may_create() && self.config().sequences.create
    }

    /// Logs the error in an answer of the store, and words it for this caller.
    fn told<T>(&self, caller: &Caller, answer: Answer<T>) -> Result<T, Refusal> {
        let refusal = |error| {
            self.failure_log.note(&error);
            self.advice(caller).refusal(&error)
        };
        answer
            .and_then(|result| result.map_err(refusal))
            .map_err(|refusal| self.report(caller, refusal))
    }

    /// Logs a failure of the sequences' store, and returns the refusal to send.
    fn report(&self, caller: &Caller, refusal: Refusal) -> Refusal {
        if refusal.reason == Reason::Unavailable {
            self.failure_log.note_outage(refusal.cause());
        }
        caller.tell(refusal)
    }
}

fn batch_size(count: u64, limits: &Limits) -> Result<usize, Refusal> {
    let limit = limits.max_batch;
    match usize::try_from(count) {
        Ok(size) if count <= limit => Ok(size),
        _ => {
            let message = format!("a batch may have at most {limit} ids (limits.max-batch)");
            Err(Reason::TooManyIds.because(message))
        }
    }
}

/// Returns a hash of the fleet's id. A store that was never set up has no such id, so its location
/// is hashed instead.
fn identity(place: &Place) -> Result<String, StoreError> {
    let records = place.records();
    let text = match (records.fleet()?.id, place.folder()) {
        (Some(id), _) => id.to_string(),
        (None, Some(store)) => {
            let folder = std::path::absolute(store.folder());
            folder.map_or_else(|_| records.label(), |folder| folder.display().to_string())
        }
        (None, None) => format!("{} {}", records.label(), records.identity()?),
    };
    Ok(Sha256::digest(text).iter().take(8).map(|byte| format!("{byte:02x}")).collect())
}
