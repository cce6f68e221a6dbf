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

    /// Compares the terms of an address with those of its store. `flag` selects the store in commands.
    #[must_use]
    pub fn differences(&self, store: &Self, flag: &str) -> Vec<Difference> {
        // A store without a range grants all node ids.
        let store = Self { nodes: store.nodes.or(Some(Nodes::All)), ..*store };

        let mut differences = Vec::new();
        for term in [Term::Id, Term::Nodes, Term::Reserve, Term::Window] {
            if !self.differs_in(term, &store) {
                continue;
            }

            // The store can lack only a reserve or an identity here. For a missing identity,
            // `conflict` does not use this text.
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

    fn differs_in(&self, term: Term, store: &Self) -> bool {
        match term {
            Term::Id => self.id != store.id,
            Term::Nodes => self.nodes.or(Some(Nodes::All)) != store.nodes,
            Term::Reserve => self.reserve != store.reserve,
            // An emptied store takes the length of its wait from the address. So a longer window
            // there is safe, and only a shorter one counts.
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

        // The command that adapts the store to the address, if there is one, with its introduction.
        let command = match term {
            Term::Id if store.id.is_none() => {
                Some((Remedy::Recover, "if the store has lost its data, run"))
            }
            Term::Nodes => Some((Remedy::Range(self.nodes), "change the store's range with")),
            Term::Reserve if store.reserve.is_none() => {
                Some((Remedy::Reserve(self.reserve), "set the reserve aside with"))
            }
            _ => None,
        };

        let advice = match &command {
            Some((remedy, words)) => {
                format!("correct the address, or {words} {}", remedy.text(flag))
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
