//! Asks the server whether indexes, checks, views and triggers fit the type of the new columns. Each
//! is tried on empty temporary tables, in a transaction that is rolled back.

use super::{Dialect, FACTS, Postgres, checks};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::engine::reader::Dependents;
use crate::engine::tokens::{replaced, tokens_of};
use crate::schema::postgres::Recreated;
use crate::schema::{Finding, Plan, Table};
use crate::session::Session;

const TRIAL_TABLE: &str = "pg_temp.idgen_migrate_trial";

/// The errors for a function, an operator class or a cast that does not take a type.
const TYPE_ERRORS: [&str; 5] = ["42883", "42804", "42704", "42725", "42846"];

/// Adds a finding for each index whose twin the server would refuse.
pub(super) async fn try_indexes(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for index in &plan.indexes {
        let Some(shape) = plan.shape(index.table, &index.name) else { continue };
        let create = format!("CREATE INDEX ON {TRIAL_TABLE} {shape}");
        if fails_on_bigint(session, plan, index.table, &create).await? {
            let what = format!(
                "index {} of {} has an operator class or a function that takes no bigint: drop it \
                 until the migration has ended",
                index.name, plan.tables[index.table].name
            );
            plan.findings.push(Finding::stop(DEPENDENTS, what));
        }
    }
    Ok(())
}

/// Lists the checks that the server would refuse in the last phase, as dependents.
pub(super) async fn try_checks(session: &mut Session, plan: &Plan) -> Result<Dependents, Error> {
    let mut found = Vec::new();
    for (number, table) in plan.tables.iter().enumerate() {
        for check in checks::recorded_twins(plan, number) {
            let add = format!("ALTER TABLE {TRIAL_TABLE} ADD {}", check.sql);
            if fails_on_bigint(session, plan, number, &add).await? {
                let what =
                    format!("constraint {} on table {} (takes no bigint)", check.name, table.name);
                found.push((DEPENDENTS.to_owned(), what));
            }
        }
    }
    Ok(found)
}

/// Returns for each object why the server would refuse it in the last phase, if it would.
pub(super) async fn type_errors(
    session: &mut Session,
    plan: &Plan,
    objects: &[Recreated],
) -> Result<Vec<Option<String>>, Error> {
    let mut found = vec![None; objects.len()];
    if objects.is_empty() {
        return Ok(found);
    }

    let sql_type = Postgres.new_column(&plan.target, "").sql_type;
    // A temporary table or view has the name of its original, and so hides it.
    let mut shadowed = plan.tables.clone();

    // A standby, or a role without the privilege, cannot create temporary tables. Nothing can be
    // tried then. A lost connection is reported by the ROLLBACK below.
    if session.run(&begin_with_temporary_tables(plan, &sql_type)).await.is_ok() {
        for (object, type_error) in objects.iter().zip(&mut found) {
            let statement = on_temporary(&object.trial, &shadowed);
            match session.run(&format!("SAVEPOINT trial; {statement}")).await {
                Ok(()) => shadowed.extend(object.view.iter().map(|(view, _)| view.clone())),
                Err(error) => {
                    // Any other error says nothing about the type.
                    if error.has_code(&TYPE_ERRORS) {
                        *type_error = Some(format!("takes no {sql_type}"));
                    }
                    session.run("ROLLBACK TO trial").await?;
                }
            }
        }
    }

    session.run("ROLLBACK").await?;
    Ok(found)
}

/// Returns SQL that begins a transaction, and creates the plan's tables with ids of this type.
fn begin_with_temporary_tables(plan: &Plan, sql_type: &str) -> String {
    let mut sql = "BEGIN;".to_owned();
    for (number, table) in plan.tables.iter().enumerate() {
        let name = format!("pg_temp.{}", Postgres.quote(&table.name));
        sql += &format!("CREATE TABLE {name} (LIKE {});", Postgres.table(plan, number));
        for carrier in plan.carriers_of(number) {
            let old = Postgres.quote(&carrier.column.name);
            sql += &format!("ALTER TABLE {name} ALTER {old} TYPE {sql_type} USING NULL;");
        }

        // A view that groups by the primary key may select other columns too. It is valid only if
        // the temporary table has that key.
        for primary in plan.primaries().filter(|index| index.table == number) {
            let columns = Postgres.quote_all(&primary.columns);
            sql += &format!("ALTER TABLE {name} ADD PRIMARY KEY ({columns});");
        }
    }
    sql
}

/// Redirects `sql` to the temporary copies of these relations, by changing their schema to
/// `pg_temp`.
fn on_temporary(sql: &str, relations: &[Table]) -> String {
    let all = tokens_of(FACTS.syntax, sql);
    replaced(sql, &all, |at| {
        let qualified_name = Table::new(all[at].name(), all.get(at + 2)?.name()?);
        let is_shadowed = all[at + 1].is_word(".")
            && relations.iter().any(|relation| relation.is_same(&qualified_name));
        if is_shadowed { Some("pg_temp".into()) } else { None }
    })
}

/// Whether `statement` fails with a type error on a copy of the table whose ids are `bigint`.
///
/// Any other error proves nothing: a standby, for example, allows no temporary table.
async fn fails_on_bigint(
    session: &mut Session,
    plan: &Plan,
    table: usize,
    statement: &str,
) -> Result<bool, Error> {
    let mut sql =
        format!("BEGIN; CREATE TABLE {TRIAL_TABLE} (LIKE {});", Postgres.table(plan, table));
    for carrier in plan.carriers_of(table) {
        let old = Postgres.quote(&carrier.column.name);
        let new = Postgres.quote(&carrier.new);
        sql += &format!(
            "ALTER TABLE {TRIAL_TABLE} ALTER {old} TYPE bigint, ADD IF NOT EXISTS {new} bigint;"
        );
    }

    let tried = session.run(&(sql + statement)).await;
    session.run("ROLLBACK").await?;
    Ok(tried.is_err_and(|error| error.has_code(&TYPE_ERRORS)))
}
