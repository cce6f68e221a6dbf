//! Lends node ids, after checking the caller's permissions, its limits and its ticket.
//! [`Lending`] makes all decisions about node ids and windows.
//!
//! The client is a *borrower*: it generates ids itself, but gets its node id and time windows from
//! this server. Each response has a signed *ticket*, which the borrower sends back to renew or
//! release that node id.

use std::sync::Arc;
use std::time::Duration;

use idgen::lease::change::Configuration;
use idgen::lease::{Realm, StoreError};
use idgen_lease::remote::{Borrower, LendError, Lending, Lent, Loan, TicketKeys, TicketScope};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout};

use crate::access::Caller;
use crate::borrowers::LeaseRight;
use crate::refusal::{Reason, Refusal, store_failed};
use crate::service::Service;

/// How long a request waits for its turn, or for the replica's own generator.
///
/// A borrower gives up after 2 s. With a longer queue, each request would be served just as its
/// borrower gives up. The retry costs more than the first request, so the queue would never drain.
const SHORT_WAIT: Duration = Duration::from_millis(500);

/// How long a request waits while the store is failing. It still calls the store, so the first
/// request after an outage succeeds, or at least ends the outage for the next.
const WAIT_IN_OUTAGE: Duration = Duration::from_millis(100);

/// A borrower's request for windows.
pub(crate) struct LeaseRequest<'a> {
    pub(crate) holder: &'a str,
    pub(crate) nonce: &'a str,
    pub(crate) ticket: Option<&'a str>,
}

/// A caller that may borrow in a namespace.
pub(crate) struct Admitted<'a> {
    service: &'a Service,
    caller: &'a Caller,
    right: &'a LeaseRight,
    keys: TicketKeys,
    scope: TicketScope<'a>,
    realm: Realm,
    /// Whether the store was failing when the request came.
    is_in_outage: bool,
}

impl<'a> Admitted<'a> {
    pub(crate) fn new(
        service: &'a Service,
        caller: &'a Caller,
        namespace: &str,
    ) -> Result<Self, Refusal> {
        let keys = service.config().ticket_keys.clone().ok_or_else(|| {
            Reason::NotFound.because("this server lends no node ids; start it with --lend-key-file")
        })?;

        let right = caller.check_lease()?;
        let generators = &service.generators;

        // After the fleet has voted for a new layout, a borrower may ask for that layout's
        // namespace. If no generator has that name, use the name without the vote's suffix.
        let name =
            generators.recipe(namespace).map_or(Configuration::stem(namespace), |_| namespace);
        caller.check_namespace(name)?;
        let recipe = generators.recipe(name)?;

        // Without node bits there is one node id, and the replica needs that for itself.
        let has_node_ids = recipe.needs_node() && recipe.scheme.layout.node_bits() > 0;
        if !has_node_ids || recipe.scheme.timebase.is_none() {
            let why = format!("{name} cannot be lent, because its ids lack a node id or a time");
            return Err(Reason::BadRequest.because(why));
        }
        if recipe.scheme.layout.payload_bits() > 0 {
            let why = format!(
                "{name} cannot be lent, because not all borrowers can fill its random bits or \
                 data fields; request the ids from this server, or give the app the store's \
                 address"
            );
            return Err(Reason::BadRequest.because(why));
        }

        let scope = TicketScope { account: &caller.name, namespace: recipe.scheme.name.as_str() };
        let realm = Realm::of(generators.leased(recipe).scheme);
        let is_in_outage = service.outage.is_going_on(Instant::now());
        Ok(Self { service, caller, right, keys, scope, realm, is_in_outage })
    }

    /// Returns the windows, and the ticket for the next request.
    pub(crate) async fn lend(&self, request: &LeaseRequest<'_>) -> Result<(Lent, String), Refusal> {
        let LeaseRequest { holder, nonce, ticket } = *request;
        let loan = ticket.map(|ticket| self.verify(ticket)).transpose()?;
        let digest = self.keys.digest(self.scope, holder, nonce, ticket);

        // Start this replica's own generator first. Only its lease notices if the store has
        // silently lost writes, so nothing is lent without it.
        let own = self.service.generators.get(self.scope.namespace, self.short_wait()).await;
        own.map_err(|refusal| self.with_window(refusal))?;

        let turn = match loan {
            Some(_) => self.right.turn_to_renew(self.short_wait()).await,
            None => self.right.turn_to_start(self.short_wait()).await,
        };
        let turn = turn.map_err(|refusal| self.without_turn(refusal))?;

        let holder = holder.to_owned();
        let account = self.caller.name.clone();
        let cap = self.right.cap;
        let lend = move |lending: &Lending, realm: &Realm| {
            let borrower = Borrower { holder: &holder, account: &account, cap, digest };
            lending.lend(realm, &borrower, loan.as_ref())
        };
        let lent = self.run(turn, lend).await?;

        let ticket = self.keys.sign(self.scope, &lent.loan);
        Ok((lent, ticket))
    }

    pub(crate) async fn release(&self, ticket: &str) -> Result<(), Refusal> {
        let loan = self.verify(ticket)?;
        let turn = self.right.turn_to_renew(self.short_wait()).await;
        let turn = turn.map_err(|refusal| self.without_turn(refusal))?;
        self.run(turn, move |lending, realm| lending.release(realm, &loan)).await
    }

    fn verify(&self, ticket: &str) -> Result<Loan, Refusal> {
        self.keys.verify(self.scope, ticket).map_err(|error| refusal_for(&error))
    }

    /// Makes a blocking call on another thread. The call keeps its turn until it ends,
    /// even if the request has given up, so a store that hangs occupies only a few threads.
    async fn run<T: Send + 'static>(
        &self,
        turn: OwnedSemaphorePermit,
        call: impl FnOnce(&Lending, &Realm) -> Result<T, LendError> + Send + 'static,
    ) -> Result<T, Refusal> {
        let max_wait = self.max_wait();
        let lending = self.service.lending().ok_or_else(|| store_failed("it is a folder"))?;
        let realm = self.realm;
        let outage = Arc::clone(&self.service.outage);

        let running = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            outage.begin_call(Instant::now());
            let answer = call(&lending, &realm);
            let is_failure = |error| refusal_for(error).reason == Reason::Unavailable;
            outage.end_call(answer.as_ref().is_err_and(is_failure), Instant::now());
            answer
        });

        match timeout(max_wait, running).await {
            Ok(Ok(Ok(done))) => {
                self.caller.served(0);
                Ok(done)
            }
            Ok(Ok(Err(error @ LendError::NotYet(_)))) => Err(self.with_window(refusal_for(&error))),
            Ok(Ok(Err(error))) => Err(refusal_for(&error)),
            Ok(Err(panic)) => Err(store_failed(panic)),
            Err(_) => Err(store_failed(format!("no answer within {max_wait:?}"))),
        }
    }

    /// Adjusts the refusal for a request that got no turn. In an outage, hung calls occupy all turns.
    /// Reporting that as "busy" would make a starting borrower wait far longer than it should.
    fn without_turn(&self, refusal: Refusal) -> Refusal {
        match refusal.reason {
            Reason::Busy if self.is_in_outage => store_failed("it does not answer"),
            _ => refusal,
        }
    }

    /// Adds the window length to a refusal whose cause can last that long. A starting borrower then
    /// knows how long to keep trying.
    fn with_window(&self, refusal: Refusal) -> Refusal {
        refusal.lasting(self.service.lending().map(|lending| lending.window(&self.realm)))
    }

    fn max_wait(&self) -> Duration {
        let max_wait = self.service.config().limits.max_wait;
        if self.is_in_outage { max_wait.min(WAIT_IN_OUTAGE) } else { max_wait }
    }

    fn short_wait(&self) -> Duration {
        self.max_wait().min(SHORT_WAIT)
    }
}

/// Counts a refused request for windows, and logs it if it is a problem. Returns the refusal to send.
pub(crate) fn refused(service: &Service, caller: &Caller, refusal: Refusal) -> Refusal {
    if caller.lease.as_ref().is_some_and(|right| right.refusals.note(&refusal, Instant::now())) {
        service.failure_log.note_borrowers(&caller.name, refusal.cause());
    }
    caller.refused(refusal)
}

fn refusal_for(error: &LendError) -> Refusal {
    let none_free = Reason::NoneFree(Duration::ZERO);
    match error {
        LendError::Outdated | LendError::OtherFleet | LendError::BadTicket(_) => {
            Reason::TicketRefused.because(error)
        }
        LendError::Cap(_) => Reason::TooManyNodes.because(error),
        LendError::NotYet(_) => none_free.because(error),
        LendError::Replaced(_) => Reason::Replaced.because(error),
        LendError::Store(cause) if matches!(**cause, StoreError::NoneFree { .. }) => {
            none_free.because("all node ids are held").caused_by(error)
        }
        LendError::Store(cause) => store_failed(cause).of_kind(cause.kind()),
        _ => Reason::BadRequest.because(error),
    }
}
