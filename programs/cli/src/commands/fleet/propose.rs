//! `idgen fleet propose`: opens a vote, waits for the ballots, and decides.

use std::time::Duration;

use clap::{ArgGroup, Args};
use idgen::clock::{Clock, SystemClock};
use idgen::config::{parse_duration, parse_instant, parse_window};
use idgen::input::escaped;
use idgen::layout::Layout;
use idgen::lease::StoreError;
use idgen::lease::change::{Proposal, Stage, Vote, Voter};
use idgen::lease::fleet::{Nodes, Records};
use idgen::plan::successor_name;
use idgen::{Place, Recipe, UnixTime};

use super::{print, show};
use crate::commands::nodes::NodeIds;
use crate::exit::{Failure, note};
use crate::leases::state::failure;
use crate::scheme::arguments::{layout, span};
use crate::text::count::counted;

/// How long to wait before counting the ballots again.
const COUNT_EVERY: Duration = Duration::from_millis(500);

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("what").required(true).multiple(true))]
pub(super) struct Arguments {
    /// The new layout, such as 43:10:10. Its epoch is computed, so that new ids are greater
    #[arg(long, value_name = "LAYOUT", value_parser = layout, group = "what")]
    new_layout: Option<Layout>,
    /// The new tick length, such as 10ms
    #[arg(long, value_name = "TICK", value_parser = parse_duration, group = "what")]
    new_tick: Option<Duration>,
    /// The namespace's share of the store's node ids: FIRST-LAST, datacenter=NUMBER, or all
    #[arg(long, value_name = "RANGE", group = "what")]
    nodes: Option<Nodes>,
    /// The new maximum window, from 1s to 1h: sets the outage tolerance and the delay after data
    /// loss
    #[arg(long, value_name = "DURATION", value_parser = parse_window, group = "what")]
    window: Option<Duration>,
    /// When the change takes effect [default: about a minute from now, plus the length of the
    /// reserve]
    #[arg(long, value_name = "TIME", value_parser = parse_instant)]
    at: Option<UnixTime>,
    /// Like --at, but relative to now, such as 10m or 7d
    #[arg(long = "in", value_name = "SPAN", value_parser = span, conflicts_with = "at")]
    within: Option<Duration>,
    /// How long old-layout ids remain safe, in case the store loses the change
    /// [default: 30d]
    #[arg(long, value_name = "SPAN", value_parser = span)]
    gap: Option<Duration>,
    /// How long to wait for holders that do not vote [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    wait: Option<Duration>,
    /// Commit if more than half of the holders can follow. The others stop
    #[arg(long)]
    leave_behind: bool,
    #[command(flatten, next_help_heading = "Current scheme and store")]
    ids: NodeIds,
}

impl Arguments {
    fn proposal(&self) -> Result<Proposal, Failure> {
        let mut proposal = Proposal::default();
        proposal.settings = self.ids.recipe()?.settings;
        proposal.layout = self.new_layout;
        proposal.tick = self.new_tick;
        proposal.nodes = self.nodes;
        proposal.window = self.window;

        let later = |span: Duration| SystemClock.wall().as_nanos() + span.as_nanos().cast_signed();
        proposal.at = self.at.or(self.within.map(later).map(UnixTime::from_nanos));
        proposal.gap = self.gap.unwrap_or(proposal.gap);
        proposal.wait = self.wait.unwrap_or(proposal.wait);
        Ok(proposal)
    }
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let ids = &arguments.ids;
    let place = ids.state.real_store()?;
    let realm = ids.realm()?;
    let proposal = arguments.proposal()?;
    let store = place.records();
    let records = || store.contents(realm.namespace()).map_err(|error| failure(&error));
    if !ids.recipe()?.needs_node() && records()?.is_none() {
        return Err(Failure::data(format!(
            "{} generators hold no lease, so they cannot take part in a vote",
            realm.scheme().name
        ))
        .tip("deploy a configuration file with the new settings instead"));
    }
    if proposal.layout.is_some() || proposal.tick.is_some() {
        check_room(&ids.recipe()?, store)?;
    }

    let mut vote = Vote::open(store, &realm, &proposal).map_err(|error| failure(&error))?;
    print(&show::proposed(vote.configuration(), vote.realm()))?;
    note(&format!("the holders vote at their next renewal; waiting up to {:?}", proposal.wait));
    let stage = decide(&mut vote, store, arguments.leave_behind)?;
    print(&show::ballots(vote.voters()))?;

    let yes = vote.in_favour();
    let all = vote.voters().len();
    let new = vote.configuration();
    let others = vote.voters().iter().filter_map(consequence);
    let others: String = others.map(|line| format!("\n  {line}")).collect();
    let result = format!("{yes} of {} can follow", counted(all as u64, "holder"));

    if stage == Stage::Committed {
        print(&format!("committed: {result}, and will at {}{others}\n", new.at))?;
        if new.ids.is_some() {
            note("from then on, deploy the file that `idgen fleet status --write FILE` writes");
        }
        if proposal.window.is_some() {
            note_new_window(&place);
        }
        return Ok(());
    }

    let tip = match 2 * yes > all {
        _ if vote.is_late(store) => {
            "the vote had to end early, because the change was scheduled too soon; choose a later \
             time"
        }
        true => "to commit anyway, add --leave-behind",
        false if arguments.leave_behind => {
            "--leave-behind needs more than half of the holders; update the others first"
        }
        false => "update the other holders first; even --leave-behind needs more than half of them",
    };
    Err(Failure::data(format!(
        "the proposal was aborted, and nothing has changed: {result}. If it were \
         committed:{others}"
    ))
    .tip(tip))
}

/// Tells the operator how to deploy a changed window.
fn note_new_window(place: &Place) {
    if let Some(store) = place.remote()
        && let Ok(address) = store.address_to_deploy()
    {
        note(crate::commands::store::deployment(store, &address).trim_end());
    } else {
        note("if the window grows, pass --window to every process, or add window= to its address");
    }
}

/// Fails if a new layout could repeat existing ids. Its ids would begin just above those of
/// `recipe`. That range is taken if `recipe` itself was placed below older ids, or if the store
/// already has a namespace for a successor of `recipe`.
fn check_room(recipe: &Recipe, store: &dyn Records) -> Result<(), Failure> {
    let name = recipe.scheme.name;
    let planned = successor_name(name);
    if recipe.succession.is_some_and(|earlier| !earlier.keeps_order()) {
        return Err(Failure::usage(format!(
            "{name} uses the range below older ids, so no layout can follow it"
        ))
        .tip("switch to wider ids with `idgen migrate`"));
    }
    if store.contents(planned).map_err(|error| failure(&error))?.is_some() {
        return Err(Failure::data(format!(
            "{name} already has the successor {planned}, and a second successor could repeat its \
             ids"
        ))
        .tip(format!("to change {planned}, pass its file with --config")));
    }
    Ok(())
}

/// Counts the ballots until the vote is over, and then decides. If the store is unreachable,
/// retries for as long as there is time.
fn decide(vote: &mut Vote, store: &dyn Records, leave_behind: bool) -> Result<Stage, Failure> {
    let mut is_unreachable = false;
    loop {
        let is_over = vote.count(store);
        match is_over.and_then(|over| over.then(|| vote.decide(store, leave_behind)).transpose()) {
            Ok(Some(stage)) => return Ok(stage),
            Ok(None) => is_unreachable = false,
            Err(error @ StoreError::Server { .. }) if vote.is_late(store) => {
                return Err(Failure::data(error).tip(
                    "when the store is reachable again, check `idgen fleet status`, and run \
                     `idgen fleet abort`",
                ));
            }
            Err(error @ StoreError::Server { .. }) => {
                if !std::mem::replace(&mut is_unreachable, true) {
                    note(&format!("{error}; trying again"));
                }
            }
            Err(error) => return Err(failure(&error)),
        }
        SystemClock.wait(COUNT_EVERY);
    }
}

/// Describes what the change would do to a holder that has not voted for it.
fn consequence(voter: &Voter) -> Option<String> {
    let what = match &voter.ballot {
        Some(ballot) if ballot.is_yes => return None,
        Some(ballot) => format!("stops at the change: {}", escaped(&ballot.reason)),
        None => "has not answered: if it is only paused, it switches when it resumes, or stops if \
            it cannot"
            .into(),
    };
    Some(format!("{} (node id {}) {what}", escaped(&voter.node.holder), show::node_ids(voter)))
}
