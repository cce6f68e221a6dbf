//! `idgen store`: prepares a server for the node ids of several machines.

mod check;

use std::io::Write as _;
use std::sync::Arc;

use clap::{Args, Subcommand};
use idgen::sequence::{Options, SequenceStore, Sequences};
use idgen::store::RemoteStore;

use crate::exit::Failure;
use crate::nodes::NodeIds;
use crate::state::{self, Place};

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen store init --store redis://cache
  idgen store init twitter --store postgres://app@db/shop
  idgen store check --store redis://cache --strict
  idgen store sql --store mysql://app@db/shop

Without `idgen store init` the first start on a new server waits for 12 s, in case the server had \
granted node ids before and lost them.

Exit codes:
  0  success
  1  data: the server cannot be reached, or a check has failed
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Declare that a server is new and has never granted node ids. Without this, the first program
    /// that uses the server waits, in case the server has lost earlier records
    Init(NodeIds),
    /// Report whether a store is fit for a fleet, and what to change
    ///
    /// The check changes nothing. It exits with code 1 if it finds a fault.
    Check(check::Arguments),
    /// Print the SQL that creates the tables, for an administrator to run
    ///
    /// Programs create the tables themselves if they have the privilege to do so.
    Sql(NodeIds),
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.action {
        Action::Init(ids) => init(ids),
        Action::Check(arguments) => check::run(arguments),
        Action::Sql(ids) => sql(ids),
    }
}

fn server(ids: &NodeIds) -> Result<RemoteStore, Failure> {
    match ids.state.place()? {
        Place::Server(store) => Ok(store),
        Place::Folder(_) => Err(Failure::Usage(
            "a folder needs no preparation; name a server with --store URL or IDGEN_STORE".into(),
        )),
    }
}

fn init(ids: &NodeIds) -> Result<(), Failure> {
    let (realm, store) = (ids.realm()?, server(ids)?);
    let is_new = store.declare_unused(&realm).map_err(|error| state::failure(&error))?;
    if is_new && store.may_come_back_empty() {
        let sequences = Sequences::new(Arc::new(store.clone()), Options::new());
        if sequences.list()?.is_empty() {
            sequences.confirm()?;
        }
    }
    let (namespace, address) = (realm.namespace(), store.address());
    print(&match is_new {
        true => format!("{address} is ready for node ids of {namespace}\n"),
        false => format!("{address} has node ids of {namespace} already; nothing has changed\n"),
    })
}

fn sql(ids: &NodeIds) -> Result<(), Failure> {
    let store = server(ids)?;
    match store.schema().map_err(|error| state::failure(&error))? {
        Some(sql) => print(&sql),
        None => Err(Failure::Usage(format!("{} needs no tables", store.address()))),
    }
}

fn print(text: &str) -> Result<(), Failure> {
    Ok(anstream::stdout().lock().write_all(text.as_bytes())?)
}
