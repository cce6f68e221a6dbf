//! `idgen store setup`: examines a server, prepares it, and prints the line to deploy.

use std::path::Path;
use std::time::Duration;

use clap::Args;
use idgen::lease::Realm;
use idgen::lease::fleet::Reserve;
use idgen::lease::folder_name::is_address;
use idgen::lease::shell::quoted;
use idgen::store::check::{Finding, Level, Restarts};
use idgen::store::{RemoteStore, Setup};
use idgen::{STORE_VARIABLE, THIS_MACHINE};

use super::answers::flags;
use super::{after_folder, deployed, in_schema, note_folder, note_loss, note_no_reserve, print};
use crate::commands::nodes::{NodeIds, has_node_ids};
use crate::exit::{Failure, complain, note};
use crate::leases::state::{default_server, failure};
use crate::output::terminal::{agrees, has_terminal};

pub(super) const EXAMPLES: &str = "\
Examples:
  idgen store setup postgres://app@db/shop --schema idgen --durable
  idgen store setup 'redis://cache?nodes=32-1023' --namespace orders
  idgen store setup redis://cache/1 --for '--config orders.toml'";

/// The longest outage that the default reserve lets a fleet survive.
const OUTAGE: Duration = Duration::from_secs(3_600);

/// The topics whose findings the setup, or a recovery after it, resolves by itself.
const RESOLVED_TOPICS: [&str; 3] = ["identity", "namespaces", "sequences"];

/// The topics that are worth a note even if the check could not determine their state.
const CRITICAL_TOPICS: [&str; 3] = ["tables", "compaction", "losses"];

const CAVEAT: &str = "after restoring the server's files, you must then run `idgen store recover` \
    first, or numbers repeat";

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// The server, such as postgres://app@db/shop [default: $IDGEN_STORE]
    address: Option<String>,
    /// The server, as an alternative to ADDRESS
    #[arg(long, value_name = "URL", conflicts_with = "address")]
    store: Option<String>,
    /// On PostgreSQL, create this schema for the tables, where an app's schema tools leave them alone
    #[arg(long, value_name = "NAME")]
    schema: Option<String>,
    /// Keep sequences running after a restart or a crash. The server's settings must keep every
    /// acknowledged write
    #[arg(long)]
    durable: bool,
    /// Set no node ids aside for outages. Ids then stop within 10 s if the server is unreachable
    #[arg(long)]
    no_reserve: bool,
    /// Declare that each subscriber of a publication FOR ALL TABLES has idgen's tables, or needs none
    #[arg(long)]
    subscribers_ready: bool,
    /// Prepare this snowflake namespace, in addition to those of the built-in schemes
    #[arg(long, value_name = "NAME")]
    namespace: Vec<String>,
    /// Prepare the namespace that these arguments of `idgen generate` select, such as
    /// 'twitter --namespace posts'
    #[arg(long = "for", value_name = "ARGUMENTS", allow_hyphen_values = true)]
    others: Vec<String>,
    /// Print a JSON object with the keys address and fleet
    #[arg(long)]
    json: bool,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let address = arguments.address.clone().or(arguments.store.clone()).or_else(default_server);
    // An earlier release may have created a folder that is named like the address.
    let is_folder = |path: &Path| path.is_dir() && !is_address(path);
    let address = address
        .filter(|address| address != THIS_MACHINE && !is_folder(address.as_ref()))
        .ok_or_else(|| {
            Failure::usage("this command needs a server; a state folder needs no setup")
                .tip("pass an address such as postgres://app@db/shop or redis://cache")
        })?;
    let store =
        RemoteStore::connect(&address).map_err(|error| Failure::Usage(error.to_string()))?;
    let store = in_schema(store, arguments.schema.as_deref())?;
    if arguments.no_reserve && store.records().named_reserve().is_some() {
        return Err(Failure::Usage(
            "--no-reserve conflicts with outage= in the address; remove one of them".into(),
        ));
    }

    let failed = |error| failure(&error);
    store.create_file().map_err(failed)?;
    let findings = examine(&store)?;
    let store = if arguments.subscribers_ready { store.with_subscribers_ready() } else { store };
    let store = after_folder(store);
    let realms = arguments.realms(&address)?;
    let store = with_durability(store, &findings, arguments.durable)?;

    let built_in = idgen::catalog().iter().chain(idgen::presets());
    let built_in =
        built_in.filter(|entry| has_node_ids(entry)).map(|entry| Realm::of(entry.scheme));
    let reserve = if arguments.no_reserve { None } else { Reserve::new(OUTAGE).ok() };
    let done = store.set_up(&realms, &Vec::from_iter(built_in), reserve).map_err(failed)?;

    let address = deployed(&store)?;
    let fleet = store.records().fleet().map_err(failed)?;
    match (done, fleet.reserve()) {
        (Setup::Founded, Some(reserve)) => note(&format!(
            "with {reserve}, id generation continues while the server is unreachable; the reserve \
             sets aside up to half of the node ids"
        )),
        (Setup::Identified, None) => note_no_reserve(&address),
        _ => {}
    }
    match done {
        Setup::Founded => note_folder(&address),
        Setup::Identified => {
            note("the server was already in use, so the setup only added a fleet identity")
        }
        Setup::Restored => note("the server had lost the fleet's identity; it is now restored"),
        _ => {}
    }
    if done == Setup::Founded && store.records().namespaces().is_err() {
        note(
            "this user cannot list the namespaces (on Redis, that needs +scan), so the setup \
             assumed that the server is unused; if processes already use it, deploy the printed \
             address to them now, because the store may reject their old one",
        );
    }
    note_loss(&store, &address)?;
    if store.has_password() {
        note(
            "the printed address omits the password; add it, or use password-file=FILE in the \
             address",
        );
    }

    print(&match arguments.json {
        true => format!("{}\n", serde_json::json!({ "address": address, "fleet": fleet.id })),
        false => format!("{STORE_VARIABLE}={}\n", quoted(&address)),
    })?;

    if done == Setup::Occupied {
        return Err(Failure::data("this store is already set up; nothing was changed").tip(
            "deploy the printed address; with it, processes notice if the store is ever emptied",
        ));
    }
    Ok(())
}

impl Arguments {
    fn realms(&self, address: &str) -> Result<Vec<Realm>, Failure> {
        let named = self.namespace.iter().map(|name| format!("--namespace={}", quoted(name)));
        let realm = |text: String| {
            let mut ids: NodeIds = flags(&text)?;
            ids.state.store = Some(address.into());
            ids.realm()
        };
        named.chain(self.others.clone()).map(realm).collect()
    }
}

/// Checks the server, and prints the findings that matter for the setup. Fails if any is a fault.
fn examine(store: &RemoteStore) -> Result<Vec<Finding>, Failure> {
    let findings = store.check();
    let has_lost_identity =
        findings.iter().any(|finding| finding.topic == "identity" && finding.level == Level::Fault);

    let mut has_fault = false;
    for finding in &findings {
        if matters_for_setup(finding, store, has_lost_identity) {
            let Finding { topic, level, fact, remedy, .. } = finding;
            let report = if *level == Level::Fault { complain } else { note };
            let remedy = remedy.as_ref().map(|remedy| format!("; {remedy}")).unwrap_or_default();
            report(&format!("{topic}: {fact}{remedy}"));
            has_fault |= *level == Level::Fault;
        }
    }

    if has_fault { Err(Failure::Reported) } else { Ok(findings) }
}

/// Returns whether the setup should report a finding of the check.
fn matters_for_setup(finding: &Finding, store: &RemoteStore, has_lost_identity: bool) -> bool {
    // If the server has lost its identity, the setup restores it together with the range and the
    // reserve. So a mismatch with the address matters only if the identity is intact.
    let is_mismatch = finding.level == Level::Fault && !has_lost_identity;

    match finding.topic {
        "range" => is_mismatch,
        // An address without a reserve is fine here, because the printed address will have it.
        "reserve" => is_mismatch && store.records().named_reserve().is_some(),
        // Report the connection limit only on the first setup, so that a deployment that repeats
        // the setup stays quiet.
        "connections" => store.fleet_id().is_none(),
        topic if finding.level == Level::Unknown => CRITICAL_TOPICS.contains(&topic),
        topic => finding.level != Level::Ok && !RESOLVED_TOPICS.contains(&topic),
    }
}

/// Adds `durable=true` if the operator wants it. Otherwise explains what a restart does to
/// sequences.
fn with_durability(
    store: RemoteStore,
    findings: &[Finding],
    is_wanted: bool,
) -> Result<RemoteStore, Failure> {
    // If the address already has `durable=true` or a fleet, the operator has made this choice
    // before.
    let is_settled =
        idgen::sequence::SequenceStore::is_durable(&store) || store.fleet_id().is_some();

    let is_unknown = findings
        .iter()
        .any(|finding| finding.topic == "durability" && finding.level == Level::Unknown);

    match Restarts::of(findings) {
        Restarts::Lossy(change) if is_wanted && is_unknown => {
            return Err(Failure::data(
                "--durable is not known to be safe, because the server does not show whether it \
                 keeps every confirmed write",
            )
            .tip(change));
        }
        Restarts::Lossy(change) if is_wanted => {
            return Err(Failure::data(
                "--durable is not safe, because the server can lose confirmed writes",
            )
            .tip(change));
        }
        Restarts::Durable if is_wanted => {
            note(&format!("sequences continue after a restart or a crash; {CAVEAT}"));
            return Ok(store.durable());
        }
        Restarts::Harmless if is_wanted => {
            note("on this server, sequences continue after a restart even without durable=true")
        }
        Restarts::Lossy(change) if !is_settled => note(&format!(
            "sequences stop whenever the server may have lost writes, such as after a crash; to \
             keep them running, {change}, and add --durable"
        )),
        Restarts::Durable if !is_settled => {
            note(&format!(
                "with --durable, sequences continue after a restart or a crash; {CAVEAT}"
            ));
            if has_terminal() && agrees("Add --durable?")? {
                return Ok(store.durable());
            }
        }
        _ => {}
    }
    Ok(store)
}
