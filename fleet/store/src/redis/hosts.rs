//! Finds out whether the Sentinels or the members of a cluster in an address lead to one server.

use super::endpoint::{Endpoint, Kind};
use super::link::Link;
use super::sentinels::Sentinels;
use crate::check::hosts::{Hosts, Relation};
use crate::client::Fault;

/// A primary of a cluster that serves idgen's keys.
struct Owner {
    link: Link,
    run_id: String,
}

pub(super) async fn ask(endpoint: &Endpoint) -> Hosts {
    match &endpoint.kind {
        Kind::Direct => Hosts::default(),
        Kind::Sentinel(sentinels) => of_sentinels(endpoint, sentinels).await,
        Kind::Cluster(key) => of_cluster(endpoint, key).await,
    }
}

async fn of_sentinels(endpoint: &Endpoint, sentinels: &Sentinels) -> Hosts {
    let mut questions = Vec::new();
    for (index, host) in endpoint.hosts.iter().enumerate() {
        questions.push((host.addr().to_string(), sentinels.primary_reported_by(index)));
    }

    let mut hosts = Hosts::default();
    let answers = hosts.ask(questions).await;
    let [(first, ours), others @ ..] = answers.as_slice() else { return hosts };

    for (other, theirs) in others {
        // Two Sentinels may know one server under two names.
        let is_same = ours == theirs || sentinels.are_one_server(ours, theirs).await;
        crate::request::restart_timeout();
        hosts.note([first, other], if is_same { Relation::Shared } else { Relation::Disagreeing });
    }
    hosts
}

async fn of_cluster(endpoint: &Endpoint, key: &str) -> Hosts {
    let mut questions = Vec::new();
    for host in &endpoint.hosts {
        let find_owner = async move {
            let link = endpoint.connect_to_slot_owner(host, key).await?;
            Ok(run_of_owner(link.clone(), key).await?.map(|run_id| Owner { link, run_id }))
        };
        questions.push((host.addr().to_string(), find_owner));
    }

    let mut hosts = Hosts::default();
    let answers = hosts.ask(questions).await;
    let owners: Vec<_> =
        answers.into_iter().filter_map(|(name, owner)| Some((name, owner?))).collect();
    let [(first, ours), others @ ..] = owners.as_slice() else { return hosts };

    for (other, theirs) in others {
        hosts.probe([first, other], relation(ours, theirs, key)).await;
    }
    hosts
}

async fn relation(one: &Owner, other: &Owner, key: &str) -> Result<Relation, Fault> {
    if one.run_id == other.run_id {
        return Ok(Relation::Shared);
    }

    // A failover may have come between the two answers, so ask both again.
    for owner in [one, other] {
        if run_of_owner(owner.link.clone(), key).await?.is_none() {
            return Ok(Relation::Unknown("a failover is under way"));
        }
    }
    Ok(Relation::Separate("each leads to another primary for idgen's keys"))
}

/// The `run_id` of the server, if it is a primary that serves the key's slot.
async fn run_of_owner(mut link: Link, key: &str) -> Result<Option<String>, Fault> {
    if let Err(error) = redis::cmd("HGET").arg(key).arg("").exec_async(&mut link).await {
        match error.code() {
            Some("MOVED") => return Ok(None),
            // Only the slot's owner gives these answers.
            Some("ASK" | "WRONGTYPE") => {}
            _ => return Err(error.into()),
        }
    }

    if link.is_replica().await? { Ok(None) } else { Ok(link.run_id().await?) }
}
