//! What an engine must do to offer a schema of views.
//!
//! In these views, the new ids have the names of the old columns. So the app's next version can use
//! them before the migration ends. A migration is *shown* if the views have its new ids.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::reader::Answer;
use super::step::Step;
use crate::schema::{Plan, Table};
use crate::session::Session;
use crate::{Error, Phase};

/// What a schema of views records about itself. The record outlives the migrations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Contents {
    /// The migrations whose new ids the views show, in the order of their names.
    pub(crate) migrations: Vec<String>,
    /// The names of the views.
    pub(crate) views: Vec<String>,
    /// The table of each view. A record may have none: see `refit.rs`.
    #[serde(default)]
    pub(crate) tables: Vec<ShownTable>,
    /// The fence of each migration, which distinguishes it from a later migration with the same
    /// name.
    #[serde(default)]
    pub(crate) fences: BTreeMap<String, Option<u64>>,
    /// The subjects of the hazards that the operator has accepted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) accepted: BTreeSet<String>,
}

impl Contents {
    /// Whether the views show the new ids of this migration.
    pub(crate) fn shows(&self, plan: &Plan) -> bool {
        self.migrations.contains(&plan.name)
            && self.fences.get(&plan.name).is_none_or(|fence| *fence == plan.fence)
    }
}

/// A table that has a view of the same name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShownTable {
    pub(crate) schema: String,
    pub(crate) name: String,
    /// Maps each column of new ids to its name in the view.
    pub(crate) aliases: BTreeMap<String, String>,
}

/// A migration of the database.
#[derive(Debug)]
pub(crate) struct Running {
    pub(crate) plan: Plan,
    pub(crate) phase: Phase,
    /// Whether the views show its new ids.
    pub(crate) is_shown: bool,
}

/// What a schema of views is to show.
#[derive(Debug)]
pub(crate) struct Scope {
    pub(crate) schema: String,
    /// The schema's record. For a new schema, it has only the names of the migrations.
    pub(crate) contents: Contents,
    /// All migrations of the database.
    pub(crate) migrations: Vec<Running>,
    /// Further tables that the operator has asked for.
    pub(crate) further: Vec<Table>,
}

impl Scope {
    /// The shown migrations whose tables still have old ids.
    pub(crate) fn unfinished(&self) -> impl Iterator<Item = &Running> {
        self.migrations
            .iter()
            .filter(|running| running.is_shown && running.phase < Phase::Contracted)
    }
}

/// Something that makes an app on the views read or write wrong values without an error.
#[derive(Clone, Debug)]
pub(crate) struct Hazard {
    /// The name for `--accept`.
    pub(crate) check: &'static str,
    /// The object that it is about.
    // Stored text: the record of a schema lists the accepted subjects.
    pub(crate) subject: String,
    /// What goes wrong, and what to do about it.
    pub(crate) what: String,
}

/// The result of comparing the views with their tables.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    /// The differences that `steps` remove.
    pub(crate) stale: Vec<String>,
    /// Like `stale`, for features that the views of a record without tables never had.
    pub(crate) gaps: Vec<String>,
    /// The tables in the schema of views, each with what to do about it.
    pub(crate) strays: Vec<String>,
    /// Why `steps` must not run.
    pub(crate) obstacles: Vec<String>,
    pub(crate) hazards: Vec<Hazard>,
    /// What else differs for an app on the views, and what to do about it.
    pub(crate) warnings: Vec<String>,
    /// The steps that create or refresh the schema.
    pub(crate) steps: Vec<Step>,
}

/// The SQL of a schema of views.
pub(crate) trait Viewing: Sync {
    /// Reads the record of a schema. Returns `None` if the schema does not exist.
    ///
    /// # Errors
    /// If the schema is not one of ours.
    fn contents<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
    ) -> Answer<'a, Option<Contents>>;

    /// Lists the schemas that show the new ids of a migration, with their records.
    fn schemas<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, Contents)>>;

    /// Returns the steps that prepare the migrations for writes through the views, and warnings.
    fn prepare(&self, scope: &Scope) -> Result<(Vec<Step>, Vec<String>), Error>;

    /// Finds the app's own routines and views that would mix old and new ids.
    fn mixing_objects<'a>(
        &self,
        session: &'a mut Session,
        scope: &'a Scope,
    ) -> Answer<'a, Vec<Hazard>>;

    /// Compares the views with the tables as they are now.
    fn compare<'a>(&self, session: &'a mut Session, scope: &'a Scope) -> Answer<'a, Comparison>;

    /// Returns the statements that create a role like `role`, whose queries find the views first.
    /// `None` stands for the owner of the first migrated table.
    fn role<'a>(
        &self,
        session: &'a mut Session,
        scope: &'a Scope,
        role: Option<&'a str>,
    ) -> Answer<'a, Vec<String>>;

    /// Returns the steps that drop the views and their schema.
    ///
    /// # Errors
    /// If the schema holds objects of the app.
    fn remove<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
        contents: &'a Contents,
    ) -> Answer<'a, Vec<Step>>;
}
