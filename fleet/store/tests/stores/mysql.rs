//! Starts a MariaDB or a MySQL with a binary log, and runs its tools.

use std::{env, fs};

use idgen_store::RemoteStore;
use tempfile::TempDir;

use crate::daemon::{Daemon, as_server, folder_of_server, free_port, shell};

const MARIADB: [&str; 4] = ["mariadbd", "mariadb", "mariadb-dump", "mariadb-binlog"];

pub(crate) struct MySql {
    // Declared first, so that the server ends before its folder is removed.
    pub(crate) daemon: Daemon,
    pub(crate) folder: TempDir,
    pub(crate) port: u16,
    client: String,
    dump: String,
    replay: String,
}

impl MySql {
    pub(crate) fn mariadb(settings: &[&str]) -> Self {
        let root = "--auth-root-authentication-method=normal";
        Self::start(
            MARIADB,
            &["mariadb-install-db", "--no-defaults", root, "--skip-test-db"],
            settings,
        )
    }

    pub(crate) fn oracles(settings: &[&str]) -> Self {
        let folder = env::var("IDGEN_TEST_MYSQL_PROGRAMS")
            .unwrap_or_else(|_| panic!("run scripts/test mysql"));
        let programs =
            ["mysqld", "mysql", "mysqldump", "mysqlbinlog"].map(|it| format!("{folder}/{it}"));
        let programs = programs.each_ref().map(String::as_str);
        let install = [programs[0], "--no-defaults", "--initialize-insecure"];
        let mut server = Self::start(programs, &install, settings);
        server.dump += " --set-gtid-purged=OFF";
        server.replay += " --skip-gtids";
        server
    }

    /// Starts a MariaDB on a copy of this one's files, as a snapshot of the disk would have them.
    pub(crate) fn copy(&self, settings: &[&str]) -> Self {
        // The command that installs the copy gets its folder as `--datadir=FOLDER`.
        let script = format!("cp -a {}/data \"${{0#*=}}\"", self.folder.path().display());
        let mut copy = None;
        self.daemon.frozen(|| copy = Some(Self::start(MARIADB, &["sh", "-c", &script], settings)));
        copy.unwrap()
    }

    /// `programs` are the server, the client, the dump tool and the reader of binary logs.
    /// `install` is the command that creates the data folder.
    fn start(programs: [&str; 4], install: &[&str], settings: &[&str]) -> Self {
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
        let command = [server].into_iter().chain(flags.split(' ')).chain(settings.iter().copied());
        let daemon = Daemon::start(port, &Vec::from_iter(command));
        let login = format!("--no-defaults --socket={path}/socket --user=root");
        let (client, dump) = (format!("{client} {login}"), format!("{dump} {login}"));
        let replay = format!("{replay} --no-defaults");
        let server = Self { daemon, folder, port, client, dump, replay };
        // Not logged, so that two such servers can replicate each other.
        server.run("SET sql_log_bin = 0; CREATE USER IF NOT EXISTS app@localhost");
        server
    }

    /// Runs statements as root, as soon as the server accepts connections. Returns their rows.
    pub(crate) fn query(&self, statements: &str) -> String {
        let client = &self.client;
        shell(&format!("for i in {{1..600}}; do {client} -e 'DO 1' && break; sleep 0.1; done"));
        shell(&format!("{client} --skip-column-names -e \"{statements}\""))
    }

    pub(crate) fn run(&self, statements: &str) {
        self.query(statements);
    }

    pub(crate) fn address(&self, database: &str) -> String {
        format!("mysql://app@127.0.0.1:{}/{database}", self.port)
    }

    /// Creates a database in which the user may create tables, and returns its address.
    pub(crate) fn empty_database(&self, name: &str) -> String {
        self.run(&format!("CREATE DATABASE {name}; GRANT ALL ON {name}.* TO app@localhost"));
        self.address(name)
    }

    /// Creates a database with the tables, for a user that may only read, insert and update.
    /// `engine` is that of the token's table; released programs chose `MEMORY`.
    pub(crate) fn database(&self, name: &str, engine: &str) -> String {
        let tables = RemoteStore::connect(&self.address(name)).unwrap().schema().unwrap().unwrap();
        let (tables, _) = tables.split_once("CREATE TABLE IF NOT EXISTS idgen_server").unwrap();
        self.run(&format!(
            "CREATE DATABASE {name}; USE {name}; {tables} CREATE TABLE idgen_server \
             (one bigint PRIMARY KEY, token bigint NOT NULL) ENGINE = {engine}; \
             GRANT SELECT, INSERT, UPDATE ON {name}.* TO app@localhost"
        ));
        self.address(name)
    }

    /// Dumps a database. Returns the command that loads the dump.
    pub(crate) fn dump(&self, name: &str) -> String {
        let file = self.folder.path().join(format!("{name}.sql")).display().to_string();
        shell(&format!("{} {name} >{file}", self.dump));
        format!("{} {name} <{file}", self.client)
    }

    /// Dumps a database, and loads the dump.
    pub(crate) fn restore(&self, name: &str) {
        shell(&self.dump(name));
    }

    /// Kills the server, and starts it with further settings.
    pub(crate) fn restart(&mut self, settings: &[&str]) {
        self.daemon.kill();
        self.daemon.add_arguments(settings);
        self.daemon.restart();
        self.run("DO 1");
    }

    /// Closes the current binary log. Returns the command that replays it.
    pub(crate) fn close_log(&self) -> String {
        let index = fs::read_to_string(self.folder.path().join("data/log.index")).unwrap();
        let log = self.folder.path().join("data").join(index.lines().last().unwrap());
        self.run("FLUSH BINARY LOGS");
        format!("{} {} | {}", self.replay, log.display(), self.client)
    }
}
