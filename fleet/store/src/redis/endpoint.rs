//! Resolves a Redis address to a server: a single host or socket, the primary reported by Sentinel, or
//! the cluster primary that owns idgen's keys.
//!
//! A cluster assigns each key to a *slot*, and each slot to a *shard*. Any other shard answers with
//! the redirect `MOVED`. While a slot migrates, its old shard answers `ASK` for keys that it lacks.

use std::sync::atomic::{AtomicUsize, Ordering};

use idgen_connect::Address;
use redis::{ConnectionInfo, RedisError, RedisResult, Value};

use super::link::{Dialer, Link, with_host_and_port};
use super::sentinels::Sentinels;
use crate::client::{Fault, KeySpace};

const REDIS_PORT: u16 = 6_379;
const SENTINEL_PORT: u16 = 26_379;

pub(crate) struct Endpoint {
    /// The hosts of the address, each with its login and database.
    pub(super) hosts: Vec<ConnectionInfo>,
    /// The index of the host to ask first, modulo their number.
    preferred_host: AtomicUsize,
    pub(super) kind: Kind,
    dialer: Dialer,
    /// Opens the connections to which a cluster redirects.
    redirect_dialer: Dialer,
}

pub(super) enum Kind {
    Direct,
    /// The hosts are these Sentinels.
    Sentinel(Box<Sentinels>),
    /// The hosts are cluster nodes. The string is a probe key in the same slot as idgen's keys. Any
    /// process may read it to find the slot's owner.
    Cluster(String),
}

/// The parts of `LOGIN@HOST,HOST/PATH?OPTIONS`. The redis crate parses only URLs with one host.
struct HostList<'a> {
    /// `redis` or `rediss`.
    protocol: &'a str,
    /// The login with its `@`, or nothing.
    login: &'a str,
    hosts: &'a str,
    path: &'a str,
}

impl<'a> HostList<'a> {
    fn parse(protocol: &'a str, text: &'a str) -> Self {
        let login_length = text.rfind('@').map_or(0, |at| at + 1);
        let (login, rest) = text.split_at(login_length);
        let (location, _options) = rest.split_once('?').unwrap_or((rest, ""));
        let (hosts, path) = location.split_once('/').unwrap_or((location, ""));
        Self { protocol, login, hosts, path }
    }

    /// Each host, with the login and this database.
    fn connection_infos(
        &self,
        dialer: &Dialer,
        default_port: u16,
        database: &str,
    ) -> RedisResult<Vec<ConnectionInfo>> {
        let Self { protocol, login, .. } = self;
        let hosts = self.hosts.split(',').map(|host| idgen_connect::with_port(host, default_port));
        hosts.map(|host| dialer.host(&format!("{protocol}://{login}{host}/{database}"))).collect()
    }
}

impl Endpoint {
    pub(crate) fn new(address: &Address) -> Result<Self, Fault> {
        let url = match address.url().strip_prefix("valkey") {
            Some(rest) => format!("redis{rest}"),
            None => address.url().to_owned(),
        };
        let (scheme, rest) = url.split_once("://").ok_or("add :// after the URL scheme")?;
        let (protocol, mode) = scheme.split_once(['+', '-']).unwrap_or((scheme, ""));
        let is_encrypted = protocol == "rediss";
        let dialer = Dialer::new(address, is_encrypted, &[])?;

        match mode {
            "sentinel" => {
                let list = HostList::parse(protocol, rest);
                let (name, database) = list.path.split_once('/').unwrap_or((list.path, ""));
                if name.is_empty() {
                    return Err("add the primary's name: redis+sentinel://HOST,HOST/NAME".into());
                }

                let hosts = list.connection_infos(&dialer, SENTINEL_PORT, database)?;
                let sentinels = Sentinels::new(&hosts, name, &dialer);
                Ok(Self::from_parts(Kind::Sentinel(sentinels.into()), hosts, dialer))
            }
            "cluster" => {
                let list = HostList::parse(protocol, rest);
                let (database, _) = list.path.split_once('/').unwrap_or((list.path, ""));
                let hosts = list.connection_infos(&dialer, REDIS_PORT, database)?;

                let tag = hash_tag(address.prefix());
                let key = format!("{tag}:{}", KeySpace::Notes.name());
                // A redirect names an IP address, whose certificate may be for one of our hosts.
                let redirect_dialer = Dialer::new(address, is_encrypted, &hosts)?;
                let dialer = dialer.for_hosts(hosts.len());
                Ok(Self { redirect_dialer, ..Self::from_parts(Kind::Cluster(key), hosts, dialer) })
            }
            _ => Ok(Self::from_parts(Kind::Direct, vec![dialer.host(&url)?], dialer)),
        }
    }

    fn from_parts(kind: Kind, hosts: Vec<ConnectionInfo>, dialer: Dialer) -> Self {
        Self {
            hosts,
            preferred_host: AtomicUsize::new(0),
            kind,
            redirect_dialer: dialer.clone(),
            dialer,
        }
    }

    /// Replaces the probe key, so that in a cluster this connects to the shard of another program's key.
    #[cfg(all(feature = "postgres", feature = "mysql"))]
    pub(crate) fn for_key(mut self, key: &str) -> Self {
        if let Kind::Cluster(probe_key) = &mut self.kind {
            key.clone_into(probe_key);
        }
        self
    }

    /// How all keys begin. In a cluster, braces put them into one slot, and so on one server.
    pub(super) fn key_prefix(&self, prefix: &str) -> String {
        if matches!(self.kind, Kind::Cluster(_)) { hash_tag(prefix) } else { prefix.into() }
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
            // Advance the index before trying. If this host hangs and the caller gives up, the next
            // call then begins with another host. A success sets the index back.
            let index = self.preferred_host.fetch_add(1, Ordering::Relaxed);
            match self.connect_to_slot_owner(&self.hosts[index % self.hosts.len()], key).await {
                Ok(connection) => {
                    self.preferred_host.store(index, Ordering::Relaxed);
                    return Ok(connection);
                }
                Err(fault) => failure = Some(fault),
            }
        }
        Err(failure.unwrap_or_else(|| "the address has no host".into()))
    }

    /// Whether a Sentinel names another primary than the server of this link.
    pub(super) async fn is_replaced(&self, link: &Link) -> bool {
        match &self.kind {
            Kind::Sentinel(sentinels) => sentinels.have_replaced(link).await,
            _ => false,
        }
    }

    /// Connects to the shard that has the key, as this host sees it.
    pub(super) async fn connect_to_slot_owner(
        &self,
        host: &ConnectionInfo,
        key: &str,
    ) -> Result<Link, Fault> {
        let mut connection = self.dialer.open(host).await?;
        // Read an arbitrary field, only to see whether this host redirects.
        match redis::cmd("HGET").arg(key).arg("").exec_async(&mut connection).await {
            Ok(()) => Ok(connection),
            // Both errors come only from the slot's owner: `ASK` while it migrates the slot, and
            // `WRONGTYPE` if the key is not a hash.
            Err(error) if matches!(error.code(), Some("ASK" | "WRONGTYPE")) => Ok(connection),
            Err(error) => Ok(self.redirect_dialer.open(&redirected(host, error)?).await?),
        }
    }

    /// Connects to the shard to which this error redirects. Fails with any other error.
    pub(super) async fn follow(&self, error: RedisError) -> RedisResult<Link> {
        let host = &self.hosts[self.preferred_host.load(Ordering::Relaxed) % self.hosts.len()];
        self.redirect_dialer.open(&redirected(host, error)?).await
    }

    /// The shard that imports idgen's slot, if the slot is migrating.
    pub(super) async fn importer(&self, connection: &mut Link) -> RedisResult<Option<Link>> {
        let Kind::Cluster(key) = &self.kind else { return Ok(None) };

        // During a migration, the owner redirects requests for keys that it lacks. So read a key
        // that never exists. For compatibility: an ACL that was written for an earlier release may
        // forbid that key, but allow the bare `{PREFIX}`, so fall back to that.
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

        // `MOVED` leads to the slot's owner, which can redirect once more with `ASK`.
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

/// Returns the address in a `MOVED` or `ASK` redirect. Any other error is returned as `Err`.
fn redirected(host: &ConnectionInfo, error: RedisError) -> RedisResult<ConnectionInfo> {
    if let Some((owner, _slot)) = error.redirect_node()
        && let Some((name, port)) = owner.rsplit_once(':')
        && let Ok(port) = port.parse()
    {
        return Ok(with_host_and_port(host, name, port));
    }
    Err(error)
}

/// The prefix as a hash tag. A cluster puts all keys with the same tag into one slot.
fn hash_tag(prefix: &str) -> String {
    format!("{{{prefix}}}")
}

/// The prefix with braces if it has none, and the other way round.
pub(super) fn other_spelling(prefix: &str) -> String {
    if prefix.starts_with('{') { prefix.trim_matches(['{', '}']).into() } else { hash_tag(prefix) }
}
