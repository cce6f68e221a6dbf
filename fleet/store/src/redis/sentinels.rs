//! Asks the Sentinels of an address for the primary, and whether they have replaced it.
//!
//! After a planned failover, the old primary accepts writes for about 11 s. The new one waits only
//! for the windows that were granted before a client reached it. A client reaches it after a Sentinel
//! has named it. So a window of the old primary is safe if no Sentinel names the new one *after* the
//! grant. `testing/models/src/failover.rs` checks this rule. [`super::primary`] weighs the answers.
//!
//! Invariant: a Sentinel that is silent, refuses or is stale stops no process that knows its primary.

use core::time::Duration;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use idgen_core::clock::{Clock, SystemClock};
use redis::{ConnectionAddr, ConnectionInfo, InfoDict, RedisResult, Value};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::link::{Dialer, Link, beside};
use super::primary::{Replication, newest};
use crate::client::{Fault, Refusal};
use crate::request;

/// How long a request waits for the Sentinels.
const ASK_WITHIN: Duration = Duration::from_millis(250);

/// How long a request waits for the servers, if the Sentinels seem to have been reset.
const COMPARE_WITHIN: Duration = Duration::from_millis(500);

type Named = super::primary::Named<ConnectionAddr>;

pub(super) struct Sentinels {
    /// At least one.
    all: Vec<Arc<Sentinel>>,
    /// The present primary, and its epoch.
    primary: Arc<Mutex<Option<Named>>>,
    comparisons: Unanswered,
}

struct Sentinel {
    /// With the login and the database of the primary.
    host: ConnectionInfo,
    /// The name by which it knows the primary.
    name: String,
    dialer: Dialer,
    /// Locked while the connection is opened.
    link: tokio::sync::Mutex<Option<Link>>,
    questions: Unanswered,
}

/// When each unanswered question was asked, by the monotonic clock.
#[derive(Default)]
struct Unanswered(Arc<Mutex<Vec<Duration>>>);

/// Questions on their way. They go on if nothing waits for them, so a slow connection is kept.
type Questions<T> = FuturesUnordered<JoinHandle<Result<T, Fault>>>;

impl Sentinels {
    pub(super) fn new(hosts: &[ConnectionInfo], name: &str, dialer: &Dialer) -> Self {
        let sentinel = |host: &ConnectionInfo| Sentinel {
            host: host.clone(),
            name: name.into(),
            dialer: dialer.clone(),
            link: None.into(),
            questions: Unanswered::default(),
        };
        let all = hosts.iter().map(sentinel).map(Arc::new).collect();
        Self { all, primary: Arc::default(), comparisons: Unanswered::default() }
    }

    /// Connects to the primary with the highest epoch.
    pub(super) async fn connect(&self) -> Result<Link, Fault> {
        let before = lock(&self.primary).clone();
        let ask = |it: &Arc<Sentinel>| it.spawn(|it| async move { it.ask().await });
        let mut questions: Questions<_> = self.all.iter().map(ask).collect();
        let (mut named, mut failure) = gather(&mut questions).await;
        if let Some(before) = before {
            self.follow_reset(before, &named, None).await;
        }
        // If this fails, lower epochs count too.
        let known = lock(&self.primary).clone();
        if let Some(known) = known.filter(|known| known.outranks(&named)) {
            match self.adopt(known).await {
                Ok(link) => return Ok(link),
                Err(fault) => failure = Some(fault),
            }
        }
        while named.is_empty()
            && let Some(answer) = questions.next().await
        {
            match answer? {
                Ok(late) => named.push(late),
                Err(fault) => failure = Some(fault),
            }
        }
        for candidate in Vec::from_iter(newest(&named).cloned()) {
            request::note_answer();
            match self.adopt(candidate).await {
                Ok(link) => return Ok(link),
                Err(fault) => failure = Some(fault),
            }
        }
        Err(failure.unwrap_or_else(|| "the address names no server".into()))
    }

    /// The server that the Sentinel with this index names.
    pub(super) async fn named_by(&self, index: usize) -> Result<ConnectionAddr, Fault> {
        Ok(self.all[index].ask().await?.server)
    }

    /// Whether both addresses are known to lead to one server.
    pub(super) async fn are_one_server(
        &self,
        one: &ConnectionAddr,
        other: &ConnectionAddr,
    ) -> bool {
        let run_of = async |server| self.all[0].open(server).await.ok()?.run_id().await.ok()?;
        let run = run_of(one).await;
        run.is_some() && run == run_of(other).await
    }

    async fn adopt(&self, named: Named) -> Result<Link, Fault> {
        let mut link = self.all[0].open(&named.server).await?;
        if !is_primary(&mut link).await? {
            return Err("the Sentinel names a server that is not the primary".into());
        }
        *lock(&self.primary) = Some(named);
        Ok(link)
    }

    /// Asks the Sentinels whether another server has replaced that of `link`. If so, the next
    /// [`connect`](Self::connect) leads there.
    pub(super) async fn have_replaced(&self, link: &Link) -> bool {
        // Another request may leave that server at any time.
        let is_linked = |it: &Named| it.server == *link.server();
        let Some(before) = lock(&self.primary).clone().filter(is_linked) else { return true };
        let ask = |sentinel: &Arc<Sentinel>| {
            let link = link.clone();
            let present = before.clone();
            sentinel.spawn(move |it| async move { it.judge(&present, link).await })
        };
        let awake = self.all.iter().filter(|it| !it.questions.is_overdue(ASK_WITHIN));
        let mut questions = awake.map(ask).collect();
        let (judged, _) = gather(&mut questions).await;
        request::note_answer();
        let answers: Vec<_> = judged.iter().map(|(named, _)| named.clone()).collect();
        let rivals = judged.into_iter().filter_map(|(named, is_rival)| is_rival.then_some(named));
        let rivals: Vec<_> = rivals.collect();
        self.follow_reset(before, &answers, Some(link.clone())).await;

        let mut primary = lock(&self.primary);
        let Some(present) = primary.as_mut().filter(|it| is_linked(it)) else { return true };
        *present = present.after_grant(&answers, &rivals);
        !is_linked(present)
    }

    /// Remembers what a new process would choose, if the Sentinels were reset. `before` is what the
    /// process remembered when it asked them, and `link` leads to that server.
    ///
    /// If the servers answer late, the choice still counts for the later requests.
    async fn follow_reset(&self, before: Named, answers: &[Named], link: Option<Link>) {
        if !before.suggests_reset(answers, self.all.len())
            || self.comparisons.is_overdue(COMPARE_WITHIN)
        {
            return;
        }
        let sentinel = Arc::clone(&self.all[0]);
        let primary = Arc::clone(&self.primary);
        let answers = answers.to_vec();
        let others = newest(&answers).filter(|it| it.server != before.server);
        let mut servers: Vec<_> = others.map(|it| (it.server.clone(), None)).collect();
        servers.dedup_by(|one, other| one.0 == other.0);
        servers.push((before.server.clone(), link));
        let comparison = self.comparisons.spawn(async move {
            let states = servers.into_iter().map(|(server, link)| async {
                let state = sentinel.replication(&server, link).await.ok();
                (server, state)
            });
            let states = join_all(states).await;
            let state_of = |server: &_| states.iter().find(|it| it.0 == *server)?.1.clone();
            let chosen = before.after_reset(&answers, state_of);
            // The answers are outdated if another request has learnt of a failover meanwhile.
            if let Some(chosen) = chosen
                && let Some(present) = &mut *lock(&primary)
                && present.server == before.server
                && present.epoch <= before.epoch
            {
                *present = chosen;
            }
        });
        _ = timeout(COMPARE_WITHIN, comparison).await;
        request::note_answer();
    }
}

impl Unanswered {
    /// Whether an answer is missing for longer than a request waits. If each request still waited
    /// for such an answer, a lender could serve only a few borrowers a second.
    fn is_overdue(&self, limit: Duration) -> bool {
        let oldest = lock(&self.0).first().copied();
        oldest.is_some_and(|asked| SystemClock.monotonic() > asked + limit)
    }

    fn spawn<F>(&self, question: F) -> JoinHandle<F::Output>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let times = Arc::clone(&self.0);
        let asked = SystemClock.monotonic();
        lock(&times).push(asked);
        tokio::spawn(async move {
            let answer = question.await;
            // Earlier questions no longer tell whether the server is silent now.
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
    async fn judge(&self, present: &Named, link: Link) -> Result<(Named, bool), Fault> {
        let named = self.ask().await?;
        let is_rival = match named.is_rival_of(present) {
            Some(is_rival) => is_rival,
            None => self.is_other_primary(&named.server, link).await.unwrap_or(false),
        };
        Ok((named, is_rival))
    }

    /// Two Sentinels may know one server under two names.
    async fn is_other_primary(
        &self,
        server: &ConnectionAddr,
        mut present: Link,
    ) -> RedisResult<bool> {
        let mut other = self.open(server).await?;
        Ok(is_primary(&mut other).await? && other.run_id().await? != present.run_id().await?)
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
    async fn ask(&self) -> Result<Named, Fault> {
        let named = match self.ask_once().await {
            Err(error) if error.is_connection_dropped() => self.ask_once().await,
            named => named,
        };
        let unknown = || format!("the Sentinels know no primary '{}'; correct the name", self.name);
        Ok(named?.ok_or_else(|| Refusal(unknown()))?)
    }

    async fn ask_once(&self) -> RedisResult<Option<Named>> {
        let mut link = self.link().await?;
        let named = self.named_on(&mut link).await;
        if named.is_err() {
            self.link.lock().await.take_if(|kept| kept.is_same(&link));
        }
        named
    }

    /// In a failover, `MASTER` shows the new epoch with the old address for a while. So the address
    /// comes from the other command, which is sent last and so is never older than the epoch.
    async fn named_on(&self, link: &mut Link) -> RedisResult<Option<Named>> {
        let mut questions = redis::pipe();
        questions.cmd("SENTINEL").arg("MASTER").arg(&self.name);
        questions.cmd("SENTINEL").arg("GET-MASTER-ADDR-BY-NAME").arg(&self.name);
        let (state, address): (RedisResult<HashMap<String, String>>, RedisResult<Option<_>>) =
            questions.ignore_errors().query_async(link).await?;
        let epoch = state.ok().and_then(|state| state.get("config-epoch")?.parse().ok());
        Ok(address?.map(|it| Named { server: beside(&self.host, it).addr().clone(), epoch }))
    }

    async fn link(&self) -> RedisResult<Link> {
        let mut kept = self.link.lock().await;
        if let Some(link) = &*kept {
            return Ok(link.clone());
        }
        let open =
            async |login| self.dialer.open(&self.host.clone().set_redis_settings(login)).await;
        // The login is meant for the primary. A Sentinel without a password would refuse it.
        let mut link = open(Default::default()).await?;
        if let Err(error) = self.named_on(&mut link).await {
            if error.code() != Some("NOAUTH") {
                return Err(error);
            }
            link = open(self.host.redis_settings().clone().set_db(0)).await?;
        }
        Ok(kept.insert(link).clone())
    }
}

/// Returns the answers that come within [`ASK_WITHIN`], and the last failure.
async fn gather<T>(questions: &mut Questions<T>) -> (Vec<T>, Option<Fault>) {
    let (mut answers, mut failure) = (Vec::new(), None);
    let all = async {
        while let Some(answer) = questions.next().await {
            match answer.unwrap_or_else(|panic| Err(panic.into())) {
                Ok(answer) => answers.push(answer),
                Err(fault) => failure = Some(fault),
            }
        }
    };
    _ = timeout(ASK_WITHIN, all).await;
    (answers, failure)
}

async fn is_primary(link: &mut Link) -> RedisResult<bool> {
    let role: Vec<Value> = redis::cmd("ROLE").query_async(link).await?;
    Ok(matches!(role.first(), Some(Value::BulkString(role)) if role == b"master"))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
