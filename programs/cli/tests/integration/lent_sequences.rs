//! `idgen sequence`, with `idgen serve` as the store.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tempfile::{TempDir, tempdir};

use crate::program::{self, Run};

const SHOP: &str = "the-secret-of-the-shop";
const OPERATOR: &str = "the-secret-of-the-operator";

struct Server {
    process: Child,
    address: String,
    folder: TempDir,
}

impl Server {
    fn start() -> Self {
        let folder = tempdir().unwrap();
        let config = format!(
            "[tokens.shop]\nsecret = '{SHOP}'\nnamespaces = ['orders']\n\
             [tokens.operator]\nsecret = '{OPERATOR}'\nnamespaces = ['*']\nadmin = true\n"
        );
        fs::write(folder.path().join("server.toml"), config).unwrap();
        let mut command = idgen(&folder, "serve --listen 0 --config server.toml --state server");
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let line = BufReader::new(process.stdout.as_mut().unwrap()).lines().next();
        let address = line.unwrap().unwrap().rsplit(' ').next().unwrap().into();
        Self { process, address, folder }
    }

    /// Runs the command and checks its exit code. Returns its output, or its error if it failed.
    #[track_caller]
    fn sequence(&self, token: &str, line: &str, code: i32) -> String {
        let mut command = idgen(&self.folder, &format!("sequence {line}"));
        command.env("IDGEN_STORE", &self.address).env("IDGEN_TOKEN", token);
        let output = command.run().exits(code);
        if code == 0 { output.stdout } else { output.stderr }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn idgen(folder: &TempDir, line: &str) -> Command {
    let mut command = program::process();
    command.args(line.split(' ')).current_dir(folder);
    command.env("IDGEN_STATE", folder.path().join("client"));
    command
}

#[test]
fn sequences_are_created_used_set_and_listed_through_a_server() {
    let server = Server::start();
    let operator = |line| server.sequence(OPERATOR, line, 0);
    let shop = |line| server.sequence(SHOP, line, 0);
    assert!(server.sequence(SHOP, "next orders", 1).contains("there is no sequence 'orders'"));
    assert!(server.sequence(SHOP, "create orders", 1).contains("admin = true"));
    assert_eq!(operator("create orders --first 10"), "orders begins at 10\n");
    assert_eq!([shop("next orders -n 2"), shop("next orders")], ["10\n11\n", "12\n"]);
    assert_eq!(operator("set orders 500"), "orders continues at 500\n");
    assert!(server.sequence(OPERATOR, "set orders 20", 1).contains("use 500 or more"));
    operator("create invoices --format INV-{date}-{n:03} --zone UTC");
    assert!(operator("next invoices").ends_with("-001\n"));

    let listed: Value = shop("list --json").parse().unwrap();
    assert_eq!(listed, Value::from([shop("show orders --json").parse::<Value>().unwrap()]));
    assert_eq!(listed[0]["next"], "500");
}

#[test]
fn the_other_commands_need_the_real_store() {
    let server = Server::start();
    for line in [
        "confirm",
        "resume --nothing-was-lost",
        "from-redis redis://127.0.0.1:1 orders --dry-run",
        "create orders --stride odd",
        "set orders 5 --limit 9",
    ] {
        assert!(server.sequence(OPERATOR, line, 1).contains("needs the real store"), "{line}");
    }
    assert_eq!(server.sequence(OPERATOR, "list --json", 0), "[]\n");
}
