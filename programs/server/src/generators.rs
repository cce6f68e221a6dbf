//! Keeps the generators of all namespaces, and starts each when it is first needed.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use idgen::config::validate_config;
use idgen::input::excerpt;
use idgen::{Name, Place, Recipe};
use idgen_guess::own_name;
use idgen_metrics::Metrics;
use tokio::sync::{OnceCell, watch};
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::arguments::Arguments;
use crate::config::text;
use crate::data::{self, USUAL_PARAMETERS};
use crate::error::Error;
use crate::names::{built_in, built_in_named, first_name, renamed};
use crate::refusal::{Reason, Refusal};
use crate::scope::{Scope, no_store};
use crate::served::Served;

/// The name of the built-in scheme that has Leaf's layout and epoch.
pub(crate) const LEAF: &str = "leaf";

/// How long to wait before retrying a generator that failed to start. Meanwhile requests get the
/// last error, so that they do not flood the store with new attempts.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

pub(crate) struct Generators {
    /// The generators of `--generator` come first, and the other built-in schemes follow.
    slots: Vec<Arc<Slot>>,
    /// The number of generators, at the front of `slots`, that must start before the server is
    /// ready.
    required: usize,
    place: Place,
    metrics: Metrics,
    always_renew: bool,
}

/// One generator, which may not have started yet.
struct Slot {
    /// The generator under the name that clients use.
    recipe: Recipe,
    /// The generator's namespace in the store. Clients may also use it as the name.
    namespace: Name,
    served: OnceCell<Arc<Served>>,
    attempt: watch::Sender<Attempt>,
}

/// The state of the attempts to start a generator. At most one attempt runs at a time.
#[derive(Default)]
struct Attempt {
    is_running: bool,
    last_failure: Option<(Instant, Refusal)>,
}

impl Generators {
    pub(crate) fn new(
        arguments: &Arguments,
        place: Place,
        metrics: Metrics,
    ) -> Result<Self, Error> {
        let values = arguments.generators();
        let default = values.is_empty().then_some("snowflake");
        let mut generators = Self {
            slots: Vec::new(),
            required: values.len().max(1),
            place,
            metrics,
            // A server that lends node ids renews its own leases even while idle. Those renewals
            // are how it notices that the store has lost writes, which may include a borrower's
            // window.
            always_renew: arguments.always_renew || arguments.lend_key_file.is_some(),
        };

        let with_node = |mut recipe: Recipe| {
            if arguments.node.is_some() && recipe.needs_node() {
                recipe.settings.node = arguments.node;
            }
            recipe
        };

        let values = values.into_iter().chain(default);
        let named = values.map(|value| Ok((value, with_node(recipe(value)?))));
        let named: Vec<_> = named.collect::<Result<_, Error>>()?;

        let has_node_ids = Scope::of(arguments) != Scope::IdsWithoutNode;
        for &(value, recipe) in &named {
            if recipe.needs_node() && !has_node_ids {
                return Err(Error::usage(no_store(&format!(
                    "the node id of {}",
                    recipe.scheme.name
                ))));
            }
            if arguments.node.is_some() {
                recipe
                    .check_settings()
                    .map_err(|error| Error::usage(format!("--node: {error}")))?;
            }

            // A successor layout is normally served under the name of the layout that it replaces.
            // If the operator serves that old layout too, the successor keeps its own name.
            let first = first_name(&recipe);
            let is_taken = named.iter().any(|(_, other)| other.scheme.name == first)
                || generators.slot(first.as_str()).is_ok();
            let served_name = if is_taken { recipe.scheme.name } else { first };
            if !generators.add(served_name, recipe) {
                let name = recipe.scheme.name;
                let message =
                    format!("two generators are named {name}; set scheme.name in {value}");
                return Err(Error::usage(message));
            }
        }

        if has_node_ids {
            for recipe in built_in() {
                generators.add(recipe.scheme.name, with_node(recipe));
            }
        }
        Ok(generators)
    }

    pub(crate) fn default_namespace(&self) -> &str {
        self.slots[0].recipe.scheme.name.as_str()
    }

    /// Resolves an alias, such as `v7`, to its canonical name, `uuid-v7`. Check the client's
    /// permissions against the result.
    pub(crate) fn own_name<'a>(&self, name: &'a str) -> &'a str {
        match self.slots.iter().any(|slot| slot.is_named(name)) {
            true => name,
            false => own_name(name).unwrap_or(name),
        }
    }

    pub(crate) fn recipes(&self) -> impl Iterator<Item = &Recipe> {
        self.slots.iter().map(|slot| &slot.recipe)
    }

    /// Returns the [`recipes`](Self::recipes) that `/v1/generators` lists.
    ///
    /// A client may request an id from each of them without passing data fields. So a generator that
    /// needs data is listed only if the operator has named it.
    pub(crate) fn listed(&self) -> impl Iterator<Item = &Recipe> {
        let others = self.recipes().skip(self.required);
        let without_data =
            others.filter(|recipe| recipe.scheme.layout.data_fields().next().is_none());
        self.recipes().take(self.required).chain(without_data)
    }

    pub(crate) fn recipe(&self, namespace: &str) -> Result<&Recipe, Refusal> {
        Ok(&self.slot(namespace)?.recipe)
    }

    /// Like [`recipe`](Self::recipe), but with the layout that a running generator has changed to.
    pub(crate) fn present(&self, namespace: &str) -> Result<Recipe, Refusal> {
        Ok(self.slot(namespace)?.present())
    }

    /// The [present](Self::present) recipes of the generators that are required, or that run.
    pub(crate) fn in_use(&self) -> impl Iterator<Item = Recipe> {
        let (required, others) = self.slots.split_at(self.required);
        let started = others.iter().filter(|slot| slot.served.initialized());
        required.iter().chain(started).map(|slot| slot.present())
    }

    /// Returns one of the [`recipes`](Self::recipes), renamed to its namespace in the store.
    pub(crate) fn leased(&self, recipe: &Recipe) -> Recipe {
        self.slot(recipe.scheme.name.as_str()).map_or(*recipe, |slot| slot.leased())
    }

    /// Returns the generators that are running.
    pub(crate) fn started(&self) -> impl Iterator<Item = &Arc<Served>> {
        self.slots.iter().filter_map(|slot| slot.served.get())
    }

    /// The generators that must run before the server is ready. Each item is the running generator,
    /// or the reason why it has not started.
    pub(crate) fn required(&self) -> impl Iterator<Item = Result<&Served, Refusal>> {
        self.slots[..self.required].iter().map(|slot| slot.outcome())
    }

    /// The generator of a namespace. Starts the generator if necessary, and waits up to `max_wait`
    /// for the start.
    pub(crate) async fn get(
        &self,
        namespace: &str,
        max_wait: Duration,
    ) -> Result<&Served, Refusal> {
        let slot = self.slot(namespace)?;
        if !slot.served.initialized() {
            self.begin(slot);
            let _ = Box::pin(timeout(max_wait, slot.settled())).await;
        }

        slot.outcome().inspect_err(|refusal| {
            if refusal.reason == Reason::Unavailable {
                let scheme = &slot.recipe.scheme;
                self.metrics.meter(scheme.name.as_str(), scheme).failed();
            }
        })
    }

    /// Starts the required generators concurrently. If a remote store is unavailable, keeps
    /// retrying until it works.
    pub(crate) async fn start_required(&self) -> Result<(), Error> {
        let required = &self.slots[..self.required];
        loop {
            required.iter().for_each(|slot| self.begin(slot));
            for slot in required {
                slot.settled().await;
            }

            match self.required().find_map(Result::err) {
                None => break,
                Some(refusal)
                    if self.place.folder().is_some() || refusal.reason != Reason::Unavailable =>
                {
                    return Err(Error::data(refusal.in_full()));
                }
                Some(_) => sleep(RETRY_PAUSE).await,
            }
        }

        info!("ready");
        Ok(())
    }

    /// Adds a generator that has not started yet. Returns `false` and adds nothing if its namespace
    /// is already taken.
    fn add(&mut self, name: Name, mut recipe: Recipe) -> bool {
        // Leaf starts each millisecond's sequence at a random number, and its users rely on that to
        // shard by `id % n`. `spread` gives them the same even distribution.
        recipe.settings.spread |= name.as_str() == LEAF && recipe.scheme.layout.sequence_bits() > 0;

        let namespace = recipe.scheme.name;
        let is_new = self.slot(namespace.as_str()).is_err();
        if is_new {
            let (served, attempt) = Default::default();
            self.slots.push(Arc::new(Slot {
                recipe: renamed(recipe, name),
                namespace,
                served,
                attempt,
            }));
        }
        is_new
    }

    fn slot(&self, namespace: &str) -> Result<&Arc<Slot>, Refusal> {
        self.slots.iter().find(|slot| slot.is_named(namespace)).ok_or_else(|| {
            let name = excerpt(namespace);
            let message = format!("there is no generator '{name}'; see /v1/generators");
            Reason::NotFound.because(message)
        })
    }

    /// Tries to start the generator on another thread. The attempt continues even if the request
    /// that caused it has ended.
    ///
    /// Does nothing if the generator is already running or starting, or if the last attempt failed
    /// less than `RETRY_PAUSE` ago.
    fn begin(&self, slot: &Arc<Slot>) {
        let is_due = slot.attempt.send_if_modified(|attempt| {
            let failed_at = attempt.last_failure.as_ref().map(|(time, _)| time);
            let is_due = !attempt.is_running
                && !slot.served.initialized()
                && failed_at.is_none_or(|time| time.elapsed() >= RETRY_PAUSE);
            attempt.is_running |= is_due;
            is_due
        });

        if is_due {
            // On a remote store, required generators renew even while idle. Otherwise an idle
            // replica would have no window, and its first request during a store outage would fail.
            let is_required =
                self.slots[..self.required].iter().any(|other| Arc::ptr_eq(other, slot));
            let always_renew = self.always_renew || (is_required && self.place.folder().is_none());
            let slot = Arc::clone(slot);
            let place = self.place.clone();
            let metrics = self.metrics.clone();
            tokio::task::spawn_blocking(move || {
                let name = slot.recipe.scheme.name;
                let recipe = slot.leased();
                slot.settle(Served::start(name, recipe, &place, &metrics, always_renew));
            });
        }
    }
}

/// Reads a value of `--generator`: the name of a scheme, or else the path of a file.
fn recipe(value: &str) -> Result<Recipe, Error> {
    let path = Path::new(value);
    match built_in_named(value) {
        Some(recipe) => Ok(recipe),
        None if path.exists() => {
            let recipe = validate_config(&text::read(path)?);
            let recipe = recipe.map_err(|error| text::fault(path, error))?;
            match USUAL_PARAMETERS.iter().find(|name| data::has_field(&recipe.scheme, name)) {
                Some(name) => Err(text::fault(
                    path,
                    format!(
                        "the data field '{name}' has the same name as a parameter of /v1/ids; rename it"
                    ),
                )),
                None => Ok(recipe),
            }
        }
        None => own_name(value).and_then(built_in_named).ok_or_else(|| {
            Error::usage(format!(
                "--generator: '{value}' is neither a file nor a scheme that idgen can generate; \
             see `idgen schemes`"
            ))
        }),
    }
}

impl Slot {
    fn is_named(&self, name: &str) -> bool {
        self.recipe.scheme.name.as_str() == name || self.namespace.as_str() == name
    }

    fn present(&self) -> Recipe {
        self.served.get().map_or(self.recipe, |served| served.present())
    }

    const fn leased(&self) -> Recipe {
        renamed(self.recipe, self.namespace)
    }

    /// Ends the running attempt. A failure is logged unless it repeats the last failure.
    fn settle(&self, started: Result<Served, Refusal>) {
        let failure = started.map(|served| self.served.set(Arc::new(served))).err();
        let message = failure.as_ref().map(Refusal::in_full);
        let last_failure = failure.map(|refusal| (Instant::now(), refusal));
        let before = self.attempt.send_replace(Attempt { is_running: false, last_failure });

        let logged = before.last_failure.map(|(_, refusal)| refusal.in_full());
        if let Some(message) = message.filter(|message| Some(message) != logged.as_ref()) {
            warn!("{message}");
        }
    }

    /// Waits until no attempt runs.
    async fn settled(&self) {
        let _ = self.attempt.subscribe().wait_for(|attempt| !attempt.is_running).await;
    }

    /// Returns the running generator, or the reason why it is not running.
    fn outcome(&self) -> Result<&Served, Refusal> {
        if let Some(served) = self.served.get() {
            return Ok(served);
        }
        Err(match &self.attempt.borrow().last_failure {
            Some((_, refusal)) => refusal.clone(),
            None => Reason::Unavailable.because(format!(
                "{} is starting; on a new store that takes 12 s, so that no id can repeat",
                self.recipe.scheme.name
            )),
        })
    }
}
