//! Finds the time zone in which the app's sessions fill a `timestamp` column.
//!
//! Our driver asks for UTC when it connects, so the session cannot show the server's own setting.

use serde::Deserialize;

use crate::Error;
use crate::schema::Column;
use crate::session::Session;

/// Lists the zones that are set for this database or for roles. `is_general` marks one that replaces
/// the server's setting for all roles.
const OVERRIDES: &str = "
SELECT substr(setting, length('timezone=') + 1) AS zone, setrole = 0 AS is_general
FROM pg_db_role_setting, unnest(setconfig) AS setting
WHERE setting ILIKE 'timezone=%' AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
ORDER BY setrole, setdatabase DESC";

#[derive(Deserialize)]
struct Override {
    zone: String,
    is_general: bool,
}

/// Reads the zone from the server's command line or its configuration. Only a superuser may do that.
const CONFIGURED: &str = r#"
SELECT coalesce(substring(pg_read_file('postmaster.opts') FROM '["-][Tt]ime[Zz]one=([^"]*)'),
    (SELECT setting FROM pg_file_settings WHERE lower(name) = 'timezone' ORDER BY seqno DESC LIMIT 1))"#;

/// Stands for the zone's name in the question. The log's zone is no substitute, because it is set apart.
const UNKNOWN: &str = "a zone that only a superuser can read";

const NAMES_OF_UTC: [&str; 7] = ["UTC", "UCT", "GMT", "GREENWICH", "UNIVERSAL", "ZULU", ""];

pub(super) async fn local_zone(
    session: &mut Session,
    column: &Column,
) -> Result<Option<String>, Error> {
    if !column.stored_type().ends_with("without time zone") {
        return Ok(None);
    }

    // An administrator may have hidden this catalog.
    let Ok(overrides) = session.rows_as::<Override>(OVERRIDES, &[]).await else {
        return Ok(Some(UNKNOWN.into()));
    };

    let uses_server_zone = !overrides.iter().any(|setting| setting.is_general);
    let mut zones: Vec<_> = overrides.into_iter().map(|setting| setting.zone).collect();
    if uses_server_zone {
        // If no file sets a zone, the server uses GMT.
        zones.extend(session.text(CONFIGURED, &[]).await.unwrap_or(Some(UNKNOWN.into())));
    }
    Ok(zones.into_iter().find(|zone| !is_utc(zone)))
}

/// Whether a zone is UTC, with or without an offset of zero.
fn is_utc(zone: &str) -> bool {
    let zone = zone.to_ascii_uppercase();
    NAMES_OF_UTC.contains(&zone.trim_start_matches("ETC/").trim_end_matches(['+', '-', '0', ':']))
}
