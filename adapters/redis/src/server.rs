//! One connection, which is opened on demand and replaced after a failure.

use std::collections::HashMap;
use std::time::Duration;

use redis::{Client, Connection, FromRedisValue, RedisResult, Value};

use crate::Error;

const TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct Server {
    client: Client,
    pub(crate) timeout: Duration,
    connection: Option<Connection>,
}

impl Server {
    pub(crate) fn new(client: Client) -> Self {
        Self { client, timeout: TIMEOUT, connection: None }
    }

    /// Sends a request, which must be safe to repeat.
    ///
    /// An idle connection does not show that the server has restarted. So if an earlier connection
    /// turns out to be closed, the request is sent once more on a new one.
    pub(crate) fn request<T>(
        &mut self,
        mut send: impl FnMut(&mut Connection) -> RedisResult<T>,
    ) -> Result<T, Error> {
        let mut is_reused = self.connection.is_some();
        loop {
            // After an error, the connection is dropped. A late answer could otherwise be taken for
            // that of the next request, and a former primary would stay in use.
            let mut connection = self.connection.take().map_or_else(|| self.connect(), Ok)?;
            match send(&mut connection) {
                Ok(answer) => {
                    self.connection = Some(connection);
                    return Ok(answer);
                }
                Err(error) if is_reused && error.is_connection_dropped() => is_reused = false,
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn connect(&self) -> Result<Connection, Error> {
        let mut connection = self.client.get_connection_with_timeout(self.timeout)?;
        connection.set_read_timeout(Some(self.timeout))?;
        connection.set_write_timeout(Some(self.timeout))?;

        // Unlike INFO, HELLO needs no permission.
        let hello: HashMap<String, Value> = redis::cmd("HELLO").query(&mut connection)?;
        let property = |name| String::from_redis_value_ref(hello.get(name)?).ok();
        let address = self.client.get_connection_info().addr();

        if property("mode").as_deref() == Some("cluster") {
            return Err(Error::Refused(format!(
                "{address} is a node of Redis Cluster, which cannot change a record and its index \
                 in one step; use a Redis without cluster mode"
            )));
        }
        if property("role").as_deref() != Some("master") {
            return Err(Error::Refused(format!(
                "{address} is not a primary, so its phase can be out of date; use the primary's \
                 address"
            )));
        }
        Ok(connection)
    }
}

/// A clone opens a connection of its own.
impl Clone for Server {
    fn clone(&self) -> Self {
        Self { client: self.client.clone(), timeout: self.timeout, connection: None }
    }
}
