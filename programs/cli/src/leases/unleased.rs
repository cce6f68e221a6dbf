//! Checks that no process can lease a node id that a database uses.
//!
//! The SQL from `idgen migrate` and `idgen sql` uses fixed node ids, without a lease. Leases leave
//! the two highest to the database. For any other, only the operator knows every store that may
//! grant it.
//!
//! **Invariant:** this module only reads the store.

use std::path::PathBuf;

use clap::Args;
use idgen::Scheme;
use idgen::lease::Realm;
use idgen::lease::choice::database_nodes;
use idgen::lease::fleet::{Records, held_in, may_grant};

use crate::exit::{Failure, note, without_passwords};
use crate::leases::state::{self, StoreFlags};

/// The flags that say which node ids are safe for a database.
#[derive(Args, Clone, Debug)]
pub(crate) struct Unleased {
    /// Store from which processes lease node ids. The command fails if one of them holds a node id
    /// of the database, and changes nothing there [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL")]
    store: Option<String>,
    /// Like --store, for a state folder
    #[arg(long, value_name = "DIR", conflicts_with = "store")]
    state: Option<PathBuf>,
    /// Declare that no store can grant the database's node ids to a process. The layout's two
    /// highest node ids need no declaration
    #[arg(long)]
    pub(crate) never_leased: bool,
}

/// What a store says about a node id.
enum Verdict {
    Free,
    /// A process of this namespace holds it.
    Held(idgen::Name),
    /// The store can grant it to a lease that accepts any node id.
    Grantable,
}

impl Unleased {
    /// Fails unless the database can use these node ids. `flag` is the flag that chooses them.
    pub(crate) fn check(&self, scheme: &Scheme, nodes: &[u64], flag: &str) -> Result<(), Failure> {
        let own = database_nodes(&scheme.layout);
        let name = scheme.name;
        let declare = "only if no store of any region can grant it to a process, add \
                       --never-leased, or ids can repeat";

        // The advice offers the database's own node ids only if enough of them are free.
        let asked = Vec::from_iter(nodes.iter().copied().chain(own.clone().into_iter().flatten()));
        let mut verdicts = self.verdicts(Realm::of(*scheme), &asked)?;
        let of_own = asked[nodes.len()..].iter().zip(verdicts.split_off(nodes.len()));
        let free = of_own.filter(|(_, verdict)| matches!(verdict, Verdict::Free));
        let free = Vec::from_iter(free.map(|(node, _)| node.to_string()));

        for (&node, verdict) in nodes.iter().zip(verdicts) {
            let is_own = own.as_ref().is_some_and(|own| own.contains(&node));
            let (cause, way) = match (verdict, &own) {
                (Verdict::Held(namespace), _) => (
                    format!("a process holds node id {node} in the namespace {namespace}"),
                    format!(
                        "stop that process or restart it with a free node id, or change {flag}"
                    ),
                ),
                _ if self.never_leased => continue,
                (Verdict::Free, _) if is_own => continue,
                (Verdict::Grantable, _) if is_own => (
                    format!("the store can grant node id {node}, because its range has no others"),
                    format!("pass {flag} from outside that range; {declare}"),
                ),
                (_, Some(_)) if free.len() < nodes.len() => {
                    (format!("a process can lease node id {node} of {name}"), declare.into())
                }
                (_, Some(_)) => (
                    format!("a process can lease node id {node} of {name}"),
                    format!(
                        "use {}, which leases leave to the database, unless a function or a \
                         migration of this database does so already; {declare}",
                        free.join(if nodes.len() == 1 { " or " } else { " and " })
                    ),
                ),
                (_, None) => (
                    format!(
                        "a process can lease node id {node}, because {name} keeps none for the database"
                    ),
                    declare.into(),
                ),
            };
            return Err(
                Failure::usage(format!("{cause}, and the database takes no lease")).tip(way)
            );
        }
        Ok(())
    }

    /// Asks the store about each node id. A store that cannot be read is an error only if a flag
    /// names it, because the default may be a lender, or unreachable from here.
    fn verdicts(&self, realm: Realm, nodes: &[u64]) -> Result<Vec<Verdict>, Failure> {
        let state = StoreFlags {
            store: self.store.clone(),
            state: self.state.clone(),
            replica: None,
            namespace: None,
        };
        let read = || {
            let place = state.real_store()?;
            let verdicts = nodes.iter().map(|&node| verdict(place.records(), &realm, node));
            verdicts.collect::<Result<_, _>>().map_err(|error| state::failure(&error))
        };

        // Store clients block, which is not allowed on the thread of an async caller.
        let read = std::thread::scope(|scope| scope.spawn(read).join());
        match read.unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Err(failure) if self.store.is_none() && self.state.is_none() => {
                let Some(why) = failure.one_line() else { return Err(failure) };
                if state.address().is_some() {
                    note(&format!("IDGEN_STORE cannot be read: {}", without_passwords(&why)));
                }
                Ok(nodes.iter().map(|_| Verdict::Free).collect())
            }
            read => read,
        }
    }
}

fn verdict(
    store: &dyn Records,
    realm: &Realm,
    node: u64,
) -> Result<Verdict, idgen::lease::StoreError> {
    Ok(match held_in(store, realm, node)? {
        Some(namespace) => Verdict::Held(namespace),
        None if may_grant(store, realm, node)? => Verdict::Grantable,
        None => Verdict::Free,
    })
}
