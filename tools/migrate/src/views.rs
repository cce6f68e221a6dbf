//! A schema of views in which the new ids have the old column names, so that an app with an ORM can
//! follow a migration in one deployment.
//!
//! Such a schema *shows* the new ids of certain migrations. Its `Contents` are its stored record of
//! them, and a `Scope` adds the present state of all migrations.

use idgen_core::shell::quoted;

use crate::check::{Check, VIEWS};
use crate::engine::Step;
use crate::engine::viewing::{Contents, Scope, Viewing};
use crate::options::Options;
use crate::schema::{Catalog, Table};
use crate::session::Session;
use crate::store::{self, MigrationState, Note};
use crate::survey::text_references;
use crate::{Done, Error, Phase, gate, runner};

/// A change of a schema of views on PostgreSQL, which [`apply`](Self::apply) carries out.
///
/// The schema has a view for each table of its migrations. An app that has the schema first in its
/// `search_path` reads and writes new ids under the old names, from the phase `verified` on. The
/// views stay valid through the last phase and [`rename`](crate::Migration::rename).
///
/// # Example
/// ```no_run
/// use idgen_migrate::{Options, Views};
///
/// # async fn run() -> Result<(), idgen_migrate::Error> {
/// let address = "postgres://operator@db/shop";
/// let views = Views::create(address, "next", &["users".into()], Options::default()).await?;
/// assert!(views.warnings().is_empty());
/// views.apply().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Views {
    session: Session,
    options: Options,
    /// What the schema is to show, or `None` if it is to be dropped.
    scope: Option<Scope>,
    /// The migrations that exist and that the views show, and the event for their audit trails.
    migrations: Vec<String>,
    event: String,
    steps: Vec<Step>,
    warnings: Vec<String>,
    /// A failed check for each hazard that the operator has not accepted.
    hazards: Vec<Check>,
    /// Whether the schema exists already.
    is_refresh: bool,
}

impl Views {
    /// Prepares to create the views of these migrations in `schema`. If the schema exists, its views
    /// get the columns, defaults and privileges that the tables have now. `migrations` may then be empty,
    /// and the migrations may have been forgotten.
    ///
    /// # Errors
    /// - The database is not PostgreSQL.
    /// - A migration is not verified yet, is a widening, or is between two phases.
    /// - The stored plan of a migration is damaged.
    /// - The schema exists for other migrations, or idgen has not made it.
    /// - Another operator is at work.
    pub async fn create(
        address: &str,
        schema: &str,
        migrations: &[String],
        options: Options,
    ) -> Result<Self, Error> {
        let mut session = Session::connect_for_long(address).await?;
        let viewing = viewing(&session, schema)?;
        let present = viewing.contents(&mut session, schema).await?;
        let is_refresh = present.is_some();
        let contents = existing_or_new_contents(schema, migrations, present)?;

        for name in &contents.migrations {
            lock_migration(&mut session, name).await?;
        }

        let mut scope = gate::views::scope(&mut session, schema, contents).await?;
        for name in scope.contents.migrations.clone() {
            let running = scope.migrations.iter_mut().find(|running| running.plan.name == name);
            match running {
                // The migration was forgotten, but its views stay.
                None if is_refresh => {}
                None => return Err(Error::Unknown { name }),
                Some(running) if running.is_shown => {
                    running.plan.check_intact()?;
                    check_phase(&store::load(&mut session, &name).await?)?;
                    running.plan.method().refresh(&mut session, &mut running.plan).await?;
                }
                // A later migration has the same name. That matters only if the operator has named it.
                Some(_) if migrations.is_empty() => {}
                Some(_) => {
                    return Err(Error::Schema(format!(
                        "the schema {schema} shows the ids of an earlier migration {name}, and an \
                         app may rely on that; choose another with --schema"
                    )));
                }
            }
        }

        let shown = scope.migrations.iter().filter(|running| running.is_shown);
        let mut views = Self {
            session,
            options,
            migrations: shown.map(|running| running.plan.name.clone()).collect(),
            scope: Some(scope),
            event: format!("views in {schema}"),
            steps: Vec::new(),
            warnings: Vec::new(),
            hazards: Vec::new(),
            is_refresh,
        };
        // There are no extra tables yet, but this also computes the steps and the warnings.
        views.extend_and_plan(Vec::new()).await?;
        Ok(views)
    }

    /// Gives further tables a view, for an ORM that looks for all its tables in one schema. Write each
    /// as `table` or `schema.table`. A refresh keeps these views.
    ///
    /// # Errors
    /// If a name fits no table or several, two tables have the same name, or the views are to be
    /// dropped.
    pub async fn add_tables(&mut self, names: &[String]) -> Result<(), Error> {
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let schema = &self.scope.as_ref().ok_or_else(being_dropped_error)?.schema;
        let tables = names.iter().map(|name| find_table(&catalog, schema, name));
        let tables = tables.collect::<Result<_, _>>()?;
        self.extend_and_plan(tables).await
    }

    /// Like [`add_tables`](Self::add_tables), for all tables of each schema that holds a migrated table.
    ///
    /// # Errors
    /// If two tables have the same name, or the views are to be dropped.
    pub async fn add_all_tables(&mut self) -> Result<(), Error> {
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let scope = self.scope.as_ref().ok_or_else(being_dropped_error)?;

        let shown = scope.migrations.iter().filter(|running| running.is_shown);
        let mut schemas: Vec<_> = shown.map(|running| running.plan.root().schema.clone()).collect();
        if schemas.is_empty() {
            // All migrations were forgotten, so use the schemas of the tables that have views.
            schemas.extend(scope.contents.tables.iter().map(|table| Some(table.schema.clone())));
        }

        let tables = top_level_tables(&catalog).filter(|table| schemas.contains(&table.schema));
        let tables = tables.cloned().collect();
        self.extend_and_plan(tables).await
    }

    /// Adds tables to the scope, and derives the steps and the warnings from it.
    async fn extend_and_plan(&mut self, tables: Vec<Table>) -> Result<(), Error> {
        let scope = self.scope.as_mut().ok_or_else(being_dropped_error)?;
        let viewing = viewing(&self.session, &scope.schema)?;

        let earlier_count = scope.further.len();
        scope.further.extend(tables);
        let mut comparison = viewing.compare(&mut self.session, scope).await?;
        if !comparison.obstacles.is_empty() {
            // Remove the tables again, so that the caller can still apply the change without them.
            scope.further.truncate(earlier_count);
            return Err(Error::Schema(comparison.obstacles.join("; ")));
        }

        // Record the hazards that the operator accepts. The steps store that record, so they must
        // then be built again.
        let mut hazards = viewing.mixing_objects(&mut self.session, scope).await?;
        hazards.append(&mut comparison.hazards);
        let accepted_count = scope.contents.accepted.len();
        self.hazards.clear();
        for hazard in &hazards {
            let check = Check::new(hazard.check, false, &hazard.what);
            if !gate::blocks_gate(&check, &self.options) {
                scope.contents.accepted.insert(hazard.subject.clone());
            } else if !scope.contents.accepted.contains(&hazard.subject) {
                self.hazards.push(check);
            }
        }
        if scope.contents.accepted.len() > accepted_count {
            comparison = viewing.compare(&mut self.session, scope).await?;
        }

        let (steps, warnings) = viewing.prepare(scope)?;
        let hazards = hazards.into_iter().map(|hazard| hazard.what).collect();
        self.steps = [steps, comparison.steps].concat();
        self.warnings = [warnings, hazards, comparison.strays, comparison.warnings].concat();

        let catalog = self.session.sql().catalog(&mut self.session).await?;
        for running in &scope.migrations {
            if running.is_shown && running.phase < Phase::Contracted {
                self.warnings.extend(text_references::warnings(&catalog, &running.plan));
            }
        }
        Ok(())
    }

    /// Returns the statements that create a role for the next version of the app. That role has the
    /// privileges and settings of `role`, but the schema of views comes first in its `search_path`. Its
    /// name joins both names, as in `app_next`. `None` stands for the owner of the migrated table.
    ///
    /// # Errors
    /// If there is no such role, the views are to be dropped, or they have a
    /// [hazard](Self::check_hazards).
    pub async fn role_statements(&mut self, role: Option<&str>) -> Result<Vec<String>, Error> {
        self.check_hazards()?;
        let scope = self.scope.as_ref().ok_or_else(being_dropped_error)?;
        viewing(&self.session, &scope.schema)?.role(&mut self.session, scope, role).await
    }

    /// Prepares to drop the views and their schema, also after their migrations were forgotten. An
    /// app that still has the schema in its `search_path` then uses the tables themselves.
    ///
    /// # Errors
    /// - idgen has made no such schema, or it also holds objects of the app.
    /// - After the last phase, the views show a column that is not renamed yet, and the options do not
    ///   accept `views`.
    /// - Another operator is at work.
    pub async fn remove(address: &str, schema: &str, options: Options) -> Result<Self, Error> {
        let mut session = Session::connect_for_long(address).await?;
        let viewing = viewing(&session, schema)?;
        let missing = || Error::Schema(format!("there is no schema {schema}"));
        let contents = viewing.contents(&mut session, schema).await?.ok_or_else(missing)?;

        let mut migrations = Vec::new();
        let mut warnings = Vec::new();
        let mut renames = Vec::new();
        for state in store::states(&mut session).await? {
            let plan = &state.plan;
            if !contents.shows(plan) {
                continue;
            }
            lock_migration(&mut session, &plan.name).await?;

            let catalog = session.sql().catalog(&mut session).await?;
            let has_new_name = catalog.column(plan.root(), &plan.key().new).is_some();
            let can_roll_back = state.phase < Phase::Contracted && !state.is_contracting();
            if has_new_name && can_roll_back {
                warnings.push(format!(
                    "{} is not renamed yet, so an app on the views would get old ids or errors \
                     without them; drop them only to roll back",
                    plan.name
                ));
            } else if has_new_name {
                renames.push(format!("idgen migrate rename {}", quoted(&plan.name)));
            }
            migrations.push(state.plan.name);
        }

        if renames.is_empty() {
            renames = renames_after_forget(&mut session, &contents).await?;
        }
        if !renames.is_empty() {
            let found = format!(
                "the views show columns that are not renamed yet, so an app would fail without them: \
                 first run `{}`; accept this only if every app uses the new column names",
                renames.join("; ")
            );
            gate::enforce("dropping the views", &[Check::new(VIEWS, false, found)], &options)?;
        }

        let steps = viewing.remove(&mut session, schema, &contents).await?;
        let event = format!("dropped the views in {schema}");
        Ok(Self {
            session,
            options,
            scope: None,
            migrations,
            event,
            steps,
            warnings,
            hazards: Vec::new(),
            is_refresh: true,
        })
    }

    /// The steps that [`apply`](Self::apply) runs.
    #[must_use]
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// What would not work for an app on the views after this change, and what to do about it.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Checks that an app on the views would not silently read or write wrong values. The options can
    /// accept the names in [`Check::OF_VIEWS`], which the schema then records.
    ///
    /// # Errors
    /// If there is such a hazard, and the operator has not accepted it.
    pub fn check_hazards(&self) -> Result<(), Error> {
        gate::enforce("the views", &self.hazards, &self.options)
    }

    /// Carries the change out. After an interruption, prepare and apply it again.
    ///
    /// # Errors
    /// If the database refuses, or a new schema would have a [hazard](Self::check_hazards). A refresh
    /// always runs, because an app may depend on it.
    pub async fn apply(mut self) -> Result<Vec<Done>, Error> {
        if !self.is_refresh {
            self.check_hazards()?;
        }

        let done = runner::carry_out(&mut self.session, &self.steps, &self.options).await?;
        for migration in self.scope.iter().flat_map(|scope| &scope.migrations) {
            // The app's role needs to read our objects for its backups. A failure only yields a
            // warning, and the views work regardless.
            gate::owners::grant_dump_privileges(&mut self.session, &migration.plan).await;
        }

        let entry = Note::new(&self.options, self.event, store::json(&done)?);
        for name in &self.migrations {
            store::note(&mut self.session, name, &entry).await?;
        }
        Ok(done)
    }
}

fn viewing(session: &Session, schema: &str) -> Result<&'static dyn Viewing, Error> {
    // The server would cut a longer name short.
    if !(1..=63).contains(&schema.len()) {
        return Err(Error::Schema(format!(
            "invalid schema name '{schema}'; it must have 1 to 63 bytes"
        )));
    }

    let refused = "only PostgreSQL has views that follow a migration; on this database, let the \
        app's model name the new columns";
    session.sql().viewing().ok_or_else(|| Error::Schema(refused.into()))
}

/// Returns the statements that rename the columns which have replaced their old ones under a new name.
/// Earlier releases could forget a migration at that point.
async fn renames_after_forget(
    session: &mut Session,
    contents: &Contents,
) -> Result<Vec<String>, Error> {
    let sql = session.sql();
    let catalog = sql.catalog(session).await?;

    let mut statements = Vec::new();
    for shown in &contents.tables {
        let table = Table::new(Some(shown.schema.clone()), shown.name.clone());
        for (new, old) in &shown.aliases {
            if catalog.column(&table, new).is_some() && catalog.column(&table, old).is_none() {
                let [new, old] = [new, old].map(|name| sql.quote(name));
                statements
                    .push(format!("ALTER TABLE {} RENAME {new} TO {old}", sql.name_of(&table)));
            }
        }
    }
    Ok(statements)
}

fn being_dropped_error() -> Error {
    Error::Schema("the views are about to be dropped; use `Views::create` instead".into())
}

/// Lists the tables that are not partitions of another.
fn top_level_tables(catalog: &Catalog) -> impl Iterator<Item = &Table> {
    catalog
        .tables
        .with_ids()
        .filter(|(id, _)| catalog.top_level_table(*id) == *id)
        .map(|(_, table)| table)
}

/// Finds the table with this name outside the schema of views.
fn find_table(catalog: &Catalog, views: &str, name: &str) -> Result<Table, Error> {
    let fits = |table: &&Table| {
        let schema = table.schema.as_deref().unwrap_or_default();
        schema != views && (table.name == name || format!("{schema}.{}", table.name) == name)
    };
    match catalog.tables.iter().filter(fits).collect::<Vec<_>>()[..] {
        [table] => Ok(table.clone()),
        [] => Err(Error::Schema(format!("there is no table {name} to show"))),
        _ => {
            Err(Error::Schema(format!("several schemas have a table {name}; write SCHEMA.{name}")))
        }
    }
}

/// Returns the record of an existing schema, or creates the record for a new one. An app may be
/// using the schema, so the migrations that it shows already must stay the same.
fn existing_or_new_contents(
    schema: &str,
    asked: &[String],
    present: Option<Contents>,
) -> Result<Contents, Error> {
    let mut asked = asked.to_vec();
    asked.sort();
    asked.dedup();
    match present {
        Some(present) if asked.is_empty() || asked == present.migrations => Ok(present),
        Some(present) => Err(Error::Schema(format!(
            "the schema {schema} shows the new ids of {}, and an app may rely on that; choose \
             another with --schema",
            present.migrations.join(", ")
        ))),
        None if asked.is_empty() => Err(Error::Schema(format!(
            "there is no schema {schema} to refresh; pass the migrations whose new ids it should show"
        ))),
        None => Ok(Contents { migrations: asked, ..Contents::default() }),
    }
}

async fn lock_migration(session: &mut Session, name: &str) -> Result<(), Error> {
    match session.lock_or_get_holder(name).await? {
        Some(holder) => Err(Error::Busy { name: name.into(), holder }),
        None => Ok(()),
    }
}

/// Checks that apps may see the new ids of this migration.
fn check_phase(state: &MigrationState) -> Result<(), Error> {
    let MigrationState { plan, phase, .. } = state;
    let name = &plan.name;
    if plan.widens() {
        return Err(Error::Schema(format!("{name} keeps its ids and names, so it needs no views")));
    }

    state.check_idle()?;
    if plan.unfinished_adoption().is_some() {
        return Err(Error::Schema(format!(
            "an adoption was interrupted, so rows of {name} may lack new ids; run `idgen migrate \
             adopt` again first"
        )));
    }
    if *phase < Phase::Verified {
        return Err(Error::Schema(format!(
            "{name} is at {phase}, so apps must not see its new ids yet; advance to verified first"
        )));
    }
    Ok(())
}
