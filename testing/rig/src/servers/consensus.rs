//! etcd and ZooKeeper, each as a cluster of one.

use std::fs;

use tempfile::TempDir;

use super::process::{as_server, server_folder};
use crate::Daemon;
use crate::free_port;

/// An etcd.
#[derive(Debug)]
pub struct Etcd {
    /// The process.
    pub daemon: Daemon,
    _folder: TempDir,
    /// The port for clients.
    pub port: u16,
}

impl Etcd {
    /// `scheme` is `http` or `https`. Spaces separate the `flags`.
    pub fn start(scheme: &str, flags: &str) -> Self {
        let (folder, port) = (server_folder(), free_port());
        let own = format!("{scheme}://127.0.0.1:{port}");
        let peer = format!("http://127.0.0.1:{}", free_port());
        let flags = format!(
            "--data-dir data --listen-client-urls {own} --advertise-client-urls {own} \
             --listen-peer-urls {peer} --initial-advertise-peer-urls {peer} \
             --initial-cluster default={peer} {flags}"
        );
        let mut command = as_server("etcd");
        command.current_dir(&folder).args(flags.split_whitespace());
        Self { daemon: Daemon::start(command, port), _folder: folder, port }
    }
}

/// A ZooKeeper.
#[derive(Debug)]
pub struct ZooKeeper {
    /// The process.
    pub daemon: Daemon,
    /// It holds the transaction log, in the folder `version-2`.
    pub folder: TempDir,
    /// The port for clients.
    pub port: u16,
}

impl ZooKeeper {
    /// Starts an empty server.
    pub fn start() -> Self {
        let (folder, port) = (server_folder(), free_port());
        let settings = format!(
            "dataDir={}\nclientPortAddress=127.0.0.1\nclientPort={port}\nmaxClientCnxns=0\n\
             admin.enableServer=false\n",
            folder.path().display()
        );
        fs::write(folder.path().join("zoo.cfg"), settings).unwrap();
        let mut command = as_server("java");
        command.current_dir(&folder).args(["-Xmx256m", "-XX:TieredStopAtLevel=1"]);
        command.args(["-cp", "/usr/share/java/zookeeper.jar:/usr/share/java/*"]);
        command.args(["org.apache.zookeeper.server.ZooKeeperServerMain", "./zoo.cfg"]);
        Self { daemon: Daemon::start(command, port), folder, port }
    }
}
