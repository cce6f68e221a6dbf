//! Asks the Sentinels of an address for the primary, and whether they have replaced it.
//!
//! After a planned failover, the old primary accepts writes for about 11 s. The new one waits only
//! for the windows that were granted before a client reached it. A client reaches it after a Sentinel
//! has named it. So a window of the old primary is safe if no Sentinel names the new one *after* the
//! grant. `testing/models/src/failover.rs` checks this rule.
//!
//! Invariant: a Sentinel that is silent, refuses or is stale stops no process that knows its primary.

use core::time::Duration;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use idgen_core::clock::{Clock, SystemClock};
use redis::{ConnectionAddr, ConnectionInfo, RedisResult, Value};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::link::{Dialer, Link, beside};
use crate::client::{Fault, Refusal};
use crate::request;

/// How long a request waits for the Sentinels.
const ASK_WITHIN: Duration = Duration::from_millis(250);

pub(super) struct Sentinels {
    all: Vec<Arc<Sentinel>>,
    dialer: Dialer,
    /// The present primary, with the highest epoch at which a Sentinel has named it.
    primary: Mutex<Option<Named>>,
}

struct Sentinel {
    /// With the login and the database of the primary.
    host: ConnectionInfo,
    /// The name by which it knows the primary.
    name: String,
    dialer: Dialer,
    /// Locked while the connection is opened.
    link: tokio::sync::Mutex<Option<Link>>,
    /// When each unanswered question was asked, by the monotonic clock.
    questions: Mutex<Vec<Duration>>,
}

/// The primary as one Sentinel names it.
#[derive(Clone)]
struct Named {
    server: ConnectionInfo,
    /// The `config-epoch`, which rises with each failover. `None` if the Sentinel hides it.
    epoch: Option<u64>,
}

/// Questions on their way. They go on if nothing waits for them, so a slow connection is kept.
type Questions<T> = FuturesUnordered<JoinHandle<Result<T, Fault>>>;

impl Sentinels {
    pub(super) fn new(hosts: &[ConnectionInfo], name: &str, dialer: &Dialer) -> Self {
        let sentinel = |host: &ConnectionInfo| Sentinel {
            host: host.clone(),
            name: name.into(),
            dialer: dialer.clone(),
            link: None.into(),
            questions: Mutex::default(),
        };
        let all = hosts.iter().map(sentinel).map(Arc::new).collect();
        Self { all, dialer: dialer.clone(), primary: None.into() }
    }

    /// Connects to the primary with the highest epoch.
    pub(super) async fn connect(&self) -> Result<Link, Fault> {
        let ask = |it: &Arc<Sentinel>| it.spawn(|it| async move { it.ask().await });
        let mut questions: Questions<_> = self.all.iter().map(ask).collect();
        let (mut named, mut failure) = gather(&mut questions).await;
        // If this fails, lower epochs count too. Sentinels that were set up anew begin at 0.
        let known = lock(&self.primary).clone();
        if let Some(known) = known.filter(|known| named.iter().all(|it| it.epoch < known.epoch)) {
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
        let highest = named.iter().map(|it| it.epoch).max();
        for candidate in named.into_iter().filter(|it| Some(it.epoch) == highest) {
            request::note_answer();
            match self.adopt(candidate).await {
                Ok(link) => return Ok(link),
                Err(fault) => failure = Some(fault),
            }
        }
        Err(failure.unwrap_or_else(|| "the address names no server".into()))
    }

    async fn adopt(&self, named: Named) -> Result<Link, Fault> {
        let mut link = self.dialer.open(&named.server).await?;
        if !is_primary(&mut link).await? {
            return Err("the Sentinel names a server that is not the primary".into());
        }
        *lock(&self.primary) = Some(named);
        Ok(link)
    }

    /// Asks the Sentinels whether another server has replaced that of `link`. If so, the next
    /// [`connect`](Self::connect) leads there.
    pub(super) async fn have_replaced(&self, link: &Link) -> bool {
        let Some(epoch) = self.epoch_of(link.server()) else { return true };
        let ask = |sentinel: &Arc<Sentinel>| {
            let link = link.clone();
            sentinel.spawn(move |it| async move { it.judge(link, epoch).await })
        };
        let mut questions = self.all.iter().filter(|it| !it.is_silent()).map(ask).collect();
        let (named, _) = gather(&mut questions).await;
        request::note_answer();

        let mut primary = lock(&self.primary);
        let Some(present) = primary.as_mut().filter(|it| it.server.addr() == link.server()) else {
            return true;
        };
        let (same, rivals): (Vec<_>, Vec<_>) =
            named.into_iter().flatten().partition(|it| it.server.addr() == link.server());
        present.epoch = same.iter().map(|it| it.epoch).fold(present.epoch, Ord::max);
        let rivals = rivals.into_iter().filter(|it| !it.is_older_than(present.epoch));
        let Some(rival) = rivals.max_by_key(|it| it.epoch) else { return false };
        *present = rival;
        true
    }

    /// The epoch of a server. Returns `None` if another request has already left that server.
    fn epoch_of(&self, server: &ConnectionAddr) -> Option<Option<u64>> {
        lock(&self.primary).as_ref().filter(|it| it.server.addr() == server).map(|it| it.epoch)
    }
}

impl Named {
    fn is_older_than(&self, epoch: Option<u64>) -> bool {
        self.epoch.is_some() && self.epoch < epoch
    }
}

impl Sentinel {
    /// Whether it owes an answer for longer than a request waits. If each request still waited for
    /// it, a lender could serve only a few borrowers a second.
    fn is_silent(&self) -> bool {
        let oldest = lock(&self.questions).first().copied();
        oldest.is_some_and(|asked| SystemClock.monotonic() > asked + ASK_WITHIN)
    }

    fn spawn<F>(self: &Arc<Self>, question: impl FnOnce(Arc<Self>) -> F) -> JoinHandle<F::Output>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let (sentinel, asked) = (Arc::clone(self), SystemClock.monotonic());
        lock(&self.questions).push(asked);
        let question = question(Arc::clone(self));
        tokio::spawn(async move {
            let answer = question.await;
            // Earlier questions no longer tell whether the Sentinel is silent now.
            lock(&sentinel.questions).retain(|&other| other > asked);
            answer
        })
    }

    /// Returns what the Sentinel names, unless that is stale or only seems to be another server.
    async fn judge(&self, mut present: Link, epoch: Option<u64>) -> Result<Option<Named>, Fault> {
        let named = self.ask().await?;
        if named.server.addr() == present.server() || named.epoch > epoch {
            return Ok(Some(named));
        }
        if named.is_older_than(epoch) {
            return Ok(None);
        }
        // The epochs do not decide. Two Sentinels may know one server under two names.
        let mut other = self.dialer.open(&named.server).await?;
        let is_rival = is_primary(&mut other).await?
            && run_id(&mut other).await? != run_id(&mut present).await?;
        Ok(is_rival.then_some(named))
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
        Ok(address?.map(|address| Named { server: beside(&self.host, address), epoch }))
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

async fn run_id(link: &mut Link) -> RedisResult<Option<String>> {
    let info: String = redis::cmd("INFO").arg("server").query_async(link).await?;
    Ok(info.lines().find_map(|line| line.strip_prefix("run_id:")).map(String::from))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
