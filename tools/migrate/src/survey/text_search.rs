//! Searches the text references, and the undecided text columns, for the ids of existing rows. New
//! ids stop a rollback that would drop them. Old ids close the last gate, and keep the mapping.

use idgen_core::shell::quoted;

use super::roles::{Certainty, TextRows, text_rows};
use super::text_references::{GUIDE, repair_command};
use super::text_repair::read_forms;
use crate::engine::text_repair::{Form, Forms, Search};
use crate::engine::{Side, mapping};
use crate::schema::{Catalog, Plan, ROOT};
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Error, Phase};

/// Describes each column or type that holds new ids, or that cannot be read.
pub(crate) async fn new_ids(
    session: &mut Session,
    state: &MigrationState,
) -> Result<Vec<String>, Error> {
    let plan = &state.plan;
    if plan.widens() || !state.has_new_ids() {
        return Ok(Vec::new());
    }

    let catalog = session.sql().catalog(session).await?;
    let searched = text_rows(&catalog, plan);
    // If the app has dropped the new column, the rollback has no ids left to destroy.
    if searched.is_empty() || catalog.column(plan.root(), &plan.key().new).is_none() {
        return Ok(Vec::new());
    }
    let Some(least_new) = least_new_id(session, plan).await? else { return Ok(Vec::new()) };

    // Only old ids that look like new ones matter here, so their own form does not.
    let forms = Forms::new(plan, Form::Integer, least_new, 0);
    let pairs = pairs_in_table(plan);
    let advance = if state.phase < Phase::Verified { " advance to verified first," } else { "" };

    let mut faults = Vec::new();
    for found in searched {
        let TextRows { table, column, .. } = found;
        let search = Search { plan, table, column, side: Side::New, pairs: &pairs, forms: &forms };
        let fault = format!(
            "{name} holds new ids of {root}, and a rollback to planned would cut them off from their \
             rows for good; stop the app's next version,{advance} and {advice}, with the --spare of \
             an earlier repair if it had one ({GUIDE})",
            name = found.name,
            root = plan.root().name,
            advice = advice(plan, &found, " --undo")
        );
        faults.extend(fault_if_found(session, &search, &found, fault).await?);
    }
    Ok(faults)
}

/// Describes each of `searched` that holds old ids, or that cannot be read. `pairs` is a table or a
/// subquery with the columns `old_id` and `new_id`.
pub(crate) async fn old_ids(
    session: &mut Session,
    plan: &Plan,
    searched: &[TextRows<'_>],
    pairs: &str,
) -> Result<Vec<String>, Error> {
    if searched.is_empty() {
        return Ok(Vec::new());
    }

    let forms = read_forms(session, plan, pairs).await?;
    let mut faults = Vec::new();
    for found in searched {
        let TextRows { table, column, .. } = *found;
        let search = Search { plan, table, column, side: Side::Old, pairs, forms: &forms };
        let fault = format!(
            "{name} still holds old ids of {root}: {advice}",
            name = found.name,
            root = plan.root().name,
            advice = advice(plan, found, "")
        );
        faults.extend(fault_if_found(session, &search, found, fault).await?);
    }
    Ok(faults)
}

/// Like `old_ids`, for the last gate. It omits the columns that may keep their old ids.
pub(crate) async fn old_ids_before_last_phase(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Vec<String>, Error> {
    let mut searched = text_rows(catalog, plan);
    searched.retain(|found| found.certainty != Certainty::Accepted);
    old_ids(session, plan, &searched, &pairs_in_table(plan)).await
}

/// Returns a subquery for the old and the new ids, as long as the migrated table has both.
fn pairs_in_table(plan: &Plan) -> String {
    format!("({})", mapping::select(plan))
}

/// Prints the command of a repair only for a declared column. Numbers in any other may be no ids.
fn advice(plan: &Plan, found: &TextRows<'_>, flags: &str) -> String {
    if found.certainty == Certainty::Declared {
        return format!("run the SQL that `{}{flags}` prints", repair_command(plan, &found.name));
    }
    format!(
        "pass `--dismiss {name}` if these values are no ids of this table, or else declare the \
         column or its type with --text-reference, and run `idgen migrate repair{flags}` for it",
        name = quoted(&found.name)
    )
}

/// Returns a lower bound of the rows' new ids, or `None` if it is clear that no row has one.
async fn least_new_id(session: &mut Session, plan: &Plan) -> Result<Option<u128>, Error> {
    // A UUID's version tells it apart well enough, and PostgreSQL has no `min` for UUIDs.
    if plan.target.is_uuid() {
        return Ok(Some(0));
    }

    let sql = session.sql();
    let query =
        format!("SELECT min({}) FROM {}", sql.quote(&plan.key().new), sql.table(plan, ROOT));
    Ok(session.text(&query, &[]).await?.map(|id| id.parse().unwrap_or(0)))
}

/// Returns `fault` if one of the rows matches, and another description if they cannot be read.
async fn fault_if_found(
    session: &mut Session,
    search: &Search<'_>,
    TextRows { name, rows, .. }: &TextRows<'_>,
    fault: String,
) -> Result<Option<String>, Error> {
    match has_match(session, search, rows).await {
        Ok(is_found) => Ok(is_found.then_some(fault)),
        Err(error) if error.is_connection_lost() || error.is_retryable() => Err(error),
        Err(error) => Ok(Some(format!(
            "{name} could not be searched for ids, so let this user read it: {error}"
        ))),
    }
}

/// Whether any of the `rows` matches. The pairs are read only if a value has the right form.
async fn has_match(session: &mut Session, search: &Search<'_>, rows: &str) -> Result<bool, Error> {
    Ok(session.row(&search.any_candidate_query(rows), &[]).await?.is_some()
        && session.row(&search.any_match_query(rows), &[]).await?.is_some())
}
