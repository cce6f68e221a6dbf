//! Stops a Redis counter: a key that clients increment with `INCR`.

use std::collections::HashMap;

use idgen_connect::{Address, Kind};
use redis::{Script, Value};

use super::report::{Counter, Mode, Report, Task};
use super::role::Role;
use crate::client::Fault;
use crate::redis::endpoint::Endpoint;

/// A counter is stopped by putting this text in front of its value, as in
/// `moved to idgen after 42`. `INCR` then fails, because the value is not a number. Deleting the
/// key would not work: `INCR` would begin at 1 again.
const MARK: &str = "moved to idgen after ";

/// A Lua script that stops the counter by putting `MARK` in front of its number. It returns the
/// value that the key had before. If the key had an expiry time, `SET` removes it, so the counter
/// stays stopped.
const STOP: &str = "
    local value = redis.call('GET', KEYS[1])
    if value and string.match(value, '^%-?%d+$') then
        redis.call('SET', KEYS[1], ARGV[1] .. value)
    end
    return value";

pub(super) async fn inspect_or_stop(
    address: &Address,
    key: &str,
    task: &Task,
) -> Result<Report, Fault> {
    let mode = task.mode;
    if address.kind() != Some(Kind::Redis) {
        return Err("the address must begin with redis://".into());
    }

    let endpoint = Endpoint::new(address)?.for_key(key);
    let role = role(&endpoint).await?;
    let mut connection = endpoint.connect().await?;
    connection.set_response_timeout(super::ANSWER_TIMEOUT);

    // Read the key first, so that a value that no sequence can continue is left unchanged.
    let value = redis::cmd("GET").arg(key).query_async(&mut connection).await?;
    let found = report(key, value)?;
    if !found.was_stopped {
        role.check(task.is_declared_primary)?;
    }
    if mode == Mode::Inspect {
        return Ok(found);
    }

    let final_value = Script::new(STOP).key(key).arg(MARK).invoke_async(&mut connection).await?;
    report(key, final_value)
}

/// Asks on a connection of its own, because a proxy may close it at an unknown command. A server
/// that does not answer counts as a primary.
async fn role(endpoint: &Endpoint) -> Result<Role, Fault> {
    let mut connection = endpoint.connect().await?;

    // HELLO needs no privilege, but Redis before 6.2 lacks this form.
    let hello = redis::cmd("HELLO").query_async::<HashMap<String, Value>>(&mut connection).await;
    let name = match hello {
        Ok(mut facts) => facts.remove("role"),
        Err(_) => {
            let facts = redis::cmd("ROLE").query_async::<Vec<Value>>(&mut connection).await;
            facts.unwrap_or_default().into_iter().next()
        }
    };

    Ok(match name {
        Some(Value::BulkString(name)) if name == b"replica" || name == b"slave" => Role::Replica,
        _ => Role::Primary,
    })
}

fn report(key: &str, value: Option<String>) -> Result<Report, Fault> {
    let value = value.ok_or_else(|| format!("there is no key '{key}'"))?;
    let stopped = value.strip_prefix(MARK);
    let last = stopped.unwrap_or(&value).parse::<i64>();
    let last = last.map_err(|_| format!("the key '{key}' does not contain a whole number"))?;

    Ok(Report {
        counters: vec![Counter::after(key, last.into(), 1)?],
        was_stopped: stopped.is_some(),
        effect: format!("the key {key} contains '{MARK}{last}', so INCR fails"),
        warnings: Vec::new(),
    })
}
