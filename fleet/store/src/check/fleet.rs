//! Checks what every kind of store has: the fleet's record, namespaces, sequences and a clock.
//!
//! A fleet's *terms* are its id, its range of node ids, its longest window and its *reserve*: node
//! ids that are set aside for an outage of the store. The store records the terms, and the address
//! should name the same ones. The *door* is the store's state in a move to another store.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::{Name, UnixTime};
use idgen_lease::StoreError;
use idgen_lease::fleet::{
    self, Contents, Difference, Door, Fleet, FleetTerms, Nodes, Records, Reserve, Shortfall, Term,
};
use idgen_lease::remote::{CLOCKS_AGREE_WITHIN, Margins, Terms};
use idgen_range::moving::{Survey, survey};
use idgen_range::{Error, Loss, Options, SequenceStore, Sequences, State, Status};

use super::{Finding, Level};
use crate::advice::Advised;

/// The most names of sequences, or of unused namespaces, in one finding.
const MOST_NAMES: usize = 5;

/// With more sequences than this, their names probably contain dates.
const MANY_SEQUENCES: usize = 10_000;

const NAMESPACES: &str = "namespaces";
const SEQUENCES: &str = "sequences";

/// What the check needs to know about the address of a server.
#[derive(Clone, Copy)]
pub(crate) struct ServerAddress<'a> {
    pub(crate) terms: &'a Terms,
    /// The command-line option that selects the server, for advised commands.
    pub(crate) flag: &'a str,
}

/// Checks the fleet's record and the namespaces. `address` is `None` for a folder.
pub(crate) fn findings(store: &dyn Records, address: Option<ServerAddress<'_>>) -> Vec<Finding> {
    let fleet = match store.fleet() {
        Ok(fleet) => fleet,
        Err(error) => return vec![failure("identity", &error)],
    };
    // A complete search can be forbidden, as on Redis without `SCAN`. Fall back to a quick one.
    let names = store.namespaces().or_else(|_| store.likely_namespaces());

    let mut findings = vec![move_finding(&fleet.door)];
    match address {
        Some(address) => {
            let is_unused = names.as_ref().is_ok_and(Vec::is_empty);
            findings.extend(terms_of_server(store, &fleet, is_unused, address.flag));
        }
        None => findings.push(range(fleet.nodes)),
    }

    let client_margins = address.map(|address| address.terms.margins);
    match names.and_then(|names| namespaces(store, &names, &fleet, client_margins)) {
        Ok(found) => findings.extend(found),
        Err(error) => findings.push(failure(NAMESPACES, &error)),
    }
    findings
}

/// The findings for a store that does not exist yet. `in_address` are the terms of its address.
pub(crate) fn findings_without_records(in_address: &FleetTerms, flag: &str) -> Vec<Finding> {
    let is_unused = true;
    let mut findings =
        compare_terms(&Fleet::default(), &FleetTerms::default(), in_address, is_unused, flag);
    findings.push(move_finding(&Door::default()));
    findings
}

/// Like [`compare_terms`], with the details that need further reads. If one of those fails, the
/// detail is left out; the finding about namespaces reports a store that cannot be read.
fn terms_of_server(
    store: &dyn Records,
    fleet: &Fleet,
    is_unused: bool,
    flag: &str,
) -> Vec<Finding> {
    let recorded = fleet::terms(store).unwrap_or_else(|_| fleet.into());
    let mut findings = compare_terms(fleet, &recorded, &store.named_terms(), is_unused, flag);

    let id_in_address = store.pinned();
    let is_other_fleet = fleet.id.is_some() && id_in_address.is_some() && fleet.id != id_in_address;
    for finding in &mut findings {
        if finding.topic == "identity" && is_other_fleet {
            finding.remedy = Some(fleet::identity_advice(store));
        }

        let is_sound_reserve = finding.topic == "reserve" && finding.level == Level::Ok;
        if is_sound_reserve && let Ok(Some(waiting)) = waiting_reserve(store, fleet) {
            *finding = waiting;
        }
    }
    findings
}

/// Compares the `recorded` terms with those `in_address`, and returns one finding for each
/// term. `is_unused` tells whether the store has no namespace.
fn compare_terms(
    fleet: &Fleet,
    recorded: &FleetTerms,
    in_address: &FleetTerms,
    is_unused: bool,
    flag: &str,
) -> Vec<Finding> {
    let mut findings = vec![identity(fleet, is_unused), range(fleet.nodes), reserve(fleet)];

    for Difference { term, is_conflict, fact, advice, .. } in in_address.differences(recorded, flag)
    {
        // The address need not name a reserve that is not open.
        if term == Term::Reserve && !is_conflict && fleet.open_reserve().is_none() {
            continue;
        }

        let (topic, fact) = match term {
            Term::Id => ("identity", format!("the store {fact}")),
            Term::Nodes => ("range", format!("the store {fact}")),
            Term::Reserve => ("reserve", format!("the store {fact}")),
            _ => (NAMESPACES, format!("the store {fact}, so a loss could repeat ids")),
        };

        // The difference replaces the plain finding about this term.
        findings.retain(|finding| finding.topic != topic);
        findings.push(match term {
            Term::Nodes | Term::Reserve if is_unused && fleet.nodes.is_none() => Finding::ok(
                topic,
                "none yet; the first process records the identity in the address",
            ),
            // The fleet can vote for a longer window. Processes then use it whatever their address
            // says, so the difference stops none of them.
            Term::Window => Finding::warning(topic, fact, advice),
            Term::Reserve if in_address.id.is_none() => Finding::fault(topic, fact, advice),
            _ if is_conflict => Finding::fault(topic, fact, advice),
            _ => Finding::warning(topic, fact, advice),
        });
    }
    findings
}

/// The finding for a request that has failed.
pub(crate) fn failure(topic: &'static str, error: &StoreError) -> Finding {
    if let StoreError::Server { source, .. } = error {
        return match source.downcast_ref() {
            Some(Advised { fault, remedy, .. }) => Finding::fault(topic, fault.to_string(), remedy),
            None => fault_from_message(topic, &source.to_string()),
        };
    }

    match error.remedy() {
        Some(remedy) => Finding::fault(topic, error.to_string(), remedy),
        None => fault_from_message(topic, &error.to_string()),
    }
}

/// Lays out an error that has only a message, in our usual form `CAUSE; WAY OUT`. The text affects
/// neither the topic nor the level of the finding.
fn fault_from_message(topic: &'static str, message: &str) -> Finding {
    // Parsed text: the first "; " in a store's error must come before its remedy.
    let (fact, remedy) = message.split_once("; ").unwrap_or((message, "fix that cause"));
    Finding::fault(topic, fact, remedy)
}

fn identity(fleet: &Fleet, is_unused: bool) -> Finding {
    // Each remedy ends in mid-sentence, because `with_command` appends the command.
    let remedy = match fleet.id {
        Some(id) => return Finding::ok("identity", format!("fleet {id}, which the address names")),
        // An emptied server looks new, and `store setup` would declare that it is.
        None if is_unused => {
            "if the store has lost its data, a new identity would repeat ids and numbers; only if \
             no fleet has ever used it, deploy the address from"
        }
        None => "deploy the address from one run of",
    };
    let fact = "none; a mistyped address would start a second fleet";
    Finding::warning("identity", fact, remedy).with_command("store setup")
}

fn range(nodes: Option<Nodes>) -> Finding {
    match nodes {
        None | Some(Nodes::All) => Finding::ok("range", "all node ids"),
        Some(nodes) => Finding::ok("range", nodes.option()),
    }
}

fn reserve(fleet: &Fleet) -> Finding {
    const TOPIC: &str = "reserve";
    let Some(reserve) = fleet.reserve() else {
        return Finding::ok(
            TOPIC,
            "none, so ids stop within a window if the server is unreachable",
        );
    };

    if let Some(end) = fleet.end_of_reserve() {
        let fact = format!("ended; its windows last until {end}");
        let remedy =
            "only after that time, remove outage= and reserve= from every address, and run";
        Finding::warning(TOPIC, fact, remedy).with_command("store reserve off")
    } else if fleet.open_reserve().is_none() {
        let fact = format!("{reserve} is not open, and its node ids are still set aside");
        let remedy = "run the interrupted command again, or end the reserve with";
        Finding::warning(TOPIC, fact, remedy).with_command("store reserve off")
    } else {
        Finding::ok(TOPIC, reserve.to_string())
    }
}

/// Returns a finding if the reserve is open but cannot grant windows yet, because it is still in
/// its safety wait. This is not a warning, because a strict check would then block deployments for
/// a wait that nobody can shorten.
fn waiting_reserve(store: &dyn Records, fleet: &Fleet) -> Result<Option<Finding>, StoreError> {
    let Some((reserve, _)) = fleet.open_reserve() else { return Ok(None) };

    let mut last_end = None;
    // The reserve keeps its records in a companion of each ordinary namespace.
    for usual in store.used_namespaces()?.into_iter().filter(|&name| !Reserve::is_namespace(name)) {
        let Some(contents) = store.contents(reserve.namespace(usual))? else { continue };
        // Until a process records a loss, each read reports it as having happened just now. The end
        // of its wait would move with every check, so leave it out.
        if contents.last_loss != Some(contents.now) {
            last_end = last_end.max(contents.end_of_wait());
        }
    }

    Ok(last_end.map(|end| {
        let fact = format!(
            "{reserve} is not fully usable before {end}, because it waits after a loss, a move or \
             the first use of a namespace; until then, an outage of the store can stop ids"
        );
        Finding::ok("reserve", fact)
    }))
}

fn move_finding(door: &Door) -> Finding {
    let again = "wait for `idgen store move`, or run it again if it was interrupted";
    match door {
        Door::Open => Finding::ok("move", "not sealed, and no move under way"),
        Door::Sealed { to, arrival: None, .. } => {
            Finding::fault("move", format!("sealed; the move to {to} is not complete"), again)
        }
        Door::Sealed { to, .. } => Finding::fault(
            "move",
            format!("sealed; the fleet has moved to {to}"),
            "use the new store's address; if that store is sealed too, run `idgen store move` again",
        ),
        _ => Finding::fault("move", "the target of a move that is not complete", again),
    }
}

/// Returns a finding that lists the namespaces, followed by their problems.
fn namespaces(
    store: &dyn Records,
    names: &[Name],
    fleet: &Fleet,
    client_margins: Option<Margins>,
) -> Result<Vec<Finding>, StoreError> {
    let mut report = NamespaceReport::default();
    let mut unused_count = 0;
    for &name in names.iter().filter(|&&name| !Reserve::is_namespace(name)) {
        let Some(contents) = store.contents(name)? else { continue };

        // A setup prepares many namespaces that stay unused. Only count those.
        let is_only_counted = contents.nodes.is_empty() && names.len() > MOST_NAMES;
        if is_only_counted {
            unused_count += 1;
        } else {
            report.add_usage(name, &contents, fleet);
        }

        if let Some(recorded) = contents.margins
            && let Some(of_client) = client_margins
        {
            report.compare_margins(name, recorded, of_client);
        }
    }

    let NamespaceReport { mut listed, problems } = report;
    if unused_count > 0 {
        listed.push(format!("{unused_count} prepared and unused"));
    }
    let summary = if listed.is_empty() { "none yet".into() } else { listed.join(", ") };

    let mut findings = vec![Finding::ok(NAMESPACES, summary)];
    findings.extend(problems);
    findings.extend(fleet::shortfalls(store)?.into_iter().map(shortfall));
    Ok(findings)
}

/// What the check has found in the namespaces so far.
#[derive(Default)]
struct NamespaceReport {
    /// A short description of each usable namespace.
    listed: Vec<String>,
    problems: Vec<Finding>,
}

impl NamespaceReport {
    /// Notes how many node ids of a namespace are held, and whether any is left.
    fn add_usage(&mut self, name: Name, contents: &Contents, fleet: &Fleet) {
        let Some(layout) = contents.layout() else {
            self.listed.push(name.to_string());
            return;
        };

        let mut range = match fleet.nodes.unwrap_or(Nodes::All).of(&layout) {
            Ok(range) => range,
            Err(why) => {
                let fact = format!("{name} has no node id in the store's range: {why}");
                let fault = Finding::fault(NAMESPACES, fact, "change the range with");
                self.problems.push(fault.with_command("store range RANGE"));
                return;
            }
        };
        // If the ids contain a time, the reserve takes a share of the range.
        if let Some(reserve) = fleet.reserve()
            && contents.has_time()
            && let Some((usual, _)) = reserve.split(&range)
        {
            range = usual;
        }

        // The stamp 0 marks a block without a holder.
        let held_blocks = contents.nodes.iter().filter(|node| node.record.stamp != 0);
        let held: u64 = held_blocks.map(|node| node.last() - node.first + 1).sum();
        let all = u128::from(range.end() - range.start()) + 1;
        self.listed.push(format!("{name} ({held} of {all} node ids held)"));

        if u128::from(held) >= all {
            let fact = format!("{name} has no free node id");
            let remedy = "stop a process, or widen the range; see";
            self.problems
                .push(Finding::warning(NAMESPACES, fact, remedy).with_command("node list"));
        }
    }

    /// Warns if a namespace allows other clock skews than this client would.
    fn compare_margins(&mut self, name: Name, recorded: Margins, of_client: Margins) {
        if recorded.max_skew == of_client.max_skew && recorded.server_skew == of_client.server_skew
        {
            return;
        }

        let fact = format!(
            "{name} has different margins from this client; after a loss, the wait could be too short"
        );
        let remedy = "give every program that uses this namespace the same margins";
        self.problems.push(Finding::warning(NAMESPACES, fact, remedy));
    }
}

/// Returns the finding for a namespace that has too few node ids after a vote changed the range.
fn shortfall(Shortfall { stops_ids, fact, .. }: Shortfall) -> Finding {
    let remedy = "widen the voted range with";
    let finding = if stops_ids {
        Finding::fault(NAMESPACES, format!("{fact}, so its ids stop"), remedy)
    } else {
        Finding::warning(NAMESPACES, format!("{fact}, so an outage stops its ids"), remedy)
    };
    finding.with_command("fleet propose --nodes all")
}

/// Checks whether all sequences can issue numbers. `is_set_up` says that the store has a fleet id.
pub(crate) fn sequences(store: Arc<dyn SequenceStore>, is_set_up: bool) -> Vec<Finding> {
    let error = match examine_sequences(store, is_set_up) {
        Ok(findings) => return findings,
        Err(error) => error,
    };

    if let Error::Unavailable(cause) = &error
        && let Some(cause) = cause.downcast_ref::<StoreError>()
    {
        return vec![failure(SEQUENCES, cause)];
    }
    vec![fault_from_message(SEQUENCES, &error.to_string())]
}

fn examine_sequences(
    store: Arc<dyn SequenceStore>,
    is_set_up: bool,
) -> Result<Vec<Finding>, Error> {
    let survey = survey(&*store)?;
    let all = Sequences::new(store, Options::new()).list()?;

    let mut findings = Vec::new();
    if let Some(fact) = list_in_state(&all, State::Stopped) {
        // A recovery refuses a sealed store.
        if survey.is_sealed {
            return Err(Error::Moved);
        }
        findings.push(Finding::fault(SEQUENCES, fact, "run").with_command("store recover"));
    }
    if let Some(fact) = list_in_state(&all, State::Exhausted) {
        let fault = Finding::fault(SEQUENCES, fact, "raise the limit with");
        findings.push(fault.with_command("sequence set NAME N --limit LIMIT"));
    }
    if findings.is_empty() {
        findings.push(all_ready(all.len(), survey, is_set_up));
    }

    // This is not a warning, because no operator can remove sequences to pass a strict check.
    if all.len() > MANY_SEQUENCES {
        let fact = "sequences are never deleted, and each one makes a recovery or a move slower";
        let remedy = "instead of a new name per day, use a dated sequence, which --format creates";
        findings.push(Finding::ok(SEQUENCES, fact).with_remedy(remedy));
    }

    if let Some(Status { name, .. }) = all.iter().find(|status| status.kind.has_local_zone()) {
        let fact = format!("{name} has the zone localtime, which can differ between machines");
        findings.push(Finding::unknown(SEQUENCES, fact, "give all machines the same time zone"));
    }
    Ok(findings)
}

/// Says which sequences have this state, if any has.
fn list_in_state(all: &[Status], state: State) -> Option<String> {
    let found: Vec<_> = all
        .iter()
        .filter(|status| status.state == state)
        .map(|status| status.name.as_str())
        .collect();
    if found.is_empty() {
        return None;
    }

    let count = found.len();
    let total = all.len();
    let names = found[..count.min(MOST_NAMES)].join(", ");
    let more = if count > MOST_NAMES { ", …" } else { "" };
    Some(format!("{count} of {total} {state}: {names}{more}"))
}

/// The finding for a store whose `count` sequences all work.
fn all_ready(count: usize, survey: Survey, is_set_up: bool) -> Finding {
    // A setup confirms a new store, so only an unconfirmed one that has a fleet id is suspect.
    if survey.loss == Some(Loss::Unconfirmed) && !survey.is_sealed && !is_set_up {
        let ready = if count == 0 { "none yet".into() } else { format!("{count} ready") };
        let fact = format!("{ready}; programs cannot create any");
        Finding::ok(SEQUENCES, fact).with_remedy("to allow that, run").with_command("store recover")
    } else if survey.loss.is_some() && !survey.is_sealed {
        let fact =
            format!("{count} ready; new names are refused, because sequences may be missing");
        Finding::warning(SEQUENCES, fact, "run").with_command("store recover")
    } else if count == 0 {
        Finding::ok(SEQUENCES, "none yet")
    } else {
        Finding::ok(SEQUENCES, format!("{count} ready"))
    }
}

/// Compares the server's time with this machine's time before and after the request.
pub(crate) fn clock(
    server: UnixTime,
    asked: UnixTime,
    answered: UnixTime,
    resolution: Duration,
) -> Finding {
    let seconds_between =
        |start: UnixTime, end: UnixTime| (end.as_nanos() - start.as_nanos()) as f64 / 1e9;

    // Only a time outside the request proves a difference. The server rounds its time down to a
    // multiple of `resolution`.
    let ahead = seconds_between(answered, server);
    let behind = seconds_between(server, asked) - resolution.as_secs_f64();
    let apart = ahead.max(behind);
    let way = if ahead > behind { "ahead of" } else { "behind" };

    let fact = format!("the server's clock is {apart:.1} s {way} this machine's");
    let remedy = "synchronise the clock that is wrong; compare both with `date -u`";
    if apart > CLOCKS_AGREE_WITHIN.as_secs_f64() {
        Finding::fault("clock", fact, remedy)
    } else if apart > 1.0 {
        Finding::warning("clock", fact, remedy)
    } else {
        Finding::ok("clock", "the server's clock and this machine's agree within a second")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_answer_or_a_coarse_clock_is_no_difference() {
        let level = |server, answered, resolution| {
            let [server, asked, answered] = [server, 100_000, answered].map(UnixTime::from_millis);
            clock(server, asked, answered, Duration::from_secs(resolution)).level
        };
        assert_eq!(level(102_500, 103_000, 0), Level::Ok);
        assert_eq!(level(98_500, 100_001, 1), Level::Ok);
        assert_eq!(level(98_500, 100_001, 0), Level::Warning);
        assert_eq!(level(106_000, 100_001, 0), Level::Fault);
    }
}
