//! The evidence of PostgreSQL. Every role may read these facts.
//!
//! The table `PREFIX_server` holds a random *token*. Clients compare the facts that were *recorded*
//! with the token against the *live* ones, to detect events that may have lost writes. Boolean facts
//! are `t` or `f`.
//!
//! | fact | changes with | stays through |
//! |---|---|---|
//! | `system`, `database`, the tables' oids | a restored dump, a copied database | `VACUUM FULL`, `CLUSTER` |
//! | `row` | rows that are loaded again | the same, `VACUUM FREEZE`, `SET LOGGED` |
//! | `timeline` | a promotion, a point-in-time recovery | a restart, a new standby |
//! | `recovery` | a crash, a restored base backup | a clean restart, reset statistics |
//!
//! A new timeline can be a failover or a recovery. Three more facts show how it began:
//!
//! | facts | event | with `durable=true` |
//! |---|---|---|
//! | `target` or `archive` | a recovery | sequences stop |
//! | only `stream` | a failover | they go on |
//! | none | either | they stop |

use sqlx::Postgres;

use super::{
    EVIDENCE_NOTE, Evidence, EvidenceSource, LossEvent, Probe, Purpose, SAFE, SYNCHRONOUS,
    WriterFact,
};
use crate::check::Concern;
use crate::visit::VISIT;

/// The time of the last crash recovery, or `none` if it is unknown.
///
/// A recovery resets all statistics and gives them one reset time. `pg_stat_reset_shared` gives
/// each kind its own time. Before version 15, reading statistics waits for another process.
const RECOVERY: &str = "CASE WHEN CAST(current_setting('server_version_num') AS int) >= 150000 \
    THEN COALESCE((SELECT CAST(extract(epoch FROM stats_reset) AS text) FROM pg_stat_archiver \
    WHERE stats_reset = pg_stat_get_bgwriter_stat_reset_time() \
    AND stats_reset = (SELECT max(stats_reset) FROM pg_stat_slru)), 'none') END";

/// `pg_control_checkpoint` would show the old timeline until the first checkpoint after a
/// promotion. The name of the current WAL file begins with the new one at once.
const TIMELINE: &str =
    "CASE WHEN NOT pg_is_in_recovery() THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END";

/// Whether the server's settings name a point at which a recovery ends.
const HAS_TARGET: &str = "concat(current_setting('recovery_target'), \
    current_setting('recovery_target_name'), current_setting('recovery_target_time'), \
    current_setting('recovery_target_xid'), current_setting('recovery_target_lsn')) <> ''";

const IS_SAFE: &str =
    "current_setting('fsync') = 'on' AND current_setting('full_page_writes') = 'on'";

impl EvidenceSource for Postgres {
    const PRODUCT: &'static [&'static str] =
        &["SELECT concat(version(), (SELECT max(CAST(proname AS text)) FROM pg_proc \
         WHERE proname = 'aurora_version'))"];

    const RECORDED_FACTS: &'static [&'static str] = super::POSTGRES_FACTS;

    // `xmin` is the low 32 bits of the id of the transaction that wrote a row.
    const WRITER: Option<WriterFact> =
        Some(WriterFact { fact: "row", sql: "txid_current() % 4294967296" });

    fn probes(prefix: &str, _product: &str) -> Vec<Probe> {
        use Purpose::{Context, Guard, Record, RecordAndGuard};
        let oid = |table| format!("CAST(to_regclass('{prefix}_{table}') AS oid)");
        let logged = format!("relpersistence = 'p' FROM pg_class WHERE oid = {}", oid("server"));
        let row =
            format!("(SELECT xmin FROM {prefix}_namespaces WHERE namespace = '{EVIDENCE_NOTE}')");
        let database = "(SELECT oid FROM pg_database WHERE datname = current_database())";
        let major = "CAST(current_setting('server_version_num') AS int) / 10000";

        vec![
            Probe::new("system", RecordAndGuard, "(pg_control_system()).system_identifier"),
            Probe::new("database", RecordAndGuard, database),
            Probe::new("namespaces", RecordAndGuard, oid("namespaces")),
            Probe::new("nodes", RecordAndGuard, oid("nodes")),
            Probe::new("sequences", RecordAndGuard, oid("sequences")),
            Probe::new("row", RecordAndGuard, row),
            Probe::new("timeline", RecordAndGuard, TIMELINE),
            Probe::new("recovery", RecordAndGuard, RECOVERY),
            Probe::new("logged", RecordAndGuard, format!("(SELECT {logged})")),
            Probe::new(SYNCHRONOUS, Guard, "current_setting('synchronous_standby_names') <> ''"),
            Probe::new("major", Record, major),
            Probe::new("target", Context, HAS_TARGET),
            Probe::new("archive", Context, from_archive()),
            Probe::new("stream", Context, from_stream()),
            Probe::new(SAFE, Context, IS_SAFE),
            Probe::note(prefix, VISIT),
        ]
    }

    fn detect_loss(recorded: &Evidence, live: &Evidence) -> Option<LossEvent> {
        let differs = |fact| recorded.differs(live, fact);
        if ["namespaces", "nodes", "sequences", "row"].into_iter().any(differs) {
            return Some(LossEvent::Restore("the tables were restored or copied"));
        }

        // The tables' oids and the row's transaction id are unchanged, which no dump achieves. With
        // a new major version, this is `pg_upgrade`. It loses nothing, although it changes the
        // facts below.
        let has_row = recorded.get("row").is_some() && live.get("row").is_some();
        if has_row && differs("major") {
            return None;
        }

        // Crash recovery empties an unlogged table, and the missing token then shows the crash. So
        // the time of the last recovery is needed only if the token's table is or was logged.
        let is_logged = [recorded, live].iter().any(|side| side.get("logged") != Some("f"));
        let has_recovered =
            is_logged && differs("recovery") && live.get("recovery") != Some("none");

        if differs("system") || differs("database") {
            Some(LossEvent::Restore("the database was restored or copied"))
        } else if differs("timeline") {
            Some(new_timeline(live))
        } else if has_recovered {
            Some(LossEvent::Restart("the server has recovered from a crash or from a backup"))
        } else {
            None
        }
    }

    fn blind_spot(prefix: &str, live: &Evidence) -> Option<Concern> {
        // Each of these shows a crash. It also shows a failover, since a promoted standby has recovered.
        let is_unlogged = live.get("logged") == Some("f");
        if is_unlogged || live.get("recovery").is_some() {
            return None;
        }

        let events = match live.get("timeline") {
            Some(_) => "a crash or a restored base backup",
            None => "a crash, a failover or a restored base backup",
        };
        Some(Concern::new(
            format!("{events} goes unnoticed, because {prefix}_server is a logged table"),
            format!(
                "run `ALTER TABLE {prefix}_server SET UNLOGGED`, or use PostgreSQL 15 or later \
                 with a role that may read its statistics"
            ),
        ))
    }
}

/// The event that has begun a new timeline.
fn new_timeline(live: &Evidence) -> LossEvent {
    const EITHER: &str = "a standby was promoted, or a backup was recovered";
    if live.get("target") == Some("t") {
        LossEvent::Recovery("the server was recovered to a point in time")
    } else if live.get("archive") == Some("t") {
        LossEvent::Recovery("the server was recovered from an archive")
    } else if live.get("stream") == Some("f") {
        // Nothing shows that the server was streaming from a primary, so it may be a backup.
        LossEvent::Recovery(EITHER)
    } else {
        // It was streaming, or does not say. Treat that as an ordinary failover.
        LossEvent::Restart(EITHER)
    }
}

/// Whether this run of the server has replayed commits from an archive, and asked for no stream.
///
/// A standby that starts without its primary replays commits too, but from its own files. So there
/// must be a sign of an archive: the command that reads it, or a log that ends with a whole file.
/// The recovery from a crash notes no time of a commit.
fn from_archive() -> String {
    format!(
        "pg_last_wal_receive_lsn() IS NULL AND pg_last_xact_replay_timestamp() IS NOT NULL \
         AND (current_setting('restore_command') <> '' OR {} = 0)",
        offset_in_file("pg_last_wal_replay_lsn()")
    )
}

/// Whether the end of the log that this run has replayed came from a stream. A mere request for a
/// stream sets the received position too, but to the start of a file.
fn from_stream() -> String {
    format!(
        "COALESCE(pg_last_wal_receive_lsn() >= pg_last_wal_replay_lsn() AND {} <> 0, false)",
        offset_in_file("pg_last_wal_receive_lsn()")
    )
}

/// How many bytes of its file lie before a position in the log.
fn offset_in_file(position: &str) -> String {
    format!("({position} - '0/0') % pg_size_bytes(current_setting('wal_segment_size'))")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_loss(changes: &str) -> bool {
        let recorded = "system=1 database=5 nodes=7 row=700 timeline=2 recovery=10 logged=t \
            major=15";
        let live = Evidence::parse(&format!("{recorded} {changes}"));
        Postgres::detect_loss(&Evidence::parse(recorded), &live).is_some()
    }

    #[test]
    fn pg_upgrade_is_no_loss_but_a_dump_in_a_newer_version_is() {
        let upgrade = "system=2 database=6 timeline=1 recovery=20 major=18";
        assert!(!is_loss(upgrade));
        assert!(is_loss(&format!("{upgrade} row=731")));
        assert!(is_loss("system=2"));
    }
}
