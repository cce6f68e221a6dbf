//! Dumps, restarts and replayed binary logs of MariaDB and of MySQL.

use std::env;

use idgen_range::Loss;
use tempfile::TempDir;

use super::{Shop, shell};
use crate::daemon::{Daemon, as_server, folder_of_server, free_port};

/// A server with a binary log, and the command lines of its tools.
struct Server {
    folder: TempDir,
    port: u16,
    daemon: Daemon,
    client: String,
    dump: String,
    replay: String,
}

impl Server {
    /// `programs` are the server, the client, the dump tool and the reader of binary logs.
    /// `install` is the command that creates the data folder.
    fn start(programs: [&str; 4], install: &[&str]) -> Self {
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        folder_of_server(folder.path());
        let path = folder.path().display().to_string();
        let places = [format!("--datadir={path}/data"), format!("--tmpdir={path}")];
        let installed = as_server(install[0]).args(&install[1..]).args(&places).status();
        assert!(installed.unwrap().success());
        let flags = format!(
            "--no-defaults --bind-address=127.0.0.1 --port={port} --socket={path}/socket \
             --log-bin=log --server-id=1 --loose-mysqlx=OFF --innodb-buffer-pool-size=32M {}",
            places.join(" ")
        );
        let [server, client, dump, replay] = programs;
        let daemon =
            Daemon::start(port, &Vec::from_iter([server].into_iter().chain(flags.split(' '))));
        let login = format!("--no-defaults --socket={path}/socket --user=root");
        let (client, dump) = (format!("{client} {login}"), format!("{dump} {login}"));
        let replay = format!("{replay} --no-defaults");
        let server = Self { folder, port, daemon, client, dump, replay };
        server.run("CREATE USER app@localhost");
        server
    }

    /// Runs statements as root, as soon as the server accepts connections.
    fn run(&self, statements: &str) {
        let client = &self.client;
        shell(&format!("for i in {{1..600}}; do {client} -e 'DO 1' && break; sleep 0.1; done"));
        shell(&format!("{client} -e \"{statements}\""));
    }

    /// Creates a database with the tables, for a user that may only read, insert and update.
    fn shop(&self, name: &str, engine: &str) -> Shop {
        let shop = Shop { address: format!("mysql://app@127.0.0.1:{}/{name}", self.port) };
        let tables = shop.store().schema().unwrap().unwrap().replace("MEMORY", engine);
        let grant = format!("GRANT SELECT, INSERT, UPDATE ON {name}.* TO app@localhost");
        self.run(&format!("CREATE DATABASE {name}; USE {name}; {tables} {grant}"));
        Shop::open(&shop.address)
    }

    fn restore(&self, name: &str) {
        let Self { dump, client, .. } = self;
        shell(&format!("d=$({dump} {name}); {client} {name} <<<\"$d\""));
    }

    fn restart(&mut self) {
        self.daemon.kill();
        self.daemon.restart();
        self.run("DO 1");
    }

    /// Closes the current binary log. Returns the command that replays it.
    fn close_log(&self) -> String {
        let index = std::fs::read_to_string(self.folder.path().join("data/log.index")).unwrap();
        let log = self.folder.path().join("data").join(index.lines().last().unwrap());
        self.run("FLUSH BINARY LOGS");
        format!("{} {} | {}", self.replay, log.display(), self.client)
    }
}

fn maintenance_raises_no_alarm_but_a_dump_does(server: &Server, engine: &str) {
    let name = engine.to_lowercase();
    let shop = server.shop(&name, engine);
    let tables = "idgen_namespaces, idgen_nodes, idgen_sequences, idgen_server";
    for statement in [
        &format!("OPTIMIZE TABLE {tables}"),
        &format!("ANALYZE TABLE {tables}"),
        "FLUSH TABLES",
        "FLUSH STATUS",
    ] {
        shop.continues_after(statement, || server.run(&format!("USE {name}; {statement}")));
    }
    let elsewhere = Shop { address: format!("{}?timezone=%2B05:30", shop.address) };
    elsewhere.continues_after("another time zone", || ());
    server.restore(&name);
    shop.has_noticed("a restored dump", Loss::Restored);
}

fn every_loss_is_noticed(mut server: Server) {
    std::thread::scope(|scope| {
        for engine in ["MEMORY", "InnoDB"] {
            let server = &server;
            scope.spawn(move || maintenance_raises_no_alarm_but_a_dump_does(server, engine));
        }
        server.shop("writes", "MEMORY").refuses_writes_across(|| server.restore("writes"));
    });

    server.close_log();
    let shop = server.shop("replayed", "MEMORY");
    let replay = server.close_log();
    shop.next().unwrap();
    server.run("DROP DATABASE replayed");
    shell(&replay);
    shop.has_noticed("a log that was replayed into the running server", Loss::Restored);

    shop.continues_after("ALTER", || server.run("ALTER TABLE replayed.idgen_server ENGINE=InnoDB"));
    server.restart();
    shop.has_noticed("a crash with the token in InnoDB", Loss::NewIncarnation);

    server.run("DROP DATABASE replayed");
    shell(&replay);
    shop.has_noticed("a log that was replayed after a restart", Loss::Restored);
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb() {
    let root = "--auth-root-authentication-method=normal";
    every_loss_is_noticed(Server::start(
        ["mariadbd", "mariadb", "mariadb-dump", "mariadb-binlog"],
        &["mariadb-install-db", "--no-defaults", root, "--skip-test-db"],
    ));
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql() {
    let folder = env::var("IDGEN_TEST_MYSQL_PROGRAMS").expect("run scripts/test mysql");
    let programs =
        ["mysqld", "mysql", "mysqldump", "mysqlbinlog"].map(|it| format!("{folder}/{it}"));
    let programs = programs.each_ref().map(String::as_str);
    let install = [programs[0], "--no-defaults", "--initialize-insecure"];
    let mut server = Server::start(programs, &install);
    server.dump += " --set-gtid-purged=OFF";
    server.replay += " --skip-gtids";
    every_loss_is_noticed(server);
}
