//! Names the setting that keeps a server from accepting writes.
//!
//! A former primary may be read-only on purpose. So each remedy applies only if this is the
//! primary.

use super::Database;
use crate::check::Finding;
use crate::sql::Engine;

const TOPIC: &str = "server";

/// The statement that undoes `default_transaction_read_only`, if a role or a database has it.
const RESET: &str = "CASE source \
    WHEN 'user' THEN format('ALTER ROLE %I', session_user) \
    WHEN 'database' THEN format('ALTER DATABASE %I', current_database()) \
    WHEN 'database user' \
        THEN format('ALTER ROLE %I IN DATABASE %I', session_user, current_database()) \
    END || ' RESET ' || name FROM pg_settings WHERE name = 'default_transaction_read_only'";

/// MariaDB before 11.1 has only the last name for the setting of transactions.
const MYSQL_SETTINGS: [&str; 4] =
    ["read_only", "innodb_read_only", "transaction_read_only", "tx_read_only"];

impl<DB: Engine> Database<'_, DB> {
    pub(super) async fn postgres_server(&mut self, product: String) -> Finding {
        if self.postgres_setting("transaction_read_only").await.as_deref() != Some("on") {
            return Finding::ok(TOPIC, product);
        }
        if self.try_select("CAST(pg_is_in_recovery() AS text)").await.as_deref() == Some("true") {
            let fact = format!("{product}, a read-only standby");
            return Finding::fault(TOPIC, fact, "use the primary's address");
        }

        let change = match self.try_select(RESET).await {
            Some(statement) => format!("have an administrator run `{statement}`"),
            None => "turn that off in the server's configuration, or in the address".into(),
        };
        read_only(&product, "default_transaction_read_only", &change)
    }

    pub(super) async fn mysql_server(&mut self, product: String) -> Finding {
        for name in MYSQL_SETTINGS {
            if self.is_mysql_variable_on(name).await {
                let now = match name {
                    "innodb_read_only" => "restart it".into(),
                    _ => format!("run `SET GLOBAL {name} = 0`"),
                };
                let change = format!("remove that from its configuration, and {now}");
                return read_only(&product, name, &change);
            }
        }
        Finding::ok(TOPIC, product)
    }
}

fn read_only(product: &str, setting: &str, change: &str) -> Finding {
    Finding::fault(
        TOPIC,
        format!("{product}, read-only because {setting} is on"),
        format!("if this server is the primary, {change}; otherwise use the primary's address"),
    )
}
