//! Pgpool-II in front of a primary and a standby.

use std::fs;

use rustix::process::Signal;
use tempfile::TempDir;

use super::process::{as_server, server_folder};
use crate::{Daemon, Postgres, free_port};

/// A Pgpool-II that sends every read that it may balance to the standby. It accepts every login.
#[derive(Debug)]
pub struct Pgpool {
    daemon: Daemon,
    _folder: TempDir,
    /// The URL of the database `postgres`.
    pub address: String,
}

impl Pgpool {
    /// `settings` are further lines of `pgpool.conf`, such as `memory_cache_enabled = on`.
    pub fn start(primary: &Postgres, standby: &Postgres, settings: &str) -> Self {
        let (folder, port) = (server_folder(), free_port());
        let file = format!(
            "backend_clustering_mode = 'streaming_replication'
            listen_addresses = '127.0.0.1'
            port = {port}
            pcp_listen_addresses = ''
            pcp_port = {pcp_port}
            unix_socket_directories = '{at}'
            socket_dir = '{at}'
            pcp_socket_dir = '{at}'
            pid_file_name = '{at}/pid'
            logdir = '{at}'
            memqcache_oiddir = '{at}/oids'
            memqcache_total_size = 4MB
            memqcache_max_num_cache = 10000
            pool_passwd = ''
            num_init_children = 16
            load_balance_mode = on
            sr_check_user = 'idgen'
            backend_hostname0 = '127.0.0.1'
            backend_port0 = {primary_port}
            backend_weight0 = 0
            backend_hostname1 = '127.0.0.1'
            backend_port1 = {standby_port}
            backend_weight1 = 1
            {settings}\n",
            pcp_port = free_port(),
            at = folder.path().display(),
            primary_port = primary.port,
            standby_port = standby.port,
        );
        fs::write(folder.path().join("pgpool.conf"), file).unwrap();
        fs::write(folder.path().join("pcp.conf"), "").unwrap();

        let mut command = as_server("/usr/sbin/pgpool");
        command.current_dir(&folder).args(["-n", "-f", "pgpool.conf", "-F", "pcp.conf"]);
        let address = format!("postgres://idgen@127.0.0.1:{port}/postgres");
        Self { daemon: Daemon::start(command, port), _folder: folder, address }
    }
}

impl Drop for Pgpool {
    /// A kill would leave the child processes and the shared memory behind.
    fn drop(&mut self) {
        self.daemon.stop(Signal::INT);
    }
}
