//! Lends node ids, after checking the caller's rights, its limits and its ticket.
//! [`Lending`] makes all decisions about node ids and windows.

use std::sync::Arc;
use std::time::Duration;

use idgen::lease::change::Configuration;
use idgen::lease::remote::{Borrower, LendError, Lending, Lent};
use idgen::lease::{Realm, StoreError};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::access::{Caller, LeaseRight};
use crate::refusal::{Reason, Refusal, store_failed};
use crate::service::Service;
use crate::ticket::{Scope, TicketKey};

/// How long a request waits for its turn, or for the replica's own generator.
///
/// A borrower gives up after 2 s. With a longer queue, each request would be served just as its
/// borrower leaves. Its repetition costs more than the request did, so the queue would never drain.
const SHORT_WAIT: Duration = Duration::from_millis(500);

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
    key: TicketKey,
    scope: Scope<'a>,
    realm: Realm,
}

impl<'a> Admitted<'a> {
    pub(crate) fn new(
        service: &'a Service,
        caller: &'a Caller,
        namespace: &str,
    ) -> Result<Self, Refusal> {
        let key = service.config().ticket_key.clone().ok_or_else(|| {
            Reason::NotFound.because("this server lends no node ids; start it with --lend-key-file")
        })?;
        let (right, generators) = (caller.check_lease()?, &service.generators);
        // A borrower with the settings of a voted successor names that successor's namespace.
        let name =
            generators.recipe(namespace).map_or(Configuration::stem(namespace), |_| namespace);
        caller.check_namespace(name)?;
        let recipe = generators.recipe(name)?;
        if !recipe.needs_node() || recipe.scheme.timebase.is_none() {
            let why = format!("{name} cannot be lent, because its ids lack a node id or a time");
            return Err(Reason::BadRequest.because(why));
        }
        let scope = Scope { token_name: &caller.name, namespace: recipe.scheme.name.as_str() };
        let realm = Realm::of(generators.leased(recipe).scheme);
        Ok(Self { service, caller, right, key, scope, realm })
    }

    /// Returns the windows, and the ticket for the next request.
    pub(crate) async fn lend(&self, request: &LeaseRequest<'_>) -> Result<(Lent, String), Refusal> {
        let LeaseRequest { holder, nonce, ticket } = *request;
        let charge = self.caller.charge(1)?;
        let loan = ticket.map(|ticket| self.key.verify(self.scope, ticket)).transpose()?;
        // Only the replica's own lease notices that the store has silently lost writes.
        self.service.generators.get(self.scope.namespace, self.max_wait().min(SHORT_WAIT)).await?;
        let digest = self.key.digest(self.scope, [holder, nonce, ticket.unwrap_or_default()]);
        let LeaseRight { cap, first_requests, later_requests } = self.right.clone();
        let queue = if loan.is_some() { later_requests } else { first_requests };
        let (holder, account) = (holder.to_owned(), self.caller.name.clone());
        let lend = move |lending: &Lending, realm: &Realm| {
            let borrower = Borrower { holder: &holder, account: &account, cap, digest };
            lending.lend(realm, &borrower, loan.as_ref())
        };
        let lent = self.in_turn(queue, lend).await?;
        charge.served_nothing();
        let ticket = self.key.sign(self.scope, &lent.loan);
        Ok((lent, ticket))
    }

    pub(crate) async fn release(&self, ticket: &str) -> Result<(), Refusal> {
        let charge = self.caller.charge(1)?;
        let loan = self.key.verify(self.scope, ticket)?;
        let queue = Arc::clone(&self.right.later_requests);
        self.in_turn(queue, move |lending, realm| lending.release(realm, &loan)).await?;
        charge.served_nothing();
        Ok(())
    }

    /// Makes a blocking call on another thread. The call keeps its place in the queue until it ends,
    /// even if the request has given up, so a store that hangs occupies only a few threads.
    async fn in_turn<T: Send + 'static>(
        &self,
        queue: Arc<Semaphore>,
        call: impl FnOnce(&Lending, &Realm) -> Result<T, LendError> + Send + 'static,
    ) -> Result<T, Refusal> {
        let max_wait = self.max_wait();
        let lending = self.service.lending().ok_or_else(|| store_failed("it is a folder"))?;
        let Ok(Ok(turn)) = timeout(max_wait.min(SHORT_WAIT), queue.acquire_owned()).await else {
            return Err(
                Reason::Busy.because("too many borrowers with this token wait for the store")
            );
        };
        let realm = self.realm;
        let running = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            call(&lending, &realm)
        });
        let refusal = match timeout(max_wait, running).await {
            Ok(Ok(Ok(done))) => return Ok(done),
            Ok(Ok(Err(error))) => refusal_for(&error),
            Ok(Err(panic)) => store_failed(panic),
            Err(_) => store_failed(format!("no answer within {max_wait:?}")),
        };
        if refusal.reason != Reason::TicketRefused {
            self.service.troubles.note_borrowers(&self.caller.name, refusal.cause());
        }
        Err(refusal)
    }

    fn max_wait(&self) -> Duration {
        self.service.config().limits.max_wait
    }
}

fn refusal_for(error: &LendError) -> Refusal {
    let none_free = Reason::NoneFree(Duration::ZERO);
    match error {
        LendError::Outdated | LendError::OtherFleet => Reason::TicketRefused.because(error),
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
