//! `idgen fleet`: changes the layout, range or windows of a running fleet by vote.
//!
//! A fleet is all processes that lease node ids from one store. Each process that holds a node id
//! (a holder) votes on whether it can switch to the proposed configuration.

mod propose;
mod show;

use std::fmt::Display;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use idgen::catalog::Settings;
use idgen::lease::Realm;
use idgen::lease::change::{self, Status};
use idgen::lease::shell::quoted;
use idgen::plan::successor_configuration;
use idgen::succession::Succession;

use crate::commands::nodes::NodeIds;
use crate::exit::{Failure, note};
use crate::leases::state::failure;
use crate::output::stdout;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen fleet propose --window 60s --in 10m --store redis://cache
  idgen fleet abort --store redis://cache
  idgen fleet propose --new-layout 43:10:10 --store redis://cache
  idgen fleet status --write next.toml --store redis://cache

Each process that holds a node id votes on the change. If all of them support it, it is committed, \
and they switch at the scheduled time without a restart.

Exit codes:
  0  success
  1  data: the proposal is refused or aborted, or the store cannot be reached
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Propose a new layout, tick, range or window, count the votes, and commit or abort
    Propose(Box<propose::Arguments>),
    /// Show the configuration, the votes, and which holders have applied it
    Status {
        #[command(flatten)]
        ids: NodeIds,
        /// Write the configuration file of the latest committed layout
        #[arg(long, value_name = "FILE")]
        write: Option<PathBuf>,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Abort a change, unless the new configuration is already in use
    Abort(NodeIds),
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.action {
        Action::Propose(arguments) => propose::run(arguments),
        Action::Status { ids, write, json } => status(ids, write.as_deref(), *json),
        Action::Abort(ids) => abort(ids),
    }
}

fn status(ids: &NodeIds, file: Option<&Path>, json: bool) -> Result<(), Failure> {
    let place = ids.state.real_store()?;
    let realm = ids.realm()?;

    let status = change::status(place.records(), &realm).map_err(|error| failure(&error))?;
    if status.contents.is_none() && status.configuration.is_none() {
        let namespace = status.realm.namespace();
        return Err(Failure::data(format!("{place} has no records of {namespace}"))
            .tip("check the scheme and the store"));
    }

    if let Some(path) = file {
        write_file(ids, &status, path)?;
    }
    print(&if json { show::json(&status) } else { show::status(&status) })
}

fn abort(ids: &NodeIds) -> Result<(), Failure> {
    let place = ids.state.real_store()?;
    let realm = ids.realm()?;

    let aborted = change::abort(place.records(), &realm).map_err(|error| failure(&error))?;
    let number = aborted.configuration.number;
    let old = aborted.configuration.replaces;
    print(&format!("configuration {number} is aborted; {old} continues unchanged\n"))
}

fn write_file(ids: &NodeIds, status: &Status, path: &Path) -> Result<(), Failure> {
    let both = status.succession.ok_or_else(|| {
        Failure::Data("no layout change has been committed, so there is no file to write".into())
    })?;

    let recipe = ids.recipe()?;
    let both = change::for_file(both, &recipe.scheme, recipe.succession);
    let text = successor_configuration(&both, &fitting_settings(&both, recipe.settings));

    if !crate::output::file::has_content(path) {
        crate::output::file::write(path, &text)?;
    } else if std::fs::read_to_string(path).ok().as_ref() != Some(&text) {
        return Err(Failure::data(format!(
            "{} already exists with different contents, which may be needed to decode older ids",
            path.display()
        ))
        .tip("choose another file"));
    }

    let file = quoted(&path.display().to_string());
    let at = both.change();
    note(&format!("wrote {file}; deploy it from {at} on, and pass it to `idgen inspect --config`"));
    Ok(())
}

/// Removes the settings that the new layout does not support, and prints a note for each. A file
/// with such a setting would not load.
fn fitting_settings(both: &Succession, mut settings: Settings) -> Settings {
    let new = both.successor();
    let omit = |key: &str, why: &dyn Display| note(&format!("the file omits {key}: {why}"));
    let realm = Realm::of(*new);

    if let Err(error) = realm.block(0, settings.block_bits) {
        omit("block-bits", &error);
        settings.block_bits = 0;
    }
    if let Some(Err(error)) = settings.node.map(|node| realm.block(node, settings.block_bits)) {
        omit("node, so a process takes a free node id", &error);
        settings.node = None;
    }
    if settings.spread
        && let Err(error) = new.spread_offsets()
    {
        omit("spread", &error);
        settings.spread = false;
    }
    settings
}

fn print(text: &str) -> Result<(), Failure> {
    stdout::print_styled(text)
}
