//! Finds columns that hold old ids without a foreign key. The migration does not change them, so
//! their references would be cut off in the last phase.
//!
//! The values decide. A UUID or a long number does not match an id by chance, so one match is
//! enough. A small number does, so the column's name or the range of its values must agree too.

use idgen_core::shell::quoted;

use super::links::{full_name, type_column};
use super::sample::{Sample, follows_key, samples};
use crate::Error;
use crate::check::UNLINKED;
use crate::engine::dialect;
use crate::schema::{Catalog, Column, Finding, Kind, Plan, Property, Table, words_of};
use crate::session::Session;

/// A value of this many characters does not equal an id by chance.
const DISTINCTIVE: usize = 12;

/// How many distinct small numbers must be ids if the column's name gives no hint.
const SEVERAL: usize = 5;

/// From this many distinct matches on, a column is mentioned even if nothing else speaks for it.
/// The key of another table needs as many.
const MANY: usize = 20;

/// The last words of names that refer to some row, as in `author_id` and `created_by`.
const REFERRING: [&str; 7] = ["id", "by", "ref", "fk", "key", "uuid", "guid"];

/// A column that may hold old ids.
pub(crate) struct Suspect {
    /// The column, as `--reference` and `--dismiss` take it.
    pub(crate) name: String,
    /// Whether the evidence closes a gate.
    pub(crate) is_likely: bool,
    /// The evidence, as a predicate of the column.
    pub(crate) why: String,
    /// For a polymorphic column, the rows in which it holds the ids, as `TYPE_COLUMN=VALUE`.
    rows: Option<String>,
}

/// Returns a finding for each likely reference without a foreign key, and one for all doubtful ones.
pub(super) async fn findings(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Vec<Finding>, Error> {
    let all = suspects(session, catalog, plan).await?;
    let (likely, doubtful): (Vec<_>, Vec<_>) = all.iter().partition(|suspect| suspect.is_likely);
    let harm = if plan.widens() { "stay too narrow" } else { "keep the old ids" };
    let flag = |Suspect { name, rows, .. }: &Suspect| match rows {
        Some(rows) if !plan.widens() => {
            format!("--reference {}", quoted(&format!("{name}:{rows}")))
        }
        _ => "--reference".into(),
    };
    let stop = |suspect @ Suspect { name, why, .. }: &Suspect| {
        let advice = format!("migrate it with {}, or exclude it with --dismiss", flag(suspect));
        let what =
            format!("{name} {why}: no foreign key leads to it, so it would {harm}; {advice}");
        Finding::stop(UNLINKED, what)
    };
    let note = |suspect @ Suspect { name, why, .. }: &Suspect| {
        Finding::note(format!("{name} {why}: if it is a reference, add {}", flag(suspect)))
    };
    Ok(likely.into_iter().map(stop).chain(doubtful.into_iter().map(note)).collect())
}

/// Examines every column that has no foreign key, and that the operator has not dismissed.
pub(crate) async fn suspects(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Vec<Suspect>, Error> {
    let mut suspects = Vec::new();
    for (table, column) in catalog.all_columns().filter(|_| !plan.keep_key) {
        if !is_candidate(catalog, plan, table, column) {
            continue;
        }
        let hint = hint(catalog, plan, table, column);
        let found = match weigh(session, plan, table, column, &hint).await {
            Ok(found) => found,
            Err(error) if error.is_connection_lost() => return Err(error),
            Err(_) => Some((matches!(hint, Hint::Root), "could not be read".into(), None)),
        };
        let is_ambiguous = catalog.tables.iter().filter(|it| it.name == table.name).count() > 1;
        let name = match is_ambiguous {
            true => full_name(table, column),
            false => format!("{}.{}", table.name, column.name),
        };
        suspects.extend(found.map(|(is_likely, why, rows)| Suspect { name, is_likely, why, rows }));
    }
    Ok(suspects)
}

fn is_same(one: &Table, other: &Table) -> bool {
    one.name == other.name && one.schema == other.schema
}

fn is_candidate(catalog: &Catalog, plan: &Plan, table: &Table, column: &Column) -> bool {
    let (key, name) = (&plan.key().column, &column.name);
    let fits = match column.kind {
        kind if plan.widens() => {
            kind == Kind::Integer && dialect(plan.engine).greatest(column) < i64::MAX.into()
        }
        Kind::Time => false,
        Kind::Text => true,
        // MariaDB's TEXT cannot be a key, so it has no kind of its own.
        Kind::Other if column.sql_type.contains("text ") => true,
        kind if kind == key.kind || !dialect(plan.engine).facts().enforces_types => true,
        kind => kind == Kind::Uuid && key.kind != Kind::Integer,
    };
    let is_carrier = || {
        plan.carriers.iter().any(|carrier| {
            is_same(&plan.tables[carrier.table], table)
                && (carrier.column.name == *name || carrier.new == *name)
        })
    };
    let is_linked = || {
        let mut all = catalog.references.iter().map(|it| (catalog.whole(it.table), &it.columns));
        all.any(|(at, columns)| columns.contains(name) && is_same(&catalog.tables[at], table))
    };
    fits && !is_carrier()
        && !is_linked()
        && !plan.has(Property::Dismissed(&full_name(table, column)))
}

/// What a column's name and definition say about its values.
enum Hint<'a> {
    /// It is named after the migrated table, as `post_id` is.
    Root,
    /// This other column names the referenced table.
    Polymorphic(&'a Column),
    /// It refers to some table, as `created_by` does.
    Referring,
    /// It is named after another table, or counts its own rows.
    Other,
    /// It is its own table's key, so it probably counts rows, but it may share the migrated key.
    Key,
    Nothing,
}

fn hint<'a>(catalog: &'a Catalog, plan: &Plan, table: &Table, column: &Column) -> Hint<'a> {
    let words = words_of(&column.name);
    let ends_in = |names: &[String]| (0..words.len()).any(|i| names.contains(&words[i..].concat()));
    let is_parent = words.concat() == "parentid";
    let is_root = is_same(table, plan.root());
    let siblings = catalog.all_columns().filter(|(other, _)| is_same(other, table));
    let names = reference_names(&plan.root().name, &plan.key().column.name);
    if ends_in(&names) || is_root && is_parent {
        Hint::Root
    } else if let Some(type_column) = type_column(&words, siblings.map(|(_, column)| column)) {
        Hint::Polymorphic(type_column)
    } else if is_parent
        || column.default.as_ref().is_some_and(|it| it == "identity" || it.starts_with("nextval("))
        || catalog.tables.iter().any(|other| ends_in(&reference_names(&other.name, "id")))
    {
        Hint::Other
    } else if matches!(&words[..], [_, .., last] if REFERRING.contains(&last.as_str())) {
        Hint::Referring
    } else if catalog.indexes.iter().map(|found| &found.index).any(|index| {
        index.primary
            && index.columns == [column.name.as_str()]
            && is_same(&catalog.tables[index.table], table)
    }) {
        Hint::Key
    } else {
        Hint::Nothing
    }
}

/// Returns whether the column is likely a reference, why, and in which rows. `None` if nothing speaks
/// for that.
async fn weigh(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
    hint: &Hint<'_>,
) -> Result<Option<(bool, String, Option<String>)>, Error> {
    let type_column = if let Hint::Polymorphic(column) = hint { Some(*column) } else { None };
    let samples = samples(session, plan, table, column, type_column).await?;
    let root = &plan.root().name;
    let mut doubt = (samples.is_empty() && matches!(hint, Hint::Root))
        .then(|| (false, format!("is named like a reference to {root}, but is empty"), None));
    for (group, Sample { values, ids }) in samples.iter().filter(|(_, it)| !it.ids.is_empty()) {
        let nearly_all = ids.len() * 10 >= values * 9;
        let is_likely = match hint {
            _ if ids.iter().any(|id| id.len() >= DISTINCTIVE) => true,
            Hint::Root => true,
            Hint::Polymorphic(_) if is_named_after(group, root) => true,
            Hint::Other => continue,
            _ if !nearly_all => continue,
            // A number in the type column, as in Django, does not say which table it stands for.
            Hint::Polymorphic(_) => group.parse::<i64>().is_ok(),
            Hint::Referring => true,
            Hint::Nothing if ids.len() < SEVERAL => continue,
            Hint::Key if ids.len() < MANY => continue,
            _ if plan.key().column.kind != Kind::Integer => true,
            Hint::Key | Hint::Nothing => follows_key(session, plan, table, column).await?,
        };
        let rows = type_column.map(|column| format!(" where {} is {group}", column.name));
        let why = format!(
            "holds ids of {root}{} ({} of {values} sampled)",
            rows.unwrap_or_default(),
            ids.len()
        );
        let rows = type_column.map(|column| format!("{}={group}", column.name));
        if is_likely {
            return Ok(Some((true, why, rows)));
        }
        if type_column.is_some() || ids.len() >= MANY {
            doubt = Some((false, why.replacen("holds", "may hold", 1), rows));
        }
    }
    Ok(doubt)
}

/// Whether the value of a type column, such as `Blog::Post`, names this table.
fn is_named_after(value: &str, table: &str) -> bool {
    let noun = words_of(value).pop().unwrap_or_default();
    reference_names(table, "id").contains(&format!("{noun}id"))
}

/// Returns the names that a column would usually have if it referred to this key. The names are in
/// lower case and have no separators. For example, the table `wp_posts` gives `postid`.
fn reference_names(table: &str, key: &str) -> Vec<String> {
    let (noun, key) = (words_of(table).pop().unwrap_or_default(), words_of(key).concat());
    let endings = [("", ""), ("s", ""), ("es", ""), ("ies", "y"), ("people", "person")];
    let mut names = Vec::new();
    for (plural, singular) in endings {
        let Some(stem) = noun.strip_suffix(plural) else { continue };
        let noun = format!("{stem}{singular}");
        if !noun.is_empty() {
            names.extend([format!("{noun}id"), format!("{noun}{key}"), format!("id{noun}")]);
        }
    }
    if key.ends_with("id") && !["id", "uuid", "guid", "uid"].contains(&key.as_str()) {
        names.push(key);
    }
    names
}
