//! Decides whether the server's token is still valid, and replaces it if not.
//!
//! The *token* is a random number in a table, and the server's *identity* is made from it. A new
//! token tells all clients that writes may be lost. The *evidence* is a set of facts that a restore
//! or a failover changes, recorded together with the token. It is stored as a *note*: a row of the
//! table of namespaces that holds a text. A *guard* is a fact that is cheap enough to check in
//! each statement: see `evidence::Purpose`.
//!
//! **Invariant:** a statement sees the server's identity only while the guards that the client last
//! examined are unchanged. So if the server fails over after a client's read, a write that depends
//! on the identity changes nothing.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::connection::Lent;
use super::evidence::{
    CANARY, Evidence, LossEvent, NOTE, RESTORE_NOTE, SYNCHRONOUS, TOKEN, note_name, other_storage,
};
use super::facts::Facts;
use super::statements::{Statements, numbered};
use super::{Engine, TRIES, Value, is_conflict, keys};
use crate::client::Doubts;
use crate::{Fault, suspicion};

/// What an examination has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The server has no token: it is new, or it has lost the token in a crash or a failover. This
    /// is also the verdict on a replica whose token the client must not read.
    NoToken,
    /// The token has survived this event, which may have lost writes.
    Lost(LossEvent),
    /// The token is valid, but its evidence is missing or has changed harmlessly.
    Unrecorded,
    /// The token is valid, and its evidence is up to date.
    Intact,
}

impl Verdict {
    pub(super) const fn is_valid(self) -> bool {
        matches!(self, Self::Unrecorded | Self::Intact)
    }
}

/// The result of one examination.
pub(crate) struct Examined {
    pub(crate) verdict: Verdict,
    /// Statements that see an identity only if it is valid, and only while no guard changes.
    pub(super) statements: Statements,
    /// The losses that this server cannot show, and a remedy.
    pub(crate) blind_spot: Option<(String, String)>,
    /// The number that identifies a restore, from `LossEvent::restore`. It is `None` once a client
    /// has replaced the backup's token; the row `RESTORE_NOTE` has the number then.
    restored: Option<i64>,
    /// Whether the token has survived an event that was either a failover or a recovery from a
    /// backup.
    is_suspect: bool,
    /// Whether the server is a replica on which the client must not read the token, because the
    /// read would log a write there. No facts were read: see `EvidenceSource::harms_replica`.
    hides_token: bool,
    /// The facts as they are now.
    live: Evidence,
    /// The text of the stored evidence.
    stored: Option<String>,
    /// The evidence that should be stored.
    wanted: Evidence,
    /// An SQL condition that holds until a guard changes.
    is_unchanged: String,
    /// The name and the SQL of a fact that the write of the evidence itself changes. On PostgreSQL,
    /// it is the id of the transaction that wrote the note. See `EvidenceSource::WRITER`.
    writer: Option<(&'static str, &'static str)>,
}

/// What a process knows about its server's identity.
pub(super) struct Identity {
    prefix: String,
    memory: Mutex<Memory>,
}

#[derive(Default)]
struct Memory {
    examined: Option<Arc<Examined>>,
    /// The last token for which this process saw evidence.
    token_with_evidence: Option<String>,
}

impl Identity {
    pub(super) fn new(prefix: &str) -> Self {
        Self { prefix: prefix.into(), memory: Mutex::default() }
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The last examination, if it found a valid token.
    pub(super) fn known(&self) -> Option<Arc<Examined>> {
        self.memory().examined.clone()
    }

    /// Makes the next request examine the server again.
    pub(super) fn forget(&self) {
        self.memory().examined = None;
    }

    /// Reads the token, the facts and the stored evidence, and compares them. Writes nothing.
    pub(super) async fn examine<DB: Engine>(
        &self,
        connection: &mut DB::Connection,
    ) -> sqlx::Result<Arc<Examined>> {
        let examined =
            Arc::new(self.judge::<DB>(&Facts::take::<DB>(connection, &self.prefix).await?));
        self.memory().examined = examined.verdict.is_valid().then(|| Arc::clone(&examined));
        Ok(examined)
    }

    fn judge<DB: Engine>(&self, facts: &Facts) -> Examined {
        let Facts { product, probes, live, note, is_unchanged, hides_token } = facts;
        let token = live.get(TOKEN);
        // Evidence of another token is void. A client has replaced the token, and so has signalled
        // the loss already. That client records the new evidence in a later step, or never if it
        // runs an earlier release.
        let recorded = note.as_deref().map(Evidence::parse).filter(|it| it.get(TOKEN) == token);
        // Keep the recorded facts that this client cannot read. Other clients may have more rights.
        let mut wanted = recorded.clone().unwrap_or_default();
        for probe in probes.iter().filter(|probe| probe.is_recorded()) {
            if let Some(value) = live.get(probe.fact) {
                wanted.set(probe.fact, value);
            }
        }
        let token_with_evidence = &mut self.memory().token_with_evidence;
        // SQLite has neither a token nor evidence.
        let needs_no_token = probes.is_empty() && !hides_token;
        let verdict = match &recorded {
            _ if needs_no_token => Verdict::Intact,
            _ if token.is_none() => Verdict::NoToken,
            // This process has seen evidence for this token, and clients never remove it. So the
            // tables have gone back to an earlier state, while the token has survived.
            None if token_with_evidence.as_deref() == token => {
                Verdict::Lost(LossEvent::Restore("the tables were restored or emptied"))
            }
            None => Verdict::Unrecorded,
            Some(recorded) => {
                *token_with_evidence = token.map(Into::into);
                let harmless =
                    if *recorded == wanted { Verdict::Intact } else { Verdict::Unrecorded };
                DB::loss(recorded, live).map_or(harmless, Verdict::Lost)
            }
        };
        // The event that may have lost writes, and the token from before it.
        let loss = match verdict {
            Verdict::Lost(event) => Some((event, live.number(TOKEN))),
            // A dump can lack the token, and still have the token's evidence.
            Verdict::NoToken => (note.as_deref().map(Evidence::parse))
                .and_then(|old| Some((DB::loss(&old, live)?, old.number(TOKEN)))),
            _ => None,
        };
        let restored = loss.and_then(|(event, token)| event.restore(token));
        let server = match verdict.is_valid() {
            true => format!("CASE WHEN {is_unchanged} THEN {} END", DB::server(&self.prefix)),
            false => "NULL".into(),
        };
        // If no facts were read, it is unknown which of them the server hides.
        let hidden_facts = || if *hides_token { None } else { DB::blind_spot(&self.prefix, live) };
        Examined {
            verdict,
            statements: Statements::new::<DB>(&self.prefix, &server, restored),
            restored,
            is_suspect: matches!(loss, Some((LossEvent::Suspicion(_), _))),
            blind_spot: other_storage(product, &self.prefix).or_else(hidden_facts),
            hides_token: *hides_token,
            live: live.clone(),
            stored: note.clone(),
            wanted,
            is_unchanged: is_unchanged.clone(),
            writer: DB::WRITER.filter(|(fact, _)| probes.iter().any(|probe| probe.fact == *fact)),
        }
    }

    /// Gives the server a valid token with recorded evidence. A client must do this before it
    /// writes anything else, so that every backup of its writes contains the evidence.
    ///
    /// The steps need no transaction. Each is a compare-and-set, and any client can do the next.
    pub(super) async fn settle<DB: Engine>(
        &self,
        connection: &mut Lent<'_, DB>,
    ) -> Result<Arc<Examined>, Fault> {
        let prefix = &self.prefix;
        let writable = DB::WRITABLE;
        let update = |change: &str| {
            format!("UPDATE {prefix}_server SET {change} WHERE token = ? AND {writable}")
        };
        for _ in 0..TRIES {
            let examined = self.examine::<DB>(connection).await?;
            if examined.hides_token {
                return Err(connection.leave_read_only_server());
            }
            if examined.verdict != Verdict::Intact {
                keys::require::<DB>(connection, prefix).await?;
            }
            if !examined.note_event::<DB>(connection, prefix).await? {
                continue;
            }
            let token = Value::from(crate::random()?);
            let old = examined.live.number(TOKEN).map_or(Value::Null, Value::Number);
            let (sql, values) = match examined.verdict {
                Verdict::Intact => return Ok(examined),
                Verdict::NoToken => {
                    let sql = format!(
                        "INSERT INTO {prefix}_server (one, token) \
                         SELECT 1, ? FROM (SELECT 1 AS one) AS one WHERE {writable}"
                    );
                    (sql, vec![token])
                }
                // A new token tells every client of the loss, also those that know no evidence.
                Verdict::Lost(_) => (update("token = ?"), vec![token, old]),
                // On MySQL, the canary is a `float` beside the token. A dump rounds it, which
                // reveals a restore. Reset a rounded canary, or it could not reveal the next one.
                Verdict::Unrecorded
                    if examined.live.number("canary").is_some_and(|it| it != CANARY) =>
                {
                    (update(&format!("canary = {CANARY}")), vec![old])
                }
                Verdict::Unrecorded => {
                    // MySQL's evidence has times in whole seconds. A restore within the same second
                    // would leave the same evidence, so let that second pass.
                    tokio::time::sleep(DB::ambiguous_for(&examined.live)).await;
                    examined.record::<DB>(prefix)
                }
            };
            connection.before_write().await?;
            // If another client got there first, the next examination shows its result.
            match DB::rows(connection, &numbered::<DB>(&sql), &values).await {
                Err(sqlx::Error::Database(error)) if error.is_unique_violation() => {}
                Err(error) if is_conflict(&error) => {}
                result => _ = result?,
            }
        }
        Err("the server does not keep the token that identifies it; the address must always lead \
            to the same server"
            .into())
    }
}

impl Examined {
    pub(super) fn has_safe_settings(&self) -> Option<bool> {
        self.live.has_safe_settings()
    }

    pub(super) fn doubts(&self) -> Doubts {
        Doubts {
            has_unsafe_settings: self.has_safe_settings() == Some(false),
            suspects_recovery: self.is_suspect || self.live.has_suspicion(),
        }
    }

    pub(super) fn is_visited(&self) -> bool {
        self.live.is_visited()
    }

    pub(super) fn has_synchronous_standby(&self) -> bool {
        self.live.get(SYNCHRONOUS) == Some("t")
    }

    /// Records a restore or a suspected one, if the examination has found either. Returns `false`
    /// if the note could not be written; the caller must then examine the server again.
    ///
    /// This must come before the new token, after which no evidence shows the event. Sequences
    /// would then take the restore for a restart, and with `durable=true` repeat their numbers.
    async fn note_event<DB: Engine>(
        &self,
        connection: &mut Lent<'_, DB>,
        prefix: &str,
    ) -> sqlx::Result<bool> {
        let (name, text) = match self.restored {
            Some(token) => (RESTORE_NOTE.into(), format!("'{token}'")),
            None if self.is_suspect => {
                (note_name(suspicion::KEY), format!("'{}'", suspicion::OPEN))
            }
            None => return Ok(true),
        };
        let condition = self.write_condition::<DB>();
        // Insert the row, or else update it. The databases have no common statement for both.
        for sql in [
            insert(prefix, &name, &text, &condition),
            format!(
                "UPDATE {prefix}_namespaces SET realm = {text} \
                 WHERE namespace = '{name}' AND {condition}"
            ),
        ] {
            connection.before_write().await?;
            match DB::rows(connection, &sql, &[]).await {
                Err(sqlx::Error::Database(error)) if error.is_unique_violation() => {}
                Err(error) if is_conflict(&error) => return Ok(false),
                result => _ = result?,
            }
        }
        // If a guard has changed since the examination, as in a reload of the server's settings,
        // both statements have succeeded without writing anything.
        let note = format!(
            "SELECT realm FROM {prefix}_namespaces WHERE namespace = '{name}' AND realm = {text}"
        );
        Ok(!DB::rows(connection, &note, &[]).await?.is_empty())
    }

    fn write_condition<DB: Engine>(&self) -> String {
        format!("{} AND {} AND {}", self.is_unchanged, DB::WRITABLE, DB::DURABLE)
    }

    /// The statement that stores the evidence, unless the note or a guard has changed.
    fn record<DB: Engine>(&self, prefix: &str) -> (String, Vec<Value>) {
        let old = self.stored.clone();
        let mut new = self.wanted.clone();
        let text = match self.writer {
            // This write changes the fact, so the statement must compute the value to record.
            Some((fact, sql)) => {
                new.remove(fact);
                format!("CONCAT(CAST(? AS text), ' {fact}=', {sql})")
            }
            None => "?".into(),
        };
        let condition = self.write_condition::<DB>();
        let sql = match old {
            Some(_) => format!(
                "UPDATE {prefix}_namespaces SET realm = {text} \
                 WHERE namespace = '{NOTE}' AND realm = ? AND {condition}"
            ),
            None => insert(prefix, NOTE, &text, &condition),
        };
        (sql, [new.to_string()].into_iter().chain(old).map(Value::Text).collect())
    }
}

/// The statement that adds a row to the table of namespaces. `text` is an SQL expression.
fn insert(prefix: &str, name: &str, text: &str, condition: &str) -> String {
    format!(
        "INSERT INTO {prefix}_namespaces (namespace, format, realm, longest_window, max_skew, \
         server_skew, incarnation, server) \
         SELECT '{name}', 0, {text}, 0, 0, 0, 0, '' FROM (SELECT 1 AS one) AS one WHERE {condition}"
    )
}
