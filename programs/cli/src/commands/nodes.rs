//! `idgen node`: lists, shows and releases the node ids in the state folder or on a server.

use std::cell::OnceCell;

use clap::{Args, Subcommand};
use idgen::catalog::Entry;
use idgen::clock::{Clock, SystemClock};
use idgen::lease::fleet::Door;
use idgen::lease::{NodeState, Realm, change};
use idgen::{Recipe, Scheme, UnixTime};
use serde::Serialize;

use crate::exit::{Failure, note};
use crate::leases::state;
use crate::output::stdout;
use crate::scheme::arguments::{Custom, SchemeNames, is_preset, names};
use crate::scheme::choice;
use crate::text::table::aligned_within;
use crate::text::width::columns;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen node list
  idgen node list twitter --json
  idgen node list --layout 41:5:5:12 --epoch 2024-01-01
  idgen node show 7
  idgen node release 7 --yes
  idgen node list --store redis://cache

A process holds its node id until it exits. It reserves time for its ids in windows. The column \
'next window from' shows where the reserved time ends: ids before that time may already have been \
issued.

Exit codes:
  0  success
  1  data: no such record, or a process holds the node id
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List the node ids that a process holds or has held
    List(Selection),
    /// Show one node id
    Show(OneNode),
    /// Release a node id whose record is damaged, or whose holder is gone, so that processes can
    /// take it again
    ///
    /// In a state folder, the node id issues no ids for a while after the release, in case its last
    /// holder reserved that time. The delay is as long as the longest window that a process can
    /// reserve.
    ///
    /// On a server, a holder that is still running switches to another node id.
    Release(Release),
}

/// Flags that select a scheme, and the store in which its node ids are recorded.
#[derive(Args, Debug)]
pub(crate) struct NodeIds {
    /// Scheme of the ids [default: snowflake]
    #[arg(value_parser = SchemeNames(|| names(has_node_ids, is_preset)))]
    #[arg(conflicts_with_all = ["config", "layout"])]
    scheme: Option<String>,
    #[command(flatten)]
    custom: Custom,
    #[command(flatten)]
    pub(crate) state: state::StoreFlags,
    /// The scheme that the flags select. It is cached, because the configuration file may be a
    /// pipe, which can be read only once.
    #[arg(skip)]
    chosen: OnceCell<(Recipe, Option<Scheme>)>,
}

impl NodeIds {
    pub(crate) fn realm(&self) -> Result<Realm, Failure> {
        let (recipe, original) = self.choice()?;
        crate::leases::namespace::realm(recipe.scheme, *original, &self.state)
    }

    #[cfg(feature = "stores")]
    pub(crate) fn recipe(&self) -> Result<Recipe, Failure> {
        Ok(self.choice()?.0)
    }

    /// Returns the current namespace and scheme (the realm), after all changes that the fleet has
    /// voted for.
    fn present(&self) -> Result<Realm, Failure> {
        let realm = self.realm()?;
        let place = self.state.real_store()?;
        change::present(place.records(), &realm).map_err(|error| state::failure(&error))
    }

    fn choice(&self) -> Result<&(Recipe, Option<Scheme>), Failure> {
        if let Some(chosen) = self.chosen.get() {
            return Ok(chosen);
        }
        let chosen = choice::recipe(self.scheme.as_deref().unwrap_or("snowflake"), &self.custom)?;
        Ok(self.chosen.get_or_init(|| chosen))
    }
}

/// Selects the records, and how to print them.
#[derive(Args, Debug)]
struct Selection {
    #[command(flatten)]
    ids: NodeIds,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

#[derive(Args, Debug)]
struct OneNode {
    /// The node id, or the first one of a block
    node: u64,
    #[command(flatten)]
    selection: Selection,
}

#[derive(Args, Debug)]
struct Release {
    #[command(flatten)]
    one: OneNode,
    /// Release the block of 2^BITS node ids that begins with this node id
    #[arg(long, value_name = "BITS", default_value_t = 0)]
    block: u32,
    /// Confirm that the clock is right and that no other machine uses this node id
    #[arg(long)]
    yes: bool,
    /// Release the node id even if its reserved time has not passed yet. This risks duplicate ids
    /// until that time has passed
    #[arg(long)]
    forget: bool,
}

/// Returns whether the scheme's generators need node ids.
pub(crate) fn has_node_ids(entry: &Entry) -> bool {
    !choice::is_from_names(entry) && entry.needs_node()
}

/// A node id or a block of them, as a JSON object.
#[derive(Serialize)]
struct NodeRecord {
    node: u64,
    last: u64,
    held: bool,
    /// The first and last node id that the process actually holds, if they differ from `node` and
    /// `last`. This happens when the process holds a larger block, or only a part of this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    held_as: Option<[u64; 2]>,
    process: Option<u32>,
    /// The machine or container of the holding process, if the process runs elsewhere.
    #[serde(skip_serializing_if = "Option::is_none")]
    host: Option<String>,
    /// Whether the node id belongs to the reserve: the node ids that are set aside for use while
    /// the store is unreachable.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    reserve: bool,
    damaged: bool,
    /// A number that increases each time the node id gets a new holder.
    term: u64,
    /// The high-water mark: the tick at which the last recorded window ends.
    mark: u64,
    mark_time: Option<String>,
    /// Seconds until the ticks that the process has reserved run out.
    #[serde(skip_serializing_if = "Option::is_none")]
    seconds_left: Option<f64>,
    /// When `mark`, the end of the reserved ticks, was recorded. `None` before the first
    /// reservation, and if the record is damaged.
    written: Option<String>,
}

impl NodeRecord {
    fn new(state: &NodeState, scheme: &Scheme, reserve: bool) -> Self {
        // Report the remaining time only if it keeps other processes from taking the node id. If
        // there is no holder, that is the case only for a node id of the reserve.
        let is_blocking = reserve || state.holder.is_some();
        let mark_time = state.written.and(scheme.timebase).map(|base| base.time_of(state.mark));
        let seconds_left = match mark_time {
            Some(end) if is_blocking => seconds_until(end),
            _ => None,
        };

        Self {
            node: state.block.first(),
            last: state.block.last(),
            held: state.holder.is_some(),
            held_as: state
                .holder
                .filter(|holder| *holder != state.block)
                .map(|holder| [holder.first(), holder.last()]),
            process: state.process,
            host: state.host.clone(),
            reserve,
            damaged: state.damaged,
            term: state.term,
            mark: state.mark,
            mark_time: mark_time.map(|time| time.to_string()),
            seconds_left,
            written: state.written.map(|written| seconds(written).to_string()),
        }
    }

    fn holder(&self) -> String {
        let holder = match (self.held, self.process) {
            (false, _) if self.damaged => return "record damaged".into(),
            (false, _) if self.seconds_left.is_some() => return "blocked".into(),
            (false, _) => return "free".into(),
            (true, Some(process)) => format!("process {process}"),
            (true, None) => "held".into(),
        };

        let holder = match &self.host {
            Some(host) => format!("{holder} on {host}"),
            None => holder,
        };
        if self.damaged { format!("{holder}, damaged") } else { holder }
    }

    /// Describes the holder for a table cell. A process may hold this record's node ids as part of
    /// a different block. The cell then points to that block's row, as in `see 0..=255`.
    fn holder_or_row(&self) -> String {
        match self.held_as {
            Some([first, last]) => format!("see {}", range(first, last)),
            None => self.holder(),
        }
    }

    /// Describes the holder, and adds the node ids that it holds if they differ from this record's.
    fn holder_in_full(&self) -> String {
        match self.held_as {
            Some([first, last]) => format!("{}, as {}", self.holder(), range(first, last)),
            None => self.holder(),
        }
    }

    /// Formats the earliest start of the node id's next window, and the time at which the record
    /// was written.
    fn times(&self) -> (String, &str) {
        match (&self.mark_time, &self.written) {
            (mark, Some(written)) => {
                (mark.clone().unwrap_or_else(|| self.mark.to_string()), written.as_str())
            }
            (_, None) => ("-".into(), if self.damaged { "-" } else { "nothing yet" }),
        }
    }

    /// Formats the time until the reserved ticks run out, such as `4.2 s`.
    fn left(&self) -> String {
        self.seconds_left.map_or_else(|| "-".into(), |seconds| format!("{seconds:.1} s"))
    }

    fn node_ids(&self) -> String {
        range(self.node, self.last) + if self.reserve { ", reserve" } else { "" }
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.action {
        Action::List(selection) => list(selection),
        Action::Show(one) => show(one),
        Action::Release(arguments) => release(arguments),
    }
}

impl Selection {
    fn nodes(&self) -> Result<Vec<NodeRecord>, Failure> {
        let realm = self.ids.present()?;
        let place = self.ids.state.real_store()?;
        let failed = |error| state::failure(&error);

        let states = place.node_store().nodes(&realm).map_err(failed)?;
        let fleet = place.records().fleet().map_err(failed)?;
        let reserved = match fleet.reserve() {
            Some(reserve) => {
                let reserve_realm = realm.named(reserve.namespace(realm.namespace()));
                place.node_store().nodes(&reserve_realm).map_err(failed)?
            }
            None => Vec::new(),
        };

        if let Door::Sealed { to, .. } = fleet.door {
            note(&format!("{place} is sealed, because its fleet has moved to {to}"));
        }
        place.warnings().iter().for_each(|warning| note(warning));

        let usual = states.iter().map(|state| NodeRecord::new(state, realm.scheme(), false));
        let reserved = reserved.iter().map(|state| NodeRecord::new(state, realm.scheme(), true));
        Ok(usual.chain(reserved).collect())
    }
}

fn list(selection: &Selection) -> Result<(), Failure> {
    let nodes = selection.nodes()?;
    if selection.json {
        return print(&format!("{}\n", serde_json::to_string_pretty(&nodes).unwrap_or_default()));
    }

    if nodes.is_empty() {
        let place = selection.ids.state.real_store()?;
        let namespace = selection.ids.realm()?.namespace();
        let place_of = if place.folder().is_some() { "in" } else { "on" };
        return print(&format!(
            "no process has taken a node id of {namespace} {place_of} {place} yet\n"
        ));
    }

    let heading = ["node id", "holder", "left", "term", "next window from", "recorded"];
    let mut lines = vec![heading.map(String::from).to_vec()];
    lines.extend(nodes.iter().map(|node| {
        let (mark, written) = node.times();
        // Whole seconds, so that all columns fit a terminal.
        let mark = mark.split_once('.').map_or(mark.clone(), |(seconds, _)| format!("{seconds}Z"));
        vec![
            node.node_ids(),
            node.holder_or_row(),
            node.left(),
            node.term.to_string(),
            mark,
            written.into(),
        ]
    }));

    // Columns 1, 4 and 5 are left-aligned. If the table is too wide, drop the columns "recorded",
    // "term" and "left", in that order.
    print(&aligned_within(columns(), lines, &[1, 4, 5], &[5, 3, 2]))
}

fn show(one: &OneNode) -> Result<(), Failure> {
    // Several records may cover the node id. Prefer a record of the reserve, and then the one with
    // the smallest block.
    let nodes = one.selection.nodes()?.into_iter();
    let around = nodes.filter(|node| (node.node..=node.last).contains(&one.node));
    let found = around.min_by_key(|node| (!node.reserve, node.last - node.node));

    let realm = one.selection.ids.realm()?;
    let node = found.ok_or_else(|| {
        let node = one.node;
        let namespace = realm.namespace();
        let last = one.selection.ids.present().unwrap_or(realm).last_node();
        if node > last {
            return Failure::data(format!(
                "node id {node} is too large for {namespace}; choose one from 0 to {last}"
            ));
        }

        Failure::Data(format!(
            "no process has taken node id {node} of {namespace} in this store yet"
        ))
    })?;

    if one.selection.json {
        return print(&format!("{}\n", serde_json::to_string_pretty(&node).unwrap_or_default()));
    }

    let window = match (&node.mark_time, &node.written) {
        (_, None) => "-".into(),
        (Some(time), _) => format!("from tick {}, {time}", node.mark),
        (None, _) => format!("from tick {}; the scheme has no time", node.mark),
    };
    let rows = [
        ("node id", node.node_ids()),
        ("holder", node.holder_in_full()),
        ("term", node.term.to_string()),
        ("next window", window),
        ("recorded", node.times().1.into()),
    ];
    print(&rows.map(|(label, text)| format!("  {label:<11}  {text}\n")).concat())
}

fn release(arguments: &Release) -> Result<(), Failure> {
    let Release { one, block, yes, forget } = arguments;
    let realm = one.selection.ids.present()?;
    let block = realm.block(one.node, *block).map_err(|error| Failure::Usage(error.to_string()))?;
    if !yes {
        return Err(Failure::usage(format!(
            "releasing node id {} is safe only if the clock is right and no other machine uses \
             that node id",
            one.node
        ))
        .tip("check both (`date -u` shows the clock), then add --yes"));
    }

    let place = one.selection.ids.state.real_store()?;
    let node = one.node;
    let was_held = match (place.folder(), *forget) {
        (Some(store), true) => store.forget(&realm, block).map(|()| true),
        (Some(store), false) => store.reset(&realm, block).map(|()| true),
        #[cfg(feature = "stores")]
        (None, false) => place.remote().map_or(Ok(false), |store| store.release(&realm, block)),
        (None, _) => {
            return Err(Failure::usage("--forget works only with a state folder")
                .tip("on a server, use another node id that no other machine uses"));
        }
    };

    let namespace = realm.namespace();
    if !was_held.map_err(|error| state::failure(&error))? {
        return print(&format!("node id {node} of {namespace} has no holder on {place}\n"));
    }
    note(&format!("written to {place}"));
    print(&format!("node id {node} of {namespace} is released\n"))
}

fn range(first: u64, last: u64) -> String {
    if first == last { first.to_string() } else { format!("{first}..={last}") }
}

/// Returns the time from now until `end`, rounded down to a tenth of a second. Returns `None` if
/// `end` has passed.
fn seconds_until(end: UnixTime) -> Option<f64> {
    let nanos = end.as_nanos() - SystemClock.wall().as_nanos();
    (nanos > 0).then(|| (nanos / 100_000_000) as f64 / 10.0)
}

/// Rounds a time down to a whole second.
fn seconds(time: UnixTime) -> UnixTime {
    let seconds = time.as_nanos().div_euclid(1_000_000_000);
    i64::try_from(seconds).map_or(time, UnixTime::from_seconds)
}

fn print(text: &str) -> Result<(), Failure> {
    stdout::print_styled(text)
}
