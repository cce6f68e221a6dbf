//! Asks the Sentinels of an address for the primary, and whether they have replaced it.
//!
//! After a planned failover, the old primary still accepts writes for about 11 s, so both servers
//! could grant a window for the same node id. The new primary waits only for the windows that were
//! granted before a client first reached it, and a client reaches it only after a Sentinel has
//! named it. So a window from the old primary is safe if, *after* the grant, no Sentinel names the
//! new one. `testing/models/src/failover.rs` checks this rule, and [`super::primary`] compares the
//! answers.
//!
//! A *window* is a span of time for which a process may generate ids. A Sentinel names the primary
//! with an *epoch*, which rises with each failover, and begins at 0 again if the Sentinel is *reset*.
//! A *rival* is a server that has replaced the primary that this process uses.
//!
//! Invariant: once a process knows its primary, a Sentinel that is unreachable, refuses the request
//! or is stale does not stop that process.

use core::time::Duration;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;
use redis::{ConnectionAddr, ConnectionInfo, InfoDict, RedisResult, Value};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::link::{Dialer, Link, with_host_and_port};
use super::primary::{Replication, newest};
use crate::client::{Fault, Refusal};
use crate::request;

/// How long a request waits for the Sentinels.
const ASK_WITHIN: Duration = Duration::from_millis(250);

/// How long a request waits for the servers, if the Sentinels seem to have been reset.
const COMPARE_WITHIN: Duration = Duration::from_millis(500);

/// A primary's address and epoch, as a Sentinel reports them.
type ReportedPrimary = super::primary::Named<ConnectionAddr>;

pub(super) struct Sentinels {
    /// At least one.
    all: Vec<Arc<Sentinel>>,
    /// The present primary, and its epoch.
    primary: Arc<Mutex<Option<ReportedPrimary>>>,
    /// The running tasks of [`follow_reset`](Self::follow_reset).
    comparisons: PendingRequests,
}

struct Sentinel {
    /// With the login and the database of the primary.
    host: ConnectionInfo,
    /// The name by which it knows the primary.
    name: String,
    dialer: Dialer,
    /// Locked while the connection is opened.
    link: tokio::sync::Mutex<Option<Link>>,
    questions: PendingRequests,
}

/// When each unanswered question was asked, by the monotonic clock.
#[derive(Default)]
struct PendingRequests(Arc<Mutex<Vec<Duration>>>);

/// Requests in flight. They continue even if nobody awaits them, so a slow connection is not lost.
type Questions<T> = FuturesUnordered<JoinHandle<Result<T, Fault>>>;

/// What the Sentinels have answered in time.
struct Gathered<T> {
    answers: Vec<T>,
    last_failure: Option<Fault>,
}

/// The server that one Sentinel names, compared with the one that this process uses.
struct Opinion {
    reported: ReportedPrimary,
    is_rival: bool,
}

impl Sentinels {
    pub(super) fn new(hosts: &[ConnectionInfo], name: &str, dialer: &Dialer) -> Self {
        let sentinel = |host: &ConnectionInfo| Sentinel {
            host: host.clone(),
            name: name.into(),
            dialer: dialer.clone(),
            link: None.into(),
            questions: PendingRequests::default(),
        };
        let all = hosts.iter().map(sentinel).map(Arc::new).collect();
        Self { all, primary: Arc::default(), comparisons: PendingRequests::default() }
    }

    /// Connects to the primary with the highest epoch.
    pub(super) async fn connect(&self) -> Result<Link, Fault> {
        let previous = lock(&self.primary).clone();
        let mut questions = Questions::new();
        for sentinel in &self.all {
            questions.push(sentinel.spawn(|sentinel| async move { sentinel.ask().await }));
        }
        let Gathered { mut answers, mut last_failure } = gather(&mut questions).await;
        if let Some(previous) = previous {
            self.follow_reset(previous, &answers, None).await;
        }

        // Read the primary again, because `follow_reset` may have changed it. If its epoch is
        // higher than that of all answers, those Sentinels are stale, so try it first.
        let remembered = lock(&self.primary).clone();
        if let Some(remembered) = remembered
            && remembered.outranks(&answers)
        {
            match self.connect_and_remember(remembered).await {
                Ok(link) => return Ok(link),
                Err(fault) => last_failure = Some(fault),
            }
        }

        // If no Sentinel has answered in time, wait for the first late answer.
        while answers.is_empty()
            && let Some(answer) = questions.next().await
        {
            match answer? {
                Ok(late) => answers.push(late),
                Err(fault) => last_failure = Some(fault),
            }
        }

        let candidates: Vec<_> = newest(&answers).cloned().collect();
        for candidate in candidates {
            request::restart_timeout();
            match self.connect_and_remember(candidate).await {
                Ok(link) => return Ok(link),
                Err(fault) => last_failure = Some(fault),
            }
        }
        Err(last_failure.unwrap_or_else(|| "the address has no host".into()))
    }

    /// The server that the Sentinel with this index names.
    pub(super) async fn primary_reported_by(&self, index: usize) -> Result<ConnectionAddr, Fault> {
        Ok(self.all[index].ask().await?.server)
    }

    /// Whether both addresses are known to lead to one server.
    pub(super) async fn are_one_server(
        &self,
        one: &ConnectionAddr,
        other: &ConnectionAddr,
    ) -> bool {
        let run_of = async |server| self.any_sentinel().open(server).await?.run_id().await;

        // If a server does not answer, nothing is known.
        let Ok(Some(run)) = run_of(one).await else { return false };
        matches!(run_of(other).await, Ok(Some(other_run)) if other_run == run)
    }

    /// A Sentinel through which to connect to servers. All have the same login and TLS settings.
    fn any_sentinel(&self) -> &Arc<Sentinel> {
        &self.all[0]
    }

    /// Connects to the named server, and remembers it if it really is a primary.
    async fn connect_and_remember(&self, reported: ReportedPrimary) -> Result<Link, Fault> {
        let mut link = self.any_sentinel().open(&reported.server).await?;
        if !is_primary(&mut link).await? {
            return Err("the Sentinel names a server that is not the primary".into());
        }
        *lock(&self.primary) = Some(reported);
        Ok(link)
    }

    /// Asks the Sentinels whether another server has replaced that of `link`. If so, the next
    /// [`connect`](Self::connect) leads there.
    pub(super) async fn have_replaced(&self, link: &Link) -> bool {
        // A concurrent request may switch this process to another primary at any time. The server
        // of `link` then counts as replaced, so check before and after asking.
        let is_server_of_link = |reported: &ReportedPrimary| reported.server == *link.server();
        let Some(previous) = lock(&self.primary).clone().filter(is_server_of_link) else {
            return true;
        };

        let mut answers = Vec::new();
        let mut rivals = Vec::new();
        for Opinion { reported, is_rival } in self.opinions(&previous, link).await {
            if is_rival {
                rivals.push(reported.clone());
            }
            answers.push(reported);
        }
        self.follow_reset(previous, &answers, Some(link.clone())).await;

        match &mut *lock(&self.primary) {
            Some(current) if is_server_of_link(current) => {
                // Switch to the newest rival, if there is one that is not stale.
                *current = current.after_grant(&answers, &rivals);
                !is_server_of_link(current)
            }
            _ => true,
        }
    }

    /// Asks each responsive Sentinel about the `current` primary, to which `link` leads.
    async fn opinions(&self, current: &ReportedPrimary, link: &Link) -> Vec<Opinion> {
        let mut questions = Questions::new();
        for sentinel in &self.all {
            if sentinel.questions.is_overdue(ASK_WITHIN) {
                continue;
            }
            let link = link.clone();
            let current = current.clone();
            questions.push(
                sentinel.spawn(|sentinel| async move { sentinel.opinion(&current, link).await }),
            );
        }

        // Ignore failures: a broken Sentinel must not stop a process that knows its primary.
        let Gathered { answers, .. } = gather(&mut questions).await;
        request::restart_timeout();
        answers
    }

    /// If the answers suggest that the Sentinels were reset, switches to the primary that a newly
    /// started process would choose. `previous` is the primary that was remembered when they were
    /// asked, and `link` is a connection to it.
    ///
    /// If the servers answer late, the choice still counts for the later requests.
    async fn follow_reset(
        &self,
        previous: ReportedPrimary,
        answers: &[ReportedPrimary],
        link: Option<Link>,
    ) {
        if !previous.suggests_reset(answers, self.all.len())
            || self.comparisons.is_overdue(COMPARE_WITHIN)
        {
            return;
        }

        let sentinel = Arc::clone(self.any_sentinel());
        let primary = Arc::clone(&self.primary);
        let answers = answers.to_vec();
        let comparison = self.comparisons.spawn(async move {
            let chosen = sentinel.choose_after_reset(&previous, &answers, link).await;

            // The answers are outdated if another request has learnt of a failover meanwhile.
            if let Some(chosen) = chosen
                && let Some(current) = &mut *lock(&primary)
                && current.server == previous.server
                && current.epoch <= previous.epoch
            {
                *current = chosen;
            }
        });

        // After a timeout, the task continues in the background.
        _ = timeout(COMPARE_WITHIN, comparison).await;
        request::restart_timeout();
    }
}

impl PendingRequests {
    /// Whether a question has been unanswered for longer than `limit`. Callers then ask no new one.
    /// Otherwise one silent server would delay every request by `limit`.
    fn is_overdue(&self, limit: Duration) -> bool {
        let oldest = lock(&self.0).first().copied();
        oldest.is_some_and(|asked| SystemClock.monotonic() > asked + limit)
    }

    /// Runs a question as a task, and counts it as unanswered until the task ends.
    fn spawn<F>(&self, question: F) -> JoinHandle<F::Output>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let times = Arc::clone(&self.0);
        let asked = SystemClock.monotonic();
        lock(&times).push(asked);

        tokio::spawn(async move {
            let answer = question.await;
            // Also forget all older questions. The server is not silent, even if one of them still
            // hangs.
            lock(&times).retain(|&other| other > asked);
            answer
        })
    }
}

impl Sentinel {
    fn spawn<F>(self: &Arc<Self>, question: impl FnOnce(Arc<Self>) -> F) -> JoinHandle<F::Output>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        self.questions.spawn(question(Arc::clone(self)))
    }

    /// Returns what the Sentinel names, and whether that is a rival of the server of `link`.
    async fn opinion(&self, current: &ReportedPrimary, link: Link) -> Result<Opinion, Fault> {
        let reported = self.ask().await?;
        let is_rival = match reported.is_rival_of(current) {
            Some(is_rival) => is_rival,
            // The epochs do not decide. A server that cannot be asked is not known to be a rival.
            None => self.is_other_primary(&reported.server, link).await.unwrap_or(false),
        };
        Ok(Opinion { reported, is_rival })
    }

    /// Asks the remembered server and the newly named ones for their replication state, and chooses
    /// between them. The arguments are those of [`Sentinels::follow_reset`].
    async fn choose_after_reset(
        &self,
        previous: &ReportedPrimary,
        answers: &[ReportedPrimary],
        link: Option<Link>,
    ) -> Option<ReportedPrimary> {
        let mut servers: Vec<_> = newest(answers).map(|answer| &answer.server).collect();
        servers.retain(|&server| *server != previous.server);
        servers.dedup();
        servers.push(&previous.server);

        let mut questions = Vec::new();
        for &server in &servers {
            let open_link = if *server == previous.server { link.clone() } else { None };
            questions.push(self.replication(server, open_link));
        }
        let states = join_all(questions).await;

        previous.after_reset(answers, |wanted| {
            let index = servers.iter().position(|&server| server == wanted)?;
            // `after_reset` expects `None` for a server that has failed.
            states[index].as_ref().ok().cloned()
        })
    }

    /// Whether `server` is a primary, and not just another name for the server of `current`.
    async fn is_other_primary(
        &self,
        server: &ConnectionAddr,
        mut current: Link,
    ) -> RedisResult<bool> {
        let mut other = self.open(server).await?;
        Ok(is_primary(&mut other).await? && other.run_id().await? != current.run_id().await?)
    }

    /// Asks a server for its role and its history, on `link` if there is one.
    async fn replication(
        &self,
        server: &ConnectionAddr,
        link: Option<Link>,
    ) -> RedisResult<Replication<String>> {
        let mut link = match link {
            Some(link) => link,
            None => self.open(server).await?,
        };
        let info: InfoDict = redis::cmd("INFO").arg("replication").query_async(&mut link).await?;
        Ok(Replication {
            is_primary: info.get("role").is_some_and(|role: String| role == "master"),
            id: info.get("master_replid"),
            former_id: info.get("master_replid2"),
        })
    }

    /// Connects to a server that a Sentinel has named, with the login of the address.
    async fn open(&self, server: &ConnectionAddr) -> RedisResult<Link> {
        self.dialer.open(&self.host.clone().set_addr(server.clone())).await
    }

    /// Asks on the kept connection. If the Sentinel has closed that, asks again on a new one.
    async fn ask(&self) -> Result<ReportedPrimary, Fault> {
        let reported = match self.ask_once().await {
            Err(error) if error.is_connection_dropped() => self.ask_once().await,
            reported => reported,
        };
        let Some(reported) = reported? else {
            let why = format!("the Sentinels know no primary '{}'; correct the name", self.name);
            return Err(Refusal(why).into());
        };
        Ok(reported)
    }

    async fn ask_once(&self) -> RedisResult<Option<ReportedPrimary>> {
        let mut link = self.link().await?;
        let reported = self.query_primary(&mut link).await;
        if reported.is_err() {
            self.link.lock().await.take_if(|kept| kept.is_same(&link));
        }
        reported
    }

    /// Asks a Sentinel for the primary's address and epoch.
    ///
    /// In a failover, `MASTER` shows the new epoch with the old address for a while. So the address
    /// comes from the other command, which is sent last and so is never older than the epoch.
    async fn query_primary(&self, link: &mut Link) -> RedisResult<Option<ReportedPrimary>> {
        let mut questions = redis::pipe();
        questions.cmd("SENTINEL").arg("MASTER").arg(&self.name);
        questions.cmd("SENTINEL").arg("GET-MASTER-ADDR-BY-NAME").arg(&self.name);
        let (state, address): (RedisResult<HashMap<String, String>>, RedisResult<Option<_>>) =
            questions.ignore_errors().query_async(link).await?;

        let Some((host, port)): Option<(String, u16)> = address? else { return Ok(None) };
        let server = with_host_and_port(&self.host, &host, port).addr().clone();
        // The user may lack the right to run `MASTER`. The epoch is then unknown.
        let epoch = state.ok().and_then(|state| state.get("config-epoch")?.parse().ok());
        Ok(Some(ReportedPrimary { server, epoch }))
    }

    /// The connection to this Sentinel, which is opened if there is none.
    async fn link(&self) -> RedisResult<Link> {
        let mut kept = self.link.lock().await;
        if let Some(link) = &*kept {
            return Ok(link.clone());
        }

        let open =
            async |login| self.dialer.open(&self.host.clone().set_redis_settings(login)).await;
        // The login is meant for the primary, and a Sentinel without a password would refuse it. So
        // send it only if the Sentinel asks for one.
        let mut link = open(Default::default()).await?;
        if let Err(error) = self.query_primary(&mut link).await {
            if error.code() != Some("NOAUTH") {
                return Err(error);
            }
            // A Sentinel has no databases, and would refuse to select one.
            link = open(self.host.redis_settings().clone().set_db(0)).await?;
        }
        Ok(kept.insert(link).clone())
    }
}

/// Returns the answers that come within [`ASK_WITHIN`], and the last failure.
async fn gather<T>(questions: &mut Questions<T>) -> Gathered<T> {
    let mut answers = Vec::new();
    let mut last_failure = None;
    let all = async {
        while let Some(answer) = questions.next().await {
            match answer.unwrap_or_else(|panic| Err(panic.into())) {
                Ok(answer) => answers.push(answer),
                Err(fault) => last_failure = Some(fault),
            }
        }
    };

    // After a timeout, the unanswered questions stay in `questions`.
    _ = timeout(ASK_WITHIN, all).await;
    Gathered { answers, last_failure }
}

async fn is_primary(link: &mut Link) -> RedisResult<bool> {
    let role: Vec<Value> = redis::cmd("ROLE").query_async(link).await?;
    Ok(matches!(role.first(), Some(Value::BulkString(role)) if role == b"master"))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().ignore_poison()
}
