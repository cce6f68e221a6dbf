//! The settings on which a fleet must agree, its *terms*, and how those of an address differ from
//! those of its store.

use core::time::Duration;

use super::fleet_record::{Fleet, FleetId};
use super::margins::Margins;
use super::nodes::Nodes;
use super::reserve::Reserve;
use crate::Remedy;
use crate::text::shell::with_options;

/// What all processes of a fleet must agree on. The store has a copy, and so has each address,
/// because an emptied store learns the terms back from its clients. `None` is a term left unnamed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FleetTerms {
    /// The identity.
    pub id: Option<FleetId>,
    /// The range of node ids.
    pub nodes: Option<Nodes>,
    /// The reserve.
    pub reserve: Option<Reserve>,
    /// No namespace has a longer window.
    pub window: Option<Duration>,
    /// The checksum of the place for which the address was printed.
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

/// A term in which an address differs from its store.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Difference {
    /// The term.
    pub term: Term,
    /// Whether the address contradicts the store. Otherwise it only leaves the term out.
    pub is_conflict: bool,
    /// What differs, in a sentence that goes on from the store's name.
    pub fact: String,
    /// What to do, in words.
    pub advice: String,
    /// What to do if the address is the fleet's present one.
    pub remedy: Remedy,
}

impl FleetTerms {
    /// Adds the terms to an address that has none of them.
    #[must_use]
    pub fn address(&self, bare: &str) -> String {
        let [id, nodes, reserve, window] = self.options();
        let nodes = nodes.filter(|_| self.nodes != Some(Nodes::All) || reserve.is_none());
        let all = [id, nodes, reserve, window, self.place.map(|sum| format!("place={sum:08x}"))];
        with_options(bare, all.iter().flatten().map(String::as_str))
    }

    /// Compares the terms of an address with those of its store. `flag` selects the store in commands.
    #[must_use]
    pub fn differences(&self, store: &Self, flag: &str) -> Vec<Difference> {
        let store = Self { nodes: store.nodes.or(Some(Nodes::All)), ..*store };
        let longest = self.window.or(Some(Margins::default().longest_window));
        let terms = [
            (Term::Id, self.id != store.id),
            (Term::Nodes, self.nodes.or(Some(Nodes::All)) != store.nodes),
            (Term::Reserve, self.reserve != store.reserve),
            (Term::Window, longest < store.window),
        ];
        let options = self.options().into_iter().zip(store.options());
        let differing = terms.into_iter().zip(options).filter(|((_, differs), _)| *differs);
        let described = differing.map(|((term, _), (named, has))| {
            let has = has.unwrap_or_else(|| "no reserve".into());
            let fact = match (term, self.id, store.id, &named) {
                (.., None) => format!("has {has} but the address does not name it"),
                (Term::Id, Some(ours), Some(id), _) => {
                    format!("belongs to the fleet {id}, not to {ours}")
                }
                (Term::Id, Some(ours), ..) => format!("has no record of the fleet {ours}"),
                (.., Some(named)) => format!("has {has}, but the address says {named}"),
            };
            let (remedy, or) = match term {
                _ if named.is_none() => (Remedy::Redeploy, ""),
                Term::Id if store.id.is_none() => {
                    (Remedy::Recover, "if the store has lost its data, run")
                }
                Term::Nodes => (Remedy::Range(self.nodes), "change the store's range with"),
                Term::Reserve if store.reserve.is_none() => {
                    (Remedy::Reserve(self.reserve), "set the reserve aside with")
                }
                _ => (Remedy::Redeploy, ""),
            };
            let advice = match remedy {
                _ if named.is_none() => format!("add {has} to the address of every process"),
                Remedy::Redeploy => remedy.text(flag),
                _ => format!("correct the address, or {or} {}", remedy.text(flag)),
            };
            Difference { term, is_conflict: named.is_some(), fact, advice, remedy }
        });
        described.collect()
    }

    fn options(&self) -> [Option<String>; 4] {
        [
            self.id.map(|id| format!("fleet={id}")),
            self.nodes.map(Nodes::option),
            self.reserve.map(|reserve| reserve.to_string()),
            self.window.map(|window| format!("window={}s", window.as_millis().div_ceil(1_000))),
        ]
    }
}

/// The terms in a fleet's record. The windows are in the records of its namespaces.
impl From<&Fleet> for FleetTerms {
    fn from(fleet: &Fleet) -> Self {
        Self { id: fleet.id, nodes: fleet.nodes, reserve: fleet.reserve(), ..Self::default() }
    }
}
