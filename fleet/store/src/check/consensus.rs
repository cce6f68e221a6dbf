//! Checks the consensus-based servers, which store each write on a majority of their members: etcd,
//! ZooKeeper and Kubernetes.

use super::Finding;

/// What such a server reports about itself. `None` means that it does not report the value.
pub(crate) struct Cluster {
    pub(crate) product: String,
    /// How many servers vote on a write.
    pub(crate) voters: Option<usize>,
    /// The operations that the user may not do.
    pub(crate) denied: Option<Vec<&'static str>>,
    /// The records that the user may not use, although it may use others.
    pub(crate) inaccessible: Option<Inaccessible>,
    /// An alarm that stops writes.
    pub(crate) alarm: Option<String>,
    /// Which losses of data idgen can notice on this server.
    pub(crate) losses: Finding,
    /// The findings that only this kind of server has.
    pub(crate) extra_findings: Vec<Finding>,
}

/// Some records that a user may not use. A process that needs none of them still works.
pub(crate) struct Inaccessible {
    /// The topic of those records.
    pub(crate) topic: &'static str,
    pub(crate) fact: String,
}

impl Cluster {
    /// `rights_remedy` is the remedy for missing permissions.
    pub(crate) fn findings(self, rights_remedy: &str) -> Vec<Finding> {
        let Self { product, voters, denied, inaccessible, alarm, losses, extra_findings } = self;
        let product = product.trim_end();

        let server = match alarm {
            Some(alarm) => {
                let remedy = if alarm.contains("NOSPACE") {
                    crate::advice::NO_SPACE
                } else {
                    "remove its cause, and run `etcdctl alarm disarm`"
                };
                Finding::fault("server", format!("{product}, with the alarm {alarm}"), remedy)
            }
            None => Finding::ok("server", product),
        };

        let rights = match denied.map(|denied| denied.join(", ")) {
            None => Finding::unknown("rights", "the server does not report it", rights_remedy),
            Some(denied) if denied.is_empty() && inaccessible.is_some() => Finding::warning(
                "rights",
                "the user may use only some of the records",
                rights_remedy,
            ),
            Some(denied) if denied.is_empty() => {
                Finding::ok("rights", "the user may read and write")
            }
            Some(denied) => {
                Finding::fault("rights", format!("the user may not {denied}"), rights_remedy)
            }
        };

        let replicas = match voters {
            Some(1) => "one server; ids stall while it is down".into(),
            Some(voters) => format!("{voters} servers; a majority confirms each write"),
            None => "a majority of the cluster's servers confirms each write".into(),
        };
        let durability = Finding::unknown(
            "durability",
            "the server does not show whether it syncs each write to disk",
            "keep its default, which syncs them",
        );

        let all = [server, rights, Finding::ok("replicas", replicas), durability, losses];
        let inaccessible = inaccessible
            .map(|Inaccessible { topic, fact }| Finding::fault(topic, fact, rights_remedy));
        all.into_iter().chain(inaccessible).chain(extra_findings).collect()
    }
}
