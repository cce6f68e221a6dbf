//! Checks the user's permissions on ZooKeeper. Each node has its own ACL, so each one is tested.
//!
//! The test is a transaction whose conditions cannot all hold. ZooKeeper checks permissions before
//! a version, so the error shows whether the write is allowed, and nothing changes.

use futures_util::future::try_join_all;
use zookeeper_client::{Client as Session, Error};

use super::{ZooKeeper, create_options};
use crate::check::consensus::{Cluster, Inaccessible};
use crate::check::{Finding, undetected_restore_finding};
use crate::client::{Fault, KeySpace};
use crate::request;

/// No node has this version when it is new, or after a write that has expected it.
const IMPOSSIBLE_VERSION: i32 = i32::MAX;

#[derive(Clone, Copy, PartialEq, Eq)]
enum NodeKind {
    /// The user must be able to create children, and the node itself if it is missing.
    Parent,
    /// The node only holds a record.
    Leaf,
}

impl ZooKeeper {
    /// See `VersionedRecords::cluster`.
    pub(super) async fn examine(&self) -> Result<Cluster, Fault> {
        let session = self.session().await?;
        let denied = self.denied_operations(&session, &self.root, NodeKind::Parent).await?;
        let inaccessible =
            if denied.is_empty() { self.inaccessible(&session).await? } else { None };
        let voters = count_voters(&session).await;

        let connections = Finding::unknown(
            "connections",
            "the server does not show maxClientCnxns, which by default allows 60 processes on each \
             machine",
            "raise it if a machine runs more",
        );
        Ok(Cluster {
            product: "ZooKeeper".into(),
            voters,
            denied: Some(denied),
            inaccessible,
            alarm: None,
            losses: undetected_restore_finding("the cluster"),
            extra_findings: vec![connections],
        })
    }

    /// Finds a node beside or below the root that the user may not use.
    async fn inaccessible(&self, session: &Session) -> Result<Option<Inaccessible>, Fault> {
        // Each path comes with the topic under which it is reported.
        let mut parents = vec![
            ("identity", self.key_space_path(KeySpace::Notes)),
            ("sequences", self.key_space_path(KeySpace::Sequences)),
        ];
        for path in paths_below(session, &self.root).await? {
            // A child without a record is the root of another fleet. One that cannot be read is
            // checked below, which reports the cause.
            let is_other_root =
                session.get_data(&path).await.is_ok_and(|(data, _)| data.is_empty());
            if !is_other_root {
                parents.push(("namespaces", path));
            }
        }

        let inaccessible = parents.iter().map(|(topic, parent)| async move {
            let fact = self.first_inaccessible(session, parent).await?;
            Ok::<_, Fault>(fact.map(|fact| Inaccessible { topic, fact }))
        });
        Ok(try_join_all(inaccessible).await?.into_iter().flatten().next())
    }

    /// Says what the user may not do with this node, or with the first of its children.
    async fn first_inaccessible(
        &self,
        session: &Session,
        parent: &str,
    ) -> Result<Option<String>, Fault> {
        let fact = |path: &str, denied: &[&str]| {
            format!("the user may not {} {path}", denied.join(" or "))
        };

        let denied = self.denied_operations(session, parent, NodeKind::Parent).await?;
        if !denied.is_empty() {
            return Ok(Some(fact(parent, &denied)));
        }

        let paths = paths_below(session, parent).await?;
        let checks = paths.iter().map(|path| self.denied_operations(session, path, NodeKind::Leaf));
        let results = try_join_all(checks).await?;
        let first_barred = paths.iter().zip(results).find(|(_, denied)| !denied.is_empty());
        Ok(first_barred.map(|(path, denied)| fact(path, &denied)))
    }

    /// What the user may not do with a node. If it is a missing parent, the user must create it.
    async fn denied_operations(
        &self,
        session: &Session,
        path: &str,
        kind: NodeKind,
    ) -> Result<Vec<&'static str>, Fault> {
        let is_parent = kind == NodeKind::Parent;
        let mut denied = Vec::new();

        let read = session.get_data(path).await.map(drop);
        request::restart_timeout();
        if read == Err(Error::NoNode) {
            if is_parent && !self.may_create(session, path).await? {
                denied.push("create");
            }
            return Ok(denied);
        }
        if !is_allowed(read)? {
            denied.push("read");
        }

        let mut writer = session.new_multi_writer();
        writer.add_set_data(path, b"", Some(IMPOSSIBLE_VERSION))?;
        writer.add_check_version(path, IMPOSSIBLE_VERSION)?;
        let mut may_write = is_allowed(writer.commit().await.map(drop).map_err(Error::from))?;
        if may_write && is_parent {
            may_write = self.may_create(session, &format!("{path}/check.d")).await?;
        }
        if !may_write {
            denied.push("write");
        }
        Ok(denied)
    }

    /// Tests the right to create a node, and creates none: the transaction's second step always
    /// fails, but only after ZooKeeper has checked the permissions for the first.
    async fn may_create(&self, session: &Session, path: &str) -> Result<bool, Fault> {
        let mut writer = session.new_multi_writer();
        writer.add_create(path, b"", &create_options(&self.root_acl()))?;
        writer.add_check_version(path, IMPOSSIBLE_VERSION)?;
        match writer.commit().await.map(drop).map_err(Error::from) {
            Err(Error::NoNode) => Err("the path in the address does not exist".into()),
            answer => is_allowed(answer),
        }
    }
}

/// How many servers vote on a write. It is unknown if the configuration cannot be read.
async fn count_voters(session: &Session) -> Option<usize> {
    let (config, _) = session.get_config().await.ok()?;
    let participants = str::from_utf8(&config).ok()?.matches(":participant").count();
    // A server that runs alone has an empty configuration.
    Some(participants.max(1))
}

fn is_allowed(answer: Result<(), Error>) -> Result<bool, Fault> {
    request::restart_timeout();
    match answer {
        Ok(()) | Err(Error::BadVersion | Error::NodeExists | Error::NoNode) => Ok(true),
        Err(Error::NoAuth) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

async fn paths_below(session: &Session, parent: &str) -> Result<Vec<String>, Fault> {
    let mut names = super::children(session, parent).await?;
    request::restart_timeout();
    names.sort();
    Ok(names.iter().map(|name| format!("{parent}/{name}")).collect())
}
