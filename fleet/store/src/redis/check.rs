//! Checks the settings of Redis and Valkey.

use std::collections::HashMap;

use super::link::Link;
use crate::check::durability::Durability;
use crate::check::{Concern, Finding, Level, SPLIT_BRAIN_RISK, connections};
use crate::client::KeySpace;
use crate::{Fault, advice, request};

/// Returns the commands that the user may not run on the key. Needs Redis 7 or later.
///
/// HSCAN is optional, so the script also works if `rename-command` has removed it.
const DENIED_COMMANDS_SCRIPT: &str = "local denied = {}
for _, call in ipairs({ { 'HGET', KEYS[1], 'a' }, { 'HMGET', KEYS[1], 'a' }, { 'HGETALL', KEYS[1] },
    { 'HSET', KEYS[1], 'a', 'b' }, { 'TIME' }, { 'INFO' }, { 'EVALSHA', 'a', '1', KEYS[1] },
    { 'SCRIPT', 'LOAD', 'a' }, { 'SCAN', '0' },
    KEYS[1]:sub(1, 1) == '{' and { 'ASKING' } or nil }) do
    if not redis.acl_check_cmd(unpack(call)) then denied[#denied + 1] = call[1] end
end
local exists, is_allowed = pcall(function() return redis.acl_check_cmd('HSCAN', KEYS[1], '0') end)
if exists and not is_allowed then denied[#denied + 1] = 'HSCAN' end
return denied";

/// The answer to `INFO`: lines of the form `name:value`.
struct Info(String);

impl Info {
    fn get(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    /// Whether the eviction policy also covers keys without an expiry time, such as idgen's.
    fn may_evict_any_key(&self) -> bool {
        self.get("maxmemory_policy").is_some_and(|policy| policy.starts_with("allkeys"))
    }

    fn has_unlimited_memory(&self) -> bool {
        self.get("maxmemory") == Some("0")
    }
}

/// Runs all checks of the server. `rights_remedy` is the remedy for missing permissions.
pub(crate) async fn findings(
    mut connection: Link,
    prefix: &str,
    is_durable: bool,
    rights_remedy: &str,
) -> Result<Vec<Finding>, Fault> {
    let info = Info(redis::cmd("INFO").query_async(&mut connection).await?);
    let replicas = info.get("connected_slaves").unwrap_or("0");

    let mut durability = persistence(&mut connection).await?;
    if info.may_evict_any_key() && !info.has_unlimited_memory() {
        durability.add_unsafe_setting("the server evicts any key", "stop the eviction");
    }
    if replicas != "0" {
        durability.add_lagging_replica("never let a replica take over");
    }

    let server = server(&mut connection, &info, prefix).await;
    let min_replicas = setting(&mut connection, "min-replicas-to-write").await;
    // Before version 7, `INFO` lacks the limit.
    let max_clients = match info.get("maxclients") {
        Some(limit) => Some(limit.into()),
        None => setting(&mut connection, "maxclients").await,
    };

    Ok(vec![
        server,
        connections("maxclients", max_clients.as_deref(), info.get("connected_clients")),
        rights(&mut connection, prefix, rights_remedy).await,
        eviction(&info),
        replication(replicas, min_replicas.as_deref()),
        durability.finding(is_durable),
        losses(&info),
    ])
}

/// Names the product, and says whether it accepts idgen's writes.
async fn server(connection: &mut Link, info: &Info, prefix: &str) -> Finding {
    let product = match info.get("valkey_version") {
        Some(version) => format!("Valkey {version}"),
        None => format!("Redis {}", info.get("redis_version").unwrap_or_default()),
    };
    let has_cluster_address = prefix.starts_with('{');

    if info.get("role") == Some("slave") {
        Finding::fault("server", format!("{product}, a replica"), "use the primary's address")
    } else if let Some(Concern { fact, remedy }) = obstacle_to_writes(connection, prefix).await {
        Finding::fault("server", format!("{product} refuses writes, because {fact}"), remedy)
    } else if info.get("cluster_enabled") == Some("1") && !has_cluster_address {
        let fact = format!("{product} in cluster mode, where redis:// works only with one shard");
        Finding::warning("server", fact, "move the fleet to an address with redis+cluster://")
    } else {
        Finding::ok("server", product)
    }
}

/// Says which losses of data idgen can notice.
fn losses(info: &Info) -> Finding {
    if info.get("master_replid").is_some() {
        return Finding::ok("losses", "a restart, a failover and an emptied server are noticed");
    }

    let fact = "the server hides master_replid, so a failover and its reversal can go unnoticed";
    Finding::unknown("losses", fact, "after those, run").with_command("store recover")
}

/// The settings that decide whether a crash loses writes.
pub(crate) async fn persistence(connection: &mut Link) -> redis::RedisResult<Durability> {
    let flush = setting(connection, "appendfsync").await;
    let pause = setting(connection, "no-appendfsync-on-rewrite").await;
    // `setting` treats any error as a hidden setting. If the connection has broken, this later
    // request fails too, and reports it.
    let info = Info(redis::cmd("INFO").arg("persistence").query_async(connection).await?);
    let append_only = info.get("aof_enabled").map(|flag| if flag == "1" { "yes" } else { "no" });

    let mut durability = Durability::default();
    durability.check_setting("appendonly", append_only, &["yes"]);
    durability.check_setting("appendfsync", flush.as_deref(), &["always"]);
    durability.check_setting("no-appendfsync-on-rewrite", pause.as_deref(), &["no"]);
    Ok(durability)
}

/// Warns if the server can evict idgen's records.
pub(crate) async fn warnings(mut connection: Link) -> Result<Vec<String>, Fault> {
    let info = Info(redis::cmd("INFO").arg("memory").query_async(&mut connection).await?);
    match eviction(&info) {
        Finding { level: Level::Fault, fact, remedy: Some(remedy), .. } => {
            Ok(vec![format!("{fact}, which stalls ids; {remedy}")])
        }
        _ => Ok(Vec::new()),
    }
}

/// Reads a setting. After an error it counts as hidden, because managed services often forbid or
/// rename `CONFIG`.
async fn setting(connection: &mut Link, name: &str) -> Option<String> {
    let answer = redis::cmd("CONFIG").arg("GET").arg(name).query_async(connection).await;
    let has_answered = !answer.as_ref().is_err_and(redis::RedisError::is_io_error);
    if has_answered {
        request::restart_timeout();
    }

    let mut settings: HashMap<String, String> = answer.ok()?;
    settings.remove(name)
}

/// Tests whether the server refuses all writes. If so, returns the reason and the remedy.
async fn obstacle_to_writes(connection: &mut Link, prefix: &str) -> Option<Concern> {
    // This writes nothing, because the last field lacks its value. The server notices that only
    // after it has checked its memory, its disk and its replicas.
    let key = format!("{prefix}:{}", KeySpace::Sequences.name());
    let answer = redis::cmd("HSET").arg(key).arg(&["a", "b", "c"]).exec_async(connection).await;

    // The command always fails. Any other error, such as the expected one about its arguments, is
    // no obstacle.
    match answer.err()?.code()? {
        "OOM" => {
            Some(Concern::new("it has reached maxmemory", "raise maxmemory, or delete other keys"))
        }
        "NOREPLICAS" => Some(Concern::new("too few replicas are in sync", advice::NO_REPLICAS)),
        "MISCONF" => Some(Concern::new(
            "it could not save its snapshot or its append-only file",
            "fix the cause shown in the server's log, such as a full disk, and run BGSAVE",
        )),
        _ => None,
    }
}

/// Checks that the user's ACL allows all commands that idgen needs.
async fn rights(connection: &mut Link, prefix: &str, remedy: &str) -> Finding {
    let key = format!("{prefix}:{}", KeySpace::Sequences.name());
    let answer = redis::cmd("EVAL")
        .arg(DENIED_COMMANDS_SCRIPT)
        .arg(1)
        .arg(key)
        .query_async(connection)
        .await;
    let commands: Vec<String> = match answer {
        Ok(commands) => commands,
        Err(error) if error.code() == Some("NOPERM") => {
            return Finding::fault("rights", error.to_string(), remedy);
        }
        // The script fails before Redis 7.
        Err(_) => {
            return Finding::unknown(
                "rights",
                "the server cannot list the user's permissions",
                remedy,
            );
        }
    };

    // Everything works without HSCAN, unless the store has very many sequences.
    let mut commands: Vec<_> = commands.iter().map(String::as_str).collect();
    let lacks_hscan = commands.contains(&"HSCAN");
    commands.retain(|&command| command != "HSCAN");

    let denied = commands.join(", ");
    match commands.as_slice() {
        [] if lacks_hscan => Finding::ok("rights", "the user may read and write")
            .with_remedy("with over 10,000 sequences, allow +hscan, or listing them blocks Redis"),
        [] => Finding::ok("rights", "the user may read and write"),
        ["SCAN"] => {
            let fact = "the user may not run SCAN, which finds the namespaces for `idgen store`";
            Finding::warning("rights", fact, remedy)
        }
        ["ASKING"] | ["SCAN", "ASKING"] => {
            let fact = format!("the user may not run {denied}, so ids stop while their slot moves");
            Finding::warning("rights", fact, remedy)
        }
        _ => Finding::fault("rights", format!("the user may not run {denied}"), remedy),
    }
}

/// Checks whether the server's eviction policy can delete idgen's keys.
fn eviction(info: &Info) -> Finding {
    let remedy = "set maxmemory-policy to noeviction or volatile-lru; idgen's keys never expire";
    let Some(policy) = info.get("maxmemory_policy") else {
        return Finding::unknown("eviction", "the server does not show maxmemory-policy", remedy);
    };

    let fact = format!("maxmemory-policy is {policy}");
    if !info.may_evict_any_key() {
        Finding::ok("eviction", format!("{fact}, which keeps idgen's keys"))
    } else if info.has_unlimited_memory() {
        let fact = format!("{fact}; once maxmemory is set, the server can evict idgen's records");
        Finding::warning("eviction", fact, remedy)
    } else {
        Finding::fault(
            "eviction",
            format!("{fact}, so the server can evict idgen's records"),
            remedy,
        )
    }
}

/// Compares the number of connected replicas with `min_replicas`, the value of
/// `min-replicas-to-write`.
fn replication(replicas: &str, min_replicas: Option<&str>) -> Finding {
    let remedy = "run two replicas, so that one is left after a failover; then set \
        min-replicas-to-write to 1, and min-replicas-max-lag below the time until a failover";
    let fact = format!("{replicas} connected");
    // The server sends both values as decimal numbers, so both sides are `Some`.
    let needs_every_replica =
        |min_replicas: &str| min_replicas.parse::<u32>().ok() >= replicas.parse().ok();

    match (replicas, min_replicas) {
        ("0", Some("0") | None) => Finding::ok("replicas", "none connected"),
        ("0", Some(min_replicas)) => Finding::fault(
            "replicas",
            format!("none connected, and the server refuses writes without {min_replicas}"),
            advice::NO_REPLICAS,
        ),
        (_, None) => Finding::unknown(
            "replicas",
            format!("{fact}; the server does not show min-replicas-to-write"),
            remedy,
        ),
        (_, Some("0")) => {
            Finding::warning("replicas", format!("{fact}; {SPLIT_BRAIN_RISK}"), remedy)
        }
        (_, Some(min_replicas)) if needs_every_replica(min_replicas) => Finding::warning(
            "replicas",
            format!(
                "{fact}, and a write needs {min_replicas}; after a failover, all writes would fail"
            ),
            "add a replica",
        ),
        (_, Some(min_replicas)) => {
            Finding::ok("replicas", format!("{fact}; a write needs {min_replicas}"))
        }
    }
}
