//! Stores whose rows were copied, restored or removed behind idgen's back.

use idgen_rig::{MySql, Postgres, wait_until};

use crate::fleet_changes::machine::{Machine, Replica, request};
use crate::program::Run;

/// Copies the rows of a store into existing tables, as a tool for conversions does. `query` returns
/// rows with `separator` between their fields.
fn copy_rows(query: impl Fn(&str) -> String, separator: char, execute: impl Fn(&str)) {
    for (table, columns) in
        [("namespaces", "*"), ("nodes", "*"), ("sequences", "*"), ("server", "one, token")]
    {
        let mut values = Vec::new();
        for row in query(&format!("SELECT {columns} FROM idgen_{table}")).lines() {
            let mut fields: Vec<_> =
                row.split(separator).map(|field| format!("'{field}'")).collect();
            // Only the last column of a namespace can be NULL.
            if table == "namespaces" && ["''", "'NULL'"].contains(&fields[8].as_str()) {
                fields[8] = "NULL".into();
            }
            values.push(format!("({})", fields.join(", ")));
        }

        let list = if columns == "*" { String::new() } else { format!("({columns})") };
        execute(&format!("INSERT INTO idgen_{table} {list} VALUES {}", values.join(", ")));
    }
}

/// Sets a store up, copies it to `target` with `copy`, and checks that the copy repeats nothing.
fn a_copy_stops(source: &str, target: &str, copy: impl FnOnce(&str)) {
    let machine = Machine::new();
    let original = machine.setup(&format!("{source}?durable=true --no-reserve"));
    machine.ok(&format!("generate --store {original}"));
    machine.ok(&format!("sequence create orders --store {original}"));
    machine.ok(&format!("sequence next orders -n 3 --store {original}"));
    copy(&machine.ok(&format!("store sql --store {target}")));

    let copied = original.replace(source, target);
    let report = machine.command(&format!("store check --store {copied}")).run().exits(1).stdout;
    assert!(report.contains("another kind of database"), "{report}");
    for command in ["sequence next orders", "generate"] {
        machine.refuses(&format!("{command} --store {copied}"), "is a copy");
    }

    // The store knows its places, so an address without `place=` is refused too.
    let bare = format!("{target}?durable=true");
    machine.refuses(&format!("sequence next orders --store {bare}"), "may be a copy");
    let recover = "store recover --from unknown --moved-here --issued orders=6 --all-stopped --none-missing --yes";
    machine.ok(&format!("{recover} --store {bare}"));
    assert_eq!(machine.ok(&format!("sequence next orders --store {bare}")), "7\n");
}

#[test]
#[ignore = "needs PostgreSQL and MariaDB: scripts/test proxies"]
fn a_copy_to_another_engine_counts_as_a_restored_dump() {
    let (postgres, mariadb) = (Postgres::start(), MySql::mariadb(&["--sync-binlog=1"]));
    let in_mariadb = |database: &str, sql: &str| mariadb.query(&format!("USE {database}; {sql}"));

    a_copy_stops(&mariadb.empty_database("shop"), &postgres.address(), |tables| {
        // pgloader keeps the length of the column, and makes every table a logged one.
        postgres.query(&tables.replace("realm text", "realm varchar(255)").replace("UNLOGGED", ""));
        copy_rows(|sql| in_mariadb("shop", sql), '\t', |sql| _ = postgres.query(sql));
    });

    postgres.query("DROP TABLE idgen_namespaces, idgen_nodes, idgen_sequences, idgen_server");
    a_copy_stops(&postgres.address(), &mariadb.empty_database("back"), |tables| {
        in_mariadb("back", tables);
        copy_rows(|sql| postgres.query(sql), '|', |sql| _ = in_mariadb("back", sql));
    });
}

/// The losses that only a running process can detect, and an emptied store. `{…}` stands for each
/// of the tables in the braces.
const LOSSES: [&str; 4] = [
    "DELETE FROM idgen_{sequences}; INSERT INTO idgen_{sequences} SELECT * FROM old_{sequences}",
    "DELETE FROM idgen_{nodes,sequences}; INSERT INTO idgen_{nodes,sequences} SELECT * FROM old_{nodes,sequences}",
    "DELETE FROM idgen_{sequences}",
    "DELETE FROM idgen_{namespaces,nodes,sequences}",
];

fn expanded(statements: &str) -> String {
    let mut all = String::new();
    for statement in statements.split("; ") {
        let tables = statement.split(['{', '}']).nth(1).unwrap();
        for table in tables.split(',') {
            all += &format!("{};", statement.replace(&format!("{{{tables}}}"), table));
        }
    }
    all
}

/// A running server must tell other processes of each loss, also if the database has restarted, which
/// alone would stop nothing with `durable=true`.
fn each_loss_is_recorded(address: &str, mut run: impl FnMut(&str, bool)) {
    for (loss, restarts) in LOSSES.into_iter().flat_map(|loss| [(loss, false), (loss, true)]) {
        let machine = Machine::new();
        let store = machine.setup(&format!("{address}?durable=true --no-reserve"));
        let server = Replica::start(&mut machine.serve(&format!("--store {store}")));
        let take = || request(&server.address, "POST", "/v1/sequences/orders/numbers?count=100");
        wait_until("the server has numbers", || take().is_some());
        run(
            &expanded(
                "CREATE TABLE old_{nodes,sequences} AS SELECT * FROM idgen_{nodes,sequences}",
            ),
            false,
        );
        take().unwrap();

        run(&expanded(loss), restarts);
        wait_until(&format!("the server records {loss}"), || {
            _ = take();
            let shown = machine.command(&format!("sequence show orders --store {store}")).run();
            shown.text().contains("stopped")
        });
        machine.refuses(&format!("sequence next orders --store {store}"), "orders");
        machine.refuses(
            &format!("store recover --same-server --nothing-was-lost --yes --store {store}"),
            "has lost writes",
        );

        drop(server);
        let tables = "DROP TABLE old_{nodes,sequences}; DROP TABLE idgen_{namespaces,nodes,sequences,server}";
        run(&expanded(tables), false);
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn a_running_process_records_each_loss_on_postgres() {
    let postgres = Postgres::start();
    each_loss_is_recorded(&postgres.address(), |sql, restarts| {
        postgres.query(sql);
        if restarts {
            postgres.restart();
        }
    });
}

#[test]
#[ignore = "needs MariaDB: scripts/test proxies"]
fn a_running_process_records_each_loss_on_mariadb() {
    let mut mariadb = MySql::mariadb(&["--sync-binlog=1"]);
    each_loss_is_recorded(&mariadb.empty_database("shop"), |sql, restarts| {
        mariadb.execute(&format!("USE shop; {sql}"));
        if restarts {
            mariadb.restart(&[]);
        }
    });
}

#[test]
fn an_ordered_sequence_skips_what_its_own_answer_says() {
    let machine = Machine::new();
    machine.ok("sequence create turns --ordered");
    machine.refuses("store recover --issued turns=5 --skip 1000 --yes", "'turns'");
    machine.ok("store recover --issued turns=5 --none-missing --yes");
    assert_eq!(machine.ok("sequence next turns"), "6\n");

    machine.ok("store recover --issued turns=6·--skip·100000 --none-missing --yes");
    assert_eq!(machine.ok("sequence next turns"), "100007\n");
}

#[test]
fn the_example_with_a_skip_of_0_keeps_the_flags_of_the_answer() {
    let machine = Machine::new();
    let answer = "lost=5·--plain·--limit·99";
    machine.refuses(
        &format!("store recover --issued {answer} --yes"),
        "'lost=5 --plain --limit 99 --skip 0'",
    );
    machine.ok(&format!("store recover --issued {answer}·--skip·0 --none-missing --yes"));
}
