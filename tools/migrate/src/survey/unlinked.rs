//! Finds columns that hold old ids without a foreign key. The migration does not change them, so
//! their references would be cut off in the last phase.
//!
//! The values decide. A UUID or a long number does not match an id by chance, so one match is
//! enough. A small number does, so it blocks the migration only if the column's name suggests a
//! reference.
//!
//! A polymorphic column is judged once for each type, also after some of its types are declared.

use std::cmp::Reverse;
use std::collections::HashSet;

use idgen_core::shell::quoted;

use super::column_names::{full_name, shortest_name};
use super::hint::{Hint, hint, is_carrier};
use super::links::{HISTORY_ADVICE, misfit};
use super::naming::{
    TablesByName, is_named_after_user, may_name_a_row, names_a_category, names_a_person,
};
use super::polymorphic::{Meaning, Type, read_types};
use super::roles::{declared_type_column, is_excluded};
use super::sample::{
    DISTINCTIVE, Sample, is_json, is_list, is_text, maximum_is_near_last_id, sample,
    sample_documents, search,
};
use super::text_references;
use crate::Error;
use crate::check::UNLINKED;
use crate::engine::{dialect, keeps_value_condition};
use crate::schema::{Catalog, Column, Finding, Kind, Plan, Table};
use crate::session::Session;

/// How many distinct small numbers must be ids if the column's name gives no hint.
const SEVERAL: usize = 5;

/// From this many distinct matches on, a column gets a note even without any other evidence.
/// Another table's primary key gets a note only with at least this many.
const MANY: usize = 20;

/// A column, or one type of a polymorphic column, that may hold old ids.
pub(crate) struct Suspect {
    /// The argument for `--reference` and `--dismiss`.
    // Stored text: the subject of an `unlinked` finding, which the last gate looks up in the plan.
    pub(crate) name: String,
    /// The full name, without quotes.
    pub(crate) full_name: String,
    pub(crate) likelihood: Likelihood,
    /// How many distinct values of the sample are old ids.
    matches: usize,
    /// The evidence, worded to follow the column's name in a message, such as "could not be read".
    pub(crate) why: String,
    /// What the operator can do if it is a reference.
    advice: String,
    /// What the operator can do about it at the last gate.
    pub(crate) late_advice: String,
}

/// What the values of a column show.
struct Evidence {
    /// `:TYPE_COLUMN=VALUE` if only the rows of one type were read.
    of_type: Option<String>,
    likelihood: Likelihood,
    why: String,
    sample: Sample,
}

impl Evidence {
    /// Creates the evidence about a column of which no value was read.
    fn new(likelihood: Likelihood, why: String) -> Self {
        Self { of_type: None, likelihood, why, sample: Sample::default() }
    }

    fn is_likely(&self) -> bool {
        self.likelihood == Likelihood::Likely
    }

    fn for_whole_column(self) -> Self {
        Self { of_type: None, ..self }
    }
}

/// Adds a finding for each column that may be a reference without a foreign key.
pub(super) async fn find(
    session: &mut Session,
    catalog: &Catalog,
    plan: &mut Plan,
) -> Result<(), Error> {
    let harm = plan.goal().unlinked_harm;
    let root = plan.root().name.clone();
    for Suspect { name, likelihood, why, advice, .. } in suspects(session, catalog, plan).await? {
        let warning = format!(
            "{name} {why}: no foreign key leads to it, so it would {harm}; if it is a reference \
             to {root}, {advice}; otherwise exclude it with --dismiss"
        );
        match likelihood {
            Likelihood::Likely => plan.stop_at(UNLINKED, &name, warning),
            Likelihood::Possible | Likelihood::Unlikely => {
                let note = format!("{name} {why}: if it is a reference, {advice}");
                plan.findings.push(Finding::note(note));
            }
        }
    }
    Ok(())
}

/// Examines every column and type that has no foreign key, and that the operator has neither
/// declared nor dismissed. The strongest suspects come first.
pub(crate) async fn suspects(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Vec<Suspect>, Error> {
    // If the old key stays, its references stay valid.
    if plan.keep_key {
        return Ok(Vec::new());
    }

    let tables = TablesByName::new(&catalog.tables);
    let foreign_keys = foreign_key_columns(catalog);

    let mut suspects = Vec::new();
    for (table, column) in catalog.all_columns() {
        let full_name = full_name(table, column);
        if is_excluded(plan, &full_name, "") {
            continue;
        }

        let hint = match undeclared_types(plan, table, column) {
            Some(hint) => hint,
            None if is_candidate(&foreign_keys, plan, table, column) => {
                match declared_type_column(catalog, plan, table, column) {
                    Some(types) => Hint::Polymorphic {
                        type_column: types.clone(),
                        undeclared_rows: "1 = 1".into(),
                    },
                    None => hint(catalog, &tables, plan, table, column),
                }
            }
            None => continue,
        };

        let candidate = Candidate { catalog, plan, table, column };
        let mut found = match candidate.gather_evidence(session, &hint).await {
            Ok(found) => found,
            Err(error) if error.is_connection_lost() => return Err(error),
            // The operator may lack the privilege to read this table. That must not prevent a plan,
            // so the column is reported as unread, and judged by its name alone.
            Err(_) => {
                let likelihood = if hint.suggests_reference() {
                    Likelihood::Likely
                } else {
                    Likelihood::Possible
                };
                vec![Evidence::new(likelihood, "could not be read".into())]
            }
        };

        found.retain(|evidence| match &evidence.of_type {
            Some(of_type) => !is_excluded(plan, &full_name, of_type),
            None => true,
        });
        // A widening changes the whole column, so one type is enough.
        if plan.widens() {
            let first_likely = found.iter().position(Evidence::is_likely);
            let strongest = found.into_iter().nth(first_likely.unwrap_or(0));
            found = Vec::from_iter(strongest.map(Evidence::for_whole_column));
        }
        suspects.extend(found.into_iter().map(|evidence| candidate.suspect(evidence)));
    }

    // The operator has to resolve every likely suspect, so those keep the order of the catalog.
    suspects.sort_by_key(|suspect| match suspect.likelihood {
        Likelihood::Likely => Reverse((suspect.likelihood, 0)),
        _ => Reverse((suspect.likelihood, suspect.matches)),
    });
    Ok(suspects)
}

/// If a column is declared for some of its types, returns the hint for its other rows.
fn undeclared_types(plan: &Plan, table: &Table, column: &Column) -> Option<Hint> {
    let mut carriers = plan.carriers.iter();
    let carrier = carriers.find(|carrier| {
        carrier.column.name == column.name && plan.tables[carrier.table].is_same(table)
    })?;

    // Only the declaration of a polymorphic column has a condition (`when`).
    let declaration = plan.declared(carrier)?;
    let (type_column, _declared_types) = declaration.when?;

    // The migration leaves the values of all other types unchanged, so those rows must still be
    // examined.
    let cell = |column: &str| format!("c.{}", dialect(plan.engine).quote(column));
    let undeclared_rows = keeps_value_condition(plan, carrier, &cell, &column.name)?;
    Some(Hint::Polymorphic { type_column, undeclared_rows })
}

/// Whether a column can hold old ids, but is neither in the plan nor in any foreign key.
fn is_candidate(foreign_keys: &ColumnSet<'_>, plan: &Plan, table: &Table, column: &Column) -> bool {
    has_fitting_type(plan, column)
        && !foreign_keys.contains(&(table.schema.as_deref(), &table.name, &column.name))
        && !is_carrier(plan, table, column)
}

/// Columns, each with its schema, its table and its name.
type ColumnSet<'a> = HashSet<(Option<&'a str>, &'a str, &'a str)>;

/// Lists the columns that are in a foreign key. That of a partition counts for its whole table.
fn foreign_key_columns(catalog: &Catalog) -> ColumnSet<'_> {
    let mut columns = HashSet::new();
    for key in &catalog.references {
        let table = &catalog.tables[catalog.top_level_table(key.table)];
        for column in &key.columns {
            columns.insert((table.schema.as_deref(), table.name.as_str(), column.as_str()));
        }
    }
    columns
}

/// Whether a column's type can hold old ids. In a widening, only narrow types matter.
fn has_fitting_type(plan: &Plan, column: &Column) -> bool {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;

    // A NUMERIC column can hold integer ids. A widening cares only if it has at most 10 digits,
    // like a 32-bit integer.
    let is_numeric_id = column.kind == Kind::Other
        && key.kind == Kind::Integer
        && whole_digits(column).is_some_and(|digits| digits <= 10 || !plan.widens());
    if is_numeric_id {
        return true;
    }
    if plan.widens() {
        let is_narrow = column.kind == Kind::Integer && sql.greatest(column) < i64::MAX.into();
        return is_narrow || ["integer[]", "smallint[]"].contains(&column.stored_type());
    }
    if is_json(column) {
        return true;
    }
    if is_list(column) {
        return !["real[]", "double precision[]"].contains(&column.stored_type());
    }

    match column.kind {
        Kind::Time => false,
        _ if is_text(column) => true,
        kind if kind == key.kind || !sql.enforces_types() => true,
        kind => kind == Kind::Uuid && key.kind != Kind::Integer,
    }
}

/// The digits of a NUMERIC column that may hold whole numbers, as schemas from Oracle have for ids.
fn whole_digits(column: &Column) -> Option<u32> {
    match column.stored_type().split(['(', ',', ')']).collect::<Vec<_>>()[..] {
        ["numeric"] => Some(u32::MAX),
        ["numeric" | "decimal", digits, "0", ..] => digits.parse().ok(),
        _ => None,
    }
}

/// How strongly a sample suggests that its column is a reference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Likelihood {
    /// The column is not mentioned.
    Unlikely,
    /// The column gets a note.
    Possible,
    /// The column blocks the migration until the operator declares, dismisses or accepts it.
    Likely,
}

/// A column whose values are compared with the old ids.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    catalog: &'a Catalog,
    plan: &'a Plan,
    table: &'a Table,
    column: &'a Column,
}

impl Candidate<'_> {
    /// Returns the evidence that the column is a reference: at most one entry, or one per type if
    /// the column is polymorphic.
    async fn gather_evidence(
        self,
        session: &mut Session,
        hint: &Hint,
    ) -> Result<Vec<Evidence>, Error> {
        let Self { catalog, plan, table, .. } = self;
        if let Hint::Polymorphic { type_column, undeclared_rows } = hint {
            let mut found = Vec::new();
            for row_type in
                read_types(session, catalog, plan, table, type_column, undeclared_rows).await?
            {
                found.extend(self.evidence_from_type(session, type_column, &row_type).await?);
            }
            return Ok(found);
        }

        let found = self.evidence_from_all_rows(session, hint).await?;
        if found.as_ref().is_some_and(Evidence::is_likely) {
            return Ok(Vec::from_iter(found));
        }
        Ok(Vec::from_iter(self.evidence_from_documents(session).await?.or(found)))
    }

    /// Looks for ids inside JSON, if the column can hold any.
    async fn evidence_from_documents(
        self,
        session: &mut Session,
    ) -> Result<Option<Evidence>, Error> {
        let Self { plan, table, column, .. } = self;
        if plan.widens() || !(is_json(column) || is_text(column)) {
            return Ok(None);
        }

        let sample = sample_documents(session, plan, table, column).await?;
        if sample.ids.is_empty() {
            return Ok(None);
        }
        let why = self.describe_matches(true, &sample) + " inside JSON";
        Ok(Some(Evidence { of_type: None, likelihood: Likelihood::Likely, why, sample }))
    }

    /// Weighs a sample of all rows of the column.
    async fn evidence_from_all_rows(
        self,
        session: &mut Session,
        hint: &Hint,
    ) -> Result<Option<Evidence>, Error> {
        let Self { plan, table, column, .. } = self;
        // A sample sees only the first rows, which may all refer to deleted ones. So search all rows
        // if one match is enough.
        let is_of_key_type = column.kind == plan.key().column.kind;
        let has_uuids = is_of_key_type && matches!(column.kind, Kind::Uuid | Kind::Bytes);
        let sample = match hint.suggests_reference() || has_uuids {
            true => search(session, plan, table, column, "1 = 1").await?,
            false => sample(session, plan, table, column, "1 = 1").await?,
        };
        if matches!(hint, Hint::NamedAfterRoot) && sample.values == 0 {
            let why = format!("is named like a reference to {}, but is empty", plan.root().name);
            return Ok(Some(Evidence::new(Likelihood::Possible, why)));
        }

        let likelihood = self.likelihood(session, hint, &sample).await?;
        if likelihood == Likelihood::Unlikely {
            return Ok(None);
        }

        // Under a name such as `buyer_id`, small numbers may still be the ids of another table.
        let is_certain = likelihood == Likelihood::Likely
            && (is_distinctive(&sample) || !matches!(hint, Hint::NamedLikeReference));
        let why = self.describe_matches(is_certain, &sample);
        Ok(Some(Evidence { of_type: None, likelihood, why, sample }))
    }

    /// Judges a column by its name, and by the share of its sampled values that are old ids.
    async fn likelihood(
        self,
        session: &mut Session,
        hint: &Hint,
        sample: &Sample,
    ) -> Result<Likelihood, Error> {
        let Self { plan, column, .. } = self;
        let root = &plan.root().name;
        let ids = sample.ids.len();

        if ids == 0 {
            return Ok(Likelihood::Unlikely);
        }
        if is_distinctive(sample) || hint.suggests_reference() {
            return Ok(Likelihood::Likely);
        }
        if matches!(hint, Hint::IdOfOtherTable) {
            return Ok(Likelihood::Unlikely);
        }

        // Without a foreign key, references to deleted rows stay behind and match no id. So it is
        // enough that half of the values match.
        if ids * 2 < sample.values {
            return Ok(Likelihood::Unlikely);
        }
        if is_named_after_user(&column.name, root) {
            return Ok(Likelihood::Likely);
        }
        self.likelihood_if_most_match(session, hint, sample).await
    }

    /// Most sampled values are old ids. That is also true of a quantity or a status whose small
    /// numbers equal the first ids, so this looks for further signs of a reference.
    async fn likelihood_if_most_match(
        self,
        session: &mut Session,
        hint: &Hint,
        sample: &Sample,
    ) -> Result<Likelihood, Error> {
        let Self { plan, table, column, .. } = self;
        let ids = sample.ids.len();

        if self.is_indexed() && may_name_a_row(&column.name, &plan.root().name) {
            return Ok(Likelihood::Likely);
        }

        let are_too_few = match hint {
            Hint::NoClue => ids < SEVERAL && !self.may_refer_to_few(ids),
            Hint::OwnPrimaryKey => ids < MANY,
            _ => false,
        };
        if are_too_few {
            return Ok(Likelihood::Unlikely);
        }

        // Unlike small numbers, strings seldom match by chance.
        let has_string_id = sample.ids.iter().any(|id| id.parse::<i64>().is_err());
        if has_string_id {
            return Ok(Likelihood::Likely);
        }

        let may_be_quantity = matches!(hint, Hint::NoClue)
            && ids < MANY
            && !is_list(column)
            && !self.is_indexed()
            && plan.key().column.kind == Kind::Integer;
        if may_be_quantity && !maximum_is_near_last_id(session, plan, table, column).await? {
            return Ok(Likelihood::Unlikely);
        }
        Ok(Likelihood::Possible)
    }

    /// Weighs a sample of the rows that have this value in the type column `types`.
    async fn evidence_from_type(
        self,
        session: &mut Session,
        types: &Column,
        row_type: &Type,
    ) -> Result<Option<Evidence>, Error> {
        let Self { plan, table, column, .. } = self;
        let is_ours = row_type.meaning == Meaning::Migrated;
        let is_undecided = row_type.meaning == Meaning::Unknown && row_type.value.is_some();
        let sample = match is_ours || is_undecided {
            true => search(session, plan, table, column, &row_type.rows).await?,
            false => sample(session, plan, table, column, &row_type.rows).await?,
        };

        let is_certain = is_ours || is_distinctive(&sample);
        if sample.ids.is_empty() || !(is_certain || is_undecided) {
            return Ok(None);
        }

        let doubt = match row_type.model.as_ref().or(row_type.value.as_ref()) {
            Some(name) if !is_certain => {
                format!(", and only the app knows the table of the type {name}")
            }
            _ => String::new(),
        };
        Ok(Some(Evidence {
            of_type: row_type.value.as_ref().map(|value| format!(":{}={value}", types.name)),
            likelihood: Likelihood::Likely,
            why: self.describe_matches(is_certain, &sample) + &doubt,
            sample,
        }))
    }

    /// Whether a column that holds only this many different ids is worth a note. A few people may own
    /// all rows of a table, but a flag or a status matches the first ids too.
    fn may_refer_to_few(self, ids: usize) -> bool {
        let name = &self.column.name;
        let is_unique = self.catalog.is_unique(self.table, self.column);

        // A unique column probably numbers its own rows, and 1, 2, 3 match the first ids by chance.
        let is_shared = ids > 1 && !is_unique && !names_a_category(name);
        self.is_indexed() && (names_a_person(name) || is_shared)
    }

    /// Whether an index begins with the column, as it does for most references.
    fn is_indexed(self) -> bool {
        self.catalog.is_indexed(self.table, self.column)
    }

    fn describe_matches(self, is_certain: bool, Sample { values, ids, .. }: &Sample) -> String {
        let holds = if is_certain { "holds" } else { "may hold" };
        format!(
            "{holds} ids of {root} ({matches} of {values} sampled)",
            root = self.plan.root().name,
            matches = ids.len()
        )
    }

    fn suspect(self, Evidence { of_type, likelihood, why, sample }: Evidence) -> Suspect {
        let Self { catalog, plan, table, column } = self;
        let full_name = full_name(table, column) + of_type.as_deref().unwrap_or("");
        let mut name = shortest_name(catalog, table, column);
        if let Some(of_type) = &of_type {
            name = quoted(&format!("{name}{of_type}")).to_string();
        }

        let is_polymorphic = of_type.is_some();
        let has_unmatched = sample.ids.len() < sample.values;
        let advice = if is_list(column) || sample.is_in_documents {
            plan.goal().list_advice.into()
        } else if sample.is_respelled && is_text(column) {
            // A declared reference must equal its key.
            text_references::advice()
        } else if is_polymorphic && is_text(column) && plan.key().column.kind != Kind::Text {
            // Other tables may need the column's type, even if SQLite would allow a declaration.
            text_references::advice()
        } else if let Some(misfit) = misfit(plan, column, is_polymorphic) {
            misfit.advice
        } else if has_unmatched && !plan.widens() {
            format!(
                "migrate it with --reference, but some values match no row, and {HISTORY_ADVICE}"
            )
        } else {
            "migrate it with --reference".into()
        };
        let late_advice = self.late_advice(is_polymorphic, &sample);
        Suspect { name, full_name, likelihood, matches: sample.ids.len(), why, advice, late_advice }
    }

    /// Lists only the steps that a running migration accepts for this column.
    fn late_advice(self, is_polymorphic: bool, sample: &Sample) -> String {
        let Self { plan, table, column, .. } = self;
        if plan.widens() {
            return "widen it yourself, or exclude it with --dismiss".into();
        }

        let holds_one_id = !is_list(column) && !is_json(column) && !sample.is_in_documents;
        let can_be_declared = holds_one_id && !is_carrier(plan, table, column);
        let can_be_adopted = plan.method().adoption_steps().is_some()
            && !sample.is_respelled
            && misfit(plan, column, is_polymorphic).is_none();

        let mut advice = String::new();
        if can_be_declared && can_be_adopted {
            advice += "take it in with `idgen migrate adopt --reference`, or ";
        }
        advice += "pass ";
        if can_be_declared && is_text(column) {
            advice +=
                "--text-reference if it holds ids as text, which `idgen migrate repair` replaces, ";
        }
        advice + "--keep-old-ids if it is to keep them, or --dismiss if it holds no ids"
    }
}

fn is_distinctive(sample: &Sample) -> bool {
    sample.ids.iter().any(|id| id.len() >= DISTINCTIVE)
}
