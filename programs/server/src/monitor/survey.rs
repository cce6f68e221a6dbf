//! Reads the store's records of node ids in the background, and keeps the last result. One such
//! reading is a *survey*.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::lease::remote::{LendError, Lending};
use idgen::lease::{NodeState, Realm, change};
use idgen::{Name, Place, Recipe, Scheme, UnixTime};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::warn;

use crate::access::Caller;
use crate::advice::Advice;
use crate::service::Service;

/// Surveys start at least this far apart, however many dashboards are open.
const INTERVAL: Duration = Duration::from_millis(1_500);

/// The request that starts a survey waits at most this long. If the survey takes longer, the
/// request uses the previous result.
const MAX_WAIT: Duration = Duration::from_millis(250);

/// A survey that takes longer than this is reported as a failure of the store.
const OVERDUE: Duration = Duration::from_secs(3);

/// The name that clients use for a generator, and its realm: its namespace in the store, with its
/// scheme.
type Named = (Name, Realm);

/// Runs at most one survey at a time.
#[derive(Clone, Default)]
pub(crate) struct Surveyor(watch::Sender<Survey>);

/// What is known about the store.
#[derive(Clone, Default)]
pub(crate) struct Survey {
    /// The result of the last survey that succeeded, and when that survey ended.
    pub(super) namespaces: Vec<Records>,
    pub(super) succeeded: Option<Instant>,
    /// Why the latest survey failed.
    pub(super) error: Option<String>,
    started: Option<Instant>,
    is_running: bool,
}

/// The records of one namespace.
#[derive(Clone)]
pub(super) struct Records {
    pub(super) scheme: Scheme,
    pub(super) nodes: Vec<NodeState>,
    /// The node ids that a starting process can get if they are free.
    pub(super) available: RangeInclusive<u64>,
    pub(super) read_at: UnixTime,
    /// When the newest record was written, by the store's clock.
    pub(super) newest: Option<UnixTime>,
    pub(super) shares: Vec<Share>,
}

/// The node ids that one token has borrowed in one namespace, from all replicas.
#[derive(Clone, Debug)]
pub(super) struct Share {
    pub(super) token: String,
    pub(super) namespace: Name,
    /// How many count against the cap.
    pub(super) lent: u64,
    pub(super) cap: u64,
}

impl Surveyor {
    /// Starts a survey if one is due, and returns the latest result.
    pub(crate) async fn latest(&self, service: &Service) -> Survey {
        if self.0.send_if_modified(Survey::start_if_due) {
            self.spawn(service);
            let _ = timeout(MAX_WAIT, self.0.subscribe().wait_for(|now| !now.is_running)).await;
        }

        let mut survey = self.0.borrow().clone();
        if survey.is_running && survey.started.is_some_and(|time| time.elapsed() > OVERDUE) {
            survey.error.get_or_insert_with(|| format!("{} does not answer", service.place));
        }
        survey
    }

    fn spawn(&self, service: &Service) {
        let state = self.0.clone();
        let place = service.place.clone();
        let (served, others) = schemes(service);
        let borrowing: Vec<_> =
            service.config().borrowing().map(|(caller, _)| caller.clone()).collect();
        let lending = (!borrowing.is_empty()).then(|| service.lending()).flatten();

        let reader = Reader { place, lending, borrowing };
        let survey = move || {
            let result = reader.read_all(served, others);
            state.send_modify(|survey| survey.finish(result));
        };

        // Use a plain thread instead of `spawn_blocking`. The runtime waits for its blocking tasks
        // when it shuts down, so a hung disk would keep the server from stopping.
        if let Err(error) = std::thread::Builder::new().name("idgen-survey".into()).spawn(survey) {
            self.0.send_modify(|survey| survey.finish(Err(error)));
        }
    }
}

/// What the thread of a survey needs to read the store.
struct Reader {
    place: Place,
    lending: Option<Arc<Lending>>,
    /// The callers that may borrow node ids.
    borrowing: Vec<Caller>,
}

impl Reader {
    fn read_all(&self, served: Vec<Named>, others: Vec<Named>) -> Result<Vec<Records>, LendError> {
        let mut all = Vec::new();
        for (name, realm) in served {
            all.push(self.read(name, &realm)?);
        }

        // Ignore errors in namespaces that this replica does not serve: another program may
        // rightly use such a namespace with a different layout.
        for (name, realm) in others {
            all.extend(self.read(name, &realm).ok());
        }
        Ok(all)
    }

    fn read(&self, name: Name, realm: &Realm) -> Result<Records, LendError> {
        let shares = self.shares(name, realm)?;
        let available = change::starting_nodes(self.place.records(), realm)?;

        let realm = change::present(self.place.records(), realm)?;
        let scheme = Scheme { name, ..*realm.scheme() };
        let nodes = self.place.node_store().nodes(&realm)?;
        let newest = nodes.iter().filter_map(|node| node.written).max();
        Ok(Records { scheme, nodes, available, newest, shares, read_at: SystemClock.wall() })
    }

    /// Counts the node ids of each caller that may borrow in the namespace.
    fn shares(&self, namespace: Name, realm: &Realm) -> Result<Vec<Share>, LendError> {
        let lending = match &self.lending {
            Some(lending) if realm.scheme().timebase.is_some() => lending,
            _ => return Ok(Vec::new()),
        };

        let mut shares = Vec::new();
        for caller in self.borrowing.iter().filter(|caller| caller.may_use(namespace.as_str())) {
            let cap = caller.lease.as_ref().and_then(|right| right.cap);
            let usage = lending.usage(realm, &caller.name, cap)?;
            let token = caller.name.clone();
            shares.push(Share { token, namespace, lent: usage.lent, cap: usage.cap });
        }
        Ok(shares)
    }
}

impl Survey {
    /// Hides the store's error if this reader may not see it.
    pub(super) fn told(self, advice: &Advice) -> Self {
        Self { error: self.error.map(|error| advice.cause(error)), ..self }
    }

    fn start_if_due(&mut self) -> bool {
        let is_due = !self.is_running && self.started.is_none_or(|time| time.elapsed() >= INTERVAL);
        if is_due {
            self.is_running = true;
            self.started = Some(Instant::now());
        }
        is_due
    }

    fn finish(&mut self, result: Result<Vec<Records>, impl ToString>) {
        self.is_running = false;
        let before =
            std::mem::replace(&mut self.error, result.as_ref().err().map(ToString::to_string));
        if let (None, Some(error)) = (before, &self.error) {
            warn!("the store cannot be read: {error}");
        }

        if let Ok(namespaces) = result {
            self.namespaces = namespaces;
            self.succeeded = Some(Instant::now());
        }
    }
}

/// Returns the schemes whose records a survey reads, as `(served, others)`. Both lists contain only
/// schemes that need a node id.
///
/// `served` has the schemes that this replica serves, and `others` has the rest. With a remote
/// store, `others` is empty, because reading an unused namespace would create it there.
fn schemes(service: &Service) -> (Vec<Named>, Vec<Named>) {
    let generators = &service.generators;
    let leased = generators.recipes().filter(|recipe| recipe.needs_node());
    let required =
        generators.recipes().zip(generators.required()).map(|(recipe, _)| &recipe.scheme);
    let started = generators.started().map(|served| served.scheme());
    let names: Vec<_> = required.chain(started).map(|scheme| scheme.name).collect();

    let named = |recipe: &Recipe| (recipe.scheme.name, Realm::of(generators.leased(recipe).scheme));
    let (served, others) = leased.map(named).partition(|(name, _)| names.contains(name));
    (served, if service.place.folder().is_some() { others } else { Vec::new() })
}
