//! `idgen store reserve`: shows, opens or ends the reserve of a server.

use clap::Args;
use idgen::config::parse_duration;
use idgen::lease::fleet::{Reserve, effects_of_reserve, shortfalls};
use idgen::lease::shell::flag_for;
use idgen::store::RemoteStore;

use super::node_range::consequences;
use super::{deployed, deployment, print};
use crate::exit::{Failure, note};
use crate::leases::state::{StoreFlags, failure};

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// The longest outage to survive, such as 1h, or off [default: print the current
    /// reserve]
    #[arg(value_parser = parse_outage)]
    outage: Option<Outage>,
    /// The reserve's share of the node ids, from 1 to 50
    #[arg(long, value_name = "N", default_value_t = 50, requires = "outage")]
    percent: u8,
    /// Open the reserve even if processes hold node ids
    #[arg(long, requires = "outage")]
    yes: bool,
    /// Server whose reserve to change [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL")]
    store: Option<String>,
}

#[derive(Clone, Copy, Debug)]
enum Outage {
    Off,
    Of(Reserve),
}

fn parse_outage(text: &str) -> Result<Outage, String> {
    if text == "off" {
        return Ok(Outage::Off);
    }
    Reserve::new(parse_duration(text).map_err(|error| error.to_string())?).map(Outage::Of)
}

pub(super) fn run(Arguments { outage, percent, yes, store }: &Arguments) -> Result<(), Failure> {
    let state = StoreFlags { store: store.clone(), state: None, replica: None, namespace: None };
    let store = state.real_store()?.remote().cloned().ok_or_else(|| {
        Failure::usage("a reserve needs a server; a state folder needs none")
            .tip("pass --store URL, or set IDGEN_STORE")
    })?;

    match outage {
        None => show(&store),
        Some(Outage::Off) => end(&store),
        Some(Outage::Of(reserve)) => {
            open(&store, reserve.with_percent(*percent).map_err(Failure::Usage)?, *yes)
        }
    }
}

fn show(store: &RemoteStore) -> Result<(), Failure> {
    let fleet = store.records().fleet().map_err(|error| failure(&error))?;
    let place = store.records().place();
    print(&match (fleet.reserve(), fleet.open_reserve()) {
        (None, _) => format!("{place} has no reserve\n"),
        (Some(reserve), Some(_)) => format!("{place} has {reserve}\n"),
        (Some(reserve), None) => format!("{place} has {reserve}, but it is not open\n"),
    })
}

fn open(store: &RemoteStore, reserve: Reserve, is_confirmed: bool) -> Result<(), Failure> {
    let records = store.records();
    let place = records.place();
    let failed = |error| failure(&error);

    let lines = match records.fleet().map_err(failed)?.reserve() {
        None => consequences(&effects_of_reserve(records, reserve).map_err(failed)?),
        Some(_) => Vec::new(),
    };
    if !is_confirmed && !lines.is_empty() {
        return Err(Failure::usage(format!(
            "nothing has changed on {place}, because the reserve affects running processes:\n{}",
            lines.join("\n")
        ))
        .tip("to go ahead, add --yes"));
    }
    lines.iter().for_each(|line| note(line));

    let from = store.open_reserve(reserve).map_err(failed)?;
    let address = deployed(store)?;
    for shortfall in shortfalls(records).map_err(failed)? {
        note(&format!(
            "{}; widen it with `idgen fleet propose --nodes all {}` and the flags of its scheme",
            shortfall.fact,
            flag_for(&address)
        ));
    }
    if from > records.wall() {
        note(&format!("processes can use the reserve from {from} on"));
    }

    print(&format!("{place} has {reserve}\n"))?;
    print(&deployment(store, &address))
}

fn end(store: &RemoteStore) -> Result<(), Failure> {
    let place = store.records().place();
    print(&match store.end_reserve().map_err(|error| failure(&error))? {
        None => format!("{place} has no reserve\n"),
        Some(over) => format!(
            "{place} has ended its reserve, whose windows last until {over}\nonly after that time, \
             remove outage= and reserve= from every address; then run this command again\n"
        ),
    })
}
