//! The client for etcd 3.4 and later. It uses etcd's JSON gateway.
//!
//! A namespace is stored under the key `PREFIX/NAMESPACE`, and its blocks of node ids under
//! `PREFIX/NAMESPACE/BLOCK`.
//!
//! The gateway listens on etcd's normal client port. idgen's leases need the server's time, which
//! the gateway's HTTP answers contain and gRPC answers do not.

use core::time::Duration;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use idgen_connect::{Address, Parts, with_port};
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_range::Entry as SequenceEntry;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::by_version::{ByVersion, Entry, Key, Read, Records, Write};
use crate::check::Finding;
use crate::check::consensus::Cluster;
use crate::check::hosts::{Hosts, Relation};
use crate::client::{Client, Fault, Pending, Shelf, Shelves};
use crate::http::{Http, Reply};
use crate::tls::Certificates;

/// At about 440 bytes each, these fill a fifth of the default quota.
const MANY_REVISIONS: u64 = 1_000_000;

pub(crate) struct Etcd {
    http: Http,
    prefix: String,
    /// User and password.
    login: Option<(String, String)>,
    /// The token that the server returned for the login. It is empty while authentication is off.
    token: Mutex<Option<String>>,
}

impl Etcd {
    /// Creates the client. The address can name several servers: `a:2379,b:2379`.
    pub(crate) fn connect(scheme: &str, address: &Address) -> Result<Arc<dyn Client>, Fault> {
        let Parts { login, hosts, .. } = address.parts();
        let servers = hosts.split(',').map(|host| format!("{scheme}://{}", with_port(host, 2_379)));
        let http = Http::new(servers.collect(), &Certificates::of(address, scheme == "https")?)?;
        let (prefix, token) = (address.prefix().into(), Mutex::new(None));
        Ok(Arc::new(ByVersion(Self { http, prefix, login, token })))
    }

    async fn call(&self, path: &str, body: &Value) -> Result<Reply, Fault> {
        let mut is_new = false;
        loop {
            let token = match &self.login {
                Some((name, password)) => {
                    let mut token = self.token.lock().await;
                    if token.is_none() {
                        let login = json!({ "name": name, "password": password });
                        let path = "/v3/auth/authenticate";
                        let reply = self.http.send(Method::POST, path, None, Some(&login)).await?;
                        let is_off =
                            reply.body.to_string().contains("authentication is not enabled");
                        let body = if is_off { Value::Null } else { success(reply)?.body };
                        *token = Some(body["token"].as_str().unwrap_or("").into());
                        is_new = true;
                    }
                    token.clone()
                }
                None => None,
            };
            let shown = token.as_deref().filter(|token| !token.is_empty());
            let reply = self.http.send(Method::POST, path, shown, Some(body)).await?;
            // Tokens expire after some minutes, and a JWT also with each change of users or roles.
            let is_outdated = reply.status == StatusCode::UNAUTHORIZED
                || (reply.status.is_client_error() && shown.is_none())
                || (!reply.status.is_success() && reply.body.to_string().contains(" is old"));
            if is_outdated && token.is_some() && !is_new {
                *self.token.lock().await = None;
                continue;
            }
            return success(reply);
        }
    }

    /// etcd keeps every old value until it compacts, and refuses writes when its quota is full. It
    /// shows neither setting, but a read of an old revision shows whether that is gone.
    async fn compaction(&self, key: &str) -> Option<Finding> {
        let read =
            async |at: u64| self.call("/v3/kv/range", &json!({ "key": key, "revision": at })).await;
        let now: u64 = read(0).await.ok()?.body["header"]["revision"].as_str()?.parse().ok()?;
        let remedy =
            "start etcd with --auto-compaction-retention=1h, or its quota fills and ids stop";
        Some(match read(now.saturating_sub(MANY_REVISIONS).max(1)).await {
            Ok(_) if now > MANY_REVISIONS => {
                let fact = format!("the server keeps over {MANY_REVISIONS} old revisions");
                Finding::warning("compaction", fact, remedy)
            }
            Ok(_) => Finding::unknown("compaction", "the server has never compacted", remedy),
            Err(error) if error.to_string().contains("compacted") => {
                Finding::ok("compaction", "the server has removed old revisions")
            }
            Err(_) => return None,
        })
    }

    /// Returns the id of a new lease. The id is ours, because two default servers could choose the
    /// same.
    async fn grant_lease(&self) -> Result<String, Fault> {
        let id = crate::random()?.to_string();
        self.call("/v3/lease/grant", &json!({ "ID": id, "TTL": 60 })).await.map(|_| id)
    }

    /// Returns whether the server knew the lease. Unlike a read of it, this goes through the
    /// cluster's log, so a member that lags cannot miss it.
    async fn revoke_lease(&self, id: &str) -> Result<bool, Fault> {
        match self.call("/v3/lease/revoke", &json!({ "ID": id })).await {
            Err(error) if error.to_string().contains("lease not found") => Ok(false),
            revoked => revoked.map(|_| true),
        }
    }

    fn namespace(&self, namespace: Name) -> String {
        format!("{}/{namespace}", self.prefix)
    }

    fn shelved(&self, shelf: Shelf, key: &str) -> String {
        format!("{}/{}/{key}", self.prefix, shelf.name())
    }

    fn block(&self, namespace: Name, key: Key) -> String {
        format!("{}/{namespace}/{}", self.prefix, key.name())
    }
}

fn success(reply: Reply) -> Result<Reply, Fault> {
    if reply.status.is_success() {
        return Ok(reply);
    }
    let message = ["error", "message"].iter().find_map(|key| reply.body[*key].as_str());
    let message = message.map_or_else(|| reply.body.to_string(), Into::into);
    Err(format!("{}: {message}", reply.status).into())
}

impl Records for Etcd {
    async fn read(&self, namespace: Name, block: Option<Block>) -> Result<Read, Fault> {
        let blocks = match block {
            Some(block) => json!({ "key": encode(&self.block(namespace, block.into())) }),
            None => {
                let all = self.namespace(namespace);
                // In ASCII, `0` follows `/`, so this range covers all keys below the namespace.
                let (start, end) = (format!("{all}/"), format!("{all}0"));
                json!({ "key": encode(&start), "range_end": encode(&end) })
            }
        };
        let own = json!({ "key": encode(&self.namespace(namespace)) });
        let both = json!({ "success": [{ "request_range": own }, { "request_range": blocks }] });
        let Reply { body, now, .. } = self.call("/v3/kv/txn", &both).await?;
        let entries = |index: usize| {
            let found = &body["responses"][index]["response_range"]["kvs"];
            let found = found.as_array().map_or(&[][..], Vec::as_slice).iter();
            found.map(|pair| Ok::<_, Fault>((decode(&pair["key"])?, decode(&pair["value"])?)))
        };
        // Use the record's text as its version. etcd's revision numbers are not safe for this,
        // because they can repeat after a cluster is restored from a backup.
        let entry = |text: String| Entry { version: text.clone(), text };
        let blocks = entries(1).map(|pair| {
            let (key, text) = pair?;
            let key = key.rsplit('/').next().and_then(Key::from_name);
            Ok((key.ok_or("a key is not in idgen's format")?, entry(text)))
        });
        let blocks = blocks.collect::<Result<_, Fault>>()?;
        let namespace = entries(0).next().transpose()?.map(|(_, text)| entry(text));
        let server = Some(cluster_id(&body)?.into());
        Ok(Read { server, now, namespace, blocks })
    }

    async fn names(&self) -> Result<Vec<String>, Fault> {
        let (start, end) = (format!("{}/", self.prefix), format!("{}0", self.prefix));
        let range = json!({ "key": encode(&start), "range_end": encode(&end), "keys_only": true });
        let Reply { body, .. } = self.call("/v3/kv/range", &range).await?;
        let keys = body["kvs"].as_array().into_iter().flatten().map(|pair| decode(&pair["key"]));
        keys.map(|key| Ok(key?.replacen(&start, "", 1))).collect()
    }

    async fn cluster(&self) -> Result<Cluster, Fault> {
        let key = encode(&self.namespace(Name::new("check")));
        let mut denied = Vec::new();
        let mut alarm = None;
        // etcd checks the rights for both branches of a transaction. Without a condition, it takes
        // the empty one.
        for (right, request) in [("read", "request_range"), ("write", "request_put")] {
            let transaction = json!({ "failure": [{ request: { "key": key } }] });
            match self.call("/v3/kv/txn", &transaction).await {
                Err(error) if error.to_string().contains("permission denied") => denied.push(right),
                // Newer servers show their status only to an administrator.
                Err(error) if error.to_string().contains("space exceeded") => {
                    alarm = Some("NOSPACE");
                }
                answer => _ = answer?,
            }
        }
        let ask =
            async |path| self.call(path, &json!({})).await.map(|it| it.body).unwrap_or_default();
        let (status, members) =
            (ask("/v3/maintenance/status").await, ask("/v3/cluster/member/list").await);
        let voters = |all: &Vec<Value>| all.iter().filter(|it| it["isLearner"] != true).count();
        Ok(Cluster {
            product: format!("etcd {}", status["version"].as_str().unwrap_or_default()),
            voters: members["members"].as_array().map(voters),
            denied: Some(denied),
            barred: None,
            alarm: status["errors"][0].as_str().or(alarm).map(|alarm| alarm.trim().into()),
            own: Vec::from_iter(self.compaction(&key).await),
        })
    }

    /// Each host grants a lease without keys. A host of the same cluster can revoke it.
    async fn hosts(&self) -> Hosts {
        let grant = |(name, http)| {
            let prefix = self.prefix.clone();
            let host = Self { http, prefix, login: self.login.clone(), token: Mutex::new(None) };
            (name, async move { Ok((host.grant_lease().await?, host)) })
        };
        let mut hosts = Hosts::default();
        let granted = hosts.ask(self.http.each().into_iter().map(grant).collect()).await;
        let Some(((first_name, (first_lease, first)), others)) = granted.split_first() else {
            return hosts;
        };
        for (name, (lease, host)) in others {
            let probe = async {
                Ok(if first.revoke_lease(lease).await? {
                    Relation::Shared
                } else if host.revoke_lease(lease).await? {
                    Relation::Separate("one does not know a lease that the other has granted")
                } else {
                    Relation::Unknown("the lease of the probe has expired")
                })
            };
            hosts.probe([first_name, name], probe).await;
        }
        // If this fails, the lease expires.
        _ = tokio::time::timeout(Duration::from_secs(1), first.revoke_lease(first_lease)).await;
        hosts
    }

    async fn latest(&self, read: &Read) -> Result<UnixTime, Fault> {
        Ok(UnixTime::from_nanos(read.now.as_nanos() + 1_000_000_000))
    }

    async fn write(&self, write: Write) -> Result<Option<UnixTime>, Fault> {
        let space = self.namespace(write.namespace);
        let key = write.block.map_or(space.clone(), |block| self.block(write.namespace, block));
        let own = has_value(&key, write.replaces.as_deref());
        let namespace_check =
            write.namespace_version.iter().map(|text| has_value(&space, Some(text)));
        let transaction = json!({
            "compare": namespace_check.chain([own]).collect::<Vec<_>>(),
            "success": [{ "request_put": { "key": encode(&key), "value": encode(&write.text) } }],
        });
        let Reply { body, now, .. } = self.call("/v3/kv/txn", &transaction).await?;
        Ok((body["succeeded"] == true).then_some(now))
    }
}

impl Shelves for Etcd {
    fn entry<'a>(&'a self, shelf: Shelf, key: &'a str) -> Pending<'a, SequenceEntry> {
        Box::pin(async move {
            let range = json!({ "key": encode(&self.shelved(shelf, key)) });
            let Reply { body, .. } = self.call("/v3/kv/range", &range).await?;
            let text = body["kvs"].get(0).map(|pair| decode(&pair["value"])).transpose()?;
            Ok(SequenceEntry::new(key, text, cluster_id(&body)?))
        })
    }

    fn replace<'a>(
        &'a self,
        shelf: Shelf,
        read: &'a SequenceEntry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            let key = self.shelved(shelf, &read.key);
            let transaction = json!({
                "compare": [has_value(&key, read.text.as_deref())],
                "success": [{ "request_put": { "key": encode(&key), "value": encode(text) } }],
            });
            let Reply { body, .. } = self.call("/v3/kv/txn", &transaction).await?;
            // The cluster might have been restored from a backup since the record was read, and so
            // have lost writes. A restore with a new cluster token changes the cluster id. An etcd
            // transaction cannot test the cluster id, so compare it afterwards. If it has changed,
            // report failure, so that the reserved numbers are not used. The record that was just
            // written contains the old cluster id, so the next reader notices the change too, and
            // stops the sequence.
            Ok(body["succeeded"] == true && cluster_id(&body)? == read.incarnation)
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<SequenceEntry>> {
        Box::pin(async move {
            // `~` sorts after every character that a key can contain, so this range covers all
            // sequences.
            let (start, end) =
                (self.shelved(Shelf::Sequences, ""), self.shelved(Shelf::Sequences, "~"));
            let range = json!({ "key": encode(&start), "range_end": encode(&end) });
            let Reply { body, .. } = self.call("/v3/kv/range", &range).await?;
            let entries = body["kvs"].as_array().into_iter().flatten().map(|pair| {
                let (key, text) = (decode(&pair["key"])?, decode(&pair["value"])?);
                Ok(SequenceEntry::new(
                    key.trim_start_matches(&start),
                    Some(text),
                    cluster_id(&body)?,
                ))
            });
            entries.collect()
        })
    }
}

/// The condition that a key has this value, or does not exist.
fn has_value(key: &str, value: Option<&str>) -> Value {
    let key = encode(key);
    match value.map(encode) {
        Some(value) => json!({ "key": key, "target": "VALUE", "result": "EQUAL", "value": value }),
        None => json!({ "key": key, "target": "VERSION", "result": "EQUAL", "version": "0" }),
    }
}

fn cluster_id(answer: &Value) -> Result<&str, Fault> {
    Ok(answer["header"]["cluster_id"].as_str().ok_or("the answer lacks the cluster's id")?)
}

fn encode(text: &str) -> String {
    STANDARD.encode(text)
}

fn decode(text: &Value) -> Result<String, Fault> {
    let bytes = STANDARD.decode(text.as_str().unwrap_or_default())?;
    Ok(String::from_utf8(bytes)?)
}
