//! Dumps, restarts and replayed binary logs of MariaDB and of MySQL.

use idgen_range::Loss;
use idgen_rig::MySql;

use super::{Shop, shell};
use crate::real_mysql::database;

fn maintenance_raises_no_alarm_but_a_dump_does(server: &MySql, engine: &str) {
    let name = engine.to_lowercase();
    let shop = Shop::open(&database(server, &name, engine));
    let tables = "idgen_namespaces, idgen_nodes, idgen_sequences, idgen_server";
    for statement in [
        &format!("OPTIMIZE TABLE {tables}"),
        &format!("ANALYZE TABLE {tables}"),
        "FLUSH TABLES",
        "FLUSH STATUS",
    ] {
        shop.continues_after(statement, || server.execute(&format!("USE {name}; {statement}")));
    }
    let elsewhere = Shop { address: format!("{}?timezone=%2B05:30", shop.address) };
    elsewhere.continues_after("another time zone", || ());
    server.restore(&name);
    shop.has_noticed("a restored dump", Loss::Restored);
}

fn every_loss_is_noticed(mut server: MySql) {
    std::thread::scope(|scope| {
        for engine in ["MEMORY", "InnoDB"] {
            let server = &server;
            scope.spawn(move || maintenance_raises_no_alarm_but_a_dump_does(server, engine));
        }
        let shop = Shop::open(&database(&server, "writes", "InnoDB"));
        shop.refuses_writes_across(|| server.restore("writes"));
    });
    for engine in ["MEMORY", "InnoDB"] {
        a_restart_is_told_from_a_restore(&mut server, engine);
    }
    the_canary_tells_a_dump_from_maintenance(&mut server);
}

fn the_canary_tells_a_dump_from_maintenance(server: &mut MySql) {
    let old = Shop::open(&database(server, "old", "InnoDB"));
    let advice = old.store().check().into_iter().find(|it| it.fact.contains("lacks the column"));
    let advice = advice.unwrap().remedy.unwrap();
    old.continues_after(&advice, || {
        server.execute(&format!("USE old; {}", advice.split('`').nth(1).unwrap()))
    });

    let shop = Shop::open(&format!("{}?durable=true", server.empty_database("canary")));
    let optimize = "OPTIMIZE TABLE canary.idgen_server";
    shop.continues_after(optimize, || server.execute(optimize));
    for what in ["a dump whose time of writing is forgotten", "a second one"] {
        server.restore("canary");
        server.execute(optimize);
        shop.has_noticed(what, Loss::Restored);
    }
    shell(&format!("cd {}/data; chown -R --reference=. canary", server.folder.path().display()));
    server.restart(&[]);
    shop.next().unwrap(); // chown is no restore
}

/// With `durable=true`, sequences go on after a restart. They must not after a restore.
fn a_restart_is_told_from_a_restore(server: &mut MySql, engine: &str) {
    let name = format!("replayed_{}", engine.to_lowercase());
    let remove = format!("DROP DATABASE {name}");
    server.close_log();
    let shop = Shop::open(&database(server, &name, engine));
    let replay = server.close_log();
    shop.next().unwrap();
    server.execute(&remove);
    shell(&replay);
    shop.has_noticed("a log that was replayed into the running server", Loss::Restored);

    let alter = format!("ALTER TABLE {name}.idgen_server ENGINE=InnoDB");
    shop.continues_after("ALTER", || server.execute(&alter));
    server.restart(&[]);
    shop.has_noticed("a crash with the token in InnoDB", Loss::NewIncarnation);

    server.execute(&remove);
    shell(&replay);
    shop.has_noticed("a log that was replayed after a restart", Loss::Restored);

    if engine == "InnoDB" {
        server.restore(&name);
        server.restart(&[]);
        shop.has_noticed("a restored dump, and then a restart", Loss::Restored);
    }
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb() {
    every_loss_is_noticed(MySql::mariadb(&["--sync-binlog=1"]));
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql() {
    every_loss_is_noticed(MySql::oracles(&[]));
}
