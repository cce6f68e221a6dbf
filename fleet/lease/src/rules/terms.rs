//! Compares the fleet-wide settings in a store's address with those that the store has recorded.
//!
//! All processes that share a store must agree on a few settings, which the code calls *terms*.
//! (They are unrelated to a holder's term, which counts the holders of a node id.) Each is an
//! option in the address:
//!
//! - `fleet=`: the fleet's random id;
//! - `nodes=` or `datacenter=`: the range of node ids that the store grants;
//! - `outage=` and `reserve=`: the node ids that are set aside for outages of the store;
//! - `window=`: how far ahead of the clock a process may reserve ticks.
//!
//! The address repeats them because the store can lose its data. For example, an emptied store that
//! had forgotten `nodes=0-511` would grant node ids that belong to another store.

use core::time::Duration;

use idgen_address::{FleetId, Nodes, Reserve, with_options};

use super::fleet_record::Fleet;
use super::margins::Margins;
use crate::Remedy;

/// The settings on which all processes of a fleet must agree. The store records them, and each
/// address repeats them, so that they can be restored if the store loses its data. A field is
/// `None` if the setting is not specified.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FleetTerms {
    /// The fleet's random id.
    pub id: Option<FleetId>,
    /// The range of node ids that the store grants.
    pub nodes: Option<Nodes>,
    /// The node ids that are set aside for outages of the store.
    pub reserve: Option<Reserve>,
    /// An upper bound on the window length of every namespace.
    pub window: Option<Duration>,
    /// A checksum of the store's location (host, database and prefix) when the address was printed.
    /// It distinguishes a store that was emptied from an address that points to the wrong server.
    pub place: Option<u32>,
}

/// One of the [`FleetTerms`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each stands for a field of the terms")]
#[non_exhaustive]
pub enum Term {
    Id,
    Nodes,
    Reserve,
    Window,
}

/// A setting in which an address differs from its store.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Difference {
    /// The setting that differs.
    pub term: Term,
    /// `true` if the address specifies a different value, and `false` if it just omits the setting.
    pub is_conflict: bool,
    /// A description of the difference, to be printed after the store's name. For example:
    /// `has nodes=0-511, but the address says nodes=0-255`.
    pub fact: String,
    /// The suggested fix, as text for the operator.
    pub advice: String,
    /// The fix as a value. If a command can adapt the store to the address, this is that command.
    pub remedy: Remedy,
}

impl FleetTerms {
    /// Appends these settings as options to `bare`, an address that has none of them.
    #[must_use]
    pub fn address(&self, bare: &str) -> String {
        // A reserve without a range implies `nodes=all`.
        let is_range_implied = self.nodes == Some(Nodes::All) && self.reserve.is_some();
        let options = [
            self.option(Term::Id),
            if is_range_implied { None } else { self.option(Term::Nodes) },
            self.option(Term::Reserve),
            self.option(Term::Window),
            self.place.map(|sum| format!("place={sum:08x}")),
        ];
        with_options(bare, options.iter().flatten().map(String::as_str))
    }

    /// Compares the settings of an address (`self`) with those of its store. `flag` is the
    /// command-line flag that selects the store, such as `--store ADDRESS`, for suggested commands.
    #[must_use]
    pub fn differences(&self, store: &Self, flag: &str) -> Vec<Difference> {
        // A store without a range grants all node ids.
        let store = Self { nodes: store.nodes.or(Some(Nodes::All)), ..*store };

        let mut differences = Vec::new();
        for term in [Term::Id, Term::Nodes, Term::Reserve, Term::Window] {
            if !self.differs_in(term, &store) {
                continue;
            }

            // The store's range has a default, and a missing window never counts as a difference.
            // So only its reserve or its fleet id can be missing here. For a missing fleet id,
            // `conflict` writes its own message, and ignores this text.
            let stored = store.option(term).unwrap_or_else(|| "no reserve".into());
            differences.push(match self.option(term) {
                Some(in_address) => self.conflict(&store, term, &in_address, &stored, flag),
                None => Difference {
                    term,
                    is_conflict: false,
                    fact: format!("has {stored} but the address does not include it"),
                    advice: format!("add {stored} to the address of every process"),
                    remedy: Remedy::Redeploy,
                },
            });
        }
        differences
    }

    /// Returns whether the address (`self`) and the store disagree on one setting.
    fn differs_in(&self, term: Term, store: &Self) -> bool {
        match term {
            Term::Id => self.id != store.id,
            Term::Nodes => self.nodes.or(Some(Nodes::All)) != store.nodes,
            Term::Reserve => self.reserve != store.reserve,
            // After losing its data, a store waits for the window length in the address before it
            // grants new windows. If that is shorter than the real windows, the wait ends too
            // early, and ids can repeat. A longer one is safe, so it is no difference.
            Term::Window => {
                let in_address = self.window.unwrap_or(Margins::default().longest_window);
                store.window.is_some_and(|stored| in_address < stored)
            }
        }
    }

    /// Describes a term for which the address has the option `in_address`, and the store has `stored`.
    fn conflict(
        &self,
        store: &Self,
        term: Term,
        in_address: &str,
        stored: &str,
        flag: &str,
    ) -> Difference {
        let fact = match (term, self.id, store.id) {
            (Term::Id, Some(ours), Some(id)) => format!("belongs to the fleet {id}, not to {ours}"),
            (Term::Id, Some(ours), None) => format!("has no record of the fleet {ours}"),
            _ => format!("has {stored}, but the address says {in_address}"),
        };

        // The command that would change the store to match the address, if there is one, and the
        // words that precede it in the advice.
        let command = match term {
            Term::Id if store.id.is_none() => Some((
                Remedy::Recover,
                ", or if the store has lost its data and no other copy of it is in use (two \
                 stores repeat ids), run",
            )),
            Term::Nodes => Some((
                Remedy::Range(self.nodes),
                "; ids repeat if two stores grant the same node id, so only if no other store grants \
                 these, change the store's range with",
            )),
            Term::Reserve if store.reserve.is_none() => {
                Some((Remedy::Reserve(self.reserve), ", or set the reserve aside with"))
            }
            _ => None,
        };

        let advice = match &command {
            Some((remedy, words)) => {
                format!("correct the address{words} {}", remedy.text(flag))
            }
            None => Remedy::Redeploy.text(flag),
        };
        let remedy = command.map_or(Remedy::Redeploy, |(remedy, _)| remedy);
        Difference { term, is_conflict: true, fact, advice, remedy }
    }

    /// A term as an option of an address, or `None` if it is left unnamed.
    fn option(&self, term: Term) -> Option<String> {
        match term {
            Term::Id => self.id.map(|id| format!("fleet={id}")),
            Term::Nodes => self.nodes.map(Nodes::option),
            Term::Reserve => self.reserve.map(|reserve| reserve.to_string()),
            Term::Window => {
                self.window.map(|window| format!("window={}s", window.as_millis().div_ceil(1_000)))
            }
        }
    }
}

/// The terms in a fleet's record. The windows are in the records of its namespaces.
impl From<&Fleet> for FleetTerms {
    fn from(fleet: &Fleet) -> Self {
        Self { id: fleet.id, nodes: fleet.nodes, reserve: fleet.reserve(), ..Self::default() }
    }
}
