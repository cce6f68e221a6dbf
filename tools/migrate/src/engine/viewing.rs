//! What an engine must do to offer a schema of views.

use serde::{Deserialize, Serialize};

use super::reader::Answer;
use super::step::Step;
use crate::Phase;
use crate::schema::Plan;
use crate::session::Session;

/// What a schema of views records about itself. The record outlives the migrations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Contents {
    /// The migrations whose new ids the views show, in the order of their names.
    pub(crate) migrations: Vec<String>,
    /// The names of the views.
    pub(crate) views: Vec<String>,
}

/// A migration of the database.
pub(crate) struct Running {
    pub(crate) plan: Plan,
    pub(crate) phase: Phase,
    /// Whether the views show its new ids.
    pub(crate) is_shown: bool,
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

    /// Returns the steps that create or refresh the views, and warnings for the operator.
    fn create<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
        all: &'a [Running],
    ) -> Answer<'a, (Vec<Step>, Vec<String>)>;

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
