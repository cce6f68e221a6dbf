//! Finds out whether the hosts of an address form one ensemble. Every member of an ensemble can take
//! over a session that another has begun.

use core::time::Duration;
use std::collections::BTreeMap;
use std::io;

use idgen_connect::with_port;
use tokio::net::TcpStream;
use zookeeper_client::{Error, SessionInfo};

use super::connector;
use crate::check::hosts::{Hosts, Relation};
use crate::client::Fault;

/// The session of a probe must outlast the probe.
const SESSION_TIMEOUT: Duration = Duration::from_secs(20);

/// The line of each member in a host's configuration, by its key.
type Members = BTreeMap<String, String>;

/// What a host says about itself.
struct Description {
    is_standalone: bool,
    /// An empty list proves nothing. A leader shows it if its snapshot is older than its ensemble.
    members: Members,
}

/// `list` has commas between the hosts.
pub(super) async fn ask(list: &str) -> Hosts {
    let mut hosts = Hosts::default();
    let questions = Vec::from_iter(list.split(',').map(|host| (host.to_owned(), describe(host))));
    let answers = hosts.ask(questions).await;
    let [(first, ours), others @ ..] = answers.as_slice() else { return hosts };

    for (other, theirs) in others {
        let probe = async {
            let connector = connector()?.with_session_timeout(SESSION_TIMEOUT).with_detached();
            let session = connector.connect(other).await?.into_session();

            // If the first host does not know the other's session, make sure that it still exists.
            Ok(if take_over_and_close(first, session.clone()).await? {
                Relation::Shared
            } else if take_over_and_close(other, session).await? {
                without_common_session(ours, theirs)
            } else {
                Relation::Unknown("the session of the probe has expired")
            })
        };
        hosts.probe([first, other], probe).await;
    }
    hosts
}

async fn describe(host: &str) -> Result<Description, Fault> {
    let session = connector()?.connect(host).await?;

    // The server may refuse either question. Both defaults prove nothing, so no address is refused
    // because of them.
    let config = session.get_config().await.map(|(text, _)| text).unwrap_or_default();
    let is_standalone = status(host).await.is_ok_and(|status| status.contains("Mode: standalone"));
    Ok(Description { is_standalone, members: parse(&String::from_utf8_lossy(&config)) })
}

async fn status(host: &str) -> io::Result<String> {
    super::names::status(TcpStream::connect(with_port(host, 2_181)).await?).await
}

fn parse(config: &str) -> Members {
    let lines = config.lines().filter(|line| line.starts_with("server."));
    // The address for clients follows the semicolon, and only a host's own line needs it.
    let pairs = lines.filter_map(|line| line.split(';').next()?.split_once('='));
    pairs.map(|(key, address)| (key.into(), address.into())).collect()
}

/// Takes over a session on this host, and ends it. Returns whether the host knew it.
async fn take_over_and_close(host: &str, session: SessionInfo) -> Result<bool, Fault> {
    match connector()?.with_session(session).connect(host).await {
        Err(Error::SessionExpired) => Ok(false),
        Err(error) => Err(error.into()),
        // Dropping the client ends its session.
        Ok(_client) => Ok(true),
    }
}

/// Classifies two hosts that do not know each other's sessions. That alone does not prove that they
/// are separate: with `localSessionsEnabled`, the members of one ensemble do not know them either.
fn without_common_session(one: &Description, other: &Description) -> Relation {
    if one.is_standalone || other.is_standalone {
        Relation::Separate("one runs standalone, without server.N lines")
    } else if have_no_common_member(&one.members, &other.members) {
        Relation::Separate("their server.N lines differ, and they share no session")
    } else {
        Relation::Unknown("they share no session, as with localSessionsEnabled")
    }
}

/// The lists of one ensemble can differ in some lines: a member may spell its own address in another
/// way, or may not know a new member yet. So a single equal line counts as a common member.
fn have_no_common_member(one: &Members, other: &Members) -> bool {
    if one.is_empty() || other.is_empty() {
        return false;
    }

    // The two addresses of each server number that is in both lists.
    let mut pairs: Vec<_> =
        one.iter().filter_map(|(key, ours)| Some((ours, other.get(key)?))).collect();
    if pairs.is_empty() {
        return true;
    }

    // Such an address means another machine in each list, so it proves nothing either way.
    let is_local = |address: &str| {
        ["0.0.0.0:", "[::]:", "localhost:"].iter().any(|host| address.starts_with(host))
    };
    pairs.retain(|(ours, theirs)| !is_local(ours) && !is_local(theirs));
    !pairs.is_empty() && pairs.iter().all(|(ours, theirs)| ours != theirs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_session_proves_separation_only_with_the_configurations() {
        let ours = "server.1=a:1:2:participant;0.0.0.0:2181\nserver.2=b:1:2:participant\nversion=0";
        let member = |config| Description { is_standalone: false, members: parse(config) };
        for (theirs, is_separate) in [
            ("server.1=c:1:2:participant\nserver.2=d:1:2:participant", true),
            ("server.3=c:1:2:participant", true),
            ("server.1=a:1:2:participant", false),
            ("server.1=a:1:2:participant\nserver.2=b.local:1:2:participant", false),
            ("server.1=a:1:2:participant\nserver.2=localhost:1:2:participant", false),
            ("server.1=a:1:2:participant\nserver.2=0.0.0.0:1:2:participant", false),
            (ours, false),
            ("", false),
        ] {
            let relation = without_common_session(&member(ours), &member(theirs));
            assert_eq!(matches!(relation, Relation::Separate(_)), is_separate, "{theirs}");
        }
    }
}
