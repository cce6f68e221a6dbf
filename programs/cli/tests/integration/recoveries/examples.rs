//! Runs the examples of `--help` in their order, on a new machine and on new servers.
//!
//! `every_example_of_the_help_texts_runs` has the quick ones that need no server.

use idgen_rig::{MySql, Postgres, Redis};

use super::servers::Server;
use crate::fleet_changes::machine::Machine;

/// The reader of one help text, on a new machine.
struct Reader {
    machine: Machine,
    /// The servers that the examples call `cache`, `green` and `staging`.
    redis: [Redis; 3],
    /// Each address in the examples, and the real one.
    places: Vec<(&'static str, String)>,
}

impl Reader {
    fn new(postgres: &Postgres, mariadb: &MySql, database: &str) -> Self {
        postgres.query(&format!("CREATE DATABASE {database}"));
        let redis = [(); 3].map(|()| Redis::start());
        let places = vec![
            ("redis://cache", redis[0].url()),
            ("redis://green", redis[1].url()),
            ("redis://staging", redis[2].url()),
            (
                "postgres://app@db/shop",
                format!("postgres://idgen@127.0.0.1:{}/{database}", postgres.port),
            ),
            ("mysql://app@db/shop", mariadb.empty_database(database)),
        ];
        Self { machine: Machine::new(), redis, places }
    }

    /// Returns the examples of a command, as lines for [`Machine::command`].
    fn examples(&self, command: &str) -> Vec<String> {
        let help = self.machine.ok(&format!("{command} --help"));
        let mut lines = Vec::new();
        for example in help.lines().filter_map(|line| line.strip_prefix("  idgen ")) {
            let words = shlex::split(example).unwrap();
            let mut line =
                Vec::from_iter(words.iter().map(|word| word.replace(' ', "·"))).join(" ");
            for (shown, real) in &self.places {
                line = line.replace(shown, real);
            }
            for file in ["next.toml", "orders.toml"] {
                line = line.replace(file, &self.machine.path(file).to_string_lossy());
            }
            lines.push(line);
        }
        assert!(lines.len() >= 3, "{help}");
        lines
    }

    /// Creates what the examples of a command take for granted.
    fn prepare(&mut self, command: &str) {
        let cache = self.redis[0].url();
        match command {
            "sequence" => {
                self.redis[0].send("SET order:id 7");
                self.machine.setup(&format!("{} --no-reserve", self.places[3].1));
            }
            "store setup" => {
                let scheme = "[scheme]\nname = 'orders'\nlayout = '41:10:12'\nepoch = '2024-01-01'\ntick = '1ms'\n";
                std::fs::write(self.machine.path("orders.toml"), scheme).unwrap();
            }
            "node" => {
                self.machine.ok("generate --node 7");
            }
            "fleet" => {
                self.machine.setup(&format!("{cache} --no-reserve"));
            }
            "store recover" => {
                self.machine.ok("sequence create orders");
                Machine::new().setup(&format!("{cache} --no-reserve"));
                let [cache, green, staging] = &mut self.redis;
                cache.dump_into(green);
                cache.dump_into(staging);
            }
            _ => {}
        }
    }
}

#[test]
#[ignore = "needs PostgreSQL, MariaDB and Redis: scripts/test restores"]
fn the_examples_with_servers_run_in_their_order() {
    let postgres = Postgres::start();
    let mariadb = MySql::mariadb(&[]);

    for command in ["store", "store setup", "store recover", "sequence", "node", "fleet", "plan"] {
        let mut reader = Reader::new(&postgres, &mariadb, &command.replace(' ', "_").repeat(2));
        reader.prepare(command);

        for line in reader.examples(command) {
            let prompts = line.starts_with("store recover") && !line.contains("--yes");
            if prompts {
                // Nothing was lost, and the recovery may go ahead.
                assert!(reader.machine.on_terminal(&line, "y\ny\n"), "{line}");
            } else {
                reader.machine.ok(&line);
            }
        }
    }
}
