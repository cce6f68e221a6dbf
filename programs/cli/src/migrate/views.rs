//! `idgen migrate views`: a schema in which the new ids have the old column names.

use clap::Args;
use idgen_migrate::{Options, Views};

use super::{ask, failure, show, with_operator};
use crate::exit::{self, Failure};

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// Names of the migrations whose new ids the views show; a refresh needs none
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// The schema of the views
    #[arg(long, value_name = "SCHEMA", default_value = "next")]
    schema: String,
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

pub(super) async fn run(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let (schema, options) = (&arguments.schema, with_operator(Options::default()));
    let views = match arguments.drop {
        true => Views::remove(address, schema, options).await,
        false => Views::create(address, schema, &arguments.names, options).await,
    };
    let views = views.map_err(failure)?;
    if arguments.drop && !arguments.dry_run && !views.warnings().is_empty() {
        ask::confirm(schema, &views.warnings().join("; "), arguments.yes)?;
    } else {
        views.warnings().iter().for_each(|warning| exit::note(warning));
    }
    if arguments.dry_run {
        return show::steps("tables", "views", views.steps());
    }
    views.apply().await.map_err(failure)?;
    exit::note(&match arguments.drop {
        true => format!("the schema {schema} is gone"),
        false => format!(
            "a role with {schema} first in its search_path finds the new ids under the old names; \
             run this command again after each change of the tables' columns or rights"
        ),
    });
    Ok(())
}
