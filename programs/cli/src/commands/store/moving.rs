//! `idgen store move`: moves a fleet's node ids and sequences to another server.

use std::path::{Path, PathBuf};

use clap::Args;
use idgen::clock::{Clock, SystemClock};
use idgen::input::escaped;
use idgen::lease::fleet::{Fleet, Nodes, Reserve};
use idgen::lease::shell::flag_for;
use idgen::sequence::SequenceStore;
use idgen::sequence::moving::Copied;
use idgen::store::{Moved, RemoteStore, Source};

use super::{deployment, print};
use crate::exit::{Failure, note};
use crate::leases::state;
use crate::text::count::counted;

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// The current store: a state folder, this-machine or a server's address
    from: String,
    /// The new server's address. It does not inherit durable=true from FROM
    to: String,
    /// The second folder of FROM, if its processes use one
    #[arg(long, value_name = "DIR")]
    replica: Option<PathBuf>,
    /// Declare that TO does not replicate idgen's tables, although it is set up as a replica
    #[arg(long)]
    detached: bool,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let from = source(arguments)?;
    if !is_address(&arguments.to) {
        return Err(Failure::usage("the destination must be the address of a server")
            .tip("for the processes of a single machine, use sqlite:FILE?mode=rwc"));
    }
    let to = connect(&arguments.to)?;
    let to = if arguments.detached { to.detached() } else { to };
    move_fleet(&from, &to)
}

/// Moves the fleet, and reports the result and the address to deploy.
pub(super) fn move_fleet(from: &Source, to: &RemoteStore) -> Result<(), Failure> {
    let mut given = Vec::new();
    let moved = to.move_from(from, |warning| {
        note(warning);
        given.push(warning.to_owned());
    });
    let moved = moved.map_err(|error| state::failure(&error))?;
    for warning in to.warnings() {
        if !given.iter().any(|earlier| earlier.starts_with(&warning)) {
            note(&warning);
        }
    }

    print(&report(from, to, &moved))?;

    let nodes = |fleet: &Fleet| fleet.nodes.unwrap_or(Nodes::All);
    let old = nodes(&moved.node_ids.source);
    let new = nodes(&moved.node_ids.fleet);
    if old != Nodes::All && old != new {
        note(&format!(
            "the node id range changed from {old} to {new}; make sure that no other store grants \
             these node ids"
        ));
    }
    if let Some(copied) = &moved.sequences {
        explain(copied, &moved.address);
    }

    let was_durable = matches!(from, Source::Server(source) if source.is_durable());
    if was_durable && !to.is_durable() {
        note(&format!(
            "the old address has durable=true and the new one does not, so a crash can stop \
             sequences; to keep the option, deploy the line that `idgen store setup --durable {}` \
             prints instead",
            flag_for(&moved.address)
        ));
    }

    print(&deployment(to, &moved.address))?;
    if moved.node_ids.fleet.id.is_none() {
        let init = format!("`idgen store setup {}`", flag_for(&moved.address));
        print(&format!(
            "better still, deploy the address with a fleet identity that {init} prints\n"
        ))?;
    }

    let place = from.place();
    print(&match from {
        Source::Folder(_) => {
            format!(
                "finally, leave {place} as it is: if you restore or remove it, it grants node ids \
                 again\n"
            )
        }
        Source::Server(_) => {
            format!(
                "finally, cut {place} off from its clients: if it loses data, it grants node ids \
                 again\n"
            )
        }
    })
}

fn source(Arguments { from, replica, .. }: &Arguments) -> Result<Source, Failure> {
    if is_address(from) {
        return match replica {
            Some(_) => Err(Failure::Usage("--replica works only if the source is a folder".into())),
            None => connect(from).map(Source::Server),
        };
    }

    let default = if from == idgen::THIS_MACHINE { idgen::state_folder() } else { None };
    let from = default.as_deref().unwrap_or(Path::new(from));
    if !from.is_dir() {
        // The text is not shown, because it may be a mistyped address with a password.
        return Err(Failure::Usage(
            "the source is neither a folder nor the address of a server".into(),
        ));
    }
    crate::leases::folders::open(from, replica.as_deref()).map(Source::Folder)
}

pub(super) fn is_address(text: &str) -> bool {
    (text.contains("://") && !text.starts_with(['.', '/']))
        || ["sqlite:", "kubernetes:", "host=", "dbname="].iter().any(|kind| text.starts_with(kind))
}

pub(super) fn connect(address: &str) -> Result<RemoteStore, Failure> {
    RemoteStore::connect(address).map_err(|error| Failure::Usage(error.to_string()))
}

fn report(from: &Source, to: &RemoteStore, moved: &Moved) -> String {
    let from = from.place();
    let to = to.records().place();
    if moved.node_ids.was_complete {
        return format!("{from} has already moved to {to}; nothing has changed\n");
    }

    let mut text = format!("{from} is sealed, and {to} has its records:\n");
    for copied in moved.node_ids.namespaces.iter().filter(|copied| copied.records > 0) {
        let left = (copied.begins.as_millis() - SystemClock.wall().as_millis() + 999) / 1_000;
        text += &format!(
            "  {}: {}, {} held; {} {}\n",
            copied.namespace,
            counted(copied.records as u64, "record"),
            copied.holders,
            if Reserve::is_namespace(copied.namespace) {
                "this reserve is usable again"
            } else {
                "id generation continues"
            },
            if left > 0 { format!("in {left} s") } else { "immediately".into() }
        );
    }

    let sequences = moved.sequences.as_ref().map_or(0, |copied| copied.sequences.len());
    text + &format!("  {}\n", counted(sequences as u64, "sequence"))
}

/// Tells the operator what still has to be done for the sequences.
fn explain(copied: &Copied, place: &str) {
    for name in copied.merged.iter().map(|name| escaped(name)) {
        note(&format!("both stores had the sequence '{name}', so its numbers may have repeated"));
    }
    for error in copied.sequences.iter().filter_map(|status| status.error.as_ref()) {
        note(&error.message_for("--store", place));
    }
    if copied.needs_confirmation {
        note(&format!(
            "programs cannot create sequences, because whole ones may be missing; run `idgen store \
             recover {}`",
            flag_for(place)
        ));
    }
}
