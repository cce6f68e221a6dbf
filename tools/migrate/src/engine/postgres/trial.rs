//! Asks the server whether indexes and checks fit the wide columns. Each is tried on an empty
//! temporary table, in a transaction that is rolled back.

use super::{Dialect, Postgres, checks};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::engine::reader::Dependents;
use crate::schema::{Finding, Plan, Property};
use crate::session::Session;

const TRIAL: &str = "pg_temp.idgen_migrate_trial";

/// The errors for a function, an operator class or a cast that does not take a type.
const MISFITS: [&str; 5] = ["42883", "42804", "42704", "42725", "42846"];

/// Adds a finding for each index whose twin the server would refuse.
pub(super) async fn indexes(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for index in &plan.indexes {
        let Some(shape) = plan.text_of(Property::Shape(index.table, &index.name)) else { continue };
        if is_refused(session, plan, index.table, &format!("CREATE INDEX ON {TRIAL} {shape}"))
            .await?
        {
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
pub(super) async fn checks(session: &mut Session, plan: &Plan) -> Result<Dependents, Error> {
    let mut found = Vec::new();
    for (number, table) in plan.tables.iter().enumerate() {
        for check in checks::of(plan, number) {
            if is_refused(session, plan, number, &format!("ALTER TABLE {TRIAL} ADD {}", check.sql))
                .await?
            {
                let what =
                    format!("constraint {} on table {} (takes no bigint)", check.name, table.name);
                found.push((DEPENDENTS.to_owned(), what));
            }
        }
    }
    Ok(found)
}

/// Any other error proves nothing: a standby, for example, allows no temporary table.
async fn is_refused(
    session: &mut Session,
    plan: &Plan,
    table: usize,
    statement: &str,
) -> Result<bool, Error> {
    let mut sql = format!("BEGIN; CREATE TABLE {TRIAL} (LIKE {});", Postgres.table(plan, table));
    for carrier in plan.carriers_of(table) {
        let (old, new) = (Postgres.quote(&carrier.column.name), Postgres.quote(&carrier.new));
        sql += &format!(
            "ALTER TABLE {TRIAL} ALTER {old} TYPE bigint, ADD IF NOT EXISTS {new} bigint;"
        );
    }
    let tried = session.run(&(sql + statement)).await;
    session.run("ROLLBACK").await?;
    Ok(tried.is_err_and(|error| error.has_code(&MISFITS)))
}
