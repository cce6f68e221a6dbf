//! Checks the settings of Redis and Valkey.

use super::link::Link;
use crate::check::durability::Durability;
use crate::check::{Finding, Level, SPLIT, connections};
use crate::client::Shelf;
use crate::{Fault, advice, request};

/// Returns the commands that the user may not run on the key. Needs Redis 7 or later.
const DENIED: &str = "local denied = {}
for _, call in ipairs({ { 'HGET', KEYS[1], 'a' }, { 'HMGET', KEYS[1], 'a' }, { 'HGETALL', KEYS[1] },
    { 'HSET', KEYS[1], 'a', 'b' }, { 'TIME' }, { 'INFO' }, { 'EVALSHA', 'a', '1', KEYS[1] },
    { 'SCRIPT', 'LOAD', 'a' }, { 'SCAN', '0' }, KEYS[1]:sub(1, 1) == '{' and { 'ASKING' } or nil }) do
    if not redis.acl_check_cmd(unpack(call)) then denied[#denied + 1] = call[1] end
end
return denied";

/// `grant` is the remedy for missing rights.
pub(crate) async fn findings(
    mut connection: Link,
    prefix: &str,
    is_durable: bool,
    grant: &str,
) -> Result<Vec<Finding>, Fault> {
    let info: String = redis::cmd("INFO").query_async(&mut connection).await?;
    let field = |name: &str| info.lines().find_map(|it| it.strip_prefix(name)?.strip_prefix(':'));
    let mut durability = persistence(&mut connection).await?;
    let (policy, limit) = (field("maxmemory_policy"), field("maxmemory"));
    if policy.is_some_and(|it| it.starts_with("allkeys")) && limit != Some("0") {
        durability.loses("the server evicts any key", "stop the eviction");
    }
    let replicas = field("connected_slaves").unwrap_or("0");
    if replicas != "0" {
        durability.lags("never let a replica take over");
    }
    let product = match field("valkey_version") {
        Some(version) => format!("Valkey {version}"),
        None => format!("Redis {}", field("redis_version").unwrap_or_default()),
    };
    let server = if field("role") == Some("slave") {
        Finding::fault("server", format!("{product}, a replica"), "use the primary's address")
    } else if let Some((cause, remedy)) = obstacle_to_writes(&mut connection, prefix).await {
        Finding::fault("server", format!("{product} refuses writes, because {cause}"), remedy)
    } else if field("cluster_enabled") == Some("1") && !prefix.starts_with('{') {
        let fact = format!("{product} in cluster mode, where redis:// works only with one shard");
        Finding::warning("server", fact, "move the fleet to an address with redis+cluster://")
    } else {
        Finding::ok("server", product)
    };
    let least = setting(&mut connection, "min-replicas-to-write").await;
    // Before version 7, `INFO` lacks the limit.
    let most = match field("maxclients") {
        Some(most) => Some(most.into()),
        None => setting(&mut connection, "maxclients").await,
    };
    Ok(vec![
        server,
        connections("maxclients", most.as_deref(), field("connected_clients")),
        rights(&mut connection, prefix, grant).await,
        eviction(policy, limit),
        replication(replicas, least.as_deref()),
        durability.finding(is_durable),
        match field("master_replid") {
            Some(_) => {
                Finding::ok("losses", "a restart, a failover and an emptied server are noticed")
            }
            None => Finding::unknown(
                "losses",
                "the server hides master_replid, so a failover and its reversal can go unnoticed",
                "after those, run",
            )
            .running("store recover"),
        },
    ])
}

/// The settings that decide whether a crash loses writes.
pub(crate) async fn persistence(connection: &mut Link) -> redis::RedisResult<Durability> {
    let flush = setting(connection, "appendfsync").await;
    let pause = setting(connection, "no-appendfsync-on-rewrite").await;
    // This comes last, so that a broken connection does not look like hidden settings.
    let info: String = redis::cmd("INFO").arg("persistence").query_async(connection).await?;
    let is_appending = info.lines().find_map(|line| line.strip_prefix("aof_enabled:"));
    let mut durability = Durability::default();
    durability.needs(
        "appendonly",
        is_appending.map(|it| if it == "1" { "yes" } else { "no" }),
        &["yes"],
    );
    durability.needs("appendfsync", flush.as_deref(), &["always"]);
    durability.needs("no-appendfsync-on-rewrite", pause.as_deref(), &["no"]);
    Ok(durability)
}

/// Warns if the server can evict idgen's records.
pub(crate) async fn warnings(mut connection: Link) -> Result<Vec<String>, Fault> {
    let info: String = redis::cmd("INFO").arg("memory").query_async(&mut connection).await?;
    let field = |name: &str| info.lines().find_map(|it| it.strip_prefix(name)?.strip_prefix(':'));
    let Finding { level, fact, remedy, .. } =
        eviction(field("maxmemory_policy"), field("maxmemory"));
    let warning = remedy.filter(|_| level == Level::Fault);
    Ok(Vec::from_iter(warning.map(|remedy| format!("{fact}, which stalls ids; {remedy}"))))
}

/// Reads a setting. Managed services often forbid or rename `CONFIG`.
async fn setting(connection: &mut Link, name: &str) -> Option<String> {
    let pairs = redis::cmd("CONFIG").arg("GET").arg(name).query_async(connection).await;
    if !pairs.as_ref().is_err_and(redis::RedisError::is_io_error) {
        request::note_answer();
    }
    pairs.ok().and_then(|mut pairs: std::collections::HashMap<String, String>| pairs.remove(name))
}

/// Why the server refuses every write, and the remedy.
async fn obstacle_to_writes(
    connection: &mut Link,
    prefix: &str,
) -> Option<(&'static str, &'static str)> {
    // This writes nothing, because the last field lacks its value. The server notices that only
    // after it has checked its memory, its disk and its replicas.
    let key = format!("{prefix}:{}", Shelf::Sequences.name());
    let answer = redis::cmd("HSET").arg(key).arg(&["a", "b", "c"]).exec_async(connection).await;
    match answer.err()?.code()? {
        "OOM" => Some(("it has reached maxmemory", "raise maxmemory, or delete other keys")),
        "NOREPLICAS" => Some(("too few replicas are in step", advice::NO_REPLICAS)),
        "MISCONF" => Some((
            "it could not save its snapshot or its append-only file",
            "mend the cause that the server's log names, such as a full disk, and run BGSAVE",
        )),
        _ => None,
    }
}

async fn rights(connection: &mut Link, prefix: &str, remedy: &str) -> Finding {
    let key = format!("{prefix}:{}", Shelf::Sequences.name());
    let denied = redis::cmd("EVAL").arg(DENIED).arg(1).arg(key).query_async(connection).await;
    match denied.map(|denied: Vec<String>| denied.join(", ")) {
        Ok(denied) if denied.is_empty() => Finding::ok("rights", "the user may read and write"),
        Ok(denied) if denied == "SCAN" => {
            let fact = "the user may not run SCAN, which finds the namespaces for `idgen store`";
            Finding::warning("rights", fact, remedy)
        }
        Ok(denied) if ["ASKING", "SCAN, ASKING"].contains(&&*denied) => {
            let fact = format!("the user may not run {denied}, so ids stop while their slot moves");
            Finding::warning("rights", fact, remedy)
        }
        Ok(denied) => Finding::fault("rights", format!("the user may not run {denied}"), remedy),
        Err(error) if error.code() == Some("NOPERM") => {
            Finding::fault("rights", error.to_string(), remedy)
        }
        Err(_) => Finding::unknown("rights", "the server cannot list the user's rights", remedy),
    }
}

fn eviction(policy: Option<&str>, limit: Option<&str>) -> Finding {
    let remedy = "set maxmemory-policy to noeviction or volatile-lru; idgen's keys never expire";
    let Some(policy) = policy else {
        return Finding::unknown("eviction", "the server does not show maxmemory-policy", remedy);
    };
    let fact = format!("maxmemory-policy is {policy}");
    if !policy.starts_with("allkeys") {
        Finding::ok("eviction", format!("{fact}, which keeps idgen's keys"))
    } else if limit == Some("0") {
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

fn replication(replicas: &str, least: Option<&str>) -> Finding {
    let remedy = "run two replicas, so that one is left after a failover; then set \
        min-replicas-to-write to 1, and min-replicas-max-lag below the time until a failover";
    let fact = format!("{replicas} connected");
    match (replicas, least) {
        ("0", Some("0") | None) => Finding::ok("replicas", "none connected"),
        ("0", Some(least)) => Finding::fault(
            "replicas",
            format!("none connected, and the server refuses writes without {least}"),
            "start a replica, or lower min-replicas-to-write",
        ),
        (_, None) => Finding::unknown(
            "replicas",
            format!("{fact}; the server does not show min-replicas-to-write"),
            remedy,
        ),
        (_, Some("0")) => Finding::warning("replicas", format!("{fact}; {SPLIT}"), remedy),
        (_, Some(least)) if least.parse::<u32>().ok() >= replicas.parse().ok() => Finding::warning(
            "replicas",
            format!("{fact}, and a write needs {least}; after a failover, all writes would fail"),
            "add a replica",
        ),
        (_, Some(least)) => Finding::ok("replicas", format!("{fact}; a write needs {least}")),
    }
}
