//! Finds the tables that the server must copy in order to change them, and decides whether writers
//! must wait during the copy.

use serde::Deserialize;

use super::lookup::describes_table;
use super::{catalog, flavor};
use crate::check::{DEPENDENTS, LOCKED};
use crate::schema::{Finding, Order, Plan, ROOT};
use crate::session::Session;
use crate::{Error, Phase};

/// The error code for a user that lacks the privilege to read InnoDB's own catalog.
const ACCESS_DENIED: &str = "1227";

/// Adds a finding for each table that needs a lock or a copy, and marks the table in the plan.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in 0..plan.tables.len() {
        if flavor(plan).needs_innodb {
            let other = non_innodb_finding(session, plan, table).await?;
            plan.findings.extend(other);
        }

        let mut reasons = storage_lock_reasons(session, plan, table).await?;
        // The phase `constrained` is still to come, and makes columns NOT NULL.
        let changes_nullability = true;
        reasons.extend(inspect_generated_columns(session, plan, table, changes_nullability).await?);
        plan.details.tables[table].needs_lock = !reasons.is_empty();
        if reasons.is_empty() {
            record_hidden_column(session, plan, table).await?;
        }
        plan.findings.extend(reasons.iter().map(|reason| lock_finding(reason)));

        // Warn now of what the rename after the last phase will need.
        if !reasons.is_empty() && !plan.keep_key {
            let later = inspect_rename(session, plan, table).await?;
            plan.findings.extend(later.into_iter().map(|finding| Finding::care(finding.what)));
        }
    }
    Ok(())
}

/// Like `inspect`, for a table of a running migration. Returns the findings about a lock or a copy
/// that the plan has not announced.
pub(super) async fn inspect_again(
    session: &mut Session,
    plan: &Plan,
    table: usize,
    phase: Phase,
) -> Result<Vec<Finding>, Error> {
    if plan.details.tables[table].needs_lock {
        return Ok(Vec::new());
    }

    // The phase `constrained` makes columns NOT NULL. If a table stores its rows in a unique index
    // on old ids (`Clustered`), the last phase also makes those columns nullable.
    let changes_nullability =
        phase == Phase::Constrained || plan.mariadb.tables[table].is_clustered;

    // The functions below change the plan, which must keep the findings with which it began.
    let mut scratch = plan.clone();
    let mut reasons = storage_lock_reasons(session, &scratch, table).await?;
    reasons.extend(
        inspect_generated_columns(session, &mut scratch, table, changes_nullability).await?,
    );

    // Even without a lock, the server may now need a copy to add or drop columns.
    let changes_columns = matches!(phase, Phase::Expanded | Phase::Contracted);
    if reasons.is_empty() && changes_columns && !plan.tables[table].rewritten {
        record_hidden_column(session, &mut scratch, table).await?;
        let now = &scratch.tables[table];

        // If this user may not look for the column (`CopiesUnknown`), `rewritten` is only a
        // precaution.
        let has_hidden_column = now.rewritten && !scratch.mariadb.are_copies_unknown;
        if has_hidden_column || catalog::needs_copy_to_alter(session, now).await? {
            let what = "is now copied online when columns are added or dropped, because of its row \
                format, a server setting or a dropped FULLTEXT index: accept that copy";
            return Ok(vec![Finding::stop(LOCKED, format!("{} {what}", now.name))]);
        }
    }
    Ok(reasons.iter().map(|reason| lock_finding(reason)).collect())
}

/// Returns a finding for each unique HASH index of a table. The server builds such an index on a hidden
/// virtual column, and copies the table for any change, even of a name or of a foreign key.
pub(super) async fn hash_index_findings(
    session: &mut Session,
    table: &str,
) -> Result<Vec<Finding>, Error> {
    Ok(hash_indexes(session, table).await?.iter().map(|reason| lock_finding(reason)).collect())
}

/// Returns the findings about the rename of a table's new columns. While the server copies a table, it
/// cannot rename a column of a foreign key at all.
pub(super) async fn inspect_rename(
    session: &mut Session,
    plan: &Plan,
    table: usize,
) -> Result<Vec<Finding>, Error> {
    let name = &plan.tables[table].name;
    let has_foreign_key = plan.references.iter().any(|key| key.tables().contains(&table));

    // Without a foreign key, the rename needs at most a lock, which the operator may already have
    // accepted.
    if !has_foreign_key && plan.details.tables[table].needs_lock {
        return Ok(Vec::new());
    }
    if !has_foreign_key {
        return hash_index_findings(session, name).await;
    }

    let what = "so the server cannot rename the columns of its foreign keys: drop the index just for \
        `idgen migrate rename`, and pause writes until you have created it again";
    let indexes = hash_indexes(session, name).await?.into_iter();
    Ok(indexes.map(|index| Finding::stop(DEPENDENTS, format!("{index}, {what}"))).collect())
}

async fn hash_indexes(session: &mut Session, table: &str) -> Result<Vec<String>, Error> {
    let query = format!(
        "SELECT DISTINCT CONCAT('index ', index_name, ' of ', table_name, ' is HASH') \
         FROM information_schema.statistics WHERE {} AND index_type = 'HASH'",
        describes_table(table)
    );
    session.texts(&query).await
}

fn lock_finding(reason: &str) -> Finding {
    let what = "so the server copies the table under a lock: remove the cause until the \
        migration ends, or accept that writes are blocked during each copy";
    Finding::stop(LOCKED, format!("{reason}, {what}"))
}

/// Returns a finding if a table's engine has no transactions. With GTIDs, MySQL refuses to write
/// such a table together with the migration's own tables.
pub(super) async fn non_innodb_finding(
    session: &mut Session,
    plan: &Plan,
    table: usize,
) -> Result<Option<Finding>, Error> {
    let query = format!(
        "SELECT CONCAT(table_name, ' has the engine ', engine, ': convert it to InnoDB first') \
         FROM information_schema.tables WHERE {} AND engine <> 'InnoDB'",
        describes_table(&plan.tables[table].name)
    );
    let what = session.text(&query, &[]).await?;
    Ok(what.map(|what| Finding::stop(DEPENDENTS, what)))
}

/// Lists the reasons why a table cannot be altered online: a storage engine other than InnoDB, or
/// an index that is not a B-tree. Even a unique HASH index is such a reason, because the server
/// builds it on a hidden virtual column.
async fn storage_lock_reasons(
    session: &mut Session,
    plan: &Plan,
    table: usize,
) -> Result<Vec<String>, Error> {
    let of_table = describes_table(&plan.tables[table].name);
    let query = format!(
        "SELECT CONCAT(table_name, ' has the engine ', engine, ' and not InnoDB') \
         FROM information_schema.tables WHERE {of_table} AND engine <> 'InnoDB' \
         UNION SELECT CONCAT('index ', index_name, ' of ', table_name, ' is ', index_type) \
         FROM information_schema.statistics WHERE {of_table} AND index_type <> 'BTREE'"
    );
    session.texts(&query).await
}

#[derive(Deserialize)]
struct GeneratedColumn {
    column_name: String,
    is_stored: bool,
    /// On MySQL, this is NULL instead of false if the table has an index on an expression.
    is_indexed: Option<bool>,
}

/// Lists the generated columns that force the server to lock the table while it is altered, each
/// with the reason.
///
/// A generated column that holds ids is not listed. It stops the migration with a finding, because
/// triggers cannot fill it in.
async fn inspect_generated_columns(
    session: &mut Session,
    plan: &mut Plan,
    table: usize,
    changes_nullability: bool,
) -> Result<Vec<String>, Error> {
    let of_table = describes_table(&plan.tables[table].name);
    let name = plan.tables[table].name.clone();
    let query = format!(
        "SELECT column_name, extra LIKE '%STORED%' AS is_stored, column_name IN \
         (SELECT column_name FROM information_schema.statistics WHERE {of_table}) AS is_indexed \
         FROM information_schema.columns WHERE {of_table} AND generation_expression <> '' ORDER BY ordinal_position"
    );

    // With a STORED generated column, only one step needs a lock: the step that makes a new id
    // column NOT NULL. That step exists only if one of the table's old id columns is NOT NULL.
    let sets_not_null =
        changes_nullability && plan.carriers_of(table).any(|carrier| !carrier.column.nullable);

    let mut reasons = Vec::new();
    for row in session.rows_as(&query, &[]).await? {
        let GeneratedColumn { column_name: generated, is_stored, is_indexed } = row;
        let is_creation_time = table == ROOT
            && matches!(&plan.order, Order::Time { column, .. } if column.name == generated);
        let subject = format!("column {generated} of {name}");

        if plan.carriers_of(table).any(|carrier| carrier.column.name == generated) {
            let what = "holds ids and is generated, so triggers cannot fill it in: make it an \
                ordinary column";
            plan.findings.push(Finding::stop(DEPENDENTS, format!("{subject} {what}")));
        } else if flavor(plan).alters_generated_online {
            // MySQL needs a lock only to drop an AUTO_INCREMENT column before a virtual one.
            let has_auto_increment =
                plan.carriers_of(table).any(|carrier| carrier.column.is_identity());
            if has_auto_increment && !is_stored && !plan.keep_key {
                reasons.push(format!("{subject} is virtual, and the old id has AUTO_INCREMENT"));
            }
        } else if is_stored {
            if sets_not_null {
                reasons.push(format!("{subject} is generated and STORED"));
            }
        } else if is_indexed == Some(true) {
            reasons.push(format!("{subject} is virtual and has an index"));
        } else if is_creation_time {
            reasons.push(format!(
                "{subject} is virtual and needs an index because it is the time of creation"
            ));
        }
    }
    Ok(reasons)
}

/// Looks for the hidden column `FTS_DOC_ID`, which a dropped FULLTEXT index leaves behind. The
/// server must copy such a table to add a column.
async fn record_hidden_column(
    session: &mut Session,
    plan: &mut Plan,
    table: usize,
) -> Result<(), Error> {
    let name = plan.tables[table].name.clone();
    match session.number(flavor(plan).hidden_column, &[name.as_str().into()]).await {
        Ok(0) => {}
        Ok(_) => {
            plan.tables[table].rewritten = true;
            plan.findings.push(Finding::care(format!(
                "{name} is copied online when columns are added: a dropped FULLTEXT index left the \
                 hidden column FTS_DOC_ID behind; remove that column with ALTER TABLE ... FORCE"
            )));
        }
        Err(error) if error.has_code(&[ACCESS_DENIED]) => {
            plan.mariadb.are_copies_unknown = true;

            // We cannot tell, so the steps will allow a copy. MariaDB still avoids it if it can,
            // but MySQL then always copies the table.
            plan.tables[table].rewritten |= flavor(plan).copies_if_allowed;
        }
        Err(error) => return Err(error),
    }
    Ok(())
}
