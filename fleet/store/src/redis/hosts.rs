//! Finds out whether the Sentinels or the members of a cluster in an address lead to one server.

use super::endpoint::{Endpoint, Kind};
use super::link::Link;
use super::sentinels::Sentinels;
use crate::check::hosts::{Hosts, Relation};
use crate::client::Fault;

pub(super) async fn ask(endpoint: &Endpoint) -> Hosts {
    match &endpoint.kind {
        Kind::Direct => Hosts::default(),
        Kind::Sentinel(sentinels) => of_sentinels(endpoint, sentinels).await,
        Kind::Cluster(key) => of_cluster(endpoint, key).await,
    }
}

async fn of_sentinels(endpoint: &Endpoint, sentinels: &Sentinels) -> Hosts {
    let mut hosts = Hosts::default();
    let questions = endpoint.hosts.iter().enumerate();
    let questions = questions.map(|(at, host)| (host.addr().to_string(), sentinels.named_by(at)));
    let answers = hosts.ask(questions.collect()).await;
    let Some(((first, ours), others)) = answers.split_first() else { return hosts };
    for (other, theirs) in others {
        // Two Sentinels may know one server under two names.
        let is_same = ours == theirs || sentinels.are_one_server(ours, theirs).await;
        crate::request::note_answer();
        hosts.note([first, other], if is_same { Relation::Shared } else { Relation::Disagreeing });
    }
    hosts
}

async fn of_cluster(endpoint: &Endpoint, key: &str) -> Hosts {
    let mut hosts = Hosts::default();
    let questions = Vec::from_iter(endpoint.hosts.iter().map(|host| {
        (host.addr().to_string(), async move {
            let link = endpoint.ask_cluster(host, key).await?;
            Ok(run_of_owner(link.clone(), key).await?.map(|run| (link, run)))
        })
    }));
    let answers = hosts.ask(questions).await;
    let owners = Vec::from_iter(answers.into_iter().filter_map(|(name, it)| Some((name, it?))));
    let Some(((first, (our_link, ours)), others)) = owners.split_first() else { return hosts };
    for (other, (their_link, theirs)) in others {
        let probe = async {
            if ours == theirs {
                return Ok(Relation::Shared);
            }
            // A failover may have come between the two answers.
            let still_own = run_of_owner(our_link.clone(), key).await?.is_some()
                && run_of_owner(their_link.clone(), key).await?.is_some();
            Ok(match still_own {
                true => Relation::Separate("each leads to another primary for idgen's keys"),
                false => Relation::Unknown("a failover is under way"),
            })
        };
        hosts.probe([first, other], probe).await;
    }
    hosts
}

/// The `run_id` of the server, if it is a primary that serves the key's slot.
async fn run_of_owner(mut link: Link, key: &str) -> Result<Option<String>, Fault> {
    match redis::cmd("HGET").arg(key).arg("").exec_async(&mut link).await {
        Err(error) if error.code() == Some("MOVED") => Ok(None),
        Err(error) if !matches!(error.code(), Some("ASK" | "WRONGTYPE")) => Err(error.into()),
        _ if link.is_replica().await? => Ok(None),
        _ => Ok(link.run_id().await?),
    }
}
