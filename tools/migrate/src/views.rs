//! A schema of views in which the new ids have the old column names, so that an app with an ORM can
//! follow a migration in one deployment.

use crate::engine::Step;
use crate::engine::viewing::{Running, Viewing};
use crate::options::Options;
use crate::session::Session;
use crate::store::{self, Note, State};
use crate::{Done, Error, Phase, runner};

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
    /// The migrations that exist and that the views show, and the event for their audit trails.
    migrations: Vec<String>,
    event: String,
    steps: Vec<Step>,
    warnings: Vec<String>,
}

impl Views {
    /// Prepares to create the views of these migrations in `schema`. If the schema exists, its views
    /// get the columns and rights that the tables have now; `migrations` may then be empty.
    ///
    /// # Errors
    /// - The database is not PostgreSQL.
    /// - A migration is not verified yet, is a widening, or is between two phases.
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
        let shown = viewing.contents(&mut session, schema).await?.map(|it| it.migrations);
        let migrations = chosen(schema, migrations, shown)?;
        let mut all = Vec::new();
        for name in &migrations {
            hold(&mut session, name).await?;
            let mut state = store::load(&mut session, name).await?;
            check_phase(&state)?;
            state.plan.method().refresh(&mut session, &mut state.plan).await?;
            all.push(Running { plan: state.plan, phase: state.phase, is_shown: true });
        }
        let others = store::states(&mut session).await?.into_iter();
        let others = others.filter(|state| !migrations.contains(&state.plan.name));
        all.extend(others.map(|it| Running { plan: it.plan, phase: it.phase, is_shown: false }));
        let (steps, warnings) = viewing.create(&mut session, schema, &all).await?;
        let event = format!("views in {schema}");
        Ok(Self { session, options, migrations, event, steps, warnings })
    }

    /// Prepares to drop the views and their schema, also after their migrations were forgotten. An
    /// app that still has the schema in its `search_path` then uses the tables themselves.
    ///
    /// # Errors
    /// If idgen has made no such schema, the schema also holds objects of the app, or another
    /// operator is at work.
    pub async fn remove(address: &str, schema: &str, options: Options) -> Result<Self, Error> {
        let mut session = Session::connect_for_long(address).await?;
        let viewing = viewing(&session, schema)?;
        let missing = || Error::Schema(format!("there is no schema {schema}"));
        let contents = viewing.contents(&mut session, schema).await?.ok_or_else(missing)?;
        let (mut migrations, mut warnings) = (Vec::new(), Vec::new());
        for State { plan, .. } in store::states(&mut session).await? {
            if !contents.migrations.contains(&plan.name) {
                continue;
            }
            hold(&mut session, &plan.name).await?;
            let catalog = session.sql().catalog(&mut session).await?;
            let lacks_names = catalog.columns.iter().any(|(table, column)| {
                catalog.tables[*table].is_same(plan.root()) && column.name == plan.key().new
            });
            warnings.extend(lacks_names.then(|| {
                format!(
                    "{} is not renamed yet, so an app on the views would get old ids or errors \
                     without them",
                    plan.name
                )
            }));
            migrations.push(plan.name);
        }
        let steps = viewing.remove(&mut session, schema, &contents).await?;
        let event = format!("dropped the views in {schema}");
        Ok(Self { session, options, migrations, event, steps, warnings })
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

    /// Carries the change out. After an interruption, prepare and apply it again.
    ///
    /// # Errors
    /// If the database refuses.
    pub async fn apply(mut self) -> Result<Vec<Done>, Error> {
        let done = runner::carry_out(&mut self.session, &self.steps, &self.options).await?;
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
            "the name of a schema has 1 to 63 bytes, not '{schema}'"
        )));
    }
    let refused = "only PostgreSQL has views that follow a migration; on this database, let the \
        app's model name the new columns";
    session.sql().viewing().ok_or_else(|| Error::Schema(refused.into()))
}

/// Returns the names of the migrations that the schema is to show. An app may be using the schema, so
/// the migrations that it shows already must stay the same.
fn chosen(
    schema: &str,
    asked: &[String],
    shown: Option<Vec<String>>,
) -> Result<Vec<String>, Error> {
    let mut asked = asked.to_vec();
    asked.sort();
    asked.dedup();
    match shown {
        Some(shown) if asked.is_empty() || asked == shown => Ok(shown),
        Some(shown) => Err(Error::Schema(format!(
            "the schema {schema} shows the new ids of {}, and an app may rely on that; name another \
             with --schema",
            shown.join(", ")
        ))),
        None if asked.is_empty() => Err(Error::Schema(format!(
            "there is no schema {schema} to refresh; name the migrations whose new ids it is to show"
        ))),
        None => Ok(asked),
    }
}

async fn hold(session: &mut Session, name: &str) -> Result<(), Error> {
    let holder = session.hold(name).await?;
    holder.map_or(Ok(()), |holder| Err(Error::Busy { name: name.into(), holder }))
}

fn check_phase(State { plan, phase, under_way, .. }: &State) -> Result<(), Error> {
    let name = plan.name.clone();
    match under_way {
        _ if plan.widens() => {
            Err(Error::Schema(format!("{name} keeps its ids and names, so it needs no views")))
        }
        Some(to) => Err(Error::UnderWay { name, to: *to, way: "advance or roll back" }),
        None if *phase < Phase::Verified => Err(Error::Schema(format!(
            "{name} is at {phase}, so apps must not see its new ids yet; advance to verified first"
        ))),
        None => Ok(()),
    }
}
