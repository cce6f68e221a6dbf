//! `idgen store recover`: says what a copied or empty server is.

use clap::{ArgGroup, Args};

use super::{deployment, print};
use crate::exit::{Failure, note};
use crate::state::{State, failure};

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("what").required(true)))]
pub(super) struct Arguments {
    /// The server is a copy whose ids never meet the fleet's, as in staging. Give it an identity of
    /// its own
    #[arg(long, group = "what")]
    new_fleet: bool,
    /// The server has replaced the one that the address was printed for. If that one still grants
    /// node ids, ids repeat
    #[arg(long, group = "what")]
    moved_here: bool,
    /// The server, with the options of the fleet's address [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL")]
    store: Option<String>,
}

pub(super) fn run(Arguments { new_fleet, store, .. }: &Arguments) -> Result<(), Failure> {
    let state = State { store: store.clone(), state: None, replica: None, namespace: None };
    let store = state.place()?.remote().cloned().ok_or_else(|| {
        Failure::Usage("a folder has no identity; name a server with --store URL".into())
    })?;
    if !new_fleet && store.fleet_id().is_none() {
        return Err(Failure::Usage("--moved-here needs the fleet's address, with fleet=".into()));
    }
    let (address, what) = match new_fleet {
        true => (store.found_new_fleet(), "has a fleet of its own"),
        false => (store.declare_moved_here(), "is the fleet's store"),
    };
    let address = address.map_err(|error| failure(&error))?;
    note("sequences stay stopped until you set them; `idgen sequence list` shows which");
    print(&format!("{} {what} now\n{}", store.records().place(), deployment(&store, &address)))
}
