//! Tests the takeover of another system's counter, such as a database sequence or a Redis key.
//! idgen must stop the counter while that system's clients are still taking numbers from it.

use std::sync::mpsc;
use std::{env, process, thread};

use idgen_range::Stride;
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
    move |sql| Ok(runtime.block_on(connection.fetch_all(sql))?.first().map(|row| row.get(0)))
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
        let source = Source::database_sequence(&url, &name, 0);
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
            let report = Source::database_sequence(&url, &name, headroom).stop().unwrap();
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
            assert!(Source::database_sequence(&url, name, 0).stop().is_err());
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
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_select_limit_hides_no_leaf_tag() {
    let server = idgen_rig::MySql::mariadb(&[]);
    let address = server.empty_database("leaf");
    server.execute(
        "CREATE TABLE leaf.tags (biz_tag varchar(128), max_id bigint); \
         INSERT INTO leaf.tags VALUES ('a', 10), ('b', 20); SET GLOBAL sql_select_limit = 1",
    );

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
