//! The client for etcd 3.4 and later. It uses etcd's JSON gateway.
//!
//! A namespace is stored under the key `PREFIX/NAMESPACE`, and its blocks of node ids under
//! `PREFIX/NAMESPACE/BLOCK`. Sequences and the fleet's notes are under `PREFIX/KEY_SPACE/KEY`, with one
//! *key space* for each of the two. The gateway encodes all keys and values in Base64.
//!
//! The gateway listens on etcd's normal client port. idgen's leases need the server's time, which
//! the gateway's HTTP answers contain and gRPC answers do not.
//!
//! etcd uses one status code for many causes, so this client recognises errors by etcd's message.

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

use crate::by_version::{ByVersion, Entry, Key, Read, VersionedRecords, Write};
use crate::check::Finding;
use crate::check::consensus::Cluster;
use crate::check::hosts::{Hosts, Relation};
use crate::client::{Fault, KeySpace, KeySpaces, Pending, StoreClient};
use crate::http::{Http, Reply};
use crate::tls::Certificates;

/// The check warns if etcd keeps more old revisions than this. At about 440 bytes each, they fill a
/// fifth of the default quota.
const MANY_REVISIONS: u64 = 1_000_000;

pub(crate) struct Etcd {
    http: Http,
    prefix: String,
    /// User and password.
    login: Option<(String, String)>,
    /// The token that the server returned for the login. It is empty while authentication is off.
    token: Mutex<Option<String>>,
}

/// The token to send with one request.
struct Authorization {
    /// `None` if the address has no login, or authentication is off.
    token: Option<String>,
    /// Whether it comes from an earlier request's login, and so may be outdated.
    is_cached: bool,
}

/// One host of the address, with an etcd lease that it has granted for a probe.
struct ProbedHost {
    client: Etcd,
    lease: String,
}

impl Etcd {
    /// Creates the client. The address can name several servers: `a:2379,b:2379`.
    pub(crate) fn connect(scheme: &str, address: &Address) -> Result<Arc<dyn StoreClient>, Fault> {
        let Parts { login, hosts, .. } = address.parts();
        let servers = hosts.split(',').map(|host| format!("{scheme}://{}", with_port(host, 2_379)));
        let certificates = Certificates::read(address, scheme == "https")?;
        let http = Http::new(servers.collect(), &certificates, address.connect_timeout())?;
        let prefix = address.prefix().into();
        Ok(Arc::new(ByVersion(Self { http, prefix, login, token: Mutex::new(None) })))
    }

    /// Sends a request, and fails unless it succeeds. Logs in again if the token is outdated.
    async fn call(&self, path: &str, body: &Value) -> Result<Reply, Fault> {
        loop {
            let Authorization { token, is_cached } = self.authorization().await?;
            let reply = self.http.send(Method::POST, path, token.as_deref(), Some(body)).await?;

            // Tokens expire after some minutes, and a JWT also with each change of users or roles.
            let has_expired = reply.status == StatusCode::UNAUTHORIZED
                || (!reply.status.is_success() && reply.body.to_string().contains(" is old"));
            // An operator may have turned authentication on since the last login.
            let may_need_token = token.is_none() && reply.status.is_client_error();

            let should_log_in = is_cached && (has_expired || may_need_token);
            if !should_log_in {
                return error_for_status(reply);
            }
            *self.token.lock().await = None;
        }
    }

    /// Returns the cached token, or else logs in.
    async fn authorization(&self) -> Result<Authorization, Fault> {
        let Some((name, password)) = &self.login else {
            return Ok(Authorization { token: None, is_cached: false });
        };

        let mut cache = self.token.lock().await;
        let is_cached = cache.is_some();
        if !is_cached {
            *cache = Some(self.log_in(name, password).await?);
        }
        Ok(Authorization { token: cache.clone().filter(|token| !token.is_empty()), is_cached })
    }

    /// Returns a new token, which is empty if authentication is off.
    async fn log_in(&self, name: &str, password: &str) -> Result<String, Fault> {
        let login = json!({ "name": name, "password": password });
        let reply =
            self.http.send(Method::POST, "/v3/auth/authenticate", None, Some(&login)).await?;
        if reply.body.to_string().contains("authentication is not enabled") {
            return Ok(String::new());
        }
        Ok(error_for_status(reply)?.body["token"].as_str().unwrap_or("").into())
    }

    /// Asks for information that the server may refuse to this user. It is then `null`.
    async fn optional_info(&self, path: &str) -> Value {
        self.call(path, &json!({})).await.map_or(Value::Null, |reply| reply.body)
    }

    /// Checks whether etcd compacts its history. etcd keeps every old value until it compacts, and
    /// refuses writes when its quota is full. It reports neither setting, so this reads an old
    /// revision to see whether it still exists.
    ///
    /// Returns `None` if a read fails for another reason, such as missing permissions. Those have their own
    /// finding.
    async fn compaction(&self, key: &str) -> Option<Finding> {
        let read =
            async |at: u64| self.call("/v3/kv/range", &json!({ "key": key, "revision": at })).await;

        // The revision 0 stands for the latest one.
        let latest = read(0).await.ok()?;
        let revision: u64 = latest.body["header"]["revision"].as_str()?.parse().ok()?;
        let old_revision = revision.saturating_sub(MANY_REVISIONS).max(1);

        let remedy =
            "start etcd with --auto-compaction-retention=1h, or its quota fills and ids stop";
        Some(match read(old_revision).await {
            Ok(_) if revision > MANY_REVISIONS => {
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

    /// Creates an etcd lease for a probe, and returns its id. We choose a random id, because two
    /// separate servers with default settings could choose the same one, and look like one cluster.
    async fn grant_lease(&self) -> Result<String, Fault> {
        let id = crate::random()?.to_string();
        self.call("/v3/lease/grant", &json!({ "ID": id, "TTL": 60 })).await?;
        Ok(id)
    }

    /// Returns whether the server knew the lease. Unlike a read of it, this goes through the
    /// cluster's log, so a member that lags cannot miss it.
    async fn revoke_lease(&self, id: &str) -> Result<bool, Fault> {
        match self.call("/v3/lease/revoke", &json!({ "ID": id })).await {
            Err(error) if error.to_string().contains("lease not found") => Ok(false),
            revoked => revoked.map(|_| true),
        }
    }

    /// Reads each namespace's record and that of `block` (all if `None`), in one transaction.
    async fn read_together(
        &self,
        namespaces: &[Name],
        block: Option<Block>,
    ) -> Result<Vec<Read>, Fault> {
        let mut requests = Vec::new();
        for &namespace in namespaces {
            let namespace_key = self.namespace_key(namespace);
            let blocks = match block {
                Some(block) => json!({ "key": encode(&self.block_key(namespace, block.into())) }),
                None => range_below(&namespace_key),
            };
            requests.push(json!({ "request_range": { "key": encode(&namespace_key) } }));
            requests.push(json!({ "request_range": blocks }));
        }
        let Reply { body, now, .. } =
            self.call("/v3/kv/txn", &json!({ "success": requests })).await?;

        let mut reads = Vec::new();
        for index in 0..namespaces.len() {
            let namespace_pairs = pairs(&body["responses"][2 * index]["response_range"]);
            let block_pairs = pairs(&body["responses"][2 * index + 1]["response_range"]);
            reads.push(Read {
                server: Some(cluster_id(&body)?.into()),
                now,
                namespace: namespace_pairs.first().map(entry).transpose()?,
                blocks: block_pairs.iter().map(block_entry).collect::<Result<_, _>>()?,
            });
        }
        Ok(reads)
    }

    fn namespace_key(&self, namespace: Name) -> String {
        format!("{}/{namespace}", self.prefix)
    }

    fn entry_key(&self, key_space: KeySpace, key: &str) -> String {
        format!("{prefix}/{key_space}/{key}", prefix = self.prefix, key_space = key_space.name())
    }

    fn block_key(&self, namespace: Name, key: Key) -> String {
        format!("{prefix}/{namespace}/{block}", prefix = self.prefix, block = key.name())
    }
}

/// Turns an HTTP error into a fault with etcd's message.
fn error_for_status(reply: Reply) -> Result<Reply, Fault> {
    if reply.status.is_success() {
        return Ok(reply);
    }

    let message = ["error", "message"].iter().find_map(|key| reply.body[*key].as_str());
    let message = message.map_or_else(|| reply.body.to_string(), Into::into);
    Err(format!("{}: {message}", reply.status).into())
}

impl VersionedRecords for Etcd {
    async fn read(&self, namespace: Name, block: Option<Block>) -> Result<Read, Fault> {
        Ok(self.read_together(&[namespace], block).await?.pop().ok_or("the answer is empty")?)
    }

    async fn read_each(&self, namespaces: &[Name]) -> Result<Vec<Read>, Fault> {
        self.read_together(namespaces, None).await
    }

    async fn names(&self) -> Result<Vec<String>, Fault> {
        let mut range = range_below(&self.prefix);
        range["keys_only"] = true.into();
        let Reply { body, .. } = self.call("/v3/kv/range", &range).await?;

        let start = format!("{}/", self.prefix);
        pairs(&body).iter().map(|pair| Ok(decode(&pair["key"])?.replacen(&start, "", 1))).collect()
    }

    async fn cluster(&self) -> Result<Cluster, Fault> {
        // Any key below our prefix will do.
        let key = encode(&self.namespace_key(Name::new("check")));
        let mut denied = Vec::new();
        let mut alarm = None;

        // Test each permission without using it: put the request into the `failure` branch of a
        // transaction that has no condition. etcd checks the permissions for that branch, but never
        // runs it.
        for (right, request) in [("read", "request_range"), ("write", "request_put")] {
            let transaction = json!({ "failure": [{ request: { "key": key } }] });
            match self.call("/v3/kv/txn", &transaction).await {
                Err(error) if error.to_string().contains("permission denied") => denied.push(right),
                // The status below also shows this alarm, but on newer servers only to an
                // administrator.
                Err(error) if error.to_string().contains("space exceeded") => {
                    alarm = Some("NOSPACE");
                }
                Err(error) => return Err(error),
                Ok(_) => {}
            }
        }

        let status = self.optional_info("/v3/maintenance/status").await;
        let members = self.optional_info("/v3/cluster/member/list").await;
        let voters =
            |all: &Vec<Value>| all.iter().filter(|member| member["isLearner"] != true).count();

        Ok(Cluster {
            product: format!("etcd {}", status["version"].as_str().unwrap_or_default()),
            voters: members["members"].as_array().map(voters),
            denied: Some(denied),
            inaccessible: None,
            alarm: status["errors"][0].as_str().or(alarm).map(|alarm| alarm.trim().into()),
            losses: Finding::ok(
                "losses",
                "a crash loses nothing; idgen notices a restored snapshot only if the restore \
                 sets a new --initial-cluster-token, and never --force-new-cluster",
            ),
            extra_findings: Vec::from_iter(self.compaction(&key).await),
        })
    }

    /// Tests whether the hosts form one cluster. Each host grants an etcd lease without keys, which
    /// another host can revoke only if it belongs to the same cluster.
    async fn hosts(&self) -> Hosts {
        let mut questions = Vec::new();
        for (name, http) in self.http.per_server() {
            let prefix = self.prefix.clone();
            let client = Self { http, prefix, login: self.login.clone(), token: Mutex::new(None) };
            let grant =
                async move { Ok(ProbedHost { lease: client.grant_lease().await?, client }) };
            questions.push((name, grant));
        }

        let mut hosts = Hosts::default();
        let answers = hosts.ask(questions).await;
        let [(first_name, first), others @ ..] = answers.as_slice() else { return hosts };

        for (name, other) in others {
            let probe = async {
                // If the first host does not know the lease, make sure that it has not just
                // expired.
                Ok(if first.client.revoke_lease(&other.lease).await? {
                    Relation::Shared
                } else if other.client.revoke_lease(&other.lease).await? {
                    Relation::Separate("one does not know a lease that the other has granted")
                } else {
                    Relation::Unknown("the lease of the probe has expired")
                })
            };
            hosts.probe([first_name, name], probe).await;
        }

        // If this fails, the lease expires.
        let cleanup = first.client.revoke_lease(&first.lease);
        _ = tokio::time::timeout(Duration::from_secs(1), cleanup).await;
        hosts
    }

    async fn latest_possible_time(&self, read: &Read) -> Result<UnixTime, Fault> {
        // The HTTP date is rounded down to a second.
        Ok(UnixTime::from_nanos(read.now.as_nanos() + 1_000_000_000))
    }

    async fn write(&self, write: Write) -> Result<Option<UnixTime>, Fault> {
        let namespace_key = self.namespace_key(write.namespace);
        let key = match write.block {
            Some(block) => self.block_key(write.namespace, block),
            None => namespace_key.clone(),
        };

        let mut conditions = Vec::new();
        if let Some(version) = &write.namespace_version {
            conditions.push(has_value(&namespace_key, Some(version)));
        }
        conditions.push(has_value(&key, write.replaces.as_deref()));

        let transaction = json!({
            "compare": conditions,
            "success": [{ "request_put": { "key": encode(&key), "value": encode(&write.text) } }],
        });
        let Reply { body, now, .. } = self.call("/v3/kv/txn", &transaction).await?;
        Ok(if body["succeeded"] == true { Some(now) } else { None })
    }
}

impl KeySpaces for Etcd {
    fn entry<'a>(&'a self, key_space: KeySpace, key: &'a str) -> Pending<'a, SequenceEntry> {
        Box::pin(async move {
            let range = json!({ "key": encode(&self.entry_key(key_space, key)) });
            let Reply { body, .. } = self.call("/v3/kv/range", &range).await?;
            let text = pairs(&body).first().map(|pair| decode(&pair["value"])).transpose()?;
            Ok(SequenceEntry::new(key, text, cluster_id(&body)?))
        })
    }

    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a SequenceEntry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            let key = self.entry_key(key_space, &read.key);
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
            let start = self.entry_key(KeySpace::Sequences, "");
            let end = self.entry_key(KeySpace::Sequences, "~");
            let range = json!({ "key": encode(&start), "range_end": encode(&end) });
            let Reply { body, .. } = self.call("/v3/kv/range", &range).await?;

            let mut entries = Vec::new();
            for pair in pairs(&body) {
                let path = decode(&pair["key"])?;
                let text = decode(&pair["value"])?;
                let key = path.trim_start_matches(&start);
                entries.push(SequenceEntry::new(key, Some(text), cluster_id(&body)?));
            }
            Ok(entries)
        })
    }
}

/// The request for all keys that begin with `parent/`. In ASCII, `0` follows `/`.
fn range_below(parent: &str) -> Value {
    json!({ "key": encode(&format!("{parent}/")), "range_end": encode(&format!("{parent}0")) })
}

/// The key-value pairs in the answer to a range request. The gateway omits an empty list.
fn pairs(answer: &Value) -> &[Value] {
    answer["kvs"].as_array().map_or(&[], Vec::as_slice)
}

/// The record of a pair, with its text as its version. etcd's revision numbers are not safe for this,
/// because they can repeat after a cluster is restored from a backup.
fn entry(pair: &Value) -> Result<Entry, Fault> {
    let text = decode(&pair["value"])?;
    Ok(Entry { version: text.clone(), text })
}

fn block_entry(pair: &Value) -> Result<(Key, Entry), Fault> {
    let path = decode(&pair["key"])?;
    let key = path.rsplit('/').next().and_then(Key::from_name);
    Ok((key.ok_or("a key is not in idgen's format")?, entry(pair)?))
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
    // The gateway omits an empty value.
    let bytes = STANDARD.decode(text.as_str().unwrap_or_default())?;
    Ok(String::from_utf8(bytes)?)
}
