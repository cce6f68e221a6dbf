//! MariaDB and Oracle's MySQL, with their tools.

use std::process::Command;
use std::{env, fs};

use tempfile::TempDir;

use super::process::{as_server, output_of, server_folder, shell, shell_as_server};
use crate::Daemon;
use crate::{free_port, wait_until};

/// A server with a binary log. Its users `root` and `app` need no password.
#[derive(Debug)]
pub struct MySql {
    /// The process. It is declared first, so that it ends before its folder is removed.
    pub daemon: Daemon,
    /// It holds the folder `data` and the file `socket`.
    pub folder: TempDir,
    /// The port, on IPv4.
    pub port: u16,
    tools: Tools,
}

/// The command lines of one product.
#[derive(Debug)]
struct Tools {
    server: String,
    client: String,
    dump: String,
    replay: String,
}

/// The default log takes long to create and to copy.
const SMALL_LOG: &str = "--innodb-log-file-size=8M";

impl MySql {
    /// Starts an empty MariaDB with these flags.
    pub fn mariadb(flags: &[&str]) -> Self {
        let install = format!(
            "mariadb-install-db --no-defaults --datadir=$PWD/data --tmpdir=$PWD --skip-test-db \
             --auth-root-authentication-method=normal {SMALL_LOG}"
        );
        Self::start(Tools::mariadb(), &install, flags)
    }

    /// Starts an empty MySQL with these flags.
    pub fn oracles(flags: &[&str]) -> Self {
        let tools = Tools::oracles();
        let install =
            format!("{} --initialize-insecure --datadir=$PWD/data --tmpdir=$PWD", tools.server);
        Self::start(tools, &install, flags)
    }

    /// Starts a MariaDB on a copy of this one's files, as a snapshot of the disk would have them.
    pub fn copy(&self, flags: &[&str]) -> Self {
        let install = format!("cp -a {}/data data", self.folder.path().display());
        self.daemon.frozen(|| Self::start(Tools::mariadb(), &install, flags))
    }

    /// Starts a read-only replica of this MariaDB, with further flags.
    pub fn replica(&self, flags: &[&str]) -> Self {
        let position = self.query("SELECT @@gtid_binlog_pos");
        let replica = self.copy(&[&["--server-id=2", "--read-only"], flags].concat());
        replica.execute(&format!(
            "RESET MASTER; SET GLOBAL gtid_slave_pos = '{position}'; CHANGE MASTER TO \
             master_host = '127.0.0.1', master_port = {}, master_user = 'root', \
             master_use_gtid = slave_pos; START SLAVE",
            self.port
        ));
        replica
    }

    /// Waits until this replica has all that the primary has now, and then lets it lag.
    pub fn catch_up_and_pause(&self, primary: &Self) {
        let position = primary.query("SELECT @@gtid_binlog_pos");
        self.execute(&format!("START SLAVE; DO MASTER_GTID_WAIT('{position}'); STOP SLAVE"));
    }

    /// `install` is the script that creates the folder `data`.
    fn start(tools: Tools, install: &str, flags: &[&str]) -> Self {
        let (folder, port) = (server_folder(), free_port());
        shell_as_server(folder.path(), install);
        let line = format!(
            "{} --datadir={at}/data --tmpdir={at} --socket={at}/socket --bind-address=127.0.0.1 \
             --port={port} --log-bin=log --server-id=1 --innodb-buffer-pool-size=32M",
            tools.server,
            at = folder.path().display()
        );
        let mut words = line.split(' ');
        let mut command = as_server(words.next().unwrap());
        command.args(words).args(flags);
        let server = Self { daemon: Daemon::start(command, port), folder, port, tools };
        // Not logged, so that two such servers can replicate each other.
        server.execute("SET sql_log_bin = 0; CREATE USER IF NOT EXISTS app@localhost");
        server
    }

    /// Runs statements as root, as soon as the server accepts connections. Returns their rows.
    #[track_caller]
    pub fn query(&self, statements: &str) -> String {
        let client = |statements: &str| {
            let mut command = Command::new("bash");
            let script = format!(r#"{} --skip-column-names -e "$0""#, self.client());
            command.args(["-c", &script, statements]);
            command
        };
        wait_until("the server answers", || client("DO 1").output().unwrap().status.success());
        output_of(&mut client(statements))
    }

    /// Like [`Self::query`], without the rows.
    #[track_caller]
    pub fn execute(&self, statements: &str) {
        self.query(statements);
    }

    /// The URL of a database, for the user `app`.
    pub fn address(&self, database: &str) -> String {
        format!("mysql://app@127.0.0.1:{}/{database}", self.port)
    }

    /// Creates a database in which `app` may create tables, and returns its URL.
    pub fn empty_database(&self, name: &str) -> String {
        self.execute(&format!("CREATE DATABASE {name}; GRANT ALL ON {name}.* TO app@localhost"));
        self.address(name)
    }

    /// Dumps a database. Returns the command that loads the dump.
    pub fn dump(&self, name: &str) -> String {
        let file = self.folder.path().join(format!("{name}.sql")).display().to_string();
        shell(&format!("{} {} {name} >{file}", self.tools.dump, self.login()));
        format!("{} {name} <{file}", self.client())
    }

    /// Dumps a database, and loads the dump.
    pub fn restore(&self, name: &str) {
        shell(&self.dump(name));
    }

    /// Kills the server if it runs, and starts it with further flags.
    pub fn restart(&mut self, flags: &[&str]) {
        self.daemon.command.args(flags);
        self.daemon.restart();
        self.execute("DO 1");
    }

    /// Closes the current binary log. Returns the command that replays it.
    pub fn close_log(&self) -> String {
        let index = fs::read_to_string(self.folder.path().join("data/log.index")).unwrap();
        let log = self.folder.path().join("data").join(index.lines().last().unwrap());
        self.execute("FLUSH BINARY LOGS");
        format!("{} {} | {}", self.tools.replay, log.display(), self.client())
    }

    fn client(&self) -> String {
        format!("{} {}", self.tools.client, self.login())
    }

    fn login(&self) -> String {
        format!("--socket={}/socket --user=root", self.folder.path().display())
    }
}

impl Tools {
    fn mariadb() -> Self {
        Self {
            server: format!("mariadbd --no-defaults {SMALL_LOG}"),
            client: "mariadb --no-defaults".into(),
            dump: "mariadb-dump --no-defaults".into(),
            replay: "mariadb-binlog --no-defaults".into(),
        }
    }

    fn oracles() -> Self {
        let folder = env::var("IDGEN_TEST_MYSQL_PROGRAMS");
        let folder = folder.unwrap_or_else(|_| panic!("run scripts/test mysql"));
        Self {
            server: format!("{folder}/mysqld --no-defaults --loose-mysqlx=OFF"),
            client: format!("{folder}/mysql --no-defaults"),
            dump: format!("{folder}/mysqldump --no-defaults --set-gtid-purged=OFF"),
            replay: format!("{folder}/mysqlbinlog --no-defaults --skip-gtids"),
        }
    }
}
