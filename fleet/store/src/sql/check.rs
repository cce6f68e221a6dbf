//! Checks the settings of SQL databases, and the user's privileges.
//!
//! A server may lack a setting, or hide it from this user. So most queries here treat an error as
//! "not shown", and the check continues.
//!
//! The table `PREFIX_server` holds the *token*, by which clients notice lost writes. On MySQL it also
//! has the *canary*, a `float` that a dump rounds, so that a restore shows.

mod inspection;
mod neighbours;
mod obstacles;
mod read_only;
mod rights;
mod standbys;
mod subscribers;

use crate::Fault;
use crate::check::durability::Durability;
use crate::check::{Concern, Finding, SPLIT_BRAIN_RISK, connections, undetected_restore_finding};
use crate::sql::evidence::CANARY_COLUMN;
use crate::sql::{Dialect, Engine, OtherTables, Row, Verdict};

/// A semi-synchronous timeout of a week or more counts as endless.
const ENDLESS_MILLIS: u64 = 7 * 86_400_000;

/// A connection on which the check asks questions.
pub(crate) struct Database<'a, DB: Engine> {
    pub(crate) connection: &'a mut DB::Connection,
    pub(crate) prefix: &'a str,
}

/// What MySQL or MariaDB shows of its replicas, and of semi-synchronous replication.
struct MysqlReplicas {
    /// How many replicas are connected; `None` if the user may not list them.
    count: Option<usize>,
    is_semi_sync_enabled: bool,
    /// Whether writes wait for a replica now. After a timeout, they no longer do.
    is_semi_sync_active: bool,
    lacks_semi_sync_replica: bool,
    /// How long a write waits before replication turns asynchronous.
    timeout_millis: u64,
}

impl<DB: Engine> Database<'_, DB> {
    /// Runs all checks of the database.
    ///
    /// `verdict` says whether the server may have lost writes, and is `None` if the tables are
    /// missing or unreadable. `blind_spot` describes data loss that cannot be detected on this
    /// server. `others` are idgen's tables in other schemas.
    pub(crate) async fn findings(
        &mut self,
        verdict: Option<Verdict>,
        blind_spot: Option<Concern>,
        others: Option<OtherTables>,
        is_durable: bool,
    ) -> Result<Vec<Finding>, Fault> {
        // SQLite has no users. The caller checks the privileges on its file.
        if DB::DIALECT == Dialect::Sqlite {
            let mut findings = self.sqlite().await?;
            findings.extend(self.check_shared_schema().await);
            return Ok(findings);
        }

        let mut findings = vec![self.rights().await?];
        // If the connection may not create tables at all, it does not matter what else is in its
        // schema.
        let has_place_for_tables = others.as_ref().is_none_or(|others| others.has_own_schema);
        if has_place_for_tables {
            findings.extend(self.check_shared_schema().await);
        }
        match others {
            Some(others) if others.has_own_schema && self.are_other_sets_empty().await => {
                let fact = format!("the schema {} has empty copies of the tables", others.schemas);
                let remedy = "a role that searches there first would use them as a second store, \
                    so keep fleet= in every address";
                findings.push(Finding::ok("tables", fact).with_remedy(remedy));
            }
            Some(others) if others.has_own_schema => {
                findings.push(others.concern.into_warning("tables"))
            }
            Some(others) => findings.push(others.concern.into_fault("tables")),
            None => {}
        }
        findings.push(self.connections().await);

        let mut durability = Durability::default();
        if DB::DIALECT == Dialect::Postgres {
            findings.extend(self.postgres(&mut durability).await);
            findings.extend(self.standby_conflicts().await);
            if let Some(Concern { fact, remedy }) = self.publications().await {
                findings.push(Finding::ok("replicas", fact).with_remedy(remedy));
            }
        } else {
            findings.extend(self.mysql(&mut durability).await);
        }
        findings.push(durability.finding(is_durable));

        findings.push(match blind_spot {
            Some(blind_spot) => blind_spot.into_warning("losses"),
            None => Finding::ok("losses", noticed_losses::<DB>()),
        });
        if let Some(Verdict::Lost(event)) = verdict {
            let fact = format!("{}; the next write records a possible loss", event.description());
            let remedy = "ids resume 12 s later; for stopped sequences, run";
            findings.push(Finding::warning("losses", fact, remedy).with_command("store recover"));
        }
        Ok(findings)
    }

    /// The rows of a query, or `None` if it fails.
    async fn try_rows(&mut self, sql: &str) -> Option<Vec<Row>> {
        DB::rows(self.connection, sql, &[]).await.ok()
    }

    /// The first value of `SELECT expression`; `None` if there is none, or the server refuses.
    async fn try_select(&mut self, expression: &str) -> Option<String> {
        let rows = self.try_rows(&format!("SELECT {expression}")).await?;
        rows.first()?.text(0).map(Into::into)
    }

    async fn postgres_setting(&mut self, name: &str) -> Option<String> {
        self.try_select(&format!("current_setting('{name}')")).await
    }

    /// A system variable of MySQL. `CONCAT` turns it into a string.
    async fn mysql_variable(&mut self, name: &str) -> Option<String> {
        self.try_select(&format!("CONCAT(@@{name})")).await
    }

    async fn is_mysql_variable_on(&mut self, name: &str) -> bool {
        self.mysql_variable(name).await.is_some_and(|value| value != "0" && value != "OFF")
    }

    async fn connections(&mut self) -> Finding {
        let rows = self.try_rows(DB::CONNECTION_LIMIT).await.unwrap_or_default();
        let [setting, limit, open] = rows.first().map(Row::texts).unwrap_or_default();
        connections(setting.unwrap_or_default(), limit, open)
    }

    async fn postgres(&mut self, durability: &mut Durability) -> [Finding; 2] {
        for name in ["fsync", "full_page_writes"] {
            durability.check_setting(name, self.postgres_setting(name).await.as_deref(), &["on"]);
        }

        let version = self.postgres_setting("server_version").await.unwrap_or_default();
        let product = format!("PostgreSQL {}", version.split(' ').next().unwrap_or_default());
        [self.postgres_server(product).await, self.postgres_replicas(durability).await]
    }

    async fn postgres_replicas(&mut self, durability: &mut Durability) -> Finding {
        // An ordinary role sees one row for each receiver of the log, but not its state.
        let receivers = "CAST(count(*) AS text) FROM pg_stat_replication WHERE NOT EXISTS \
            (SELECT 1 FROM pg_replication_slots WHERE active_pid = pid AND slot_type = 'logical')";
        let names = self.postgres_setting("synchronous_standby_names").await.unwrap_or_default();
        // An archiver cannot be promoted, but writes can wait for it.
        let condition = if names.is_empty() { standbys::IS_SERVER } else { "true" };
        let count = self.try_select(&format!("{receivers} AND {condition}")).await;

        let remedy = "set synchronous_standby_names";
        match (count.as_deref(), names.as_str()) {
            (None, _) => Finding::unknown("replicas", "the server does not list them", remedy),
            (Some("0"), "") => Finding::ok("replicas", "none connected"),
            (Some("0"), _) => Finding::fault(
                "replicas",
                format!("none connected, so writes wait for the synchronous standby {names}"),
                "start the standby, or clear synchronous_standby_names",
            ),
            (Some(count), "") => {
                durability.add_lagging_replica(remedy);
                let fact = format!("{count} connected, none synchronous; {SPLIT_BRAIN_RISK}");
                Finding::warning("replicas", fact, remedy)
            }
            (Some(count), _) => self.synchronous_standbys(count, &names).await,
        }
    }

    async fn mysql(&mut self, durability: &mut Durability) -> Vec<Finding> {
        let flush = "innodb_flush_log_at_trx_commit";
        let level = self.mysql_variable(flush).await;
        // MariaDB's level 3 flushes at a commit as 1 does, and once more before it.
        let wanted = if level.as_deref() == Some("3") { "3" } else { "1" };
        durability.check_setting(flush, level.as_deref(), &[wanted]);

        let has_binlog = self.is_mysql_variable_on("log_bin").await;
        if has_binlog {
            let value = self.mysql_variable("sync_binlog").await;
            durability.check_setting("sync_binlog", value.as_deref(), &["1"]);
        }

        let version = self.try_select("VERSION()").await.unwrap_or_default();
        let name = if version.contains("MariaDB") { "MariaDB" } else { "MySQL" };
        let product = format!("{name} {}", version.split('-').next().unwrap_or_default());
        let mut findings = vec![self.mysql_server(product).await];
        findings.extend(self.mysql_group().await);
        findings.extend(self.mysql_tables().await);

        let replicas = self.mysql_replicas(has_binlog, durability).await;
        let galera = self.galera().await;
        // In a Galera cluster, a report that there are no ordinary replicas would mislead.
        let reports_replicas = galera.is_none() || replicas.remedy.is_some();
        findings.extend(galera);
        if reports_replicas {
            findings.push(replicas);
        }

        if has_binlog && self.mysql_variable("binlog_format").await.as_deref() == Some("STATEMENT")
        {
            // Our writes are conditional on the server's identity. A replica that runs the
            // statements again has another identity, so it skips them, and lacks them after a
            // failover.
            durability.add_lagging_replica("set binlog_format to ROW");
        }
        findings
    }

    /// Reports Group Replication with several primaries.
    async fn mysql_group(&mut self) -> Option<Finding> {
        let is_single_primary = "CONCAT(@@group_replication_single_primary_mode) \
            FROM DUAL WHERE @@group_replication_group_name <> ''";
        if self.try_select(is_single_primary).await? != "0" {
            return None;
        }

        let fact = "the group has several primaries, and idgen needs one";
        Some(Finding::fault("server", fact, "switch the group to single-primary mode"))
    }

    /// Warns of a Galera cluster. Each member has its own identity, so a connection to another
    /// member looks like a failover.
    async fn galera(&mut self) -> Option<Finding> {
        let sql = "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'";
        let rows = self.try_rows(sql).await?;
        let [_name, Some(size)] = rows.first()?.texts() else { return None };
        if size == "0" {
            return None;
        }

        let fact = format!(
            "a member of a Galera cluster of {size}; ids stop while connections go to several \
             members, because each change of the member counts as a failover"
        );
        let remedy = "send all connections to one writer, and use the others only if it fails";
        Some(Finding::warning("replicas", fact, remedy))
    }

    async fn mysql_tables(&mut self) -> Vec<Finding> {
        let prefix = self.prefix;
        let mut findings = Vec::new();

        let token_in_memory = format!(
            "CONCAT(table_name) FROM information_schema.tables WHERE @@log_bin \
             AND table_schema = DATABASE() AND table_name = '{prefix}_server' AND engine = 'MEMORY'"
        );
        if let Some(table) = self.try_select(&token_in_memory).await {
            let fact = format!(
                "{table} is a MEMORY table, which a group refuses, and which can give a restarted \
                 replica an errant GTID"
            );
            let remedy = format!(
                "once all programs are up to date, run `ALTER TABLE {table} ENGINE = InnoDB`"
            );
            findings.push(Finding::warning("tables", fact, remedy));
        }

        let lacks_canary = format!(
            "CONCAT(table_name) FROM information_schema.columns WHERE table_schema = DATABASE() \
             AND table_name = '{prefix}_server' \
             GROUP BY table_name HAVING SUM(column_name = 'canary') = 0"
        );
        if let Some(table) = self.try_select(&lacks_canary).await {
            let fact = format!("{table} lacks the column that shows every restored dump");
            // `ENGINE = InnoDB` forces a rebuild of the table. Without one, its timestamps would
            // change as if a dump had been loaded, and clients would report a loss.
            let remedy = format!("run `ALTER TABLE {table} ADD {CANARY_COLUMN}, ENGINE = InnoDB`");
            findings.push(Finding::unknown("losses", fact, remedy));
        }

        let engines = format!(
            "CONCAT(GROUP_CONCAT(table_name)) FROM information_schema.tables \
             WHERE table_schema = DATABASE() AND engine <> 'InnoDB' \
             AND table_name IN ('{prefix}_namespaces', '{prefix}_nodes', '{prefix}_sequences')"
        );
        if let Some(tables) = self.try_select(&engines).await {
            let fact = format!("{tables}: not InnoDB, so two clients can take one node id");
            findings.push(Finding::fault("tables", fact, "run `ALTER TABLE … ENGINE = InnoDB`"));
        }
        findings
    }

    async fn mysql_replicas(&mut self, has_binlog: bool, durability: &mut Durability) -> Finding {
        if !has_binlog {
            return Finding::ok("replicas", "none, because the binary log is off");
        }

        let replicas = self.read_mysql_replicas().await;
        let timeout = replicas.timeout_millis;
        let always_waits = replicas.is_semi_sync_active && timeout >= ENDLESS_MILLIS;
        if always_waits && replicas.lacks_semi_sync_replica {
            return Finding::fault(
                "replicas",
                "writes wait for a semi-synchronous replica, and none is connected",
                "start such a replica, or turn semi-synchronous replication off",
            );
        }
        if always_waits {
            return Finding::ok("replicas", "a write waits for a semi-synchronous replica");
        }

        let remedy = "use semi-synchronous replication, with its timeout at 4294967295 ms and \
            its wait for a missing replica on";
        if replicas.is_semi_sync_enabled {
            durability.add_lagging_replica(remedy);
            let fact =
                format!("replication turns asynchronous after {timeout} ms; {SPLIT_BRAIN_RISK}");
            return Finding::warning("replicas", fact, remedy);
        }

        match replicas.count {
            Some(0) => Finding::ok("replicas", "none connected"),
            Some(count) => {
                durability.add_lagging_replica(remedy);
                Finding::warning(
                    "replicas",
                    format!("{count} connected; {SPLIT_BRAIN_RISK}"),
                    remedy,
                )
            }
            None => {
                durability.add_hidden_setting("its replicas (grant the user REPLICATION SLAVE)");
                let remedy = format!("if there are any, {remedy}");
                Finding::unknown(
                    "replicas",
                    "the user may not list them without REPLICATION SLAVE",
                    remedy,
                )
            }
        }
    }

    /// The variables have `master` or `source` in their names, depending on the server. So they are
    /// found by the rest of the name. A value that is not a number counts as not shown.
    async fn read_mysql_replicas(&mut self) -> MysqlReplicas {
        let sql = "SHOW GLOBAL STATUS WHERE variable_name IN \
            ('Slaves_connected', 'Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status', \
            'Rpl_semi_sync_master_clients', 'Rpl_semi_sync_source_clients')";
        let status = self.try_rows(sql).await.unwrap_or_default();

        // MySQL has no count of replicas. It lists them to users with the right REPLICATION SLAVE.
        let count = match find_variable(&status, "connected") {
            Some(count) => count.parse().ok(),
            None => self.try_rows("SHOW REPLICAS").await.map(|replicas| replicas.len()),
        };

        let sql =
            "SHOW GLOBAL VARIABLES WHERE variable_name REGEXP '^rpl_semi_sync_(master|source)_'";
        let settings = self.try_rows(sql).await.unwrap_or_default();
        // If `…_wait_no_slave` or `…_wait_no_replica` is off, the server stops waiting as soon as
        // no replica is connected. That amounts to a timeout of 0.
        let waits_without_replica = find_variable(&settings, "_wait_no_") != Some("OFF");
        let timeout_millis = match find_variable(&settings, "_timeout") {
            Some(timeout) if waits_without_replica => timeout.parse().unwrap_or(0),
            _ => 0,
        };

        MysqlReplicas {
            count,
            is_semi_sync_enabled: find_variable(&settings, "_enabled") == Some("ON"),
            is_semi_sync_active: find_variable(&status, "status") == Some("ON"),
            lacks_semi_sync_replica: find_variable(&status, "clients") == Some("0"),
            timeout_millis,
        }
    }

    async fn sqlite(&mut self) -> Result<Vec<Finding>, Fault> {
        // This fails if the file is no database.
        DB::rows(self.connection, "SELECT 1 FROM sqlite_master", &[]).await?;

        let version = self.try_select("sqlite_version()").await.unwrap_or_default();

        // idgen syncs each commit, even on a pool. But without a journal on the disk, a crash in the
        // middle of one leaves the file half written. An in-memory database has no file.
        let mode = "journal_mode FROM pragma_journal_mode, pragma_database_list \
            WHERE name = 'main' AND file <> ''";
        let durability = match self.try_select(mode).await.as_deref() {
            Some(mode @ ("off" | "memory")) => Finding::fault(
                "durability",
                format!("with the journal mode {mode}, a crash during a write can damage the file"),
                "set `PRAGMA journal_mode = WAL` on the pool's connections",
            ),
            _ => Finding::ok("durability", "each write waits for the disk"),
        };

        let server = Finding::ok("server", format!("SQLite {version}"));
        Ok(vec![server, durability, undetected_restore_finding("the file")])
    }
}

/// Says which losses of data idgen notices on a server that hides nothing.
fn noticed_losses<DB: Engine>() -> &'static str {
    if DB::DIALECT == Dialect::Postgres {
        "idgen notices a crash, a failover, and a restored dump or base backup; not a copy of the \
         stopped server's files"
    } else {
        "idgen notices a restart, a failover, and a restored dump or backup; not rows that are \
         loaded into the existing tables"
    }
}

/// In the rows of MySQL's `SHOW`, the value of the first variable whose name contains `part`.
fn find_variable<'a>(rows: &'a [Row], part: &str) -> Option<&'a str> {
    for [name, value] in rows.iter().map(Row::texts) {
        if name.is_some_and(|name| name.contains(part)) {
            return value;
        }
    }
    None
}
