//! Checks that the ids in a text column can be replaced safely, and returns the script that does it.
//!
//! See [`crate::engine::text_repair`] for the script and its terms.

use idgen_core::UnixTime;

use super::column_names::{find_column_and_type, full_name};
use super::frameworks::is_django;
use super::roles::{check_text_reference, find_sibling, parse_type};
use super::sample::is_uuid;
use super::text_references::GUIDE;
use super::wrong_table;
use crate::Error;
use crate::check::TYPES;
use crate::engine::text_repair::{Direction, Form, Forms, TextRepair};
use crate::object::Object;
use crate::schema::{Carrier, Catalog, Column, Kind, Order, Plan, ROOT, Role, Table};
use crate::session::Session;

/// How many old ids are read to see whether they are UUIDs.
const SAMPLE: usize = 100;

/// The script that the operator asks for.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    /// `table.column`, with `:type_column=value` if the column is polymorphic.
    pub(crate) column: &'a str,
    pub(crate) spare: Option<&'a str>,
    pub(crate) direction: Direction,
}

/// Returns the script and its warnings. `lookup` names the view or the table with the pairs of ids.
pub(crate) async fn script(
    session: &mut Session,
    plan: &Plan,
    lookup: &str,
    request: Request<'_>,
) -> Result<(String, Vec<String>), Error> {
    let catalog = session.sql().catalog(session).await?;
    let (table, column, of_type) = find_column_and_type(&catalog, request.column)?;
    let full_name = full_name(table, column) + of_type;
    let role = plan.declarations.roles[&full_name];
    if role != Some(Role::TextReference) {
        return Err(Error::Schema(format!(
            "{name} is not declared as a text reference, and a repair replaces every value that \
             equals an id; if all its values refer to {root}, add --declare",
            name = request.column,
            root = plan.root().name
        )));
    }
    let of_type = parse_type(&catalog, table, of_type)?;

    // The rows may have changed since the declaration, or it was stored without this check.
    if !plan.has_accepted(TYPES, &Object::Column(full_name))
        && let Some(finding) =
            wrong_table::of_text_reference(session, &catalog, plan, table, column, of_type).await?
    {
        return Err(Error::Schema(format!("{finding}, with `--declare --accept {TYPES}`")));
    }

    let spare = request.spare.map(|name| find_spare(&catalog, table, name)).transpose()?;

    let mut repair = TextRepair {
        plan,
        lookup,
        direction: request.direction,
        table: table.clone(),
        column,
        spare,
        of_type,
        unique_with: unique_with(&catalog, table, column),
        forms: read_forms(session, plan, lookup).await?,
        adds_hyphens: is_django(&catalog),
    };
    check_columns(&repair)?;
    check_lengths(session, &repair).await?;
    check_transactions(session, &mut repair.table).await?;
    check_ids_are_distinct(session, &repair).await?;

    let mut warnings = Vec::from_iter(unused_type(session, &repair).await?);
    warnings.extend(dead_values(session, &repair).await?);
    warnings.extend(trigger_warnings(session, &repair).await?);
    Ok((repair.script(), warnings))
}

fn find_spare<'a>(catalog: &'a Catalog, table: &Table, name: &str) -> Result<&'a Column, Error> {
    find_sibling(catalog, table, name).ok_or_else(|| {
        Error::Schema(format!(
            "{} has no column {name}; add it as a nullable text column, for the ids of deleted rows",
            table.name
        ))
    })
}

/// Lists the other columns of each unique index that includes `column`.
fn unique_with<'a>(catalog: &'a Catalog, table: &Table, column: &Column) -> Vec<Vec<&'a str>> {
    let mut lists = Vec::new();
    for index in catalog.indexes_of(table) {
        // The columns of an INCLUDE come last, and are no part of the key.
        let key_length = if index.unique_by > 0 { index.unique_by } else { index.columns.len() };
        let key = &index.columns[..key_length.min(index.columns.len())];
        if index.unique && key.contains(&column.name) {
            lists.push(
                key.iter().filter(|name| **name != column.name).map(String::as_str).collect(),
            );
        }
    }
    lists
}

/// Reads the forms of the ids from `pairs`, a table or a subquery with the column `old_id`.
pub(super) async fn read_forms(
    session: &mut Session,
    plan: &Plan,
    pairs: &str,
) -> Result<Forms, Error> {
    let sql = session.sql();
    let kind = plan.key().column.kind;

    if kind == Kind::Integer {
        let query = format!("SELECT {} FROM {pairs} l", sql.read("max(old_id)", kind));
        let greatest = session.text(&query, &[]).await?.and_then(|id| id.parse::<u128>().ok());
        // The newest rows may have been deleted, so leave room above the greatest id.
        let beyond_old = greatest.unwrap_or(0) * 2 + 1;
        return Ok(Forms::new(plan, Form::Integer, least_new_id(plan)?, beyond_old));
    }

    let query = format!("SELECT {} FROM {pairs} l LIMIT {SAMPLE}", sql.read("old_id", kind));
    let has_uuids = kind == Kind::Uuid || session.texts(&query).await?.iter().any(|id| is_uuid(id));
    let form = if has_uuids { Form::Uuid } else { Form::Other };
    Ok(Forms::new(plan, form, least_new_id(plan)?, 0))
}

/// Returns the least id that the migration can have given to a row. The lookup cannot tell, because
/// that row may have been deleted.
fn least_new_id(plan: &Plan) -> Result<u128, Error> {
    let (Order::Time { believed: (earliest, _), .. }
    | Order::Id { believed: (earliest, _), .. }
    | Order::Key { millis: earliest }) = plan.order;
    let lanes = plan.target.lanes()?;
    Ok(lanes.least_backfilled(lanes.begin(UnixTime::from_millis(earliest)))?)
}

fn check_columns(repair: &TextRepair<'_>) -> Result<(), Error> {
    let TextRepair { plan, table, column, spare, of_type, .. } = repair;
    if let Some(spare) = spare
        && (spare == column || of_type.is_some_and(|(types, _)| types == *spare))
    {
        return Err(Error::Schema(format!(
            "{} cannot be the spare column too; add a separate one",
            spare.name
        )));
    }

    for column in [*column].into_iter().chain(*spare) {
        check_text_reference(plan, table, column)?;
        if spare.is_some() && !column.nullable {
            return Err(Error::Schema(format!(
                "{}.{} is NOT NULL, but the id of a deleted row moves between the column and its \
                 spare; make it nullable",
                table.name, column.name
            )));
        }
    }
    Ok(())
}

/// Fails if a column is too short. Outside strict mode, MariaDB would silently cut the ids.
async fn check_lengths(session: &mut Session, repair: &TextRepair<'_>) -> Result<(), Error> {
    let TextRepair { plan, table, column, spare, forms, direction, .. } = repair;
    if !session.sql().enforces_types() {
        return Ok(());
    }

    let (longest_target, source) = match direction {
        Direction::Forward => (longest_new_id(plan)?, forms.old),
        Direction::Undo => {
            let longest = session.number(&repair.longest_target_query(), &[]).await?;
            (usize::try_from(longest).unwrap_or(0), forms.new)
        }
    };
    let longest_dead = source.longest().min(column.room().unwrap_or(usize::MAX));

    let of_spare = spare.map(|spare| (spare, longest_dead));
    for (column, needed) in [(*column, longest_target)].into_iter().chain(of_spare) {
        if let Some(room) = column.room().filter(|room| *room < needed) {
            return Err(Error::Schema(format!(
                "{}.{} holds only {room} characters; widen it to at least {needed}",
                table.name, column.name
            )));
        }
    }
    Ok(())
}

fn longest_new_id(plan: &Plan) -> Result<usize, Error> {
    let lanes = plan.target.lanes()?;
    Ok(lanes.scheme().format(lanes.least_of(lanes.last_tick())?).to_string().len())
}

async fn check_transactions(session: &mut Session, table: &mut Table) -> Result<(), Error> {
    match session.sql().inspect_for_repair(session, table).await? {
        None => Ok(()),
        Some(engine) => Err(Error::Schema(format!(
            "{} has the engine {engine}, so an error would leave it half repaired; convert it to \
             InnoDB first",
            table.name
        ))),
    }
}

async fn check_ids_are_distinct(
    session: &mut Session,
    repair: &TextRepair<'_>,
) -> Result<(), Error> {
    let Some(id) = session.text(&repair.ambiguous_id_query(), &[]).await? else { return Ok(()) };
    Err(Error::Schema(format!(
        "{id} occurs twice among the old and the new ids of {root}, so a repair cannot tell which \
         row it means; before the last phase, you can {start_again}",
        root = repair.plan.root().name,
        start_again = repair.plan.wording().starting_again
    )))
}

/// Warns if no row has the declared type.
async fn unused_type(
    session: &mut Session,
    repair: &TextRepair<'_>,
) -> Result<Option<String>, Error> {
    let TextRepair { table, of_type, .. } = repair;
    let Some((types, value)) = *of_type else { return Ok(None) };

    let name = session.sql().name_of(table);
    let query = format!("SELECT 1 FROM {name} c WHERE {} LIMIT 1", repair.is_of_type());
    if session.row(&query, &[]).await?.is_some() {
        return Ok(None);
    }
    Ok(Some(format!(
        "no row of {} has the {} '{value}'; check its spelling",
        table.name, types.name
    )))
}

/// Without a spare column, the ids of deleted rows stay. Warns if they have another form than the
/// ids that the app expects after the script.
async fn dead_values(
    session: &mut Session,
    repair: &TextRepair<'_>,
) -> Result<Option<String>, Error> {
    let TextRepair { plan, table, column, spare, forms, .. } = repair;
    if spare.is_some() || forms.old == forms.new {
        return Ok(None);
    }
    let Some(id) = session.text(&repair.dead_value_query(), &[]).await? else { return Ok(None) };

    Ok(Some(format!(
        "{table}.{column} keeps the ids of deleted rows of {root}, such as {id}, although the other \
         ids get another form; if the app fails on them, move them aside with --spare ({GUIDE})",
        table = table.name,
        column = column.name,
        root = plan.root().name
    )))
}

async fn trigger_warnings(
    session: &mut Session,
    repair: &TextRepair<'_>,
) -> Result<Vec<String>, Error> {
    let TextRepair { plan, table, column, spare, .. } = repair;

    // The engines find the triggers that fire when a plan's new columns change. So ask about a plan
    // whose new columns are those that the script assigns.
    let assigned = [*column].into_iter().chain(*spare).map(|column| Carrier {
        table: ROOT,
        column: column.clone(),
        new: column.name.clone(),
    });
    let update =
        Plan { tables: vec![table.clone()], carriers: assigned.collect(), ..(*plan).clone() };

    let mut warnings = Vec::new();
    for question in session.sql().fired(session, &update).await? {
        if let Object::Trigger { name, table } = question.object {
            warnings.push(format!(
                "the script fires {name} of {table}, as if the app had made the update; disable it \
                 meanwhile if that does harm"
            ));
        }
    }
    Ok(warnings)
}
