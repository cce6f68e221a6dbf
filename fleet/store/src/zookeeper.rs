//! The client for ZooKeeper 3.5 and later.
//!
//! A namespace is the node `/PREFIX/NAMESPACE`, and its blocks are the children of that node.
//! Sequences and the fleet's notes are the children of two further nodes, called *key spaces*.
//!
//! ZooKeeper has no request that returns the server's time. So the client writes to the node
//! `/PREFIX`, and takes the time from that node's modification time.
//!
//! The creation id (`czxid`) of `/PREFIX` serves as the server's identity, and that of a key space as its
//! *incarnation*. Each changes if its node is lost and created again.

mod check;
mod hosts;
mod names;

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::try_join_all;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::{Name, UnixTime};
use idgen_fork::IgnorePoison;
use idgen_lease::Block;
use idgen_lease::remote::ServerClock;
use idgen_range::Entry as SequenceEntry;
use tokio::sync::Mutex;
use zookeeper_client::{
    Acl, Acls, Client as Session, Connector, CreateMode, CreateOptions, Error, MultiWriteError,
    MultiWriteResult, MultiWriter, Stat,
};

use crate::by_version::{ByVersion, Entry, Key, Read, VersionedRecords, Write};
use crate::check::consensus::Cluster;
use crate::check::hosts::Hosts;
use crate::client::{Fault, KeySpace, KeySpaces, Pending, StoreClient};
use crate::request;

/// The `idgen_fork::generation()` of the process that first connected to ZooKeeper, plus 1. It is 0
/// before the first connection. A forked child has a different generation, so this value lets it
/// detect the fork.
///
/// A process that was forked after that connection cannot use ZooKeeper, because the client library
/// depends on threads that the fork does not copy.
static FIRST_GENERATION: AtomicU64 = AtomicU64::new(0);

/// In a request, this version matches any. Before ZooKeeper 3.10, a node reaches it after 2³² writes.
const ANY_VERSION: i32 = -1;

const CONNECT_WITHIN: Duration = Duration::from_secs(2);

pub(crate) struct ZooKeeper {
    hosts: String,
    login: Option<(String, String)>,
    root: String,
    session: Mutex<Option<Session>>,
    /// The time of the last write.
    clock: std::sync::Mutex<Option<ServerClock>>,
    /// The root's ACL, which new nodes copy. It is `None` if the ACL is unreadable or unfit for
    /// that. The root is read again before each node is created.
    inherited_acl: std::sync::Mutex<Option<Vec<Acl>>>,
}

impl ZooKeeper {
    /// Creates the client. All data is kept below the node `parent`, which must exist. An empty
    /// `parent` means the top of ZooKeeper's tree.
    pub(crate) fn connect(
        hosts: &str,
        parent: &str,
        login: Option<(String, String)>,
        prefix: &str,
    ) -> Result<Arc<dyn StoreClient>, Fault> {
        Ok(Arc::new(ByVersion(Self {
            hosts: hosts.into(),
            login,
            root: format!("/{parent}/{prefix}").replace("//", "/"),
            session: Mutex::new(None),
            clock: std::sync::Mutex::new(None),
            inherited_acl: std::sync::Mutex::new(None),
        })))
    }

    async fn session(&self) -> Result<Session, Fault> {
        let mut session = self.session.lock().await;
        if let Some(session) = &*session
            && !session.state().is_terminated()
        {
            return Ok(session.clone());
        }

        let mut connector = connector()?;
        if let Some((user, password)) = &self.login {
            connector = connector.with_auth("digest", format!("{user}:{password}").as_bytes());
        }
        let new = connector.connect(&names::resolved(&self.hosts).await).await?;
        request::restart_timeout();
        Ok(session.insert(new).clone())
    }

    /// The ACL of a new root. If the address names a user, only that user has access.
    fn root_acl(&self) -> Acls<'static> {
        if self.login.is_some() { Acls::creator_all() } else { Acls::anyone_all() }
    }

    /// The ACL of any other new node. It is the root's, so that all logins of the fleet can use it.
    fn child_acl(&self) -> Vec<Acl> {
        let inherited_acl = self.inherited_acl.lock().ignore_poison();
        inherited_acl.clone().unwrap_or_else(|| self.root_acl().to_vec())
    }

    /// Reads the root's state, if it exists. The same request brings its ACL for new nodes.
    async fn read_root_and_cache_acl(&self, session: &Session) -> Result<Option<Stat>, Fault> {
        let mut inherited_acl = None;
        let stat = match session.get_acl(&self.root).await {
            Ok((acl, stat)) => {
                if acl.iter().all(may_inherit) {
                    inherited_acl = Some(acl);
                }
                Some(stat)
            }
            Err(Error::NoNode) => None,
            // The user may not read the ACL, but can still ask whether the node exists.
            Err(Error::NoAuth) => session.check_stat(&self.root).await?,
            Err(error) => return Err(error.into()),
        };

        *self.inherited_acl.lock().ignore_poison() = inherited_acl;
        Ok(stat)
    }

    fn namespace_path(&self, namespace: Name) -> String {
        format!("{}/{namespace}", self.root)
    }

    fn path(&self, namespace: Name, block: Option<Key>) -> String {
        let parent = self.namespace_path(namespace);
        match block {
            Some(key) => format!("{parent}/{}", key.name()),
            None => parent,
        }
    }

    /// Returns the path of the node that contains all entries of a key space. It lies beside
    /// `self.root`, so that it survives if an operator deletes the node ids.
    fn key_space_path(&self, key_space: KeySpace) -> String {
        format!("{}.{}", self.root, key_space.name())
    }

    /// Returns the creation id (`czxid`) of a key space's node, or an empty text if the node is missing.
    /// A change of this id reveals that the node was deleted and created again.
    ///
    /// This also syncs the session, so later reads see all writes that the leader has made so far.
    async fn incarnation(&self, session: &Session, key_space: KeySpace) -> Result<String, Fault> {
        let parent = self.key_space_path(key_space);
        session.sync(&parent).await?;
        match session.check_stat(&parent).await? {
            Some(stat) => Ok(stat.czxid.to_string()),
            None => Ok(String::new()),
        }
    }

    /// Reads one entry of a key space.
    async fn key_space_entry(
        &self,
        session: &Session,
        key_space: KeySpace,
        key: &str,
        incarnation: &str,
    ) -> Result<SequenceEntry, Fault> {
        let path = format!("{}/{key}", self.key_space_path(key_space));
        Ok(match entry(session, &path).await? {
            Some(Entry { text, version }) => {
                SequenceEntry::new(key, Some(text), incarnation).with_version(version)
            }
            None => SequenceEntry::new(key, None, incarnation),
        })
    }

    /// Updates the estimate of the server's clock from the time of a write, and returns that time.
    fn record_write_time(&self, stat: &Stat) -> UnixTime {
        let now = UnixTime::from_millis(stat.mtime);
        *self.clock.lock().ignore_poison() = Some(ServerClock::new(now, &SystemClock));
        now
    }

    /// Writes the root node to get the server's time. Later reads in this session see data that is
    /// at least as recent as this write.
    async fn touch_root(&self) -> Result<Stat, Fault> {
        let session = self.session().await?;
        loop {
            match session.set_data(&self.root, b"", None).await {
                Err(Error::NoNode) => create_empty(&session, &self.root, &self.root_acl()).await?,
                Err(error) => return Err(error.into()),
                Ok(stat) => {
                    request::restart_timeout();
                    self.record_write_time(&stat);
                    return Ok(stat);
                }
            }
        }
    }
}

/// Prepares a connection, unless this process is a forked child: see [`FIRST_GENERATION`].
fn connector() -> Result<Connector, Fault> {
    let here = idgen_fork::generation() + 1;
    let first = FIRST_GENERATION.compare_exchange(0, here, Ordering::Relaxed, Ordering::Relaxed);
    let is_forked_child = first.is_err_and(|first| first != here);
    if is_forked_child {
        let why = "after a fork only the parent can use ZooKeeper; use exec to start the child";
        return Err(why.into());
    }

    let limit = request::connect_timeout(CONNECT_WITHIN);
    // The library ignores a connection timeout above three fifths of the session's.
    let connector = Session::connector().with_session_timeout(limit.saturating_mul(3));
    Ok(connector.with_connection_timeout(limit).with_fail_eagerly())
}

fn create_options(acl: &[Acl]) -> CreateOptions<'_> {
    CreateMode::Persistent.with_acls(Acls::new(acl))
}

/// Creates a node without data, unless another client has just done so.
async fn create_empty(session: &Session, path: &str, acl: &[Acl]) -> Result<(), Fault> {
    match session.create(path, b"", &create_options(acl)).await {
        Ok(_) | Err(Error::NodeExists) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Adds a write that succeeds only if the node has this version.
fn add_replace(
    writer: &mut MultiWriter<'_>,
    path: &str,
    data: &[u8],
    version: i32,
) -> Result<(), Error> {
    writer.add_set_data(path, data, Some(version))?;
    if version == ANY_VERSION {
        // That write had no condition. But it leads to the next version only from the expected one,
        // and a failed check undoes the whole transaction.
        writer.add_check_version(path, ANY_VERSION + 1)?;
    }
    Ok(())
}

/// Replaces the data of a node, if it has this version.
async fn replace(session: &Session, path: &str, data: &[u8], version: i32) -> Result<(), Error> {
    let mut writer = session.new_multi_writer();
    add_replace(&mut writer, path, data, version)?;
    writer.commit().await.map(drop).map_err(Error::from)
}

/// If a node has [`ANY_VERSION`], on which no check can depend, writes its data again.
async fn leave_any_version(session: &Session, path: &str) -> Result<(), Error> {
    let (data, stat) = session.get_data(path).await?;
    if stat.version != ANY_VERSION {
        return Ok(());
    }
    match replace(session, path, &data, ANY_VERSION).await {
        Err(Error::BadVersion) => Ok(()),
        written => written,
    }
}

/// Whether new nodes may copy this entry of the root's ACL.
///
/// An entry for `world` would open the nodes of a login to everyone. And the server masks each digest
/// for a user without the right `admin`, so a copy of it would match no login.
fn may_inherit(entry: &Acl) -> bool {
    let is_masked = entry.scheme() == "digest" && entry.id().ends_with(":x");
    entry.scheme() != "world" && !is_masked
}

/// Lists the children of a ZooKeeper node, as the leader has them now. A missing node has none.
async fn children(session: &Session, path: &str) -> Result<Vec<String>, Fault> {
    session.sync(path).await?;
    match session.list_children(path).await {
        Err(Error::NoNode) => Ok(Vec::new()),
        listed => Ok(listed?),
    }
}

/// Reads the data and version of a ZooKeeper node, if it exists.
async fn entry(session: &Session, path: &str) -> Result<Option<Entry>, Fault> {
    match session.get_data(path).await {
        Ok((data, stat)) => {
            request::restart_timeout();
            Ok(Some(Entry { text: String::from_utf8(data)?, version: stat.version.to_string() }))
        }
        Err(Error::NoNode) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

impl VersionedRecords for ZooKeeper {
    async fn read(&self, namespace: Name, block: Option<Block>) -> Result<Read, Fault> {
        let session = self.session().await?;
        let clock = *self.clock.lock().ignore_poison();
        let Some(mut root) = self.read_root_and_cache_acl(&session).await? else {
            // The server is not prepared, and shows neither an identity nor its time.
            let now = SystemClock.wall();
            return Ok(Read { server: None, now, namespace: None, blocks: Vec::new() });
        };

        // For a single block, as in a renewal, an estimate of the time saves a write.
        let now = match clock {
            Some(clock) if block.is_some() => clock.now(&SystemClock),
            _ => {
                root = self.touch_root().await?;
                UnixTime::from_millis(root.mtime)
            }
        };

        let namespace_path = self.namespace_path(namespace);
        let found = entry(&session, &namespace_path).await?;
        let names = match block {
            Some(block) => vec![Key::from(block).name()],
            None if found.is_none() => Vec::new(),
            None => session.list_children(&namespace_path).await?,
        };

        // All requests are sent before the first answer is awaited.
        let paths: Vec<_> = names.iter().map(|name| format!("{namespace_path}/{name}")).collect();
        let entries = try_join_all(paths.iter().map(|path| entry(&session, path))).await?;

        let mut blocks = Vec::new();
        for (name, entry) in names.iter().zip(entries) {
            if let Some(key) = Key::from_name(name)
                && let Some(entry) = entry
            {
                blocks.push((key, entry));
            }
        }

        Ok(Read { server: Some(root.czxid.to_string()), now, namespace: found, blocks })
    }

    async fn prepare(&self) -> Result<(), Fault> {
        self.touch_root().await.map(drop)
    }

    async fn names(&self) -> Result<Vec<String>, Fault> {
        let session = self.session().await?;
        let children = children(&session, &self.root).await?;
        let paths: Vec<_> = children.iter().map(|name| format!("{}/{name}", self.root)).collect();
        let entries = try_join_all(paths.iter().map(|path| entry(&session, path))).await?;

        let mut names = Vec::new();
        for (name, found) in children.into_iter().zip(entries) {
            // A child without a record is the root of another fleet, whose address has a path.
            if found.is_some_and(|entry| !entry.text.is_empty()) {
                names.push(name);
            }
        }
        Ok(names)
    }

    async fn cluster(&self) -> Result<Cluster, Fault> {
        self.examine().await
    }

    async fn hosts(&self) -> Hosts {
        hosts::ask(&self.hosts).await
    }

    async fn latest_possible_time(&self, _read: &Read) -> Result<UnixTime, Fault> {
        Ok(UnixTime::from_millis(self.touch_root().await?.mtime))
    }

    async fn write(&self, write: Write) -> Result<Option<UnixTime>, Fault> {
        let session = self.session().await?;
        let data = write.text.as_bytes();
        let path = self.path(write.namespace, write.block);

        let mut writer = session.new_multi_writer();
        if let Some(version) = &write.namespace_version {
            let namespace_path = self.namespace_path(write.namespace);
            let version = version.parse()?;
            if version == ANY_VERSION {
                // The caller reads the new version, and tries again.
                leave_any_version(&session, &namespace_path).await?;
                return Ok(None);
            }
            writer.add_check_version(&namespace_path, version)?;
        }
        match &write.replaces {
            Some(version) => add_replace(&mut writer, &path, data, version.parse()?)?,
            None => writer.add_create(&path, data, &create_options(&self.child_acl()))?,
        }

        match writer.commit().await {
            Ok(done) => Ok(Some(match done.last() {
                Some(MultiWriteResult::SetData { stat }) => self.record_write_time(stat),
                // A check has no timestamp, and some servers return none when they create a node.
                _ => UnixTime::from_millis(self.touch_root().await?.mtime),
            })),
            // A record has changed since the read.
            Err(MultiWriteError::OperationFailed {
                source: Error::NoNode | Error::NodeExists | Error::BadVersion,
                ..
            }) => Ok(None),
            Err(error) => Err(Error::from(error).into()),
        }
    }
}

impl KeySpaces for ZooKeeper {
    fn entry<'a>(&'a self, key_space: KeySpace, key: &'a str) -> Pending<'a, SequenceEntry> {
        Box::pin(async move {
            let session = self.session().await?;
            let incarnation = self.incarnation(&session, key_space).await?;
            self.key_space_entry(&session, key_space, key, &incarnation).await
        })
    }

    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a SequenceEntry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            let session = self.session().await?;
            let parent = self.key_space_path(key_space);
            let lacks_key_space = read.incarnation.is_empty();
            if lacks_key_space || read.text.is_none() {
                // The new node gets the root's current ACL. If this read fails, use the cached ACL.
                _ = self.read_root_and_cache_acl(&session).await;
            }

            if lacks_key_space {
                // The caller must read again, to learn the new key space's incarnation.
                create_empty(&session, &parent, &self.child_acl()).await?;
                return Ok(false);
            }

            let path = format!("{parent}/{}", read.key);
            let data = text.as_bytes();
            let written = match read.text {
                Some(_) => replace(&session, &path, data, read.version.parse()?).await,
                None => {
                    session.create(&path, data, &create_options(&self.child_acl())).await.map(drop)
                }
            };

            match written {
                // A successful write may still be stale. If the parent node was deleted and created
                // again since our read, versions have started over, and ours may have matched by
                // chance. So check that the parent is still the same node. If it is not, report a
                // failure, so that the caller does not use the numbers that it reserved.
                //
                // The stale record stays, but it contains the old parent's id. The next reader
                // notices this and stops the sequence.
                Ok(()) => Ok(self.incarnation(&session, key_space).await? == read.incarnation),
                Err(Error::NoNode | Error::NodeExists | Error::BadVersion) => Ok(false),
                Err(error) => Err(error.into()),
            }
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<SequenceEntry>> {
        Box::pin(async move {
            let session = self.session().await?;
            let incarnation = self.incarnation(&session, KeySpace::Sequences).await?;
            let keys = children(&session, &self.key_space_path(KeySpace::Sequences)).await?;
            let reads = keys
                .iter()
                .map(|key| self.key_space_entry(&session, KeySpace::Sequences, key, &incarnation));
            try_join_all(reads).await
        })
    }
}
