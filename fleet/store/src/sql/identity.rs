//! Decides whether the server's token is still valid, and replaces it if not.
//!
//! After a restore or a failover, the server may have lost writes. To detect that, clients store a
//! random number together with facts that such an event changes.
//!
//! The *token* is a random number in a table, and the server's *identity* is made from it. A new
//! token tells all clients that writes may be lost. The *evidence* is a set of facts that a restore
//! or a failover changes, recorded together with the token. It is stored as a *note*: a row of the
//! table of namespaces that holds a string. A *guard* is a fact that is cheap enough to check in
//! each statement: see `evidence::Purpose`.
//!
//! **Invariant:** a statement sees the server's identity only while the guards that the client last
//! examined are unchanged. So if the server fails over after a client's read, a write that depends
//! on the identity changes nothing.
//!
//! **Invariant:** each write that follows from an examination checks that examination's guards. So
//! if a proxy has sent the examination to a replica, the primary's token and evidence stay.

use std::sync::{Arc, Mutex, MutexGuard};

use idgen_fork::IgnorePoison;

use super::connection::Lent;
use super::evidence::{
    CANARY, EVIDENCE_NOTE, Evidence, LossEvent, RESTORE_NOTE, SYNCHRONOUS, TOKEN, WriterFact,
    blind_spot_of_product, detect_loss,
};
use super::facts::Facts;
use super::statements::{Statements, numbered};
use super::{Engine, TRIES, Value, is_conflict, keys};
use crate::Fault;
use crate::check::Concern;
use crate::client::{Refusal, RunHistory};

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
    /// The kinds of data loss that cannot be detected on this server, with advice.
    pub(crate) blind_spot: Option<Concern>,
    /// The number that identifies a restore, from `LossEvent::restore_id`. It is `None` once a client
    /// has replaced the backup's token; the row `RESTORE_NOTE` has the number then.
    restore_id: Option<i64>,
    /// Whether the server is a replica on which the client must not read the token, because the
    /// read would log a write there. No facts were read: see
    /// `EvidenceSource::unsafe_token_read_query`.
    must_skip_token: bool,
    /// The facts as they are now.
    live: Evidence,
    /// The text of the stored evidence.
    stored: Option<String>,
    /// The evidence that should be stored.
    to_record: Evidence,
    /// An SQL condition that holds until a guard changes.
    unchanged_condition: String,
    /// The same for a write of the token's table: see `Facts::same_server_condition`.
    same_server_condition: String,
    /// The name and the SQL of a fact that the write of the evidence itself changes. On PostgreSQL,
    /// it is the id of the transaction that wrote the note. See `EvidenceSource::WRITER`.
    writer: Option<WriterFact>,
}

/// An event that may have lost writes.
#[derive(Clone, Copy)]
struct DetectedLoss {
    event: LossEvent,
    /// The token from before the event.
    token: Option<i64>,
}

/// A statement that brings the server one step closer to [`Verdict::Intact`].
struct Repair {
    sql: String,
    values: Vec<Value>,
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
        self.memory.lock().ignore_poison()
    }

    /// The last examination, if it found a valid token.
    pub(super) fn cached(&self) -> Option<Arc<Examined>> {
        self.memory().examined.clone()
    }

    /// Makes the next request examine the server again.
    pub(super) fn clear_cache(&self) {
        self.memory().examined = None;
    }

    /// Reads the token, the facts and the stored evidence, and compares them. Writes nothing.
    pub(super) async fn examine<DB: Engine>(
        &self,
        connection: &mut DB::Connection,
    ) -> sqlx::Result<Arc<Examined>> {
        let facts = Facts::collect::<DB>(connection, &self.prefix).await?;
        let examined = Arc::new(self.judge::<DB>(&facts));

        self.memory().examined =
            if examined.verdict.is_valid() { Some(Arc::clone(&examined)) } else { None };
        Ok(examined)
    }

    /// Derives the verdict from the facts, and builds the statements that go with it.
    fn judge<DB: Engine>(&self, facts: &Facts) -> Examined {
        let Facts { product, probes, live, note, unchanged_condition, must_skip_token, .. } = facts;
        let stored = note.as_deref().map(Evidence::parse);

        // Ignore evidence that belongs to another token. A client has replaced the token, and so
        // has already signalled the loss. That client records the new evidence in a later step, or
        // never if it runs an earlier release.
        let recorded = stored.as_ref().filter(|stored| stored.get(TOKEN) == live.get(TOKEN));

        // Keep the recorded facts that this client cannot read. Other clients may have more privileges.
        let mut to_record = recorded.cloned().unwrap_or_default();
        for probe in probes.iter().filter(|probe| probe.is_recorded()) {
            if let Some(value) = live.get(probe.fact) {
                to_record.set(probe.fact, value);
            }
        }

        let verdict = self.decide_verdict::<DB>(facts, recorded, &to_record);
        let loss = match (verdict, &stored) {
            (Verdict::Lost(event), _) => Some(DetectedLoss { event, token: live.number(TOKEN) }),
            // A restored dump can lack the token, and still have the old token's evidence. Compare
            // that, to tell such a restore from a crash.
            (Verdict::NoToken, Some(old)) => detect_loss::<DB>(old, live)
                .map(|event| DetectedLoss { event, token: old.number(TOKEN) }),
            _ => None,
        };
        let restore_id = loss.and_then(|loss| loss.event.restore_id(loss.token));

        // The SQL expression for the identity is NULL as soon as a guard changes.
        let server = if verdict.is_valid() {
            format!("CASE WHEN {unchanged_condition} THEN {} END", DB::identity_sql(&self.prefix))
        } else {
            "NULL".into()
        };

        // If no facts were read, it is unknown which of them the server hides.
        let hidden_facts =
            || if *must_skip_token { None } else { DB::blind_spot(&self.prefix, live) };
        let is_probed = |writer: &WriterFact| probes.iter().any(|probe| probe.fact == writer.fact);
        Examined {
            verdict,
            statements: Statements::new::<DB>(&self.prefix, &server, restore_id),
            restore_id,
            blind_spot: blind_spot_of_product(product, &self.prefix).or_else(hidden_facts),
            must_skip_token: *must_skip_token,
            live: live.clone(),
            stored: note.clone(),
            to_record,
            unchanged_condition: unchanged_condition.clone(),
            same_server_condition: facts.same_server_condition.clone(),
            writer: DB::WRITER.filter(is_probed),
        }
    }

    /// Compares the facts with the evidence that is `recorded` for the current token. `to_record`
    /// is the evidence that should be recorded. Also remembers that this token has had evidence.
    fn decide_verdict<DB: Engine>(
        &self,
        facts: &Facts,
        recorded: Option<&Evidence>,
        to_record: &Evidence,
    ) -> Verdict {
        // SQLite has neither a token nor evidence.
        let needs_no_token = facts.probes.is_empty() && !facts.must_skip_token;
        if needs_no_token {
            return Verdict::Intact;
        }
        let Some(token) = facts.live.get(TOKEN) else { return Verdict::NoToken };

        let mut memory = self.memory();
        let Some(recorded) = recorded else {
            if memory.token_with_evidence.as_deref() == Some(token) {
                // This process has seen evidence for this token, and clients never remove it. So the
                // tables have gone back to an earlier state, while the token has survived.
                return Verdict::Lost(LossEvent::Restore("the tables were restored or emptied"));
            }
            return Verdict::Unrecorded;
        };
        memory.token_with_evidence = Some(token.into());

        match detect_loss::<DB>(recorded, &facts.live) {
            Some(event) => Verdict::Lost(event),
            None if recorded == to_record => Verdict::Intact,
            None => Verdict::Unrecorded,
        }
    }

    /// Gives the server a valid token with recorded evidence. A client must do this before it
    /// writes anything else, so that every backup of its writes contains the evidence.
    ///
    /// The steps need no transaction. Each is a compare-and-set, and any client can do the next.
    pub(super) async fn repair_token<DB: Engine>(
        &self,
        connection: &mut Lent<'_, DB>,
    ) -> Result<Arc<Examined>, Fault> {
        let prefix = &self.prefix;
        for _ in 0..TRIES {
            let examined = self.examine::<DB>(connection).await?;
            // This is a replica, so nothing may be written.
            if examined.must_skip_token {
                return Err(connection.leave_read_only_server());
            }
            if examined.verdict != Verdict::Intact {
                // Tables without their keys are being restored, and must not get our rows.
                keys::require_primary_keys::<DB>(connection, prefix).await?;
            }

            let may_proceed = examined.record_restore::<DB>(connection, prefix).await?;
            if !may_proceed {
                continue;
            }
            let Some(Repair { sql, values }) = examined.next_repair::<DB>(prefix).await? else {
                return Ok(examined);
            };

            connection.before_write().await?;
            // If another client got there first, the next examination shows its result.
            match DB::rows(connection, &numbered::<DB>(&sql), &values).await {
                Err(sqlx::Error::Database(error)) if error.is_unique_violation() => {}
                Err(error) if is_conflict(&error) => {}
                Err(error) => return Err(error.into()),
                Ok(_) => {}
            }
        }

        Err(split_reads_error())
    }
}

/// The error for reads that keep disagreeing with the server that takes the writes.
pub(super) fn split_reads_error() -> Fault {
    let why = "reads and writes do not reach the same server, so a proxy may be sending \
        reads to a replica; use a user or a port that always leads to the primary";
    Refusal(why.into()).into()
}

impl Examined {
    /// Whether the examined server is the one that has returned this identity.
    pub(super) fn has_identity(&self, identity: &str) -> bool {
        self.verdict.is_valid() && self.live.fits_identity(identity)
    }

    pub(super) fn has_safe_settings(&self) -> Option<bool> {
        self.live.has_safe_settings()
    }

    pub(super) fn run_history(&self) -> RunHistory {
        // With a valid token, the stored evidence is already about the current run.
        let before = match &self.stored {
            Some(stored) if !self.verdict.is_valid() => Evidence::parse(stored),
            _ => Evidence::default(),
        };
        self.live.run_history(&before)
    }

    pub(super) fn is_visit_recorded(&self) -> bool {
        self.live.is_visit_recorded()
    }

    pub(super) fn has_synchronous_standby(&self) -> bool {
        self.live.get(SYNCHRONOUS) == Some("t")
    }

    /// The next statement that [`Identity::repair_token`] must run, or `None` if the server needs
    /// no more.
    async fn next_repair<DB: Engine>(&self, prefix: &str) -> Result<Option<Repair>, Fault> {
        let condition = format!("{} AND {}", self.same_server_condition, DB::WRITABLE);
        let update = |change: &str| {
            // With MySQL's `sql_safe_updates`, the condition must include the key.
            format!(
                "UPDATE {prefix}_server SET {change} WHERE one = 1 AND token = ? AND {condition}"
            )
        };
        let new_token = Value::from(crate::random()?);
        let old_token = self.live.number(TOKEN).map_or(Value::Null, Value::Number);

        // On MySQL, the canary is a `float` beside the token. A dump rounds it, which reveals a
        // restore. A rounded canary must be reset, or it could not reveal the next one.
        let is_canary_rounded = self.live.number("canary").is_some_and(|canary| canary != CANARY);

        let repair = match self.verdict {
            Verdict::Intact => return Ok(None),
            Verdict::NoToken => Repair {
                sql: format!(
                    "INSERT INTO {prefix}_server (one, token) \
                     SELECT 1, ? FROM (SELECT 1 AS one) AS one WHERE {condition}"
                ),
                values: vec![new_token],
            },
            // A new token signals the loss to all clients, even those that ignore the evidence.
            Verdict::Lost(_) => {
                Repair { sql: update("token = ?"), values: vec![new_token, old_token] }
            }
            Verdict::Unrecorded if is_canary_rounded => {
                Repair { sql: update(&format!("canary = {CANARY}")), values: vec![old_token] }
            }
            Verdict::Unrecorded => {
                // MySQL's evidence has times in whole seconds. A restore within the same second
                // would leave the same evidence, so let that second pass.
                tokio::time::sleep(DB::ambiguous_for(&self.live)).await;
                self.evidence_write::<DB>(prefix)
            }
        };
        Ok(Some(repair))
    }

    /// Records a restore, if the examination has found one. Returns `false`
    /// if the note could not be written; the caller must then examine the server again.
    ///
    /// This must happen before the token is replaced, after which no evidence shows the event.
    /// Sequences would then mistake the restore for a restart, and with `durable=true` repeat their
    /// numbers.
    async fn record_restore<DB: Engine>(
        &self,
        connection: &mut Lent<'_, DB>,
        prefix: &str,
    ) -> sqlx::Result<bool> {
        let Some(restore_id) = self.restore_id else { return Ok(true) };
        let text = format!("'{restore_id}'");

        let condition = self.write_condition::<DB>();
        let update = format!(
            "UPDATE {prefix}_namespaces SET realm = {text} \
             WHERE namespace = '{RESTORE_NOTE}' AND {condition}"
        );
        // Insert the row, or else update it. The databases have no common statement for both.
        for sql in [insert_note_sql(prefix, RESTORE_NOTE, &text, &condition), update] {
            connection.before_write().await?;
            match DB::rows(connection, &sql, &[]).await {
                Err(sqlx::Error::Database(error)) if error.is_unique_violation() => {}
                Err(error) if is_conflict(&error) => return Ok(false),
                Err(error) => return Err(error),
                Ok(_) => {}
            }
        }

        // If a guard has changed since the examination, as in a reload of the server's settings,
        // both statements have succeeded without writing anything.
        let note = format!(
            "SELECT realm FROM {prefix}_namespaces \
             WHERE namespace = '{RESTORE_NOTE}' AND realm = {text}"
        );
        Ok(!DB::rows(connection, &note, &[]).await?.is_empty())
    }

    fn write_condition<DB: Engine>(&self) -> String {
        [self.unchanged_condition.as_str(), DB::WRITABLE, DB::DURABLE].join(" AND ")
    }

    /// The statement that stores the evidence, unless the note or a guard has changed.
    fn evidence_write<DB: Engine>(&self, prefix: &str) -> Repair {
        let mut new = self.to_record.clone();
        let text = match self.writer {
            // This write changes the fact, so the statement must compute the value to record.
            Some(WriterFact { fact, sql }) => {
                new.remove(fact);
                format!("CONCAT(CAST(? AS text), ' {fact}=', {sql})")
            }
            None => "?".into(),
        };

        let condition = self.write_condition::<DB>();
        let new = Value::Text(new.to_string());
        match &self.stored {
            Some(old) => Repair {
                sql: format!(
                    "UPDATE {prefix}_namespaces SET realm = {text} \
                     WHERE namespace = '{EVIDENCE_NOTE}' AND realm = ? AND {condition}"
                ),
                values: vec![new, Value::Text(old.clone())],
            },
            None => Repair {
                sql: insert_note_sql(prefix, EVIDENCE_NOTE, &text, &condition),
                values: vec![new],
            },
        }
    }
}

/// The statement that adds a note. `text` is an SQL expression, and goes into the column `realm`.
fn insert_note_sql(prefix: &str, name: &str, text: &str, condition: &str) -> String {
    format!(
        "INSERT INTO {prefix}_namespaces (namespace, format, realm, longest_window, max_skew, \
         server_skew, incarnation, server) \
         SELECT '{name}', 0, {text}, 0, 0, 0, 0, '' FROM (SELECT 1 AS one) AS one WHERE {condition}"
    )
}
