//! Finds the server behind an address of Redis: a host or a socket, the primary that the Sentinels
//! name, or the primary of a cluster that has idgen's keys.

use std::sync::atomic::{AtomicUsize, Ordering};

use idgen_connect::Address;
use redis::{ConnectionInfo, RedisError, RedisResult, Value};

use super::link::{Dialer, Link, beside};
use super::sentinels::Sentinels;
use crate::client::{Fault, Shelf};

pub(crate) struct Endpoint {
    /// The hosts of the address, each with its login and database.
    pub(super) hosts: Vec<ConnectionInfo>,
    /// The index of the host to ask first, modulo their number.
    first: AtomicUsize,
    pub(super) kind: Kind,
    dialer: Dialer,
    /// Opens the connections to which a cluster redirects.
    redirects: Dialer,
}

pub(super) enum Kind {
    Direct,
    /// The hosts are these Sentinels.
    Sentinel(Box<Sentinels>),
    /// The hosts belong to a cluster. Every process may read this key, and all of idgen's keys
    /// lie in its slot.
    Cluster(String),
}

impl Endpoint {
    pub(crate) fn new(address: &Address) -> Result<Self, Fault> {
        let url =
            address.url().replacen("valkey", "redis", address.url().starts_with("valkey").into());
        let (scheme, rest) = url.split_once("://").ok_or("write :// after the kind of server")?;
        let (plain, mode) = scheme.split_once(['+', '-']).unwrap_or((scheme, ""));
        let dialer = Dialer::new(address, plain == "rediss", &[])?;
        let first = AtomicUsize::new(0);
        if !["sentinel", "cluster"].contains(&mode) {
            let hosts = vec![dialer.host(&url)?];
            return Ok(Self {
                hosts,
                first,
                kind: Kind::Direct,
                redirects: dialer.clone(),
                dialer,
            });
        }
        let (login, rest) = rest.split_at(rest.rfind('@').map_or(0, |at| at + 1));
        let (hosts, path) =
            rest.split('?').next().map_or(("", ""), |it| it.split_once('/').unwrap_or((it, "")));
        let (name, port, database) = match path.split_once('/').unwrap_or((path, "")) {
            (database, _) if mode == "cluster" => (None, 6_379, database),
            ("", _) => return Err("name the primary: redis+sentinel://HOST,HOST/NAME".into()),
            (name, database) => (Some(name), 26_379, database),
        };
        let url =
            |host| format!("{plain}://{login}{}/{database}", idgen_connect::with_port(host, port));
        let hosts = hosts.split(',').map(|host| dialer.host(&url(host)));
        let hosts: Vec<_> = hosts.collect::<Result<_, _>>()?;
        if let Some(name) = name {
            let kind = Kind::Sentinel(Sentinels::new(&hosts, name, &dialer).into());
            return Ok(Self { hosts, first, kind, redirects: dialer.clone(), dialer });
        }
        let kind = Kind::Cluster(format!("{}:{}", tagged(address.prefix()), Shelf::Notes.name()));
        let redirects = Dialer::new(address, plain == "rediss", &hosts)?;
        Ok(Self { hosts, first, kind, dialer, redirects })
    }

    /// The same endpoint, which in a cluster leads to the shard with another program's key.
    #[cfg(all(feature = "postgres", feature = "mysql"))]
    pub(crate) fn for_key(mut self, key: &str) -> Self {
        if let Kind::Cluster(own) = &mut self.kind {
            key.clone_into(own);
        }
        self
    }

    /// How all keys begin. In a cluster, braces put them into one slot, and so on one server.
    pub(super) fn key_prefix(&self, prefix: &str) -> String {
        if matches!(self.kind, Kind::Cluster(_)) { tagged(prefix) } else { prefix.into() }
    }

    /// Connects to the server that accepts idgen's writes.
    pub(crate) async fn connect(&self) -> Result<Link, Fault> {
        let key = match &self.kind {
            Kind::Direct => return Ok(self.dialer.open(&self.hosts[0]).await?),
            Kind::Sentinel(sentinels) => return sentinels.connect().await,
            Kind::Cluster(key) => key,
        };
        let mut failure = None;
        for _ in &self.hosts {
            // Move on first, because the caller may give up on a host that hangs.
            let index = self.first.fetch_add(1, Ordering::Relaxed);
            match self.ask_cluster(&self.hosts[index % self.hosts.len()], key).await {
                Ok(connection) => {
                    self.first.store(index, Ordering::Relaxed);
                    return Ok(connection);
                }
                Err(fault) => failure = Some(fault),
            }
        }
        Err(failure.unwrap_or_else(|| "the address names no server".into()))
    }

    /// Whether a Sentinel names another primary than the server of this link.
    pub(super) async fn is_replaced(&self, link: &Link) -> bool {
        match &self.kind {
            Kind::Sentinel(sentinels) => sentinels.have_replaced(link).await,
            _ => false,
        }
    }

    /// Connects to the shard that has the key, as this host sees it.
    pub(super) async fn ask_cluster(
        &self,
        host: &ConnectionInfo,
        key: &str,
    ) -> Result<Link, Fault> {
        let mut connection = self.dialer.open(host).await?;
        match redis::cmd("HGET").arg(key).arg("").exec_async(&mut connection).await {
            // While a slot migrates, its old owner stays the first to ask.
            Err(error) if !matches!(error.code(), Some("ASK" | "WRONGTYPE")) => {
                Ok(self.redirects.open(&redirected(host, error)?).await?)
            }
            _ => Ok(connection),
        }
    }

    /// Connects to the shard to which this error redirects. Fails with any other error.
    pub(super) async fn follow(&self, error: RedisError) -> RedisResult<Link> {
        let host = &self.hosts[self.first.load(Ordering::Relaxed) % self.hosts.len()];
        self.redirects.open(&redirected(host, error)?).await
    }

    /// The shard that imports idgen's slot, if the slot is migrating.
    pub(super) async fn importer(&self, connection: &mut Link) -> RedisResult<Option<Link>> {
        let Kind::Cluster(key) = &self.kind else { return Ok(None) };
        // Only a missing key is always redirected. A user whose rights list single keys has the
        // bare tag among them, because released programs read it.
        let tag = key.split(':').next().unwrap_or_default();
        let mut read = async |key: &str| {
            redis::cmd("HGET").arg(key).arg("").exec_async(&mut *connection).await
        };
        let answer = match read(&format!("{tag}:missing.d")).await {
            Err(error) if error.code() == Some("NOPERM") => read(tag).await,
            answer => answer,
        };
        match answer {
            Err(error) if error.redirect_node().is_some() => self.follow(error).await.map(Some),
            answer => answer.map(|()| None),
        }
    }

    /// Whether a hash on any shard has this field. A key that the user may not read, or that is no
    /// hash, belongs to another program.
    pub(super) async fn has_field(
        &self,
        mut connection: Link,
        key: &str,
        field: &str,
    ) -> RedisResult<bool> {
        let mut read = redis::cmd("HGET");
        let read = read.arg(key).arg(field);
        let mut answer = read.query_async(&mut connection).await;
        // The owner of a slot can redirect once more.
        for redirect in ["MOVED", "ASK"] {
            answer = match answer {
                Err(error) if error.code() == Some(redirect) => {
                    let mut shard = self.follow(error).await?;
                    if redirect == "ASK" {
                        redis::cmd("ASKING").exec_async(&mut shard).await?;
                    }
                    read.query_async(&mut shard).await
                }
                answer => answer,
            };
        }
        match answer {
            Err(error) if matches!(error.code(), Some("NOPERM" | "WRONGTYPE")) => Ok(false),
            answer => answer.map(|value: Value| value != Value::Nil),
        }
    }
}

/// The shard that a `MOVED` or an `ASK` names. Returns any other error.
fn redirected(host: &ConnectionInfo, error: RedisError) -> RedisResult<ConnectionInfo> {
    let owner = error.redirect_node().and_then(|(owner, _)| owner.rsplit_once(':'));
    let owner = owner.and_then(|(name, port)| Some((name.to_owned(), port.parse().ok()?)));
    Ok(beside(host, owner.ok_or(error)?))
}

fn tagged(prefix: &str) -> String {
    format!("{{{prefix}}}")
}

/// The prefix with braces if it has none, and the other way round.
pub(super) fn other_spelling(prefix: &str) -> String {
    if prefix.starts_with('{') { prefix.trim_matches(['{', '}']).into() } else { tagged(prefix) }
}
