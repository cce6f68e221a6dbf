//! Checks that the node ids used by a database do not overlap those that a store leases.
//!
//! The SQL from `idgen migrate` and `idgen sql` uses fixed node ids, without a lease. Only the
//! store's node id range can stop other processes from leasing the same ones.
//!
//! **Invariant:** this module only reads the store. The operator changes the range.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;

use idgen::layout::Layout;
use idgen::lease::StoreError;
use idgen::lease::fleet::{FleetTerms, Nodes, Records, Reserve};
use idgen::lease::shell::flag_for;
use idgen::snowflake::Snowflake;
use idgen::{IdScheme, Name, Place};
use serde::Serialize;

use crate::exit::{Failure, without_passwords};
use crate::leases::state;
use crate::text::count::grouped;

/// What is known about the store that leases node ids.
pub(crate) enum Leases {
    /// Neither a flag nor `IDGEN_STORE` names a store.
    Unnamed,
    /// `IDGEN_STORE` names a store that cannot be read, for this reason.
    Unread(String),
    Known(Box<Grants>),
}

/// The node ids that a store grants.
pub(crate) struct Grants {
    /// The store's address, without its password and its fleet options.
    place: String,
    /// The address to use in suggested commands, without the fleet options.
    address: String,
    /// The fleet options in the address, such as `nodes=` and `outage=`.
    named: FleetTerms,
    nodes: Nodes,
    reserve: Option<Reserve>,
    /// The namespaces, with their layouts.
    schemes: Vec<(Name, Layout)>,
    /// The layouts of the namespaces that have granted a node id.
    used: Vec<Layout>,
}

/// Why a database's node ids may be leased too, and how to prevent that.
#[derive(Debug, Serialize)]
pub(crate) struct Warning {
    pub(crate) what: String,
    /// The steps that take the node ids out of the store's range.
    pub(crate) steps: Vec<String>,
    /// What the steps cost the store's other schemes.
    pub(crate) cost: Option<String>,
}

impl Leases {
    /// Reads the store that `--store` or `--state` names, or else the one in `IDGEN_STORE`. An
    /// unreadable store is an error only if a flag names it.
    pub(crate) fn read(flag: Option<&str>, folder: Option<&Path>) -> Result<Self, Failure> {
        if let Some(folder) = folder {
            let place = Place::from(crate::leases::folders::open(folder, None)?);
            let grants = Grants::read(place.records()).map_err(|error| state::failure(&error))?;
            return Ok(Self::Known(Box::new(grants)));
        }

        let Some(address) = flag.map(String::from).or_else(state::default_server) else {
            return Ok(Self::Unnamed);
        };
        let read = || {
            let place = state::real_server(&address)?;
            Grants::read(place.records()).map_err(|error| state::failure(&error))
        };

        // Store clients block, which is not allowed on the thread of an async caller. So use a new
        // thread.
        let read = std::thread::scope(|scope| scope.spawn(read).join());
        match read.unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Err(failure) if flag.is_none() => match failure.one_line() {
                Some(why) => Ok(Self::Unread(without_passwords(&why))),
                None => Err(failure),
            },
            read => read.map(|grants| Self::Known(Box::new(grants))),
        }
    }

    /// Returns the store's address, if the store was read.
    #[cfg(feature = "migrate")]
    pub(crate) fn place(&self) -> Option<&str> {
        self.grants().map(|grants| &*grants.place)
    }

    /// Returns the layout's node ids that the store grants, or `None` if it grants none or is
    /// unknown.
    pub(crate) fn granted(&self, layout: &Layout) -> Option<RangeInclusive<u64>> {
        self.grants()?.nodes.of(layout).ok()
    }

    /// Describes the layout's node ids that the store does not grant, if there are at least
    /// `count`.
    pub(crate) fn outside(&self, layout: &Layout, count: usize) -> Option<String> {
        let granted = self.granted(layout)?;
        let all = Nodes::All.of(layout).ok()?;
        let below = granted.start().checked_sub(1).map(|end| 0..=end);
        let above = granted.end().checked_add(1).map(|start| start..=*all.end());
        let parts: Vec<_> =
            below.into_iter().chain(above).filter(|part| !part.is_empty()).collect();

        let has_enough = parts.iter().cloned().flatten().take(count).count() == count;
        let parts: Vec<_> = parts.iter().map(|part| format!("{part:?}")).collect();
        has_enough.then(|| parts.join(" and "))
    }

    /// Returns a warning, unless the store is known to grant none of the node ids in `used`. `flag`
    /// is the flag that chooses them.
    pub(crate) fn warning(&self, layout: &Layout, used: &[u64], flag: &str) -> Option<Warning> {
        let granted = match self {
            Self::Known(_) => self.granted(layout)?,
            _ => Nodes::All.of(layout).ok()?,
        };

        let mut shared: Vec<_> =
            used.iter().copied().filter(|node| granted.contains(node)).collect();
        shared.sort_unstable();
        let in_use = self.grants().map_or(&[][..], |grants| &grants.used);
        let range = narrowed(&granted, *shared.first()?..=*shared.last()?, in_use);

        let shared: Vec<_> = shared.iter().map(u64::to_string).collect();
        let lease =
            format!("another process may lease {} and generate the same ids", shared.join(" or "));
        let grants = match self {
            Self::Unnamed => {
                return Some(unknown(format!("no --store was passed, so {lease}"), range));
            }
            Self::Unread(why) => {
                let what = format!("IDGEN_STORE cannot be read ({why}), so {lease}");
                return Some(unknown(what, range));
            }
            Self::Known(grants) => grants,
        };

        let mut what = format!("{} grants {granted:?}, so {lease}", grants.place);
        if let Some(outside) = self.outside(layout, used.len()) {
            what += &format!(
                "; pass {flag} with node ids from {outside}, unless another system uses those"
            );
        } else if range.is_none() {
            what += &format!(
                "; pass {flag} with the greatest node ids, so that the store's range can exclude \
                 them"
            );
        }

        let range = range.and_then(|range| grants.narrowed_to(range, &granted));
        Some(Warning {
            what,
            steps: range.map(|range| grants.steps(range)).unwrap_or_default(),
            cost: range.map(|range| grants.cost(range, layout)),
        })
    }

    fn grants(&self) -> Option<&Grants> {
        match self {
            Self::Known(grants) => Some(grants),
            _ => None,
        }
    }
}

impl Grants {
    fn read(records: &dyn Records) -> Result<Self, StoreError> {
        let fleet = records.fleet()?;
        let named = records.named_terms();
        let mut schemes = Vec::new();
        let mut used = Vec::new();
        for name in records.likely_namespaces()? {
            if !Reserve::is_namespace(name)
                && let Some(contents) = records.contents(name)?
            {
                schemes.extend(contents.layout().map(|layout| (name, layout)));
                if !contents.nodes.is_empty() {
                    used.extend(contents.layout());
                }
            }
        }

        // An unused store takes its range and its reserve from the address of its first process.
        let (nodes, reserve) = match fleet.nodes {
            None if schemes.is_empty() => (named.nodes, named.reserve),
            nodes => (nodes, fleet.reserve()),
        };
        let nodes = nodes.unwrap_or(Nodes::All);

        let address = records.address_with(FleetTerms::default());
        Ok(Self { place: records.place(), address, named, nodes, reserve, schemes, used })
    }

    /// Returns the store's new range, which reduces a layout's node ids from `granted` to `kept`.
    fn narrowed_to(
        &self,
        kept: RangeInclusive<u64>,
        granted: &RangeInclusive<u64>,
    ) -> Option<Nodes> {
        match self.nodes {
            // Only the start of the range moves. Keep its end, which may lie beyond this layout's
            // last node id, so that layouts with more node ids do not lose those.
            Nodes::Range(_, last) if kept.end() == granted.end() => {
                Some(Nodes::Range(*kept.start(), last))
            }
            Nodes::Range(..) | Nodes::All => Some(Nodes::Range(*kept.start(), *kept.end())),
            // In another layout, the same numbers may belong to another datacenter.
            _ => None,
        }
    }

    /// Returns the instructions for changing the store to this range.
    fn steps(&self, range: Nodes) -> Vec<String> {
        let flag = |terms: FleetTerms| flag_for(&terms.address(&self.address));
        let mut bare = self.named;
        bare.nodes = None;
        bare.reserve = None;
        let present = flag(self.named);
        let bare = flag(bare);
        let narrow = format!(
            "run `idgen store range {range} {bare}`; if it lists affected processes, add --yes"
        );
        let deploy = "deploy the address that the last command prints".to_owned();

        // A state folder has no address to deploy.
        if Path::new(&self.place).is_absolute() {
            return vec![narrow];
        }
        let Some(reserve) = self.reserve else { return vec![narrow, deploy] };
        vec![
            format!(
                "run `idgen store reserve off {present}`, and wait until the time that it prints"
            ),
            format!(
                "remove outage= and reserve= from every address, and run \
                 `idgen store reserve off {bare}`"
            ),
            narrow,
            format!("run `idgen store reserve {} --yes {bare}`", reserve.arguments()),
            deploy,
        ]
    }

    /// Describes how many node ids this range takes from namespaces whose node field is not as wide
    /// as that of `own`.
    fn cost(&self, range: Nodes, own: &Layout) -> String {
        let mut losers = BTreeMap::<_, Vec<_>>::new();
        for (name, layout) in &self.schemes {
            let before = node_count(self.nodes, layout);
            let after = node_count(range, layout);
            if after < before && layout.node_bits() != own.node_bits() {
                losers.entry((before, after)).or_default().push(name.as_str());
            }
        }

        let mut text = format!(
            "the range applies to all schemes of the store, so none gets a node id outside {range}"
        );
        for ((before, after), names) in losers.into_iter().rev() {
            text += &format!(
                "; {} of {} remain for {}",
                grouped(after),
                grouped(before),
                names.join(", ")
            );
        }
        text
    }
}

impl Warning {
    /// Returns the warning, its numbered steps and their cost, one per line.
    pub(crate) fn lines(&self) -> Vec<String> {
        let joint = if self.steps.is_empty() { "" } else { "; to prevent that:" };
        let mut lines = vec![format!("{}{joint}", self.what)];
        lines.extend((1..).zip(&self.steps).map(|(number, step)| format!("{number}. {step}")));
        lines.extend(self.cost.clone());
        lines
    }
}

/// Returns how many of a layout's node ids are among `nodes`.
fn node_count(nodes: Nodes, layout: &Layout) -> u128 {
    nodes.of(layout).map_or(0, |nodes| u128::from(nodes.end() - nodes.start()) + 1)
}

/// Returns the warning for a store that could not be read.
fn unknown(what: String, kept: Option<RangeInclusive<u64>>) -> Warning {
    let Some(kept) = kept else { return Warning { what, steps: Vec::new(), cost: None } };
    let range = Nodes::Range(*kept.start(), *kept.end());
    let steps = vec![
        "check what your store or folder grants: `idgen store range`".into(),
        format!("if it grants everything, end any reserve, and run `idgen store range {range}`"),
    ];
    let cost = format!("all schemes of the store then lose their node ids outside {range}");
    Warning { what, steps, cost: Some(cost) }
}

/// Chooses the part of `granted` to keep: either below or above the `taken` node ids.
///
/// A range applies to all schemes. So it must leave some node ids for each layout that is `in_use`,
/// and should leave as many as possible for snowflake, the default scheme.
fn narrowed(
    granted: &RangeInclusive<u64>,
    taken: RangeInclusive<u64>,
    in_use: &[Layout],
) -> Option<RangeInclusive<u64>> {
    let count = |range: &RangeInclusive<u64>, layout: &Layout| {
        node_count(Nodes::Range(*range.start(), *range.end()), layout)
    };
    let stops_ids = |range: &RangeInclusive<u64>| {
        in_use.iter().any(|layout| count(range, layout) == 0 && count(granted, layout) > 0)
    };

    let below = taken.start().checked_sub(1).map(|end| *granted.start()..=end);
    let above = taken.end().checked_add(1).map(|start| start..=*granted.end());
    let sides = above.into_iter().chain(below).filter(|side| !side.is_empty() && !stops_ids(side));
    sides.max_by_key(|side| (count(side, &Snowflake::LAYOUT), side.end() - side.start()))
}
