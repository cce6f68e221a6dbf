//! Checks the user's rights on ZooKeeper. Each node has an ACL of its own, so the check tries each.
//!
//! ZooKeeper tests the rights before the version. So a write of a version that no node has shows the
//! rights, and changes nothing.

use futures_util::future::try_join_all;
use zookeeper_client::{Client as Session, Error};

use super::{ZooKeeper, options};
use crate::check::Finding;
use crate::check::consensus::{Barred, Cluster};
use crate::client::{Fault, Shelf};
use crate::request;

const NO_VERSION: i32 = i32::MAX;

impl ZooKeeper {
    /// See `Records::cluster`.
    pub(super) async fn examine(&self) -> Result<Cluster, Fault> {
        let session = self.session().await?;
        let denied = self.denied(&session, &self.root, true).await?;
        let barred = if denied.is_empty() { self.barred(&session).await? } else { None };
        // A server that runs alone has an empty configuration.
        let config = session.get_config().await.ok().and_then(|it| String::from_utf8(it.0).ok());
        let connections = Finding::unknown(
            "connections",
            "the server does not show maxClientCnxns, which by default allows 60 processes on each \
             machine",
            "raise it if a machine runs more",
        );
        Ok(Cluster {
            product: "ZooKeeper".into(),
            voters: config.map(|text| text.matches(":participant").count().max(1)),
            denied: Some(denied),
            barred,
            alarm: None,
            own: vec![connections],
        })
    }

    /// Finds a node beside or below the root that the user may not use.
    async fn barred(&self, session: &Session) -> Result<Option<Barred>, Fault> {
        let mut parents = vec![
            ("identity", self.shelf(Shelf::Notes)),
            ("sequences", self.shelf(Shelf::Sequences)),
        ];
        for path in paths_below(session, &self.root).await? {
            // A child without a record is the root of another fleet.
            if !session.get_data(&path).await.is_ok_and(|(data, _)| data.is_empty()) {
                parents.push(("namespaces", path));
            }
        }
        let barred = parents.iter().map(|(topic, parent)| async move {
            let fact = self.barred_in(session, parent).await?;
            Ok::<_, Fault>(fact.map(|fact| Barred { topic, fact }))
        });
        Ok(try_join_all(barred).await?.into_iter().flatten().next())
    }

    /// Says what the user may not do with this node, or with the first of its children.
    async fn barred_in(&self, session: &Session, parent: &str) -> Result<Option<String>, Fault> {
        let fact = |path: &str, denied: Vec<&str>| {
            (!denied.is_empty()).then(|| format!("the user may not {} {path}", denied.join(" or ")))
        };
        if let Some(fact) = fact(parent, self.denied(session, parent, true).await?) {
            return Ok(Some(fact));
        }
        let paths = paths_below(session, parent).await?;
        let denied = try_join_all(paths.iter().map(|it| self.denied(session, it, false))).await?;
        Ok(paths.iter().zip(denied).find_map(|(path, denied)| fact(path, denied)))
    }

    /// What the user may not do with a node. If it is a missing parent, the user must create it.
    async fn denied(
        &self,
        session: &Session,
        path: &str,
        is_parent: bool,
    ) -> Result<Vec<&'static str>, Fault> {
        let read = session.get_data(path).await.map(drop);
        request::note_answer();
        if read == Err(Error::NoNode) {
            let is_denied = is_parent && !self.may_create(session, path).await?;
            return Ok(Vec::from_iter(is_denied.then_some("create")));
        }
        let may_read = is_allowed(read)?;
        let may_write = is_allowed(session.set_data(path, b"", Some(NO_VERSION)).await.map(drop))?
            && (!is_parent || self.may_create(session, &format!("{path}/check.d")).await?);
        let rights = [("read", may_read), ("write", may_write)];
        Ok(rights.into_iter().filter(|(_, is_allowed)| !is_allowed).map(|it| it.0).collect())
    }

    /// ZooKeeper checks the rights for the first step. The second step then aborts both.
    async fn may_create(&self, session: &Session, path: &str) -> Result<bool, Fault> {
        let mut writer = session.new_multi_writer();
        writer.add_create(path, b"", &options(&self.own_acl()))?;
        writer.add_check_version(path, NO_VERSION)?;
        match writer.commit().await.map(drop).map_err(Error::from) {
            Err(Error::NoNode) => Err("the path in the address does not exist".into()),
            answer => is_allowed(answer),
        }
    }
}

fn is_allowed(answer: Result<(), Error>) -> Result<bool, Fault> {
    request::note_answer();
    match answer {
        Ok(()) | Err(Error::BadVersion | Error::NodeExists | Error::NoNode) => Ok(true),
        Err(Error::NoAuth) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

async fn paths_below(session: &Session, parent: &str) -> Result<Vec<String>, Fault> {
    let mut names = super::children(session, parent).await?;
    request::note_answer();
    names.sort();
    Ok(names.iter().map(|name| format!("{parent}/{name}")).collect())
}
