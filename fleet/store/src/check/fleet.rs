//! Checks what every kind of store has: the fleet's record, namespaces, sequences and a clock.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::{Name, UnixTime};
use idgen_lease::StoreError;
use idgen_lease::fleet::{
    self, Difference, Door, Fleet, FleetTerms, Nodes, Records, Reserve, Shortfall, Term,
};
use idgen_lease::remote::{CLOCKS_AGREE_WITHIN, Margins, Terms};
use idgen_range::moving::survey;
use idgen_range::{Error, Options, SequenceStore, Sequences, State};

use super::{Finding, Level};
use crate::advice::Advised;

/// The most names of sequences, or of unused namespaces, in one finding.
const MOST_NAMES: usize = 5;

/// `address` has the settings of a server, and the flag that selects it. It is `None` for a folder.
pub(crate) fn findings(store: &dyn Records, address: Option<(&Terms, &str)>) -> Vec<Finding> {
    let fleet = match store.fleet() {
        Ok(fleet) => fleet,
        Err(error) => return vec![failure("identity", &error)],
    };
    let names = store.namespaces().or_else(|_| store.likely_namespaces());
    let mut findings = vec![door(&fleet.door)];
    if let Some((_, flag)) = address {
        let recorded = fleet::terms(store).unwrap_or_else(|_| (&fleet).into());
        let is_unused = names.as_ref().is_ok_and(Vec::is_empty);
        findings.extend(terms(&fleet, &recorded, &store.named_terms(), is_unused, flag));

        let is_other_fleet = fleet.id.zip(store.pinned()).is_some_and(|(id, named)| id != named);
        for finding in &mut findings {
            match (finding.topic, finding.level) {
                ("identity", _) if is_other_fleet => {
                    finding.remedy = Some(fleet::advice_for_other_fleet(store, &fleet));
                }
                ("reserve", Level::Ok) => {
                    // The finding about namespaces reports a failed read.
                    if let Ok(Some(waiting)) = waiting_reserve(store, &fleet) {
                        *finding = waiting;
                    }
                }
                _ => {}
            }
        }
    } else {
        findings.push(range(fleet.nodes));
    }
    match names.and_then(|names| namespaces(store, &names, &fleet, address.map(|it| it.0))) {
        Ok(found) => findings.extend(found),
        Err(error) => findings.push(failure("namespaces", &error)),
    }
    findings
}

/// One finding for each term. `is_unused` tells whether the store has no namespace.
pub(crate) fn terms(
    fleet: &Fleet,
    recorded: &FleetTerms,
    named: &FleetTerms,
    is_unused: bool,
    flag: &str,
) -> Vec<Finding> {
    let mut findings = vec![identity(fleet, is_unused), range(fleet.nodes), reserve(fleet)];
    for Difference { term, is_conflict, fact, advice, .. } in named.differences(recorded, flag) {
        let (topic, fact) = match term {
            Term::Id => ("identity", format!("the store {fact}")),
            Term::Nodes => ("range", format!("the store {fact}")),
            Term::Reserve if !is_conflict && fleet.open_reserve().is_none() => continue,
            Term::Reserve => ("reserve", format!("the store {fact}")),
            _ => ("namespaces", format!("the store {fact}, so a loss could repeat ids")),
        };
        findings.retain(|finding| finding.topic != topic);
        findings.push(match term {
            Term::Nodes | Term::Reserve if is_unused && fleet.nodes.is_none() => {
                Finding::ok(topic, "none yet; the first process records the one of the address")
            }
            // A process accepts the window of a vote, whatever its address says.
            Term::Window => Finding::warning(topic, fact, advice),
            Term::Reserve if named.id.is_none() => Finding::fault(topic, fact, advice),
            _ if is_conflict => Finding::fault(topic, fact, advice),
            _ => Finding::warning(topic, fact, advice),
        });
    }
    findings
}

/// The finding for a request that has failed.
pub(crate) fn failure(topic: &'static str, error: &StoreError) -> Finding {
    let StoreError::Server { source, .. } = error else {
        return explained(topic, &error.to_string(), error.remedy());
    };
    match source.downcast_ref() {
        Some(Advised { fault, remedy, .. }) => Finding::fault(topic, fault.to_string(), remedy),
        None => explained(topic, &source.to_string(), None),
    }
}

/// The finding for an error of our own. Without a `remedy`, the end of its text names the way out.
fn explained(topic: &'static str, text: &str, remedy: Option<&str>) -> Finding {
    let parts = remedy.map(|remedy| (text, remedy)).or_else(|| text.split_once("; "));
    let (fact, remedy) = parts.unwrap_or((text, "remove that cause"));
    Finding::fault(topic, fact, remedy)
}

fn identity(fleet: &Fleet, is_unused: bool) -> Finding {
    let remedy = match fleet.id {
        Some(id) => return Finding::ok("identity", format!("fleet {id}, which the address names")),
        // An emptied server looks new, and `store setup` would declare that it is.
        None if is_unused => {
            "if the store has lost its data, a new identity would repeat ids and numbers; only if \
             no fleet has ever used it, deploy the address from"
        }
        None => "deploy the address from one run of",
    };
    let fact = "none; a mistyped address would begin a second fleet";
    Finding::warning("identity", fact, remedy).running("store setup")
}

fn range(nodes: Option<Nodes>) -> Finding {
    let nodes = nodes.filter(|&nodes| nodes != Nodes::All);
    Finding::ok("range", nodes.map_or("all node ids".into(), Nodes::option))
}

fn reserve(fleet: &Fleet) -> Finding {
    const TOPIC: &str = "reserve";
    match (fleet.reserve(), fleet.end_of_reserve()) {
        (None, _) => Finding::ok(TOPIC, "none, so ids stop within a window if the server is away"),
        (_, Some(over)) => {
            let remedy =
                "only after that time, remove outage= and reserve= from every address, and run";
            Finding::warning(TOPIC, format!("ended; its windows last until {over}"), remedy)
                .running("store reserve off")
        }
        (Some(reserve), _) if fleet.open_reserve().is_none() => Finding::warning(
            TOPIC,
            format!("{reserve} is not open, and its node ids are still set aside"),
            "run the interrupted command again, or end the reserve with",
        )
        .running("store reserve off"),
        (Some(reserve), _) => Finding::ok(TOPIC, reserve.to_string()),
    }
}

/// Warns if the open reserve of a namespace in use grants nothing yet.
fn waiting_reserve(store: &dyn Records, fleet: &Fleet) -> Result<Option<Finding>, StoreError> {
    let Some((reserve, _)) = fleet.open_reserve() else { return Ok(None) };

    let mut last_end = None;
    for usual in store.used_namespaces()?.into_iter().filter(|&name| !Reserve::is_namespace(name)) {
        let Some(contents) = store.contents(reserve.namespace(usual))? else { continue };
        // A loss that no process has recorded has the time of each read, so its wait would never end.
        if contents.last_loss != Some(contents.now) {
            last_end = last_end.max(contents.end_of_wait());
        }
    }

    Ok(last_end.map(|end| {
        let fact = format!(
            "{reserve} is not fully usable before {end}, because it waits after a loss, a move or \
             the first use of a namespace"
        );
        Finding::warning("reserve", fact, "wait; until then, an outage of the store can stop ids")
    }))
}

pub(crate) fn door(door: &Door) -> Finding {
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

fn namespaces(
    store: &dyn Records,
    names: &[Name],
    fleet: &Fleet,
    terms: Option<&Terms>,
) -> Result<Vec<Finding>, StoreError> {
    const TOPIC: &str = "namespaces";
    let (mut listed, mut findings, mut spares) = (Vec::new(), Vec::new(), 0);
    for &name in names.iter().filter(|&&name| !Reserve::is_namespace(name)) {
        let Some(contents) = store.contents(name)? else { continue };
        // A setup prepares many namespaces that stay unused.
        let is_spare = contents.nodes.is_empty() && names.len() > MOST_NAMES;
        spares += usize::from(is_spare);
        let held = contents.nodes.iter().filter(|node| node.record.stamp != 0);
        let held: u64 = held.map(|node| node.last() - node.first + 1).sum();
        let layout = contents.layout();
        match layout.map(|layout| fleet.nodes.unwrap_or(Nodes::All).of(&layout)) {
            _ if is_spare => {}
            Some(Ok(range)) => {
                let reserve = fleet.reserve().filter(|_| contents.has_time());
                let range =
                    reserve.and_then(|it| it.split(&range)).map_or(range, |(usual, _)| usual);
                let all = u128::from(range.end() - range.start()) + 1;
                listed.push(format!("{name} ({held} of {all} node ids held)"));
                if u128::from(held) >= all {
                    let remedy = "stop a process, or widen the range; see";
                    findings.push(
                        Finding::warning(TOPIC, format!("{name} has no free node id"), remedy)
                            .running("node list"),
                    );
                }
            }
            Some(Err(why)) => findings.push(
                Finding::fault(
                    TOPIC,
                    format!("{name} has no node id in the store's range: {why}"),
                    "change the range with",
                )
                .running("store range RANGE"),
            ),
            None => listed.push(name.to_string()),
        }
        let skews = |margins: Margins| (margins.max_skew, margins.server_skew);
        if contents.margins.zip(terms).is_some_and(|(it, terms)| skews(it) != skews(terms.margins))
        {
            findings.push(Finding::warning(
                TOPIC,
                format!("{name} has other margins than this client; after a loss, the wait could be too short"),
                "give every program that uses this namespace the same margins",
            ));
        }
    }
    for Shortfall { stops_ids, fact, .. } in fleet::shortfalls(store)? {
        let remedy = "widen the voted range with";
        let finding = match stops_ids {
            true => Finding::fault(TOPIC, format!("{fact}, so its ids stop"), remedy),
            false => Finding::warning(TOPIC, format!("{fact}, so an outage stops its ids"), remedy),
        };
        findings.push(finding.running("fleet propose --nodes all"));
    }
    listed.extend((spares > 0).then(|| format!("{spares} prepared and unused")));
    let listed = if listed.is_empty() { "none yet".into() } else { listed.join(", ") };
    findings.insert(0, Finding::ok(TOPIC, listed));
    Ok(findings)
}

pub(crate) fn sequences(store: Arc<dyn SequenceStore>) -> Vec<Finding> {
    const TOPIC: &str = "sequences";
    let read =
        || Ok((survey(&*store)?, Sequences::new(Arc::clone(&store), Options::new()).list()?));
    let (survey, all) = match read() {
        Ok(read) => read,
        Err(Error::Unavailable(cause)) => {
            let other = || explained(TOPIC, &cause.to_string(), None);
            return vec![cause.downcast_ref().map_or_else(other, |error| failure(TOPIC, error))];
        }
        Err(error) => return vec![explained(TOPIC, &error.to_string(), None)],
    };
    let in_state = |state: State, remedy: &str, command: &str| {
        let found: Vec<_> = all.iter().filter(|it| it.state == state).map(|it| &*it.name).collect();
        let names = found.get(..MOST_NAMES).unwrap_or(&found).join(", ");
        let more = if found.len() > MOST_NAMES { ", …" } else { "" };
        let fact = format!("{} of {} {state}: {names}{more}", found.len(), all.len());
        (!found.is_empty()).then(|| Finding::fault(TOPIC, fact, remedy).running(command))
    };
    let faults = [
        in_state(State::Stopped, "run", "store recover"),
        in_state(State::Exhausted, "raise the limit with", "sequence set NAME N --limit LIMIT"),
    ];
    let mut findings = match faults {
        [None, None] if survey.loss.is_some() && !survey.is_sealed => vec![
            Finding::warning(
                TOPIC,
                format!(
                    "{} ready; new names are refused, because sequences may be missing",
                    all.len()
                ),
                "run",
            )
            .running("store recover"),
        ],
        [None, None] if all.is_empty() => vec![Finding::ok(TOPIC, "none yet")],
        [None, None] => vec![Finding::ok(TOPIC, format!("{} ready", all.len()))],
        faults => faults.into_iter().flatten().collect(),
    };
    findings.extend(all.iter().find(|it| it.kind.has_local_zone()).map(|it| {
        let fact = format!("{} has the zone localtime, which can differ between machines", it.name);
        Finding::unknown(TOPIC, fact, "give all machines the same time zone")
    }));
    findings
}

/// Compares the server's time with this machine's time before and after the request.
pub(crate) fn clock(
    server: UnixTime,
    asked: UnixTime,
    answered: UnixTime,
    step: Duration,
) -> Finding {
    let seconds =
        |later: UnixTime, time: UnixTime| (later.as_nanos() - time.as_nanos()) as f64 / 1e9;
    // The server rounds its time down to a multiple of `step`.
    let (ahead, behind) = (seconds(server, answered), seconds(asked, server) - step.as_secs_f64());
    let (apart, way) = if ahead > behind { (ahead, "ahead of") } else { (behind, "behind") };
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
        let level = |server, answered, step| {
            let [server, asked, answered] = [server, 100_000, answered].map(UnixTime::from_millis);
            clock(server, asked, answered, Duration::from_secs(step)).level
        };
        assert_eq!(level(102_500, 103_000, 0), Level::Ok);
        assert_eq!(level(98_500, 100_001, 1), Level::Ok);
        assert_eq!(level(98_500, 100_001, 0), Level::Warning);
        assert_eq!(level(106_000, 100_001, 0), Level::Fault);
    }
}
