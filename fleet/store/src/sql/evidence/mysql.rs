//! The evidence of MariaDB and MySQL. Every user may read these facts.
//!
//! The table `PREFIX_server` holds a random *token*, and a `float` called the *canary*. Clients
//! compare the facts that were *recorded* with the token against the *live* ones, to detect events
//! that may have lost writes.
//!
//! | fact | changes with |
//! |---|---|
//! | `uuid` | another server, also one with the same `server_id` (MySQL) |
//! | `id` | a failover, because a replica needs its own `server_id` |
//! | `started` | a restart, and so with any restore of the data folder |
//! | `canary` | a restored dump, which rounds it |
//! | `created` | any new copy of the token's table, also `OPTIMIZE`, and `chown` on MariaDB |
//! | `replays` | a replayed binary log, which keeps the time of creation (MySQL) |

use core::time::Duration;

use sqlx::MySql;

use super::{CANARY, Evidence, EvidenceSource, LossEvent, Probe, Purpose, SAFE, TOKEN};
use crate::check::Concern;
use crate::sql::MYSQL_NOW;
use crate::visit::VISIT;

/// Only MariaDB has the level 3, which also flushes the log at each commit.
const IS_SAFE: &str =
    "@@innodb_flush_log_at_trx_commit IN (1, 3) AND (@@log_bin = 0 OR @@sync_binlog = 1)";

impl EvidenceSource for MySql {
    const PRODUCT: &'static [&'static str] =
        &["SELECT VERSION()", "SHOW VARIABLES LIKE 'aurora_version'"];

    const RECORDED_FACTS: &'static [&'static str] = super::MYSQL_FACTS;

    fn probes(prefix: &str, product: &str) -> Vec<Probe> {
        use Purpose::{Context, Guard, Record, RecordAndGuard, Show};
        let of_table = |column| {
            format!(
                "(SELECT {column} FROM information_schema.tables \
                 WHERE table_schema = DATABASE() AND table_name = '{prefix}_server')"
            )
        };

        let is_mariadb = product.contains("mariadb");
        let schema = if is_mariadb { "information_schema" } else { "performance_schema" };
        // The server computes `Uptime` from the statement's own time, so the difference is exact.
        let started = format!(
            "(SELECT UNIX_TIMESTAMP() - CAST(variable_value AS SIGNED) \
             FROM {schema}.global_status WHERE variable_name = 'Uptime')"
        );

        let mut probes = vec![
            Probe::new("id", Record, "@@server_id"),
            Probe::new("started", Record, started),
            // The high bits of `UUID_SHORT()` hold the server's start time, and are cheap enough to
            // check in every statement. They also grow by 1 after 2^24 calls. So a change proves no
            // restart, and only makes the client read `started` again.
            Probe::new("start", Guard, "UUID_SHORT() >> 24"),
            Probe::new("created", RecordAndGuard, of_table("UNIX_TIMESTAMP(create_time)")),
            Probe::new(
                "canary",
                Record,
                format!("(SELECT CAST(canary AS SIGNED) FROM {prefix}_server)"),
            ),
            Probe::new("engine", Record, of_table("engine")),
            Probe::new("written", Context, of_table("UNIX_TIMESTAMP(update_time)")),
            Probe::new("now", Context, MYSQL_NOW),
            Probe::new(SAFE, Context, IS_SAFE),
            Probe::note(prefix, VISIT),
        ];
        if !is_mariadb {
            probes.push(Probe::new("uuid", RecordAndGuard, "@@server_uuid"));
            probes.push(Probe::new("replays", Show, "SHOW GLOBAL STATUS LIKE 'Com_binlog'"));
        }
        probes
    }

    /// The first use of a `MEMORY` table after a restart logs that it is empty. A replica then has a
    /// transaction that its primary lacks, an errant GTID. Reading the engine opens no table.
    fn unsafe_token_read_query(prefix: &str) -> Option<String> {
        Some(format!(
            "SELECT table_name FROM information_schema.tables \
             WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF') \
             AND table_schema = DATABASE() AND table_name = '{prefix}_server' AND engine = 'MEMORY'"
        ))
    }

    /// Returns the first event that matches. A restore into a restarted server is tested first, so
    /// that it is not mistaken for a mere restart, which sequences survive with `durable=true`.
    fn detect_loss(recorded: &Evidence, live: &Evidence) -> Option<LossEvent> {
        // A token that was written into a restarted server points to a restore. But replication
        // writes it in the same way. A replica has another `server_id`, which tells the two apart.
        let is_same_id =
            recorded_and_live(recorded, live, "id").is_some_and(|(before, now)| before == now);
        let was_restarted = recorded.differs(live, "started");
        let was_replayed =
            recorded_and_live(recorded, live, "replays").is_some_and(|(before, now)| now > before);

        if was_restarted && is_same_id && was_token_imported(recorded, live) {
            Some(LossEvent::Restore("the tables were loaded into a restarted or new server"))
        } else if recorded.differs(live, "uuid") {
            Some(LossEvent::Restart("another server has taken over"))
        } else if was_restarted {
            Some(LossEvent::Restart("the server was restarted or replaced"))
        } else if was_dumped(recorded, live) == Some(true) || was_table_reloaded(recorded, live) {
            Some(LossEvent::Restore("the tables were restored or copied"))
        } else if was_replayed {
            Some(LossEvent::Restore("a binary log was replayed"))
        } else {
            None
        }
    }

    fn blind_spot(prefix: &str, live: &Evidence) -> Option<Concern> {
        let shows_uptime = live.get("started").is_some();
        if shows_uptime && live.get("created").is_some() {
            return None;
        }

        // A restart empties a `MEMORY` table, and so shows even without the uptime.
        if !shows_uptime && live.get("engine") != Some("MEMORY") {
            return Some(Concern::new(
                "a crash or a restored backup goes unnoticed, because the server hides its uptime",
                format!("run `ALTER TABLE {prefix}_server ENGINE = MEMORY`"),
            ));
        }
        Some(Concern::new(
            "a restored backup can go unnoticed, because the server hides its uptime or the \
             tables' age",
            format!("after a restore, run `DELETE FROM {prefix}_server`"),
        ))
    }

    /// These times have whole seconds, so a restore within the same second would not change them.
    /// Returns how long to wait until the latest of those seconds is over.
    fn ambiguous_for(live: &Evidence) -> Duration {
        // One second, plus 20 ms for servers that take these times from a coarser clock.
        const AMBIGUOUS_MICROS: i64 = 1_020_000;
        let now_micros = live.number("now").unwrap_or(0);

        let mut wait_micros = 0;
        for fact in ["started", "created", "written"] {
            let Some(seconds) = live.number(fact) else { continue };
            let age = now_micros - seconds * 1_000_000;
            if (0..AMBIGUOUS_MICROS).contains(&age) {
                wait_micros = wait_micros.max(AMBIGUOUS_MICROS.abs_diff(age));
            }
        }
        Duration::from_micros(wait_micros)
    }
}

/// The recorded and the live value of a numeric fact, if both exist.
fn recorded_and_live(recorded: &Evidence, live: &Evidence, fact: &str) -> Option<(i64, i64)> {
    recorded.number(fact).zip(live.number(fact))
}

/// Whether the token's table was created again.
fn is_new_table(recorded: &Evidence, live: &Evidence) -> bool {
    let Some((before, now)) = recorded_and_live(recorded, live, "created") else { return false };

    // The server shows `create_time` as a local time. In the hour that repeats when daylight saving
    // time ends, sessions in different time zones convert it differently. So a difference of
    // exactly one hour does not count.
    !matches!(before.abs_diff(now), 0 | 3_600)
}

/// Whether a dump has rounded the canary. It is `None` if the table has no canary, or it was rounded
/// before.
fn was_dumped(recorded: &Evidence, live: &Evidence) -> Option<bool> {
    match recorded_and_live(recorded, live, "canary") {
        Some((CANARY, now)) => Some(now != CANARY),
        _ => None,
    }
}

/// Whether the token's table was created again, and rows were then loaded into it.
fn was_table_reloaded(recorded: &Evidence, live: &Evidence) -> bool {
    let was_loaded = match live.get("engine") {
        // OPTIMIZE and ALTER also create the table again, but InnoDB counts neither as a write.
        // `written` is `None` if no write is recorded, and `None` is less than any `Some`.
        Some("InnoDB") => live.number("written") >= live.number("created"),
        // Other engines show no time of the last write. Assume a load, unless a change of the
        // engine explains the new table.
        _ => !recorded.differs(live, "engine"),
    };
    is_new_table(recorded, live) && was_loaded
}

/// Whether the token was written into this run of the server, and did not just survive in its files.
fn was_token_imported(recorded: &Evidence, live: &Evidence) -> bool {
    match (recorded.get("engine"), live.get("engine")) {
        // A restart empties a `MEMORY` table.
        (Some("MEMORY"), Some("MEMORY")) => live.get(TOKEN).is_some(),
        // A restart resets InnoDB's time of the last write.
        (_, Some("InnoDB")) => {
            let was_copied = was_dumped(recorded, live).unwrap_or(is_new_table(recorded, live));
            was_copied || live.number("written") >= live.number("started")
        }
        _ => false,
    }
}
