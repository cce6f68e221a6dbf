//! Tests the takeover of another system's counter, such as a database sequence or a Redis key.
//! idgen must stop the counter while that system's clients are still taking numbers from it.

use std::sync::mpsc;
use std::{env, process, thread};

use idgen_range::Stride;
#[cfg(unix)]
use idgen_rig::{MySql, Postgres, Redis, wait_until};
use idgen_store::takeover::{Counter, Source};
use sqlx::{AnyConnection, Connection, Executor, Row};

/// Stops the source while two clients are taking numbers from it. Checks that the clients then
/// fail, and that all their numbers are below the reported next number.
fn stop_under_load<C: FnMut() -> Option<i64>>(
    source: &Source,
    client: impl Fn() -> C + Sync,
) -> Counter {
    assert!(!source.inspect().unwrap().was_stopped);
    let (report, greatest) = thread::scope(|scope| {
        // The channel has no buffer, so each client waits until this thread receives its number.
        // The clients end when the receiver is dropped.
        let (sender, numbers) = mpsc::sync_channel(0);
        for (sender, client) in [(sender.clone(), &client), (sender, &client)] {
            scope.spawn(move || std::iter::from_fn(client()).try_for_each(|it| sender.send(it)));
        }
        let early = numbers.iter().take(30).max();
        let stop = scope.spawn(|| source.stop().unwrap());
        let late = numbers.iter().scan(0, |after_stop, number| {
            *after_stop += u32::from(stop.is_finished());
            assert!(*after_stop < 1_000, "the source is not stopped");
            Some(number)
        });
        let greatest = late.max().max(early).unwrap();
        (stop.join().unwrap(), greatest)
    });
    let counter = report.counters[0].clone();
    assert!(greatest.cast_unsigned() < counter.next, "{greatest} and {counter:?}");
    let again = source.stop().unwrap();
    assert_eq!((report.was_stopped, again.was_stopped), (false, true));
    assert_eq!(again.counters, report.counters);
    counter
}

/// A session that runs statements, and returns the number in the first row, if there is a row.
fn session(url: &str) -> impl FnMut(&str) -> sqlx::Result<Option<i64>> + use<> {
    sqlx::any::install_default_drivers();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let mut connection = runtime.block_on(AnyConnection::connect(url)).unwrap();
    move |sql| {
        Ok(runtime
            .block_on(connection.fetch_all(sqlx::AssertSqlSafe(sql)))?
            .first()
            .map(|row| row.get(0)))
    }
}

fn sql_client<'a>(url: &str, sql: &'a str) -> impl FnMut() -> Option<i64> + use<'a> {
    let mut run = session(url);
    move || run(sql).ok()?
}

/// Returns the address of each database, with the quote character that it needs around a sequence's
/// name in `nextval`.
fn databases() -> [(String, &'static str); 2] {
    [("IDGEN_TEST_POSTGRES", "'"), ("IDGEN_TEST_MYSQL", "")]
        .map(|(variable, quote)| (env::var(variable).unwrap(), quote))
}

#[test]
#[ignore = "needs PostgreSQL and MariaDB: scripts/test stores"]
fn a_database_sequence_ends_above_its_cached_numbers() {
    for (url, quote) in databases() {
        let name = format!("busy_{}", process::id());
        let settings = "START WITH 8 INCREMENT BY 2 MAXVALUE 2147483647 CACHE 7";
        session(&url)(&format!("CREATE SEQUENCE {name} {settings}")).unwrap();
        let next = format!("SELECT nextval({quote}{name}{quote})");
        let source = Source::database_sequence(&url, &name, 0).above(0);
        let counter = stop_under_load(&source, || sql_client(&url, &next));
        assert_eq!((counter.stride, counter.limit), (Stride::EVEN, 2_147_483_647));
    }
}

#[test]
#[ignore = "needs PostgreSQL and MariaDB: scripts/test stores"]
fn old_clients_get_the_headroom_and_no_more() {
    for (url, quote) in databases() {
        // Each case is: how many numbers the old client has taken, how many more it is allowed (the
        // headroom), and which numbers it really gets after the sequence is stopped.
        //
        // In the second case, the client gets the numbers 1 and 2 although the headroom is 0. idgen
        // stops a sequence by lowering its maximum, and the maximum must stay above the minimum,
        // which is 1.
        for (used, headroom, left) in [(3, 4, 4..8), (0, 0, 1..3)] {
            let name = format!("headroom_{headroom}_{}", process::id());
            session(&url)(&format!("CREATE SEQUENCE {name} CACHE 1")).unwrap();
            let next = format!("SELECT nextval({quote}{name}{quote})");
            let mut old = std::iter::from_fn(sql_client(&url, &next));
            assert_eq!(old.by_ref().take(used).count(), used);
            let report = Source::database_sequence(&url, &name, headroom).above(0).stop().unwrap();
            assert_eq!(report.counters[0].next.cast_signed(), left.end);
            assert_eq!(Vec::from_iter(old.take(99)), Vec::from_iter(left));
        }
    }
}

#[test]
#[ignore = "needs PostgreSQL and MariaDB: scripts/test stores"]
fn unsuitable_sources_are_left_unchanged() {
    for (url, quote) in databases() {
        let (mut run, name) = (session(&url), format!("cycling_{}", process::id()));
        run(&format!("CREATE SEQUENCE {name} CYCLE")).unwrap();
        for name in [&name, &format!("{name}; DROP SEQUENCE {name}"), "missing"] {
            assert!(Source::database_sequence(&url, name, 0).above(0).stop().is_err());
            assert!(Source::leaf_table(&url, name).stop().is_err());
        }
        let next = format!("SELECT nextval({quote}{name}{quote})");
        assert!((1..5).all(|number| run(&next).unwrap() == Some(number)));
    }
}

#[test]
#[ignore = "needs PostgreSQL and MariaDB: scripts/test stores"]
fn leaf_gets_no_more_ranges() {
    for (url, _) in databases() {
        let table = format!("leaf_{}", process::id());
        let create = format!(
            "CREATE TABLE {table} (biz_tag varchar(128) PRIMARY KEY, max_id bigint, step int); \
             INSERT INTO {table} VALUES ('busy', 1, 2000), ('leaf-segment-test', 41, 10)"
        );
        session(&url)(&create).unwrap();
        let reserve = format!(
            "BEGIN; UPDATE {table} SET max_id = max_id + step WHERE biz_tag = 'busy'; \
             SELECT max_id FROM {table} WHERE biz_tag = 'busy'; COMMIT"
        );
        let source = Source::leaf_table(&url, &table);
        stop_under_load(&source, || sql_client(&url, &reserve));
        let idle = &source.inspect().unwrap().counters[1];
        assert_eq!((&*idle.name, idle.next), ("leaf-segment-test", 42));
    }
}

#[test]
#[cfg(unix)]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_select_limit_hides_no_leaf_tag() {
    let server = MySql::mariadb(&[]);
    let address = server.empty_database("leaf");
    server.execute(&format!(
        "USE leaf; {COUNTERS}; SET GLOBAL sql_select_limit = 1, \
         GLOBAL sql_mode = 'EMPTY_STRING_IS_NULL,PAD_CHAR_TO_FULL_LENGTH'"
    ));

    let counters = Source::leaf_table(&address, "tags").stop().unwrap().counters;
    assert_eq!(Vec::from_iter(counters.iter().map(|counter| &counter.name)), ["a", "b"]);
}

#[test]
#[cfg(unix)]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_limit_on_group_concat_stops_no_takeover() {
    let server = MySql::mariadb(&[
        "--group-concat-max-len=65536",
        "--maximum-group-concat-max-len=65536",
        "--sql-mode=TRADITIONAL",
    ]);
    let address = server.empty_database("leaf");
    server.execute(&format!("USE leaf; {COUNTERS}"));

    assert_eq!(Source::leaf_table(&address, "tags").stop().unwrap().counters.len(), 2);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_counter_of_redis_fails_instead_of_repeating() {
    let (url, key) = (env::var("IDGEN_TEST_REDIS").unwrap(), &format!("old:{}", process::id()));
    let connect = || redis::Client::open(&*url).unwrap().get_connection().unwrap();
    let source = Source::redis_counter(&url, key);
    assert!(source.stop().unwrap_err().to_string().contains("no key"));
    // Use a value too large for a Lua number to hold exactly, to check that the script does not
    // round it.
    redis::cmd("SET").arg(key).arg(1_u64 << 62).exec(&mut connect()).unwrap();
    stop_under_load(&source, || {
        let mut connection = connect();
        move || redis::cmd("INCR").arg(key).query(&mut connection).ok()
    });
}

#[cfg(unix)]
const COUNTERS: &str = "CREATE TABLE tags (biz_tag char(20), max_id bigint); \
    INSERT INTO tags VALUES ('a', 10), ('b', 20)";

#[cfg(unix)]
#[track_caller]
fn assert_refused_as_replica(source: &Source) {
    for error in [source.stop(), source.inspect()].map(|report| report.unwrap_err().to_string()) {
        assert!(error.contains("is a replica"), "{error}");
    }
}

/// `replicate` is the statement that connects to the primary, without its port.
#[cfg(unix)]
fn stops_no_counter_on_a_replica(primary: &MySql, replica: &MySql, replicate: &str) {
    replica.execute(&format!("{replicate} = {}; START REPLICA", primary.port));
    primary.execute("GRANT ALL ON *.* TO app@localhost");
    primary
        .execute(&format!("CREATE DATABASE leaf; USE leaf; {COUNTERS}; CREATE TABLE done (n int)"));
    wait_until("the replica has the tables", || {
        let done = "SELECT count(*) FROM information_schema.tables WHERE table_name = 'done'";
        replica.query(done) == "1"
    });
    let [on_primary, on_replica] =
        [primary, replica].map(|server| Source::leaf_table(&server.address("leaf"), "tags"));

    assert_eq!(on_primary.inspect().unwrap().warnings, [""; 0]);
    assert!(on_replica.stop().unwrap_err().to_string().contains("replicates from"));
    replica.execute("SET GLOBAL read_only = 1");
    assert_refused_as_replica(&on_replica);

    // An operator may freeze the primary first.
    primary.execute("SET GLOBAL read_only = 1");
    assert!(on_primary.stop().unwrap_err().to_string().contains("is read-only"));
    on_primary.on_primary().stop().unwrap();

    // Once the replica shows the stopped counter, a takeover through it changes nothing.
    wait_until("the replica has the change", || {
        on_replica.inspect().is_ok_and(|report| report.was_stopped)
    });
    assert!(on_replica.stop().unwrap().was_stopped);
}

/// Makes a pair of the frozen `primary` and its `replica`, and stops a counter on the former.
#[cfg(unix)]
fn stops_a_counter_on_a_frozen_half(primary: &MySql, replica: &MySql, replicate: &str) {
    primary.execute(&format!("{replicate} = {}; START REPLICA", replica.port));
    primary.execute(&format!("CREATE DATABASE pair; USE pair; {COUNTERS}"));
    let [on_primary, on_replica] =
        [primary, replica].map(|server| Source::leaf_table(&server.address("pair"), "tags"));
    wait_until("the primary replicates", || {
        on_primary.inspect().unwrap_err().to_string().contains("one of two primaries")
    });

    assert!(!on_primary.on_primary().stop().unwrap().was_stopped);
    wait_until("the other half has the change", || {
        on_replica.inspect().is_ok_and(|report| report.was_stopped)
    });
}

#[test]
#[cfg(unix)]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_stops_no_counter_on_a_replica() {
    let primary = MySql::mariadb(&[]);
    let replica = MySql::mariadb(&["--server-id=2"]);
    let replicate = "CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_USER = 'root', MASTER_PORT";
    stops_no_counter_on_a_replica(&primary, &replica, replicate);

    replica.execute("CREATE SEQUENCE leaf.orders");
    let source = Source::database_sequence(&replica.address("leaf"), "orders", 0).above(0);
    assert_refused_as_replica(&source);
    stops_a_counter_on_a_frozen_half(&primary, &replica, replicate);
}

#[test]
#[cfg(unix)]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql_stops_no_counter_on_a_replica() {
    let primary = MySql::oracles(&[]);
    let replica = MySql::oracles(&["--server-id=2"]);
    let replicate =
        "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_USER = 'root', SOURCE_PORT";
    stops_no_counter_on_a_replica(&primary, &replica, replicate);
    stops_a_counter_on_a_frozen_half(&primary, &replica, replicate);
}

#[test]
#[cfg(unix)]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_stops_no_counter_on_a_standby_and_hides_no_tag() {
    let primary = Postgres::start();
    let address = primary.address();
    let hidden = "CREATE ROLE leaf LOGIN; GRANT CREATE ON SCHEMA public TO leaf; \
        ALTER TABLE tags OWNER TO leaf, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; \
        CREATE POLICY only_a ON tags USING (biz_tag = 'a')";
    session(&address)(&format!("{COUNTERS}; {hidden}")).unwrap();

    let standby = Postgres::standby_of(&address);
    assert_refused_as_replica(&Source::leaf_table(&standby.address(), "tags"));

    let error = Source::leaf_table(&address.replace("idgen@", "leaf@"), "tags").stop().unwrap_err();
    assert!(error.to_string().contains("shows this role only 1 of the 2 tags"), "{error}");
    let report = Source::leaf_table(&address, "tags").inspect().unwrap();
    assert!(!report.was_stopped && report.warnings.is_empty(), "{report:?}");

    // A preview cannot count the rows, so it warns unless the policies are plainly open.
    let owner = Source::leaf_table(&address.replace("idgen@", "leaf@"), "tags");
    for (change, is_open) in [
        ("CREATE POLICY others ON tags TO idgen USING (true)", false),
        ("CREATE POLICY updates ON tags FOR UPDATE USING (true)", false),
        ("CREATE POLICY everything ON tags USING (true)", true),
        ("CREATE POLICY narrow ON tags AS RESTRICTIVE TO leaf USING (biz_tag = 'a')", false),
        ("DROP POLICY narrow ON tags", true),
    ] {
        session(&address)(change).unwrap();
        assert_eq!(owner.inspect().unwrap().warnings.is_empty(), is_open, "{change}");
    }

    // A policy with a condition is no obstacle if all rows meet it.
    session(&address)("ALTER POLICY everything ON tags USING (current_user = 'leaf')").unwrap();
    let stopped = owner.stop().unwrap();
    assert_eq!((stopped.counters, stopped.warnings), (report.counters, Vec::new()));
    let forced = "SELECT count(*) FROM pg_class WHERE relforcerowsecurity";
    assert_eq!(session(&address)(forced).unwrap(), Some(1));

    // After the rename, nothing can be checked any more.
    assert!(owner.stop().unwrap().warnings[0].contains("may hide tags"));
    session(&address)("CREATE POLICY none ON tags_moved_to_idgen AS RESTRICTIVE USING (false)")
        .unwrap();
    let error = owner.inspect().unwrap_err().to_string();
    session(&address)(error.split('`').nth(1).expect(&error)).unwrap();
    assert_eq!(owner.inspect().unwrap().counters.len(), 2);
}

#[test]
#[cfg(unix)]
#[ignore = "needs Redis: scripts/test stores"]
fn redis_stops_no_counter_on_a_writable_replica() {
    let primary = Redis::start();
    primary.send("SET orders 2");
    let replica = primary.lagging_replica();
    replica.send("CONFIG SET replica-read-only no");
    replica.send("ACL SETUSER old on >secret ~* +get +set +evalsha +script");

    let address = replica.address().replace("//", "//old:secret@");
    assert_refused_as_replica(&Source::redis_counter(&address, "orders"));
    assert_eq!(
        Source::redis_counter(&primary.address(), "orders").stop().unwrap().warnings,
        [""; 0]
    );
}
