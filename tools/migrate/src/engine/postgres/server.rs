//! Checks the server's version and the operator's privileges.

use super::SCHEMA;
use super::partitions::tree_of;
use super::references::is_enforced;
use crate::check::{LATE, RIGHTS};
use crate::schema::{Finding, Plan};
use crate::session::Session;
use crate::{Error, plural};

/// PostgreSQL 14, as a `server_version_num`. It is the first version that can read a range of a
/// table's pages without scanning the whole table.
const SCANS_PAGE_RANGES: i64 = 140_000;

pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    find_hidden_replicas(session, plan).await?;
    find_lacking_schema(session, plan).await?;

    let version = session.number("SELECT current_setting('server_version_num')", &[]).await?;
    for (number, table) in plan.tables.iter().enumerate() {
        let name = &table.name;
        let owns = format!(
            "SELECT bool_and(pg_has_role(relowner, 'USAGE')) FROM pg_class WHERE oid IN {}",
            tree_of(plan, number)
        );
        if session.number(&owns, &[]).await? == 0 {
            let what = format!(
                "this role does not own {name}, so it cannot alter the table: migrate as the \
                 table's owner"
            );
            plan.findings.push(Finding::stop(RIGHTS, what));
        }

        let refers = plan.carriers.iter().skip(1).any(|carrier| carrier.table == number);
        if version < SCANS_PAGE_RANGES && refers && table.key.is_empty() {
            plan.findings.push(Finding::care(format!(
                "{name} has no key, so PostgreSQL before 14 reads the whole table for each chunk: \
                 add a key, or raise --chunk-rows"
            )));
        }
    }
    Ok(())
}

/// Adds a finding if the role can neither use nor create the schema of the migration's own tables.
async fn find_lacking_schema(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let query = format!(
        "SELECT CASE WHEN oid IS NULL THEN format('CREATE SCHEMA {SCHEMA} AUTHORIZATION %I', current_user) \
         ELSE format('GRANT USAGE, CREATE ON SCHEMA {SCHEMA} TO %I', current_user) END \
         FROM (SELECT to_regnamespace('{SCHEMA}')::oid) AS own (oid) \
         WHERE NOT coalesce(has_schema_privilege(oid, 'USAGE') AND has_schema_privilege(oid, 'CREATE'), \
         has_database_privilege(current_database(), 'CREATE'))"
    );
    for statement in session.texts(&query).await? {
        let what = format!(
            "this role lacks the right CREATE for the migration's own tables: let an administrator \
             run `{statement}`"
        );
        plan.findings.push(Finding::stop(RIGHTS, what));
    }
    Ok(())
}

/// Adds a finding if our database role may not read the lag of some replicas. The backfill normally
/// waits for replicas that fall behind, but it cannot do so without seeing their lag.
async fn find_hidden_replicas(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let query = "SELECT count(*) FROM pg_stat_replication WHERE state IS NULL";
    let hidden = session.number(query, &[]).await?;
    if hidden > 0 {
        let replicas = plural::counted_as(hidden, "replica", "replicas");
        plan.findings.push(Finding::care(format!(
            "this role cannot see the lag of {replicas}, so the backfill would ignore that lag: \
             GRANT pg_read_all_stats to the role"
        )));
    }
    Ok(())
}

/// Adds a finding for each foreign key that is NOT ENFORCED.
pub(super) fn find_unenforced(plan: &mut Plan) {
    for reference in plan.references.iter().filter(|reference| !is_enforced(reference)) {
        let object = format!("{} of {}", reference.name, plan.tables[reference.table].name);
        let what = format!(
            "{object} is NOT ENFORCED, like its copy on the new ids, but a reference to a missing \
             row cannot get a new id: from the phase constrained until the old ids are dropped, \
             triggers refuse such references"
        );
        plan.findings.push(Finding::stop(LATE, what).about(&object));
    }
}
