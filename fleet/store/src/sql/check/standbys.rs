//! Compares PostgreSQL's `synchronous_standby_names` with the standbys that are connected.

use super::Database;
use crate::check::Finding;
use crate::sql::Engine;

const TOPIC: &str = "replicas";

impl<DB: Engine> Database<'_, DB> {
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
