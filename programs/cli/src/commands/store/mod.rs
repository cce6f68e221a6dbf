//! `idgen store`: prepares, checks, recovers and moves the store that several machines share.

mod answers;
mod check;
mod moving;
mod node_range;
mod plan;
mod questions;
mod recover;
mod reserve;
mod setup;

use std::path::PathBuf;
use std::sync::Arc;

use clap::{Args, Subcommand};
use idgen::STORE_VARIABLE;
use idgen::clock::{Clock, SystemClock};
use idgen::lease::Remedy;
use idgen::lease::shell::{flag_for, quoted};
use idgen::sequence::moving::survey;
use idgen::sequence::{FileSequences, Loss, Options, Sequences};
use idgen::store::RemoteStore;

use crate::commands::nodes::NodeIds;
use crate::exit::{Failure, note};
use crate::leases::state;
use crate::output::stdout;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen store setup redis://cache --no-reserve
  idgen store check --store redis://cache
  idgen store range 32-511 --store redis://cache
  idgen store reserve 1h --store redis://cache
  idgen store recover --store redis://cache
  idgen store move redis://cache postgres://app@db/shop
  idgen store sql --store mysql://app@db/shop

Without `idgen store setup`, the first start on a new server waits for 12 s, in case the server had \
granted node ids before and lost them.

Exit codes:
  0  success
  1  data: the server is unreachable or refuses the request, or a check found a fault
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Check a server, prepare it for a fleet, and print the address to deploy
    ///
    /// Without fleet= in the address, this succeeds only once. Never run it in that form on a server that
    /// has lost its data. With fleet=, a deployment may run it every time.
    #[command(after_help = setup::EXAMPLES)]
    Setup(setup::Arguments),
    /// Find out what has happened to a store, and make it usable again
    ///
    /// Run this after a crash, a failover, a restore or a copy. On a terminal, the command asks for
    /// what it cannot find out. Without one, it lists the open questions with their flags. It changes
    /// nothing until you confirm. If it is interrupted, run it again.
    ///
    /// It exits with 0 only if processes can start, and can use and create sequences.
    ///
    /// When you restore a SQL dump, keep all processes disconnected until this command has finished.
    #[command(after_help = recover::EXAMPLES)]
    Recover(recover::Arguments),
    /// Prepare one namespace; `idgen store setup` prepares a whole server
    ///
    /// Without fleet= in the address, this declares that the server has never granted node ids of
    /// the scheme, so that ids begin at once. Repeat it in that form only in a throwaway setup, such
    /// as Docker Compose or CI, whose ids are wiped together with the store. Anywhere else, ids and
    /// numbers repeat once the store has lost its data.
    ///
    /// With fleet=, it declares nothing. It restores a lost identity unless tables are missing, and
    /// keeps the wait. A deployment may run it in that form every time. After a loss, use
    /// `idgen store recover`.
    Init(Init),
    /// Check a store's settings and records, and report what to fix
    ///
    /// The check is read-only. It exits with code 1 if it finds a fault.
    Check(check::Arguments),
    /// Show or change the node ids that a store grants
    ///
    /// Stores with disjoint ranges never grant the same node id. The range applies to all
    /// namespaces of the store.
    Range(node_range::Arguments),
    /// Show, open or end the reserve, which keeps ids available while the server is unreachable
    ///
    /// A reserve sets aside half of the node ids. Each process holds one of them, with a window as
    /// long as the outage. A new server needs only outage=1h in its address.
    Reserve(reserve::Arguments),
    /// Move all node ids and sequences to another server, and seal their old store
    ///
    /// Processes may keep running. Those with IDGEN_NEXT_STORE switch to the new server, and the others
    /// stop. Without a reserve, ids pause for up to about 12 s. If the command is interrupted, run it
    /// again.
    ///
    /// The new server must not replicate idgen's tables from the old one.
    Move(moving::Arguments),
    /// Print the SQL that creates the tables, for an administrator to run
    ///
    /// Programs create the tables themselves if they have the privilege, and no fleet= in their address.
    Sql(Sql),
}

#[derive(Args, Debug)]
struct Init {
    #[command(flatten)]
    ids: NodeIds,
    /// Print a JSON object with the keys fleet, address, namespace, new and restored
    #[arg(long)]
    json: bool,
}

#[derive(Args, Debug)]
struct Sql {
    #[command(flatten)]
    ids: NodeIds,
    /// On PostgreSQL, also create this schema, and put the tables there
    #[arg(long, value_name = "NAME")]
    schema: Option<String>,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.action {
        Action::Setup(arguments) => setup::run(arguments),
        Action::Init(arguments) => init(arguments),
        Action::Check(arguments) => check::run(arguments),
        Action::Range(arguments) => node_range::run(arguments),
        Action::Reserve(arguments) => reserve::run(arguments),
        Action::Move(arguments) => moving::run(arguments),
        Action::Recover(arguments) => recover::run(arguments),
        Action::Sql(arguments) => sql(arguments),
    }
}

fn server(ids: &NodeIds) -> Result<RemoteStore, Failure> {
    ids.state.real_store()?.remote().cloned().ok_or_else(|| {
        Failure::usage("this command needs a server; a state folder needs no preparation")
            .tip("pass --store URL, or set IDGEN_STORE")
    })
}

fn in_schema(store: RemoteStore, schema: Option<&str>) -> Result<RemoteStore, Failure> {
    let Some(schema) = schema else { return Ok(store) };
    store.in_schema(schema).map_err(|error| Failure::Usage(error.to_string()))
}

fn init(Init { ids, json }: &Init) -> Result<(), Failure> {
    let realm = ids.realm()?;
    let store = after_folder(server(ids)?);
    let done = store.init(&realm).map_err(|error| state::failure(&error))?;
    let address = deployed(&store)?;
    if done.is_restored && store.records().named_terms().place.is_none() {
        note(
            "the address has no place= option, so check it for typos; if it names a second store, \
             ids can repeat",
        );
    }
    store.warnings().iter().for_each(|warning| note(warning));
    if let Some(begins) = done.waits_until {
        let left = (begins.as_millis() - SystemClock.wall().as_millis()).max(0) / 1_000 + 1;
        note(&format!(
            "id generation starts in {left} s, once any window that the server may have lost has \
             ended"
        ));
    }
    note_loss(&store, &address)?;
    if done.was_empty {
        // The wait outlasts any window that the server may have granted and lost. A reserve's
        // windows are as long as its outage.
        let wait = done.fleet.reserve().map_or(12, |reserve| reserve.outage().as_secs() + 2);
        note(&format!(
            "this command assumed that no fleet has used the server before. If the server has \
             lost its data instead, start no process for {wait} s, and run `idgen store recover` \
             first"
        ));
    }
    if done.is_identity_new && done.fleet.reserve().is_none() {
        note_no_reserve(&address);
    }
    if done.is_identity_new {
        note_folder(&address);
    }

    let namespace = realm.namespace();
    if *json {
        let object = serde_json::json!({
            "fleet": done.fleet.id,
            "address": address,
            "namespace": namespace.as_str(),
            "new": done.is_new,
            "restored": done.is_restored,
        });
        return print(&format!("{object}\n"));
    }

    let place = store.records().place();
    print(&match (done.is_restored, done.is_new, done.is_identity_new) {
        (true, ..) => format!("{place} had lost the fleet's identity; it is now restored\n"),
        (_, true, _) => format!("{place} is ready for node ids of {namespace}\n"),
        (.., true) => format!(
            "{place} already has node ids of {namespace}; it now also has a fleet identity\n"
        ),
        _ => format!("{place} already has node ids of {namespace}; nothing has changed\n"),
    })?;
    print(&deployment(&store, &address))
}

/// Tells the operator to run a recovery, if the server may have lost sequences.
fn note_loss(store: &RemoteStore, address: &str) -> Result<(), Failure> {
    let recover = Remedy::Recover.text(&flag_for(address));
    match survey(store)?.loss {
        None => {}
        Some(Loss::Unconfirmed) => note(&format!(
            "programs cannot create sequences here yet; unless you move them here from another \
             store, run {recover}"
        )),
        Some(_) => note(&format!("the server may have lost sequences; run {recover}")),
    }
    Ok(())
}

fn note_no_reserve(address: &str) {
    note(&format!(
        "if the server becomes unreachable, id generation stops within 10 s; to let it continue \
         for an hour, run `idgen store reserve 1h {}`",
        flag_for(address)
    ));
}

/// Returns this machine's state folder, if it has sequences that have not moved, or cannot be read.
fn folder_with_sequences() -> Option<PathBuf> {
    let folder = idgen::state_folder()?;
    let local = Arc::new(FileSequences::new(&folder));
    let may_have_any = match Sequences::new(local.clone(), Options::new()).list() {
        Ok(listed) => !listed.is_empty(),
        Err(error) => local.tolerate(error).is_err(),
    };

    let is_sealed = survey(&*local).is_ok_and(|found| found.is_sealed);
    (may_have_any && !is_sealed).then_some(folder)
}

/// Keeps a new server from creating sequences while this machine's state folder may have the fleet's.
/// A process on another machine would begin them at 1 again.
fn after_folder(store: RemoteStore) -> RemoteStore {
    if folder_with_sequences().is_some() { store.expecting_sequences() } else { store }
}

/// `address` is the one to deploy.
fn note_folder(address: &str) {
    if let Some(folder) = folder_with_sequences() {
        note(&format!(
            "the state folder {0} may have this fleet's sequences; if so, move them with \
             `idgen store move {0} {1}`",
            quoted(&folder.to_string_lossy()),
            quoted(address)
        ));
    }
}

/// Returns the address that the fleet's processes should use.
fn deployed(store: &RemoteStore) -> Result<String, Failure> {
    store.address_to_deploy().map_err(|error| state::failure(&error))
}

/// Tells the operator which address to deploy.
pub(crate) fn deployment(store: &RemoteStore, address: &str) -> String {
    let password = if store.has_password() { ", with the password added" } else { "" };
    let address = quoted(address);
    // Parsed text: scripts read the address from the second line.
    format!("deploy this address to every process{password}:\n  {STORE_VARIABLE}={address}\n")
}

fn sql(Sql { ids, schema }: &Sql) -> Result<(), Failure> {
    let store = in_schema(server(ids)?, schema.as_deref())?;
    match store.schema().map_err(|error| state::failure(&error))? {
        Some(sql) => print(&sql),
        None => Err(Failure::Usage(format!("{} needs no tables", store.address()))),
    }
}

fn print(text: &str) -> Result<(), Failure> {
    stdout::print_styled(text)
}
