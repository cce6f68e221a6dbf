//! Checks that all hosts of a multi-host address lead to the same store. Two independent servers
//! that both accept writes would grant the same node ids.
//!
//! Equal identifiers prove nothing: a promoted standby keeps its system identifier, and two etcd
//! servers with default settings have the same cluster id. So each backend has a live probe, which
//! changes no record.
//!
//! Invariant: only [`Relation::Separate`] makes a command refuse an address, and it needs evidence.

use core::time::Duration;

use futures_util::future::join_all;

use super::{Concern, Finding};
use crate::answer::Fault;

const TOPIC: &str = "address";

/// How long one host may take for one step of a probe.
const STEP_WITHIN: Duration = Duration::from_secs(5);

/// The remedy for separate servers. It includes a recovery, because neither server knows which
/// windows and numbers the other has granted.
const SEPARATE_REMEDY: &str = "stop all processes, and keep one of them in the address, or join \
    them into one cluster; if processes have used both, then run `idgen store recover`";

/// What the hosts of an address have answered. It is empty if there is only one.
#[derive(Default)]
pub(crate) struct Hosts {
    /// Each host that has failed, with its error.
    pub(crate) failed: Vec<(String, Fault)>,
    /// The names of two hosts, and how they are related.
    pairs: Vec<(String, Relation)>,
}

/// How two hosts that accept writes are related.
pub(crate) enum Relation {
    /// They are one server, or members of one cluster.
    Shared,
    /// Neither sees the other's writes. The text is the evidence.
    Separate(&'static str),
    /// They are Sentinels, and name different servers.
    Disagreeing,
    /// The probe has shown nothing. The text says why.
    Unknown(&'static str),
}

impl Hosts {
    /// Queries all hosts concurrently. Returns the name and the response of each host that
    /// responded, and adds the others to `failed`.
    pub(crate) async fn ask<T>(
        &mut self,
        questions: Vec<(String, impl Future<Output = Result<T, Fault>>)>,
    ) -> Vec<(String, T)> {
        let (names, questions): (Vec<_>, Vec<_>) = questions.into_iter().unzip();
        let answers = join_all(questions.into_iter().map(in_time)).await;

        let mut answered = Vec::new();
        for (name, answer) in names.into_iter().zip(answers) {
            match answer {
                Ok(answer) => answered.push((name, answer)),
                Err(fault) => self.failed.push((name, fault)),
            }
        }
        answered
    }

    /// Runs the probe of two hosts, and notes its result.
    pub(crate) async fn probe(
        &mut self,
        names: [&str; 2],
        probe: impl Future<Output = Result<Relation, Fault>>,
    ) {
        // A failed probe is no evidence, whatever its error.
        let failed = Relation::Unknown("one of them has stopped answering");
        self.note(names, in_time(probe).await.unwrap_or(failed));
    }

    pub(crate) fn note(&mut self, [one, other]: [&str; 2], relation: Relation) {
        self.pairs.push((format!("{one} and {other}"), relation));
    }

    /// Says which two servers accept writes and do not share them, and what to do.
    pub(crate) fn separation(&self) -> Option<Concern> {
        self.pairs.iter().find_map(|(names, relation)| match relation {
            Relation::Separate(evidence) => Some(separate(names, evidence)),
            _ => None,
        })
    }

    pub(crate) fn findings(self) -> Vec<Finding> {
        let failed = self.failed.iter().map(|(name, fault)| {
            let remedy = "bring that host back, or remove it from the address";
            Finding::warning(TOPIC, format!("{name} cannot be used: {fault}"), remedy)
        });

        let pairs = self.pairs.iter().map(|(names, relation)| match relation {
            Relation::Shared => Finding::ok(TOPIC, format!("{names} lead to one store")),
            Relation::Separate(evidence) => separate(names, evidence).into_fault(TOPIC),
            Relation::Disagreeing => Finding::warning(
                TOPIC,
                format!("the Sentinels {names} name different primaries"),
                "unless a failover is under way, let all Sentinels monitor the same server",
            ),
            Relation::Unknown(why) => Finding::unknown(
                TOPIC,
                format!("{names} may be separate servers: {why}"),
                "make sure that they belong to one cluster",
            ),
        });
        failed.chain(pairs).collect()
    }
}

fn separate(names: &str, evidence: &str) -> Concern {
    let fact = format!(
        "{names} are separate servers that both accept writes, so ids and numbers can repeat: \
         {evidence}"
    );
    Concern::new(fact, SEPARATE_REMEDY)
}

/// Runs one step of a probe with its own timeout.
async fn in_time<T>(step: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
    let answer = tokio::time::timeout(STEP_WITHIN, step).await;
    // Even a silent host must not use up the time limit of the whole request.
    crate::request::restart_timeout();
    answer.unwrap_or_else(|_| Err(format!("no answer within {STEP_WITHIN:?}").into()))
}
