//! Tests a network partition. The generators and their server run in two network namespaces.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use crate::fleet::survives_within;

/// A process that is killed when this value is dropped.
struct Process(Child);

impl Process {
    /// Runs a command in the namespace that `enter` joins, and waits for its first line of output.
    fn start(enter: &[String], command: &[&str]) -> Self {
        let mut started = Command::new("env");
        started.args(enter).args(command).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = Self(started.spawn().unwrap());
        let first = BufReader::new(process.0.stdout.as_mut().unwrap()).lines().next();
        assert!(first.is_some(), "{command:?} has ended");
        process
    }

    /// The argument prefix that makes a command run in the namespaces of this process.
    fn enter(&self) -> Vec<String> {
        let words = format!("nsenter -t {} --user --net --preserve-credentials", self.0.id());
        words.split(' ').map(Into::into).collect()
    }

    fn ip(&self, arguments: &str) {
        let done =
            Command::new("env").args(self.enter()).arg("ip").args(arguments.split(' ')).output();
        assert!(done.as_ref().unwrap().status.success(), "ip {arguments}: {done:?}");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "needs a Redis and iproute2: scripts/test stores"]
fn the_link_to_the_server_is_cut() {
    let stay = "echo ready; exec cat";
    let apps = Process::start(&[], &["unshare", "--map-root-user", "--net", "sh", "-c", stay]);
    let host = Process::start(&apps.enter(), &["unshare", "--net", "sh", "-c", stay]);
    apps.ip(&format!("link add wire type veth peer name wire netns {}", host.0.id()));
    for (end, address) in [(&apps, "192.0.2.1/30"), (&host, "192.0.2.2/30")] {
        end.ip(&format!("address add {address} dev wire"));
        end.ip("link set wire up");
    }
    // Debian's redis-tools package ships the Redis server binary as `redis-check-rdb`. It acts as a
    // server if it is started under the name `redis-server`.
    let redis = "exec -a redis-server redis-check-rdb --protected-mode no --save ''";
    let _server = Process::start(&host.enter(), &["bash", "-c", redis]);
    survives_within(&apps.enter(), "redis://192.0.2.2", |fleet| {
        host.ip("link set wire down");
        fleet.wait_until_stalled();
        host.ip("link set wire up");
    });
}
