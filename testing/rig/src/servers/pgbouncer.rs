//! PgBouncer.

use std::fs;

use tempfile::TempDir;

use super::process::{as_server, server_folder};
use crate::Daemon;
use crate::free_port;

/// A PgBouncer in front of one database. It accepts every login.
#[derive(Debug)]
pub struct PgBouncer {
    _daemon: Daemon,
    _folder: TempDir,
    /// The URL of the first pool.
    pub address: String,
}

impl PgBouncer {
    /// `database` is a URL. Each pool has a name, and the end of its line in the configuration
    /// file. `settings` are further lines of that file.
    pub fn start(database: &str, pools: &[(&str, &str)], settings: &str) -> Self {
        let (login, rest) = database.split_once('@').unwrap();
        let user = login.rsplit('/').next().unwrap();
        let (server, name) = rest.split_once('/').unwrap();
        let (host, server_port) = server.split_once(':').unwrap();
        let target = format!("host={host} port={server_port} dbname={name} user={user}");
        let lines: String =
            pools.iter().map(|(pool, line)| format!("{pool} = {target} {line}\n")).collect();

        let (folder, port) = (server_folder(), free_port());
        let file = format!(
            "[databases]\n{lines}[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
             unix_socket_dir =\nauth_type = any\n{settings}\n"
        );
        fs::write(folder.path().join("conf"), file).unwrap();
        let mut command = as_server("/usr/sbin/pgbouncer");
        command.current_dir(&folder).arg("conf");
        let address = format!("{login}@127.0.0.1:{port}/{}", pools[0].0);
        Self { _daemon: Daemon::start(command, port), _folder: folder, address }
    }

    /// The URL of another pool.
    pub fn address_of(&self, pool: &str) -> String {
        format!("{}/{pool}", self.address.rsplit_once('/').unwrap().0)
    }
}
