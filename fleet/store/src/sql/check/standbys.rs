//! Checks PostgreSQL's connected standbys: whether they satisfy `synchronous_standby_names`, and
//! whether renewals can cancel their queries.

use super::Database;
use crate::check::Finding;
use crate::sql::Engine;

const TOPIC: &str = "replicas";

/// Excludes the rows of `pg_stat_replication` whose receivers only store the log or take a backup.
/// Only a privileged role sees that they replay nothing, so their usual names count too.
pub(super) const IS_SERVER: &str = "(state IS NULL OR replay_lsn IS NOT NULL) AND application_name \
    NOT IN ('pg_receivewal', 'pg_basebackup', 'barman_receive_wal', 'barman_streaming_backup')";

impl<DB: Engine> Database<'_, DB> {
    /// Reports standbys that do not tell the primary which old rows their queries need. Each renewal
    /// leaves such a row, and its removal cancels long queries there, on any table.
    pub(super) async fn standby_conflicts(&mut self) -> Option<Finding> {
        // A standby with a replication slot reports to that slot.
        let without_feedback = "CAST(count(*) AS text) FROM pg_stat_replication \
            WHERE backend_xmin IS NULL AND NOT EXISTS (SELECT 1 FROM pg_replication_slots \
            WHERE active_pid = pid AND (slot_type = 'logical' OR xmin IS NOT NULL))";
        let count = self.try_select(&format!("{without_feedback} AND {IS_SERVER}")).await;
        let count = count.filter(|count| count != "0")?;

        let fact = format!(
            "{count} without hot_standby_feedback; idgen's renewals can cancel long queries on such \
             a standby, also pg_dump"
        );
        let remedy = "if it runs such queries, turn hot_standby_feedback on there";
        Some(Finding::ok(TOPIC, fact).with_remedy(remedy))
    }

    /// `count` standbys are connected. An ordinary role sees their names, but not their state.
    pub(super) async fn synchronous_standbys(&mut self, count: &str, setting: &str) -> Finding {
        let sql = "SELECT application_name FROM pg_stat_replication";
        let rows = self.try_rows(sql).await.unwrap_or_default();
        let connected: Option<Vec<_>> = rows.iter().map(|row| row.text(0)).collect();

        // Report a fault only if the server shows all names.
        match connected {
            Some(names) if !names.is_empty() && !are_enough(setting, &names) => Finding::fault(
                TOPIC,
                format!("writes wait for {setting}, but only {} is connected", names.join(", ")),
                "start the standby with that application_name in its primary_conninfo, or correct \
                 synchronous_standby_names",
            ),
            _ => Finding::ok(TOPIC, format!("{count} connected; a write waits for {setting}")),
        }
    }
}

/// Splits a setting of the form `[FIRST | ANY] NUMBER (LIST)`. Returns `None` for any other form.
fn number_and_list(setting: &str) -> Option<(usize, &str)> {
    let (start, list) = setting.split_once('(')?;
    let number = start.split_whitespace().last()?.parse().ok()?;
    Some((number, list.trim_end().strip_suffix(')')?))
}

/// Whether the connected standbys satisfy the setting. A bare list of names needs one of them.
fn are_enough(setting: &str, connected: &[&str]) -> bool {
    let (needed, list) = number_and_list(setting).unwrap_or((1, setting));
    let listed = Vec::from_iter(list.split(',').map(|name| name.trim().trim_matches('"')));

    // The simple split above cannot parse a name with a comma or a quote. Assume that such a name
    // is listed, so as not to report a false fault.
    let is_listed = |name: &str| {
        name.contains([',', '"'])
            || listed.iter().any(|entry| *entry == "*" || entry.eq_ignore_ascii_case(name))
    };
    connected.iter().filter(|name| is_listed(name)).count() >= needed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_needs_as_many_of_the_named_standbys_as_the_setting_says() {
        for (setting, expected) in [
            ("*", true),
            ("east", true),
            ("north, \"West 1\"", true),
            ("north", false),
            ("ANY 2 (east, \"west 1\", north)", true),
            ("FIRST 2 (east, north)", false),
            ("3 (*)", false),
        ] {
            assert_eq!(are_enough(setting, &["east", "west 1"]), expected, "{setting}");
        }
    }
}
