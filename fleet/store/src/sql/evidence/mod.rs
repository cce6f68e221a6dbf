//! Detects that a SQL server may have lost writes, through a restore, a failover or a crash.
//!
//! The server's identity is based on a random *token* in a table. But a dump, a binary log or a
//! standby can preserve that token along with outdated records. So a client also records *evidence*
//! with the token: facts about the server that such events change, such as its start time. If a
//! later client finds the same token with different evidence, it replaces the token. Earlier
//! releases, which check only the token, then notice the loss too.
//!
//! If the evidence shows a restore, the client first saves the old token. Sequences compare it with
//! their records, and so can distinguish a restore from a restart at any later time.

#[cfg(feature = "mysql")]
mod mysql;
#[cfg(feature = "postgres")]
mod postgres;

use core::fmt;
use core::time::Duration;
use std::collections::BTreeMap;

use crate::check::Concern;
use crate::client::{KeySpace, RunHistory};
use crate::visit::{VISIT, Visit};

/// The name of the row of the table of namespaces that holds the evidence.
pub(super) const EVIDENCE_NOTE: &str = "server.evidence";

/// The name of the row that holds the last token that was found in a restored backup.
pub(super) const RESTORE_NOTE: &str = "server.restore";

/// The fact that holds the token itself.
pub(super) const TOKEN: &str = "token";

/// A column of the token's table on MySQL. The server prints a `float` with six digits, so a dump
/// rounds its value. `OPTIMIZE`, a restart and `chown` keep it.
pub(super) const CANARY_COLUMN: &str = "canary float NOT NULL DEFAULT 16777215";
pub(super) const CANARY: i64 = 16_777_215;

/// The fact that is `t` if commits wait for a standby.
pub(super) const SYNCHRONOUS: &str = "synchronous";

/// The fact that is true if the server's settings keep every commit through a crash.
const SAFE: &str = "safe";

/// The recorded facts of each engine, apart from [`TOKEN`]. A build with only one engine must still
/// recognise the other's evidence.
const POSTGRES_FACTS: &[&str] = &[
    "system",
    "database",
    "namespaces",
    "nodes",
    "sequences",
    "row",
    "timeline",
    "recovery",
    "logged",
    "major",
];
const MYSQL_FACTS: &[&str] = &["id", "started", "created", "canary", "engine", "uuid", "replays"];

/// An event that may have lost writes, with its description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LossEvent {
    /// A restart or a failover, or a restore that looks the same.
    Restart(&'static str),
    /// The records come from a backup or a copy.
    Restore(&'static str),
    /// The server may have been recovered from a backup and its log, as to a point in time.
    Recovery(&'static str),
}

impl LossEvent {
    /// The number under which sequences record this event as a restore, which stops them even with
    /// `durable=true`. It is `None` for an event that may be a mere restart or failover.
    ///
    /// `token` is the one that the backup had. A recovery from the log gets its negative, which
    /// shows that the server need not be a copy of another.
    pub(super) fn restore_id(self, token: Option<i64>) -> Option<i64> {
        match self {
            Self::Restart(_) => None,
            Self::Restore(_) => token,
            Self::Recovery(_) => token.map(i64::wrapping_neg),
        }
    }

    pub(super) const fn description(self) -> &'static str {
        let (Self::Restart(text) | Self::Restore(text) | Self::Recovery(text)) = self;
        text
    }
}

/// A fact about the row that holds the evidence. Writing that row changes the fact.
#[derive(Clone, Copy)]
pub(crate) struct WriterFact {
    pub(super) fact: &'static str,
    /// An SQL expression that predicts the fact, in the statement that writes the row.
    pub(super) sql: &'static str,
}

/// How one kind of database gives evidence. The defaults suit a database without a token.
pub(crate) trait EvidenceSource {
    /// Queries whose answers together name the product and its version.
    const PRODUCT: &'static [&'static str] = &[];

    /// The facts that this engine records.
    const RECORDED_FACTS: &'static [&'static str] = &[];

    /// The fact that the write of the evidence itself changes, if there is one.
    const WRITER: Option<WriterFact> = None;

    /// The facts to read. `product` is the answer to [`PRODUCT`](Self::PRODUCT), in lower case.
    fn probes(_prefix: &str, _product: &str) -> Vec<Probe> {
        Vec::new()
    }

    /// A query that returns a row if the server is a replica that would log a write when a client
    /// reads the token.
    fn unsafe_token_read_query(_prefix: &str) -> Option<String> {
        None
    }

    /// Compares the evidence of one token. Returns the event that may have lost writes, if any.
    fn detect_loss(_recorded: &Evidence, _live: &Evidence) -> Option<LossEvent> {
        None
    }

    /// The events that this evidence cannot show, and the way to change that.
    fn blind_spot(_prefix: &str, _live: &Evidence) -> Option<Concern> {
        None
    }

    /// How long a restore would still give the same evidence, because times have whole seconds.
    fn ambiguous_for(_live: &Evidence) -> Duration {
        Duration::ZERO
    }
}

/// An SQL expression for one fact.
#[derive(Clone, Debug)]
pub(crate) struct Probe {
    pub(super) fact: &'static str,
    /// Returns a value without spaces, or NULL if the fact is absent.
    pub(super) sql: String,
    pub(super) purpose: Purpose,
}

/// When a fact is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The fact is recorded, and every statement checks that it has not changed.
    RecordAndGuard,
    /// The fact is recorded, but it is too slow to read in every statement.
    Record,
    /// The fact is recorded. Its SQL is a whole `SHOW` statement, which returns a name and a value.
    Show,
    /// Every statement checks the fact. A change only makes the client read the evidence again.
    Guard,
    /// The fact helps to judge the others. It is neither recorded nor checked.
    Context,
}

impl Probe {
    pub(super) fn new(fact: &'static str, purpose: Purpose, sql: impl Into<String>) -> Self {
        Self { fact, sql: sql.into(), purpose }
    }

    /// The note with this key. It comes with the facts to save a request.
    fn note(prefix: &str, key: &'static str) -> Self {
        let name = note_name(key);
        let sql = format!("(SELECT realm FROM {prefix}_namespaces WHERE namespace = '{name}')");
        Self::new(key, Purpose::Context, sql)
    }

    pub(super) const fn is_recorded(&self) -> bool {
        matches!(self.purpose, Purpose::RecordAndGuard | Purpose::Record | Purpose::Show)
    }

    pub(super) const fn is_guard(&self) -> bool {
        matches!(self.purpose, Purpose::RecordAndGuard | Purpose::Guard)
    }
}

/// A set of facts. Its text form is `name=value name=value`.
///
/// Clients can have different privileges, and so read different facts. A fact that is absent on one
/// side of a comparison proves nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Evidence(BTreeMap<String, String>);

impl Evidence {
    pub(super) fn parse(text: &str) -> Self {
        let facts = text.split(' ').filter_map(|fact| fact.split_once('='));
        Self(facts.map(|(name, value)| (name.into(), value.into())).collect())
    }

    pub(super) fn get(&self, fact: &str) -> Option<&str> {
        self.0.get(fact).map(String::as_str)
    }

    /// A fact that is not a number counts as absent.
    pub(super) fn number(&self, fact: &str) -> Option<i64> {
        self.get(fact)?.parse().ok()
    }

    pub(super) fn set(&mut self, fact: &str, value: &str) {
        self.0.insert(fact.into(), value.into());
    }

    pub(super) fn remove(&mut self, fact: &str) {
        self.0.remove(fact);
    }

    /// Whether the [note of the last visit](crate::visit) is about the current token. The note has
    /// the server's identity, which is `TOKEN` on PostgreSQL and `SERVER_ID-TOKEN` on MySQL.
    pub(super) fn is_visit_recorded(&self) -> bool {
        let visit = self.get(VISIT).and_then(Visit::parse);
        let visited_token = visit.and_then(|visit| visit.run.rsplit('-').next());
        visited_token == self.get(TOKEN)
    }

    /// Whether these facts are those of a server with this identity.
    pub(super) fn fits_identity(&self, identity: &str) -> bool {
        // SQLite has no token.
        let Some(token) = self.get(TOKEN) else { return true };
        match self.get("id") {
            Some(id) => identity == format!("{id}-{token}"),
            None => identity.ends_with(token),
        }
    }

    /// See [`StoreClient::has_safe_settings`](crate::client::StoreClient::has_safe_settings).
    pub(super) fn has_safe_settings(&self) -> Option<bool> {
        // PostgreSQL writes true as `t`, and MySQL as `1`.
        self.get(SAFE).map(|is_safe| ["t", "1"].contains(&is_safe))
    }

    /// Compares these live facts with those from `before` a loss. That is empty once a client has
    /// recorded the loss.
    pub(super) fn run_history(&self, before: &Self) -> RunHistory {
        let is_same = |fact| self.get(fact).is_some() && self.get(fact) == before.get(fact);
        let differs = |fact| self.differs(before, fact);

        let is_same_postgres = is_same("system") && is_same("timeline");
        let is_same_mysql = is_same("id") && is_same("started");
        RunHistory {
            has_recovery_target: self.get("target") == Some("t"),
            was_promoted: self.get("stream") == Some("t")
                || ["timeline", "id", "uuid"].into_iter().any(differs),
            is_same_server: is_same_postgres || is_same_mysql,
        }
    }

    fn has_any(&self, facts: &[&str]) -> bool {
        facts.iter().any(|fact| self.get(fact).is_some())
    }

    /// Whether both sides have this fact, with different values.
    pub(super) fn differs(&self, other: &Self, fact: &str) -> bool {
        self.get(fact).zip(other.get(fact)).is_some_and(|(own, other)| own != other)
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let facts: Vec<_> = self.0.iter().map(|(name, value)| format!("{name}={value}")).collect();
        f.write_str(&facts.join(" "))
    }
}

/// Compares the evidence of one token. Returns the event that may have lost writes, if any.
pub(super) fn detect_loss<DB: EvidenceSource>(
    recorded: &Evidence,
    live: &Evidence,
) -> Option<LossEvent> {
    // The engines share no fact, so comparing their facts would show no difference.
    let has_facts = recorded.has_any(POSTGRES_FACTS) || recorded.has_any(MYSQL_FACTS);
    if has_facts && !recorded.has_any(DB::RECORDED_FACTS) {
        return Some(LossEvent::Restore("the tables were copied from another kind of database"));
    }
    DB::detect_loss(recorded, live)
}

/// The name of a note's row in the table of namespaces.
pub(super) fn note_name(key: &str) -> String {
    format!("{}/{key}", KeySpace::Notes.name())
}

/// The blind spot of a product that speaks the protocol of PostgreSQL or MySQL, but stores its data
/// in another way. `product` is the server's description of itself, in lower case.
pub(super) fn blind_spot_of_product(product: &str, prefix: &str) -> Option<Concern> {
    let mut names = ["Aurora", "CockroachDB", "TiDB"].into_iter();
    let name = names.find(|name| product.contains(&name.to_ascii_lowercase()))?;
    let fact = format!("a failover or a restored backup of {name} can go unnoticed");
    Some(Concern::new(fact, format!("after a restore, run `DELETE FROM {prefix}_server`")))
}

#[cfg(all(test, feature = "mysql", feature = "postgres"))]
mod tests {
    use sqlx::{MySql, Postgres};

    use super::*;

    #[test]
    fn each_engine_lists_the_facts_that_it_records() {
        let recorded = |probes: Vec<Probe>| {
            Vec::from_iter(probes.into_iter().filter(Probe::is_recorded).map(|probe| probe.fact))
        };
        assert_eq!(recorded(Postgres::probes("idgen", "")), Postgres::RECORDED_FACTS);
        assert_eq!(recorded(MySql::probes("idgen", "")), MySql::RECORDED_FACTS);
    }

    #[test]
    fn only_evidence_without_a_fact_of_this_engine_is_a_copy() {
        let live = Evidence::parse("token=7 system=1");
        let is_copy = |text| detect_loss::<Postgres>(&Evidence::parse(text), &live).is_some();
        assert!(is_copy("token=7 id=1 started=100"));
        assert!(!is_copy("token=7 id=1 started=100 system=1"), "a release has merged it");
        assert!(!is_copy("token=7"), "the server shows no fact");
    }
}
