//! `idgen migrate views`: a schema in which the new ids have the old column names.

use clap::Args;
use clap::builder::PossibleValuesParser;
use idgen_migrate::{Check, Options, Views};

use super::{confirm, failure, show, with_operator};
use crate::exit::{self, Failure};

const ROLE_COMMENT: &str = "\
-- The role for the next version of the app. Run this as a user that may create roles, and add a
-- PASSWORD if your server asks for one. To copy another role, run
-- `idgen migrate views --role ROLE`.
";

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// Names of the migrations whose new ids the views show; a refresh needs none
    #[arg(value_name = "NAME", value_parser = super::not_an_address)]
    names: Vec<String>,
    /// The schema that holds the views
    #[arg(long, value_name = "SCHEMA", default_value = "next")]
    schema: String,
    /// Also give this TABLE or SCHEMA.TABLE a view, for an ORM that validates tables at startup;
    /// can be repeated
    #[arg(long, value_name = "TABLE", conflicts_with = "drop")]
    table: Vec<String>,
    /// Give a view to every table in the schemas of the migrated tables
    #[arg(long, conflicts_with = "drop")]
    all_tables: bool,
    /// The app's role. The command prints the SQL that creates a role like it for the next
    /// version [default: the owner of the migrated table]
    #[arg(long, value_name = "ROLE", conflicts_with_all = ["drop", "dry_run"])]
    role: Option<String>,
    /// Continue despite the hazards with this name, which the schema then records; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = PossibleValuesParser::new(Check::OF_VIEWS))]
    accept: Vec<String>,
    /// Drop the views and their schema
    #[arg(long, conflicts_with = "names")]
    drop: bool,
    /// Print the SQL without running it
    #[arg(long)]
    dry_run: bool,
    /// Do not ask before dropping views that an app may still need
    #[arg(short, long)]
    yes: bool,
}

/// Formats the statements that create the role of the app's next version.
pub(super) fn role_script(statements: &[String]) -> String {
    format!("{ROLE_COMMENT}{};\n", statements.join(";\n"))
}

pub(super) async fn run(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let schema = &arguments.schema;
    let options =
        with_operator(Options { accepted: arguments.accept.clone(), ..Options::default() });
    let views = match arguments.drop {
        true => Views::remove(address, schema, options).await,
        false => Views::create(address, schema, &arguments.names, options).await,
    };
    let mut views = views.map_err(failure)?;

    if !arguments.table.is_empty() {
        views.add_tables(&arguments.table).await.map_err(failure)?;
    }
    if arguments.all_tables {
        views.add_all_tables().await.map_err(failure)?;
    }

    let prints_role = arguments.role.is_some() || !arguments.names.is_empty();
    if prints_role && !arguments.dry_run {
        views.check_hazards().map_err(failure)?;
    }

    if arguments.drop && !arguments.dry_run && !views.warnings().is_empty() {
        confirm(schema, &views.warnings().join("; "), arguments.yes)?;
    } else {
        views.warnings().iter().for_each(|warning| exit::note(warning));
    }
    if arguments.dry_run {
        return show::steps("tables", "views", views.steps());
    }

    let role = match prints_role {
        true => views.role_statements(arguments.role.as_deref()).await.map_err(failure)?,
        false => Vec::new(),
    };
    views.apply().await.map_err(failure)?;

    if !role.is_empty() {
        show::print(&role_script(&role))?;
    }
    exit::note(&match arguments.drop {
        true => format!("dropped the schema {schema}"),
        false => format!(
            "a role with {schema} first in its search_path sees the new ids under the old names; \
             run this command again after any change to the tables' columns, defaults, privileges \
             or row security"
        ),
    });
    Ok(())
}
