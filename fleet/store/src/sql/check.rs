//! Checks the settings of SQL databases, and the user's rights.

mod inspection;
mod neighbours;
mod obstacles;
mod read_only;
mod rights;
mod standbys;

use crate::Fault;
use crate::check::durability::Durability;
use crate::check::{Finding, SPLIT, connections, without_sign_of_restore};
use crate::sql::evidence::CANARY_COLUMN;
use crate::sql::{Engine, OtherTables, Verdict};

/// No primary is left waiting for its replica for a week.
const ENDLESS_MILLIS: u64 = 7 * 86_400_000;

/// A connection on which the check asks questions.
pub(crate) struct Database<'a, DB: Engine> {
    pub(crate) connection: &'a mut DB::Connection,
    pub(crate) prefix: &'a str,
}

impl<DB: Engine> Database<'_, DB> {
    /// `verdict` is `None` if the tables are missing or cannot be read. `blind_spot` is the fact
    /// and the remedy for losses that this server cannot show. `others` are idgen's tables in other
    /// schemas.
    pub(crate) async fn findings(
        &mut self,
        verdict: Option<Verdict>,
        blind_spot: Option<(String, String)>,
        others: Option<OtherTables>,
        is_durable: bool,
    ) -> Result<Vec<Finding>, Fault> {
        // SQLite has no users. The caller checks the rights on its file.
        if DB::NAME == "SQLite" {
            let mut findings = self.sqlite().await?;
            findings.extend(self.neighbours().await);
            return Ok(findings);
        }
        let mut findings = vec![self.rights().await?];
        if others.as_ref().is_none_or(|others| others.has_own) {
            findings.extend(self.neighbours().await);
        }
        findings.extend(others.map(|OtherTables { has_own, fact, remedy, .. }| match has_own {
            true => Finding::warning("tables", fact, remedy),
            false => Finding::fault("tables", fact, remedy),
        }));
        findings.push(self.connections().await);
        let mut durability = Durability::default();
        let (noticed, unnoticed) = match DB::NAME {
            "PostgreSQL" => {
                findings.extend(self.postgres(&mut durability).await);
                (
                    "a crash, a failover, and a restored dump or base backup",
                    "a copy of the stopped server's files",
                )
            }
            _ => {
                findings.extend(self.mysql(&mut durability).await);
                (
                    "a restart, a failover, and a restored dump or backup",
                    "rows that are loaded into the existing tables",
                )
            }
        };
        findings.push(durability.finding(is_durable));
        findings.push(match blind_spot {
            Some((fact, remedy)) => Finding::warning("losses", fact, remedy),
            None => Finding::ok("losses", format!("idgen notices {noticed}; not {unnoticed}")),
        });
        if let Some(Verdict::Lost(event)) = verdict {
            let fact = format!("{}; the next write records a possible loss", event.description());
            let remedy = "ids resume 12 s later; for stopped sequences, run";
            findings.push(Finding::warning("losses", fact, remedy).running("store recover"));
        }
        Ok(findings)
    }

    /// The first value that a query returns, or `None` if the server refuses the query.
    async fn value(&mut self, expression: &str) -> Option<String> {
        let sql = format!("SELECT {expression}");
        DB::rows(self.connection, &sql, &[]).await.ok()?.first()?.text(0).map(Into::into)
    }

    async fn connections(&mut self) -> Finding {
        let rows = DB::rows(self.connection, DB::CONNECTION_LIMIT, &[]).await.unwrap_or_default();
        let field = |index| rows.first()?.text(index);
        connections(field(0).unwrap_or_default(), field(1), field(2))
    }

    async fn postgres(&mut self, durability: &mut Durability) -> [Finding; 2] {
        let setting = |name: &str| format!("current_setting('{name}')");
        for name in ["fsync", "full_page_writes"] {
            durability.needs(name, self.value(&setting(name)).await.as_deref(), &["on"]);
        }
        let version = self.value(&setting("server_version")).await.unwrap_or_default();
        let product = format!("PostgreSQL {}", version.split(' ').next().unwrap_or_default());
        let server = self.postgres_server(product).await;
        // An ordinary role sees one row for each receiver of the log, but not its state.
        let standbys = "CAST(count(*) AS text) FROM pg_stat_replication WHERE NOT EXISTS \
            (SELECT 1 FROM pg_replication_slots WHERE active_pid = pid AND slot_type = 'logical')";
        let count = self.value(standbys).await;
        let names = self.value(&setting("synchronous_standby_names")).await.unwrap_or_default();
        let remedy = "set synchronous_standby_names";
        let replicas = match (count.as_deref(), names.as_str()) {
            (None, _) => Finding::unknown("replicas", "the server does not list them", remedy),
            (Some("0"), "") => Finding::ok("replicas", "none connected"),
            (Some("0"), _) => Finding::fault(
                "replicas",
                format!("none connected, so writes wait for the synchronous standby {names}"),
                "start the standby, or clear synchronous_standby_names",
            ),
            (Some(count), "") => {
                durability.lags(remedy);
                let fact = format!("{count} connected, none synchronous; {SPLIT}");
                Finding::warning("replicas", fact, remedy)
            }
            (Some(count), _) => self.synchronous_standbys(count, &names).await,
        };
        [server, replicas]
    }

    async fn mysql(&mut self, durability: &mut Durability) -> Vec<Finding> {
        let variable = |name: &str| format!("CONCAT(@@{name})");
        let is_on = |value: Option<String>| value.is_some_and(|it| !["0", "OFF"].contains(&&*it));
        let flush = "innodb_flush_log_at_trx_commit";
        let level = self.value(&variable(flush)).await;
        // MariaDB's level 3 flushes at a commit as 1 does, and once more before it.
        let wanted = if level.as_deref() == Some("3") { "3" } else { "1" };
        durability.needs(flush, level.as_deref(), &[wanted]);
        let has_log = is_on(self.value(&variable("log_bin")).await);
        if has_log {
            let value = self.value(&variable("sync_binlog")).await;
            durability.needs("sync_binlog", value.as_deref(), &["1"]);
        }
        let version = self.value("VERSION()").await.unwrap_or_default();
        let name = if version.contains("MariaDB") { "MariaDB" } else { "MySQL" };
        let product = format!("{name} {}", version.split('-').next().unwrap_or_default());
        let mut findings = vec![self.mysql_server(product).await];
        findings.extend(self.mysql_group().await);
        findings.extend(self.mysql_tables().await);
        let replicas = self.mysql_replicas(has_log, durability).await;
        // In a Galera cluster, a report that there are no ordinary replicas would mislead.
        match self.galera().await {
            Some(galera) if replicas.remedy.is_none() => findings.push(galera),
            galera => findings.extend(galera.into_iter().chain([replicas])),
        }
        if has_log && self.value(&variable("binlog_format")).await.as_deref() == Some("STATEMENT") {
            // A replica would test the server's identity again, and so skip each write.
            durability.lags("set binlog_format to ROW");
        }
        findings
    }

    async fn mysql_group(&mut self) -> Option<Finding> {
        let primaries = "CONCAT(@@group_replication_single_primary_mode) \
            FROM DUAL WHERE @@group_replication_group_name <> ''";
        let fact = "the group has several primaries, and idgen needs one";
        let fault = Finding::fault("server", fact, "switch the group to single-primary mode");
        (self.value(primaries).await? == "0").then_some(fault)
    }

    /// Each member has another identity, so a connection to the next one looks like a failover.
    async fn galera(&mut self) -> Option<Finding> {
        let sql = "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'";
        let rows = DB::rows(self.connection, sql, &[]).await.ok()?;
        let size = rows.first()?.text(1).filter(|&size| size != "0")?;
        let fact = format!(
            "a member of a Galera cluster of {size}; ids stop while connections go to several \
             members, because each change of the member counts as a failover"
        );
        let remedy = "send all connections to one writer, and use the others only if it fails";
        Some(Finding::warning("replicas", fact, remedy))
    }

    async fn mysql_tables(&mut self) -> Vec<Finding> {
        let mut findings = Vec::new();
        let token = format!(
            "CONCAT(table_name) FROM information_schema.tables WHERE @@log_bin \
             AND table_schema = DATABASE() AND table_name = '{}_server' AND engine = 'MEMORY'",
            self.prefix
        );
        if let Some(table) = self.value(&token).await {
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
             AND table_name = '{}_server' GROUP BY table_name HAVING SUM(column_name = 'canary') = 0",
            self.prefix
        );
        if let Some(table) = self.value(&lacks_canary).await {
            let fact = format!("{table} lacks the column that shows every restored dump");
            // The engine forces a rebuild. Without one, the change would look like a loaded dump.
            let remedy = format!("run `ALTER TABLE {table} ADD {CANARY_COLUMN}, ENGINE = InnoDB`");
            findings.push(Finding::unknown("losses", fact, remedy));
        }
        let engines = format!(
            "CONCAT(GROUP_CONCAT(table_name)) FROM information_schema.tables \
             WHERE table_schema = DATABASE() AND engine <> 'InnoDB' \
             AND table_name IN ('{0}_namespaces', '{0}_nodes', '{0}_sequences')",
            self.prefix
        );
        if let Some(tables) = self.value(&engines).await {
            let fact = format!("{tables}: not InnoDB, so two clients can take one node id");
            findings.push(Finding::fault("tables", fact, "run `ALTER TABLE … ENGINE = InnoDB`"));
        }
        findings
    }

    async fn mysql_replicas(&mut self, has_log: bool, durability: &mut Durability) -> Finding {
        if !has_log {
            return Finding::ok("replicas", "none, because the binary log is off");
        }
        let sql = "SHOW GLOBAL STATUS WHERE variable_name IN \
            ('Slaves_connected', 'Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status', \
            'Rpl_semi_sync_master_clients', 'Rpl_semi_sync_source_clients')";
        let rows = DB::rows(self.connection, sql, &[]).await.unwrap_or_default();
        let status = |end: &str| {
            rows.iter().find(|row| row.text(0).is_some_and(|it| it.ends_with(end)))?.text(1)
        };
        // MySQL has no count of replicas. It lists them to users with the right REPLICATION SLAVE.
        let count = match status("connected") {
            Some(count) => count.parse().ok(),
            None => DB::rows(self.connection, "SHOW REPLICAS", &[]).await.ok().map(|it| it.len()),
        };
        let remedy = "use semi-synchronous replication, with its timeout at 4294967295 ms and \
            its wait for a missing replica on";
        let sql =
            "SHOW GLOBAL VARIABLES WHERE variable_name REGEXP '^rpl_semi_sync_(master|source)_'";
        let settings = DB::rows(self.connection, sql, &[]).await.unwrap_or_default();
        let setting = |part: &str| {
            settings.iter().find(|row| row.text(0).is_some_and(|it| it.contains(part)))?.text(1)
        };
        let waits_without_replica = setting("_wait_no_") != Some("OFF");
        let configured = setting("_timeout").and_then(|it| it.parse::<u64>().ok()).unwrap_or(0);
        let timeout = if waits_without_replica { configured } else { 0 };
        let waits = status("status") == Some("ON") && timeout >= ENDLESS_MILLIS;
        match count {
            _ if waits && status("clients") == Some("0") => Finding::fault(
                "replicas",
                "writes wait for a semi-synchronous replica, and none is connected",
                "start such a replica, or turn semi-synchronous replication off",
            ),
            _ if waits => Finding::ok("replicas", "a write waits for a semi-synchronous replica"),
            _ if setting("_enabled") == Some("ON") => {
                durability.lags(remedy);
                let fact = format!("replication turns asynchronous after {timeout} ms; {SPLIT}");
                Finding::warning("replicas", fact, remedy)
            }
            Some(0) => Finding::ok("replicas", "none connected"),
            Some(count) => {
                durability.lags(remedy);
                Finding::warning("replicas", format!("{count} connected; {SPLIT}"), remedy)
            }
            None => {
                durability.needs("its replicas", None, &[]);
                let remedy = format!("if there are any, {remedy}");
                Finding::unknown("replicas", "the user may not list them", remedy)
            }
        }
    }

    async fn sqlite(&mut self) -> Result<Vec<Finding>, Fault> {
        // This fails if the file is no database.
        DB::rows(self.connection, "SELECT 1 FROM sqlite_master", &[]).await?;
        let version = self.value("sqlite_version()").await.unwrap_or_default();
        let level = self.value("CAST(synchronous AS text) FROM pragma_synchronous").await;
        let durability = match level.as_deref() {
            Some("0" | "1") => Finding::fault(
                "durability",
                "a power failure can lose writes, and idgen would not notice",
                "set `PRAGMA synchronous = FULL` on the pool's connections",
            ),
            _ => Finding::ok("durability", "each write waits for the disk"),
        };
        let server = Finding::ok("server", format!("SQLite {version}"));
        Ok(vec![server, durability, without_sign_of_restore("the file")])
    }
}
