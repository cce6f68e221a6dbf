//! `idgen migrate adopt`: updates a running migration with the app's schema changes.

use std::sync::Arc;

use clap::Args;
use clap::builder::PossibleValuesParser;
use idgen_migrate::plan::Finding;
use idgen_migrate::{Migration, Options};

use super::references::links_of;
use super::watch::Progress;
use super::{failure, with_operator};
use crate::exit::{self, Failure};

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// Name of the migration
    name: String,
    /// Also adopt this column, which refers to the table without a foreign key: TABLE.COLUMN, or
    /// TABLE.COLUMN:TYPE_COLUMN=VALUE if it is polymorphic; can be repeated
    #[arg(long, value_name = "COLUMN")]
    reference: Vec<String>,
    /// Continue despite findings with this name; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = PossibleValuesParser::new(Finding::ACCEPTABLE))]
    accept: Vec<String>,
}

pub(super) async fn run(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let progress = Arc::<Progress>::default();
    let options = with_operator(Options {
        accepted: arguments.accept.clone(),
        watch: progress.clone(),
        ..Options::default()
    });
    let mut migration =
        Migration::open(address, &arguments.name, options).await.map_err(failure)?;

    let adopted = migration.adopt(&links_of(&arguments.reference)).await;
    progress.clear();
    let (names, findings) = adopted.map_err(failure)?;

    findings.iter().for_each(|finding| exit::note(&finding.what));
    exit::note(&match names.is_empty() {
        true => "the schema has no changes to adopt".into(),
        false => format!(
            "adopted {}; if the migration has views, run `idgen migrate views` now",
            names.join(", ")
        ),
    });
    Ok(())
}
