//! The client for Redis and Valkey. A namespace is one hash, and each atomic step is a Lua script.
//!
//! All sequences share one more hash. Redis evicts whole keys when it is short of memory. If each
//! sequence had its own key, one could vanish while the others remain, and the loss would go
//! unnoticed.
//!
//! That hash is one *key space*. A second one holds the *notes*: fleet-wide metadata. Each script
//! documents its arguments in its own file. A script that writes returns the server's time, or an
//! empty list if its condition does not hold.

#[cfg(feature = "tls")]
mod aliases;
mod check;
pub(crate) mod endpoint;
mod hash;
mod hosts;
mod link;
mod primary;
mod sentinels;

use core::fmt::Display;
use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures_util::future::try_join_all;
use idgen_connect::Address;
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{Acquisition, Margins, Namespace, Reading, Rewrite, Update};
use idgen_range::Entry;
use redis::{Script, ScriptInvocation};
use tokio::sync::Mutex;

use self::endpoint::Endpoint;
use self::hash::{field, overlapping_fields, parse_reading, time};
use self::link::Link;
use crate::check::Finding;
use crate::check::hosts::Hosts;
use crate::client::{Answer, Fault, KeySpace, KeySpaces, Pending, Refusal, Search, StoreClient};
use crate::paging::{self, Origin, PAGE_SIZE, Page};
use crate::request;
use crate::visit::{VISIT, Visit, run_of};

/// How many keys Redis looks at in one `SCAN`, and how many of these a quick search sends.
const KEYS_PER_SCAN: u64 = 2_000;
const QUICK_SCANS: u64 = 10;

/// A field that the hash of every namespace has.
const REALM: &str = "realm";

/// A client with one connection, which it opens when it needs it.
pub(crate) struct RedisClient {
    endpoint: Endpoint,
    connection: Mutex<Option<Link>>,
    /// Only the thread of the requests uses this counter, so relaxed ordering is enough.
    connections_opened: AtomicU64,
    prefix: String,
    scripts: Scripts,
    /// See [`StoreClient::is_visit_recorded`]. No other memory depends on it, so relaxed ordering is
    /// enough.
    is_visit_recorded: AtomicBool,
}

struct Scripts {
    read: Script,
    rewrite: Script,
    acquire: Script,
    update: Script,
    read_sequences: Script,
    list_sequences: Script,
    replace_sequence: Script,
}

/// The prelude of each script. It reads the server's time and identity.
const COMMON_PRELUDE: &str = include_str!("redis/present.lua");

/// The prelude of the scripts that search the records of blocks.
const OVERLAPPING: &str = include_str!("redis/overlapping.lua");

/// The prelude of the scripts that read a key space.
const ENTRIES: &str = include_str!("redis/entries.lua");

impl RedisClient {
    pub(crate) fn connect(address: &Address) -> Result<Arc<dyn StoreClient>, Fault> {
        let script = |text: &str| Script::new(&format!("{COMMON_PRELUDE}{text}"));
        let script_with_search = |text: &str| script(&format!("{OVERLAPPING}{text}"));
        let script_with_entries = |text: &str| script(&format!("{ENTRIES}{text}"));
        let endpoint = Endpoint::new(address)?;

        Ok(Arc::new(Self {
            prefix: endpoint.key_prefix(address.prefix()),
            endpoint,
            connection: Mutex::new(None),
            connections_opened: AtomicU64::new(0),
            is_visit_recorded: AtomicBool::new(false),
            scripts: Scripts {
                read: script_with_search(include_str!("redis/read.lua")),
                rewrite: script(include_str!("redis/rewrite.lua")),
                acquire: script_with_search(include_str!("redis/acquire.lua")),
                update: script(include_str!("redis/update.lua")),
                read_sequences: script_with_entries(include_str!("redis/read_sequences.lua")),
                list_sequences: script_with_entries(include_str!("redis/list_sequences.lua")),
                replace_sequence: script(include_str!("redis/replace_sequence.lua")),
            },
        }))
    }

    /// Runs a script on the hash of a namespace, or on the hash of a key space.
    async fn run(
        &self,
        script: &Script,
        hash: impl Display,
        arguments: Vec<String>,
    ) -> Result<Vec<String>, Fault> {
        self.run_on(self.connection().await?, script, hash, arguments).await
    }

    /// Runs a script whose answer can allow this process to generate ids.
    ///
    /// After a failover, the old primary still accepts writes for some seconds. So the answer
    /// counts only if no Sentinel names another primary afterwards: see [`sentinels`].
    async fn run_confirmed(
        &self,
        script: &Script,
        namespace: Name,
        arguments: Vec<String>,
    ) -> Result<Vec<String>, Fault> {
        let link = self.connection().await?;
        let answer = self.run_on(link.clone(), script, namespace, arguments).await?;

        if self.endpoint.is_replaced(&link).await {
            self.disconnect(&link).await;
            return Err(Refusal("the Sentinels have replaced the primary; try again".into()).into());
        }
        Ok(answer)
    }

    /// Runs a script on this connection, and follows a cluster's redirect.
    async fn run_on(
        &self,
        mut connection: Link,
        script: &Script,
        hash: impl Display,
        arguments: Vec<String>,
    ) -> Result<Vec<String>, Fault> {
        let mut call: ScriptInvocation<'_> = script.key(format!("{}:{hash}", self.prefix));
        call.arg(arguments);

        let answer = match call.invoke_async(&mut connection).await {
            // The cluster is migrating our keys, and this one is on the new shard already. That
            // shard serves it only directly after `ASKING`, so load the script there first.
            Err(error) if error.code() == Some("ASK") => {
                let mut importer = self.endpoint.follow(error).await?;
                call.load_async(&mut importer).await?;
                redis::cmd("ASKING").exec_async(&mut importer).await?;
                call.invoke_async(&mut importer).await
            }
            // Another shard owns the slot now. A new connection leads there.
            Err(error) if error.code() == Some("MOVED") => {
                *self.connection.lock().await = None;
                call.invoke_async(&mut self.connection().await?).await
            }
            answer => answer,
        };
        self.handle_answer(answer).await
    }

    /// Finds the hashes of namespaces. Redis has no index of keys, so this goes through all keys.
    async fn search(&self, search: Search) -> Result<Vec<Name>, Fault> {
        let mut owner = self.connection().await?;
        let mut names = Vec::new();
        self.scan(owner.clone(), search, &mut names).await?;

        // While a cluster migrates our slot, some keys are on the importing shard.
        if let Some(importer) = self.handle_answer(self.endpoint.importer(&mut owner).await).await?
        {
            self.scan(importer, search, &mut names).await?;
        }
        Ok(names)
    }

    /// Adds the namespaces on one server to `names`.
    async fn scan(
        &self,
        mut connection: Link,
        search: Search,
        names: &mut Vec<Name>,
    ) -> Result<(), Fault> {
        let start = format!("{}:", self.prefix);
        let most_scans = if search == Search::Quick { QUICK_SCANS } else { u64::MAX };

        let mut cursor = 0;
        for _ in 0..most_scans {
            let mut scan = redis::cmd("SCAN");
            scan.arg(cursor).arg("MATCH").arg(format!("{start}*")).arg("COUNT").arg(KEYS_PER_SCAN);
            let answer = scan.query_async::<(u64, Vec<Vec<u8>>)>(&mut connection).await;
            let (next_cursor, keys) = match answer {
                // The server refuses `SCAN`. A quick search may be incomplete.
                Err(error) if search == Search::Quick && error.code().is_some() => break,
                answer => self.handle_answer(answer).await?,
            };

            // A key that is not a valid name belongs to a key space, or to another program.
            let keys = keys.iter().filter_map(|key| str::from_utf8(key).ok());
            let named = |key| Some((key, Name::try_new(str::strip_prefix(key, &start)?).ok()?));
            let candidates: Vec<_> = keys.filter_map(named).collect();

            // All requests are sent before the first answer is awaited.
            let mut reads = Vec::new();
            for (key, _) in &candidates {
                reads.push(self.has_field(connection.clone(), key, REALM));
            }
            for ((_, name), is_namespace) in candidates.iter().zip(try_join_all(reads).await?) {
                if is_namespace && !names.contains(name) {
                    names.push(*name);
                }
            }

            cursor = next_cursor;
            if cursor == 0 {
                break;
            }
        }
        Ok(())
    }

    async fn has_field(&self, connection: Link, key: &str, field: &str) -> Result<bool, Fault> {
        self.handle_answer(self.endpoint.has_field(connection, key, field).await).await
    }

    /// Passes on a response. A success restarts the request's timeout, and an error disconnects.
    async fn handle_answer<T>(&self, answer: redis::RedisResult<T>) -> Result<T, Fault> {
        if answer.is_ok() {
            request::restart_timeout();
        } else {
            // The server may be gone, so the next call opens a new connection.
            *self.connection.lock().await = None;
        }
        Ok(answer?)
    }

    /// Drops `link`, unless another request has already replaced it.
    async fn disconnect(&self, link: &Link) {
        self.connection.lock().await.take_if(|present| present.is_same(link));
    }

    async fn connection(&self) -> Result<Link, Fault> {
        let mut connection = self.connection.lock().await;
        if let Some(connection) = &*connection {
            return Ok(connection.clone());
        }

        let new = self.endpoint.connect().await?;
        self.connections_opened.fetch_add(1, Ordering::Relaxed);
        request::restart_timeout();
        Ok(connection.insert(new).clone())
    }

    /// Fails if the server already has this field under the other form of the key. Keys begin with
    /// `{PREFIX}` for a cluster address, and with `PREFIX` otherwise. A cluster with one shard
    /// accepts both kinds of address, so changing the address would silently start a second set of
    /// records.
    async fn refuse_second_set(&self, hash: impl Display, field: &str) -> Result<(), Fault> {
        let other = endpoint::other_spelling(&self.prefix);
        let key = format!("{other}:{hash}");
        if !self.has_field(self.connection().await?, &key, field).await? {
            return Ok(());
        }

        let scheme = if other.starts_with('{') { "redis+cluster://" } else { "redis://" };
        Err(Refusal(format!(
            "the server has keys {other}:* from an address with {scheme}; keep that address, or \
             use `idgen store move` to an address with another idgen=NAME"
        ))
        .into())
    }

    /// Reads the entries with these keys.
    async fn entries(&self, key_space: KeySpace, keys: &[&str]) -> Result<Vec<Entry>, Fault> {
        let keys = keys.iter().map(|&key| key.into()).collect();
        let answer = self.run(&self.scripts.read_sequences, key_space.name(), keys).await?;
        Ok(parse_entries(&answer))
    }

    /// Reads one page of sequences.
    async fn read_page(&self, cursor: Option<String>) -> Result<Page, Fault> {
        // A scan begins and ends with the cursor 0.
        let arguments = vec![cursor.unwrap_or_else(|| "0".into()), PAGE_SIZE.to_string()];
        let answer =
            self.run(&self.scripts.list_sequences, KeySpace::Sequences.name(), arguments).await?;
        let ([next, identity], values) = answer.split_first_chunk().ok_or("the answer is empty")?;

        let connections = self.connections_opened.load(Ordering::Relaxed);
        Ok(Page {
            entries: parse_entries(values),
            next: if next == "0" { None } else { Some(next.clone()) },
            origin: Origin { connections, identity: identity.clone() },
        })
    }
}

impl StoreClient for RedisClient {
    fn key_spaces(&self) -> &dyn KeySpaces {
        self
    }

    fn check(self: Arc<Self>, is_durable: bool, rights_remedy: String) -> Answer<Vec<Finding>> {
        Box::pin(async move {
            check::findings(self.connection().await?, &self.prefix, is_durable, &rights_remedy)
                .await
        })
    }

    fn hosts(self: Arc<Self>, _: Address) -> Answer<Hosts> {
        Box::pin(async move { Ok(hosts::ask(&self.endpoint).await) })
    }

    fn disconnect_if_replica(self: Arc<Self>) -> Answer<bool> {
        Box::pin(async move {
            let mut link = self.connection().await?;
            let is_replica = self.handle_answer(link.is_replica().await).await?;
            if is_replica {
                self.disconnect(&link).await;
            }
            Ok(is_replica)
        })
    }

    fn warnings(self: Arc<Self>) -> Answer<Vec<String>> {
        Box::pin(async move { check::warnings(self.connection().await?).await })
    }

    fn has_safe_settings(self: Arc<Self>, _identity: String) -> Answer<Option<bool>> {
        Box::pin(async move {
            let settings = check::persistence(&mut self.connection().await?).await;
            Ok(self.handle_answer(settings).await?.is_safe())
        })
    }

    fn has_runs(&self) -> bool {
        true
    }

    fn is_visit_recorded(&self) -> bool {
        self.is_visit_recorded.load(Ordering::Relaxed)
    }

    fn read(self: Arc<Self>, namespace: Name, block: Option<Block>) -> Answer<Reading> {
        Box::pin(async move {
            let arguments = match block {
                Some(block) => vec![
                    block.first().to_string(),
                    block.last().to_string(),
                    overlapping_fields(block),
                ],
                None => Vec::new(),
            };

            let answer = self.run_confirmed(&self.scripts.read, namespace, arguments).await?;
            let reading = parse_reading(&answer);
            reading.ok_or_else(|| format!("the hash is not in idgen's format: {answer:?}").into())
        })
    }

    fn rewrite(self: Arc<Self>, namespace: Name, rewrite: Rewrite) -> Answer<bool> {
        Box::pin(async move {
            if rewrite.replaces.is_none() {
                self.refuse_second_set(namespace, REALM).await?;
            }

            let Namespace { format, realm, margins, incarnation } = rewrite.record;
            let Margins { longest_window, max_skew, server_skew } = margins;
            let micros = [longest_window, max_skew, server_skew].map(|time| time.as_micros());
            let seen = incarnation.first_seen.map(|seen| (seen.as_nanos() / 1_000).to_string());
            let arguments = vec![
                rewrite.replaces.map(|token| token.to_string()).unwrap_or_default(),
                format.to_string(),
                realm,
                micros.map(|time| time.to_string()).join(" "),
                incarnation.token.to_string(),
                incarnation.server,
                seen.unwrap_or_else(|| "never".into()),
                if rewrite.is_loss { "loss".into() } else { String::new() },
            ];

            let answer = self.run(&self.scripts.rewrite, namespace, arguments).await?;
            Ok(!answer.is_empty())
        })
    }

    fn namespaces(self: Arc<Self>, search: Search) -> Answer<Vec<Name>> {
        Box::pin(async move { self.search(search).await })
    }

    fn acquire(
        self: Arc<Self>,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
        _lock_wait: Duration,
    ) -> Answer<Option<UnixTime>> {
        Box::pin(async move {
            let Acquisition { incarnation, block, overlapping, stamp, mark, term } = acquisition;
            let mut arguments = vec![
                incarnation.to_string(),
                block.first().to_string(),
                block.last().to_string(),
                field(block),
                format!("{stamp} {mark} {term}"),
                holder,
                overlapping_fields(block),
            ];
            for (block, record) in overlapping {
                arguments.push(field(block));
                arguments.push(format!("{stamp} {mark}", stamp = record.stamp, mark = record.mark));
            }

            // Taking a block grants no time for ids yet, so the Sentinels need not confirm it.
            let answer = self.run(&self.scripts.acquire, namespace, arguments).await?;
            Ok(answer.first().and_then(|now| time(now)))
        })
    }

    fn update(self: Arc<Self>, namespace: Name, update: Update) -> Answer<Option<UnixTime>> {
        Box::pin(async move {
            let (old_stamp, old_mark) = update.read;
            let (new_stamp, new_mark) = update.write;
            let arguments = vec![
                update.incarnation.to_string(),
                field(update.block),
                format!("{old_stamp} {old_mark}"),
                format!("{new_stamp} {new_mark}"),
                (update.not_before.as_nanos() / 1_000).to_string(),
            ];

            let answer = self.run_confirmed(&self.scripts.update, namespace, arguments).await?;
            Ok(answer.first().and_then(|now| time(now)))
        })
    }
}

impl KeySpaces for RedisClient {
    fn entry<'a>(&'a self, key_space: KeySpace, key: &'a str) -> Pending<'a, Entry> {
        Box::pin(async move {
            // Each read of a note also fetches the note that says which run of the server the fleet
            // last used. `is_visit_recorded` then needs no request. The wanted entry comes last.
            let keys: &[&str] = if key_space == KeySpace::Notes { &[VISIT, key] } else { &[key] };
            let mut entries = self.entries(key_space, keys).await?;
            if let [note, _wanted] = entries.as_slice() {
                let visit = note.text.as_deref().and_then(Visit::parse);
                let is_visit_recorded =
                    visit.is_some_and(|visit| visit.run == run_of(&note.incarnation));
                self.is_visit_recorded.store(is_visit_recorded, Ordering::Relaxed);
            }

            Ok(entries.pop().ok_or("the answer is empty")?)
        })
    }

    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a Entry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            if read.text.is_none() {
                self.refuse_second_set(key_space.name(), &read.key).await?;
            }

            let mut arguments = vec![read.incarnation.clone(), read.key.clone(), text.into()];
            arguments.extend(read.text.clone());
            let answer =
                self.run(&self.scripts.replace_sequence, key_space.name(), arguments).await?;
            Ok(!answer.is_empty())
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<Entry>> {
        Box::pin(paging::read_all(|cursor| self.read_page(cursor)))
    }
}

/// Parses the result of `entries.lua`, which has four values for each entry. An empty one means "none".
fn parse_entries(values: &[String]) -> Vec<Entry> {
    let (rows, _) = values.as_chunks();
    let mut entries = Vec::new();
    for [key, text, incarnation, former_role] in rows {
        let text = if text.is_empty() { None } else { Some(text.clone()) };
        let mut entry = Entry::new(key, text, incarnation);
        entry.was_replica = !former_role.is_empty();
        entries.push(entry);
    }
    entries
}
