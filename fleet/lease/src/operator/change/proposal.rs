//! What an operator proposes, and the configuration that follows from it.
//!
//! The *fence* is the time at which a voted [change](crate::change) takes effect. A *holder* is a
//! process with a node id. A *loss* means that the server may have forgotten writes, as after a
//! failover or a restore. The *gap* is a time after the fence whose old ids a new layout omits.

use core::time::Duration;

use idgen_address::Nodes;
use idgen_core::catalog::Settings;
use idgen_core::layout::Layout;
use idgen_core::succession::{AfterEnd, Predecessor, Succession, SuccessionError};
use idgen_core::{Scheme, Timebase, UnixTime};

use super::following;
use crate::Realm;
use crate::rules::configuration::{Configuration, NewIds};
use crate::rules::fleet_record::{Fleet, LONGEST_NOTE};
use crate::rules::granted::GrantedNodes;
use crate::rules::margins::after;
use crate::rules::records::Contents;

/// The time between the end of the longest window and the fence, for delays and clocks.
const SPARE: Duration = Duration::from_secs(2);

/// The shortest and the longest window that a proposal may name.
const MIN_WINDOW: Duration = Duration::from_secs(1);
const MAX_WINDOW: Duration = Duration::from_secs(3_600);

/// The earliest epoch that a configuration file can spell: the start of the year 1.
const EARLIEST_EPOCH: UnixTime = UnixTime::from_seconds(-62_135_596_800);

/// What a [`Vote`](super::Vote) is about. A field that is `None` keeps its present value.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Proposal {
    /// The new layout. Its epoch is computed, so that its ids lie above the old ones.
    pub layout: Option<Layout>,
    /// The new length of a tick. The epoch is computed as for a layout.
    pub tick: Option<Duration>,
    /// The namespace's share of the node ids that the store grants.
    pub nodes: Option<Nodes>,
    /// How far ahead of the clock a window may end: from 1 s to 1 h, rounded up to a millisecond.
    pub window: Option<Duration>,
    /// When the change takes effect, rounded up to a second. By default, soon after the vote.
    pub at: Option<UnixTime>,
    /// For how long after the change the old layout's ids are left out: 30 days by default.
    pub gap: Duration,
    /// How long the vote waits for silent holders: 30 s by default. An idle holder needs up to 20 s.
    pub wait: Duration,
    /// The settings with which processes start. A new layout or tick must suit them.
    #[doc(hidden)]
    pub settings: Settings,
}

impl Default for Proposal {
    fn default() -> Self {
        let gap = Duration::from_secs(30 * 86_400);
        let wait = Duration::from_secs(30);
        let settings = Settings::default();
        Self { layout: None, tick: None, nodes: None, window: None, at: None, gap, wait, settings }
    }
}

/// The namespace that a proposal is about.
pub(super) struct CurrentState<'a> {
    pub(super) realm: &'a Realm,
    /// The scheme that the operator has named. Earlier votes may have led from it to `realm`.
    pub(super) requested_scheme: &'a Scheme,
    /// The configuration that is in force; `None` if no vote has changed the namespace.
    pub(super) origin: Option<&'a Configuration>,
    pub(super) contents: &'a Contents,
    pub(super) fleet: &'a Fleet,
    pub(super) now: UnixTime,
    /// The extra wait of the new namespace, if the store has once forgotten an earlier change.
    pub(super) inherited_wait: Duration,
}

impl CurrentState<'_> {
    fn window(&self) -> Duration {
        self.origin.map_or(self.contents.window(), |origin| origin.window)
    }

    /// How long before the fence a change to windows of this length must be committed. By then all
    /// earlier windows have ended, and the wait of the new namespace is over.
    pub(super) fn commit_lead(&self, window: Duration) -> Duration {
        // A server waits for its longest window plus the allowed clock skew. A folder has no skew.
        let skew = match self.contents.margins {
            Some(margins) => margins.wait() - margins.longest_window,
            None => Duration::ZERO,
        };
        let outage = self.fleet.reserve().map_or(Duration::ZERO, |reserve| reserve.outage());

        // The new namespace of a reserve has to wait too, for the length of its outage.
        let old_wait = self.contents.reach;
        let new_wait = window.max(outage) + skew;
        old_wait.max(new_wait).max(self.inherited_wait) + SPARE
    }
}

impl Proposal {
    /// Returns the window if a proposal may name it.
    ///
    /// # Errors
    /// If it is shorter than 1 s or longer than 1 h.
    pub fn check_window(window: Duration) -> Result<Duration, String> {
        if !(MIN_WINDOW..=MAX_WINDOW).contains(&window) {
            return Err("the window must be from 1s to 1h".into());
        }
        Ok(window)
    }

    /// Returns the configuration, or why the proposal cannot work.
    pub(super) fn configuration(
        &self,
        current: &CurrentState<'_>,
    ) -> Result<Configuration, String> {
        let realm = current.realm;
        let old = current.realm.scheme();
        let base = old
            .timebase
            .ok_or("its ids have no timestamp, so old and new ids cannot be separated by time")?;

        let window = round_up_to_milli(match self.window {
            Some(window) => Self::check_window(window)?,
            None => current.window(),
        });
        let at = self.fence_time(current, window)?;

        let layout = self.layout.unwrap_or(old.layout);
        let tick = self.tick.unwrap_or(base.tick());

        // A layout is either 64 or 128 bits wide, and a successor must have 64.
        if self.layout.is_some_and(|new| new.width() != 64) {
            return Err("the new layout has more than 64 bits; make its fields narrower".into());
        }
        let timebase = Timebase::try_new(base.epoch(), tick).map_err(|error| error.to_string())?;
        let wanted = Scheme { layout, timebase: Some(timebase), ..*old };

        // Another layout or tick needs a new epoch, and processes must be able to start with it.
        let ids = if Realm::of(wanted).has_same_ids(realm) {
            None
        } else {
            let ids = self.compute_new_ids(current, wanted, at)?;
            let new = Scheme { timebase: Some(ids.timebase), ..wanted };
            following::check(current.requested_scheme, &self.settings, &new, at, window)?;
            Some(ids)
        };

        let current_nodes = current.origin.and_then(|origin| origin.nodes.clone());
        let nodes = match self.nodes {
            None => current_nodes.clone(),
            Some(Nodes::All) => None,
            Some(nodes) => Some(nodes.of(&layout)?),
        };
        let changes_nothing = ids.is_none() && window == current.window() && nodes == current_nodes;
        if changes_nothing {
            return Err(
                "it already has this configuration; pass a different layout, tick, range or window"
                    .into(),
            );
        }

        let number = current.origin.map_or(1, |origin| origin.number + 1);
        let replaces = realm.namespace();
        let old_wait = round_up_to_milli(current.contents.reach);
        let new = Configuration {
            number,
            namespace: replaces, // until `with_own_namespace` below
            replaces,
            at,
            window,
            nodes,
            ids,
            old_wait,
        };

        check_nodes(&new, current)?;
        if new.text().len() > LONGEST_NOTE {
            return Err(
                "the layout does not fit into a record; give its fields shorter names".into()
            );
        }
        Ok(new.with_own_namespace())
    }

    /// The time of the fence. Fails if the operator's choice is too early or too late.
    fn fence_time(&self, current: &CurrentState<'_>, window: Duration) -> Result<UnixTime, String> {
        let lead = current.commit_lead(window);
        // The default leaves time for the vote, and for one loss of the store. After a loss, it takes
        // the store's wait (`reach`) until all holders have a record again.
        let default_time = after(current.now, self.wait + current.contents.reach + lead);
        let at = round_up_to_second(self.at.unwrap_or(default_time));

        if at < after(current.now, lead) {
            return Err(format!(
                "the change must be at least {seconds} s after the vote, so that all earlier \
                 windows have ended; {default} leaves time for the vote too, and is the default",
                seconds = lead.as_secs(),
                default = round_up_to_second(default_time)
            ));
        }
        if current.realm.scheme().has_ended(at) {
            let advice = "choose an earlier time, or use `idgen plan --successor-of`";
            return Err(format!("its layout ends before {at}; {advice}"));
        }
        Ok(at)
    }

    /// Computes the epoch that puts the ids of `wanted` above all old ids up to the end of the gap.
    fn compute_new_ids(
        &self,
        current: &CurrentState<'_>,
        wanted: Scheme,
        at: UnixTime,
    ) -> Result<NewIds, String> {
        // The epoch depends on the time. Stores that share the ids must compute the same one.
        if self.at.is_none() && current.fleet.nodes.is_some_and(|nodes| nodes != Nodes::All) {
            return Err("the store has a range, so other stores may generate these ids too; \
                 specify a time, and make the same change with the same time on each of them"
                .into());
        }

        // If the store forgets the change, old windows can reach past the fence. The gap keeps
        // their ids apart from the new ones.
        if self.gap < current.contents.reach {
            return Err("the gap is shorter than a window; choose a longer one".into());
        }

        let gap_ends = round_up_to_second(after(at, self.gap));

        // The old ids run from the id 0 to the last one before the end of the gap.
        let old = Predecessor::until(*current.realm.scheme(), 0, gap_ends, AfterEnd::Stop);
        let succession = old.and_then(|old| Succession::above(old, wanted, at));
        let timebase = match succession.map(|succession| succession.successor().timebase) {
            Ok(Some(timebase)) if timebase.epoch() >= EARLIEST_EPOCH => timebase,
            Ok(_) | Err(SuccessionError::NoRoom) => {
                return Err(
                    "the old ids leave no room above them for this layout and tick; `idgen \
                     plan --successor-of` designs one that fits, if necessary below them"
                        .into(),
                );
            }
            Err(error) => return Err(error.to_string()),
        };

        let new = Scheme { timebase: Some(timebase), ..wanted };
        if new.has_ended(gap_ends) {
            return Err("the new layout would end within the gap; give its tick more bits".into());
        }
        Ok(NewIds { layout: wanted.layout, timebase, gap_ends })
    }
}

/// Fails if the configuration keeps no usual node id of the store, or none of its reserve.
fn check_nodes(new: &Configuration, current: &CurrentState<'_>) -> Result<(), String> {
    let realm = new.realm(current.realm);
    let all = GrantedNodes::new(current.fleet.nodes, &realm.scheme().layout, "the store");
    let all = all.map_err(|error| error.to_string())?;
    let (usual, reserved) = all.split(&realm, current.fleet.reserve());

    let check_part = |name: &str, GrantedNodes { nodes, .. }| {
        if new.kept_nodes(&nodes).is_empty() {
            return Err(format!(
                "the range includes none of the store's {name}, {nodes:?}; widen it to include some"
            ));
        }
        Ok(())
    };
    check_part("usual node ids", usual)?;
    if let Some(reserved) = reserved {
        check_part("node ids of the reserve", reserved)?;
    }
    Ok(())
}

/// Rounds up to a second.
fn round_up_to_second(time: UnixTime) -> UnixTime {
    // Rounding the negated time down rounds the time up.
    let seconds = -(-time.as_nanos()).div_euclid(1_000_000_000);
    UnixTime::from_nanos(seconds * 1_000_000_000)
}

/// Rounds up to a millisecond.
fn round_up_to_milli(time: Duration) -> Duration {
    Duration::from_millis(time.as_nanos().div_ceil(1_000_000).try_into().unwrap_or(u64::MAX))
}
