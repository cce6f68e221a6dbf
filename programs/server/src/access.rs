//! Access control: identifies the caller of a request by its token, and checks the caller's
//! permissions and rate limit.

use std::sync::Arc;

use idgen::input::excerpt;
use subtle::ConstantTimeEq;

use crate::borrowers::LeaseRight;
use crate::rate::Rate;
use crate::refusal::{Reason, Refusal};
use crate::usage::Usage;

/// All callers that the server knows. The type does not implement `Debug`, because it contains the
/// secrets.
pub(crate) struct Access {
    pub(crate) tokens: Vec<(String, Arc<Caller>)>,
    /// The permissions of clients that send no token; `None` if such clients are refused.
    pub(crate) anonymous: Option<Anonymous>,
}

/// The permissions of clients without a token, for each [`Provenance`] that is not refused. Both
/// share one rate limit.
pub(crate) struct Anonymous {
    direct: Arc<Caller>,
    unknown_host: Arc<Caller>,
}

/// Where a request comes from, as far as its headers show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Provenance {
    /// Nothing suggests a web page of another origin.
    Direct,
    /// The server listens on loopback, and a browser names another host. A proxy may have passed
    /// that name on, or a web page may have made its own name resolve to loopback (DNS rebinding).
    UnknownHost,
    /// The operator has passed `--allow-host`, and the `Host` header has a name that is not listed.
    RefusedHost,
    /// A web page of another origin, such as another port of the same host.
    OtherOrigin,
    /// The browser says that the page belongs to another site.
    OtherSite,
}

/// A set of permissions and limits. All clients that send the same token count as one caller, and
/// so do all clients that send no token.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    /// The token's name in the metrics and the log.
    pub(crate) name: String,
    pub(crate) has_token: bool,
    /// The names of the generators and sequences that the caller may use. A `*` at the end of a
    /// name matches any text.
    pub(crate) namespaces: Vec<String>,
    /// Whether the caller may read the metrics and the dashboard, which show all namespaces.
    pub(crate) may_monitor: bool,
    /// Whether the caller may set sequences and reload the configuration.
    pub(crate) is_admin: bool,
    /// `None` if the caller may not borrow node ids.
    pub(crate) lease: Option<LeaseRight>,
    /// Why the caller lacks a permission, on a server without tokens.
    pub(crate) restriction: Option<&'static str>,
    /// A copy of `limits.max-range`, so that an `INCR` need not load the configuration.
    pub(crate) max_range: u64,
    pub(crate) rate: Option<Rate>,
    /// The caller's counters for the metrics. `None` if the server has no tokens: there is then
    /// only one caller, whose counts equal the server's totals.
    pub(crate) usage: Option<Arc<Usage>>,
}

/// The amount that a request has charged to its caller's rate limit. If the request is not served,
/// dropping the charge refunds all but one id.
#[must_use]
pub(crate) struct Charge<'a> {
    caller: &'a Caller,
    count: u64,
}

impl Access {
    /// The caller with this token.
    ///
    /// If no token is configured, `token` is ignored. This lets a Redis or tinyid client switch to
    /// this server while it still sends its old password.
    pub(crate) fn caller(
        &self,
        token: Option<&[u8]>,
        source: Provenance,
    ) -> Result<&Arc<Caller>, Refusal> {
        if source == Provenance::OtherSite {
            return Err(Reason::Forbidden.because("pages from other sites may not use this server"));
        }

        // A malicious page cannot know a token, so the other sources matter only without one.
        match (token, &self.anonymous) {
            (Some(token), _) if !self.tokens.is_empty() => self.by_token(token),
            (_, Some(anonymous)) => anonymous.caller(source),
            (_, None) => Err(Reason::Unauthorized.because(
                "this server needs a token; send `Authorization: Bearer TOKEN` over HTTP, or \
                 `AUTH TOKEN` over the Redis protocol",
            )),
        }
    }

    pub(crate) fn callers(&self) -> impl Iterator<Item = &Arc<Caller>> {
        let anonymous = self.anonymous.iter().map(|anonymous| &anonymous.direct);
        self.tokens.iter().map(|(_, caller)| caller).chain(anonymous)
    }

    fn by_token(&self, token: &[u8]) -> Result<&Arc<Caller>, Refusal> {
        match self.tokens.iter().find(|(secret, _)| secret.as_bytes().ct_eq(token).into()) {
            Some((_, caller)) => Ok(caller),
            None => Err(Reason::Unauthorized.because("this server does not know the token")),
        }
    }
}

impl Anonymous {
    /// Permissions that the operator has configured. They apply under any host name.
    pub(crate) fn explicit(caller: Caller) -> Self {
        let direct = Arc::new(caller);
        Self { unknown_host: Arc::clone(&direct), direct }
    }

    /// The default permissions of a server without tokens. A request with an unknown host name
    /// loses the monitor permission.
    pub(crate) fn implicit(caller: Caller) -> Self {
        let unlisted = "the name in the Host header is not listed in --allow-host";
        let unknown_host =
            Caller { may_monitor: false, restriction: Some(unlisted), ..caller.clone() };

        let no_tokens = "a proxy can make any client look local; start the server with a secret \
                         in IDGEN_TOKEN, and send that secret";
        let direct = Caller { restriction: Some(no_tokens), ..caller };

        Self { direct: direct.into(), unknown_host: unknown_host.into() }
    }

    fn caller(&self, source: Provenance) -> Result<&Arc<Caller>, Refusal> {
        match source {
            Provenance::Direct => Ok(&self.direct),
            Provenance::UnknownHost => Ok(&self.unknown_host),
            Provenance::RefusedHost => Err(Reason::Forbidden
                .because("the name in the Host header is not listed in --allow-host")),
            Provenance::OtherOrigin | Provenance::OtherSite => Err(Reason::Forbidden.because(
                "pages from other sites and ports need a token to use this server; if a proxy \
                 serves both, make it forward the Host header, or pass its name to --allow-host",
            )),
        }
    }
}

impl Caller {
    pub(crate) fn may_use(&self, name: &str) -> bool {
        self.namespaces.iter().any(|pattern| match pattern.strip_suffix('*') {
            Some(prefix) => name.starts_with(prefix),
            None => name == pattern,
        })
    }

    /// Whether reports may show the store's address and its errors.
    pub(crate) const fn may_see_store(&self) -> bool {
        self.is_admin || (self.has_token && self.may_monitor)
    }

    pub(crate) fn check_namespace(&self, name: &str) -> Result<(), Refusal> {
        if self.may_use(name) {
            return Ok(());
        }
        let name = excerpt(name);
        Err(Reason::Forbidden
            .because(format!("this request needs a token with the namespace '{name}'")))
    }

    pub(crate) fn check_monitor(&self) -> Result<(), Refusal> {
        self.check_right(self.may_monitor || self.is_admin, "monitor")
    }

    pub(crate) fn check_admin(&self) -> Result<(), Refusal> {
        self.check_right(self.is_admin, "admin")
    }

    pub(crate) fn check_lease(&self) -> Result<&LeaseRight, Refusal> {
        let why = "this request needs a token with lease = N, where N is the maximum number of node ids \
             that it may borrow";
        self.lease.as_ref().ok_or_else(|| Reason::Forbidden.because(why))
    }

    /// Checks the namespace, the size and the rate of a request for numbers.
    pub(crate) fn admit_range(&self, name: &str, count: u64) -> Result<Charge<'_>, Refusal> {
        self.check_range(name, count)?;
        self.charge(count)
    }

    pub(crate) fn check_range(&self, name: &str, count: u64) -> Result<(), Refusal> {
        self.check_namespace(name)?;
        if count > self.max_range {
            let limit = self.max_range;
            let message = format!("a range may have at most {limit} numbers (limits.max-range)");
            return Err(Reason::TooManyIds.because(message));
        }
        Ok(())
    }

    /// Returns the largest request that the rate limit allows.
    ///
    /// A request may exceed the rate, but the caller then has to wait until the excess is paid off.
    /// Clients without a token share one rate limit, so one large request would lock out all of
    /// them. Their requests are therefore limited to one minute's allowance.
    pub(crate) fn largest_batch(&self) -> u64 {
        match &self.rate {
            Some(rate) if !self.has_token => rate.per_minute(),
            _ => u64::MAX,
        }
    }

    /// Counts ids or numbers against the caller's rate limit, and fails if the limit is exceeded.
    pub(crate) fn charge(&self, count: u64) -> Result<Charge<'_>, Refusal> {
        let charge = || Charge { caller: self, count };
        let Some(rate) = &self.rate else { return Ok(charge()) };

        let limit = rate.per_second;
        let most = self.largest_batch();
        if count > most {
            return Err(Reason::TooManyIds.because(format!(
                "the rate is limited to {limit} per second, so a request without a token may take \
                 at most {most}"
            )));
        }

        rate.charge(count).map(|()| charge())
    }

    /// Counts a request that was served, and has taken this many ids or numbers.
    pub(crate) fn served(&self, count: u64) {
        if let Some(usage) = &self.usage {
            usage.served(count);
        }
    }

    /// Counts a refused request for ids or numbers, and returns the refusal to send.
    pub(crate) fn refused(&self, refusal: Refusal) -> Refusal {
        if let Some(usage) = &self.usage {
            usage.refused(refusal.reason.outcome());
        }
        self.tell(refusal)
    }

    /// Adds the store's error to a refusal, if the caller has a token with the admin or monitor
    /// permission. A client without a token never sees it, even if `[anonymous]` has those
    /// permissions, because every client of a proxy would then see it.
    pub(crate) fn tell(&self, refusal: Refusal) -> Refusal {
        refusal.told(self.has_token && self.may_see_store())
    }

    fn check_right(&self, is_given: bool, right: &str) -> Result<(), Refusal> {
        if is_given {
            return Ok(());
        }
        let why = self
            .restriction
            .map(|restriction| format!(", because {restriction}"))
            .unwrap_or_default();
        Err(Reason::Forbidden
            .because(format!("this request needs a token with {right} = true{why}")))
    }
}

impl Charge<'_> {
    /// Counts a request that has received its ids or numbers.
    pub(crate) fn served(self) {
        self.caller.served(self.count);
        std::mem::forget(self);
    }
}

impl Drop for Charge<'_> {
    fn drop(&mut self) {
        if let Some(rate) = &self.caller.rate {
            rate.refund(self.count.saturating_sub(1));
        }
    }
}
