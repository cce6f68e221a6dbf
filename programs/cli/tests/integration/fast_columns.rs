//! `inspect --add-column` and `convert` print the same whether or not the ids take a fast path.
//!
//! With a named scheme, only an id that needs no cleaning can take one. So the expected output comes
//! from a table with a mark around each id, which the reader removes.

use idgen::layout::Parts;
use idgen::snowflake::Snowflake;
use idgen::text::Form;
use idgen::uuid::UuidV7;
use idgen::{Scheme, UnixTime};
use idgen_testkit::SplitMix64;

use crate::program::Ended;
use crate::rows::run;

const NOW: &str = "2026-12-01";

/// 2026-03-01, at which every scheme is in use.
const START_MILLIS: i64 = 1_772_323_200_000;

/// 2027-03-01.
const FUTURE: UnixTime = UnixTime::from_seconds(1_803_859_200);

/// The mark, which occurs nowhere else in the input or the output.
const MARK: char = '`';

/// Enough rows for several reads and several batches, because the first never take a fast path.
const ROWS: i64 = 2_600;

const FUTURE_ROW: usize = 2_300;
const SERIAL_ROW: usize = 2_400;

fn id_at(scheme: &Scheme, time: UnixTime, random: &mut SplitMix64) -> Option<String> {
    let tick = scheme.timebase?.tick_at(time).ok()?;
    let payload = scheme.layout.unpack(u128::from(random.next_u64())).payload;
    let node = if scheme.name.as_str() == "twitter" { 320 + random.next_u64() % 64 } else { 0 };
    let word = scheme.pack(Parts { tick, node, sequence: 0, payload }).ok()?;
    Some(scheme.format(word).to_string())
}

/// Returns ids in the order of their times, or `None` if the scheme has no times in 2026.
fn ids_of(scheme: &Scheme) -> Option<Vec<String>> {
    let mut random = SplitMix64::new(165);
    let mut ids = Vec::new();
    for row in 0..ROWS {
        ids.push(id_at(scheme, UnixTime::from_millis(START_MILLIS + row * 30_011), &mut random)?);
    }

    // An empty cell leaves its batch on the fast path. The other ids need an error or a warning.
    ids[700].clear();
    ids[FUTURE_ROW] = id_at(scheme, FUTURE, &mut random)?;
    ids[SERIAL_ROW] = "12345".into();
    ids[2_500] = "no-id".into();
    Some(ids)
}

fn table(ids: &[String], mark: &str) -> String {
    let padding = "x".repeat(150);
    let mut table = String::from("number,id,text\n");
    for (number, id) in ids.iter().enumerate() {
        let mark = if id.is_empty() { "" } else { mark };
        table += &format!("{number},{mark}{id}{mark},{padding}\n");
    }
    table
}

fn add_column(flags: &str, table: &str) -> Ended {
    run(&format!("inspect --now {NOW} --column id --add-column time{flags}"), table)
}

/// Compares both paths, and returns standard error.
#[track_caller]
fn compare(flags: &str, ids: &[String]) -> String {
    let fast = add_column(flags, &table(ids, ""));
    let slow = add_column(flags, &table(ids, &MARK.to_string()));

    assert_eq!((fast.code, &fast.stderr), (slow.code, &slow.stderr), "{flags}");
    assert_eq!(fast.stdout.lines().count(), ids.len() + 1, "{flags}");
    for (fast, slow) in fast.stdout.lines().zip(slow.stdout.lines()) {
        assert_eq!(fast, slow.replace(MARK, ""), "{flags}");
    }
    fast.stderr
}

fn scheme(name: &str) -> Scheme {
    idgen_guess::find(name).unwrap().scheme.unwrap()
}

#[test]
fn a_named_scheme_gives_the_same_column_on_both_paths() {
    for entry in idgen::catalog() {
        let Some(ids) = ids_of(&entry.scheme) else { continue };
        let errors = compare(&format!(" --scheme {}", entry.scheme.name), &ids);
        assert!(errors.contains("the time is in the future"), "{errors}");
    }
}

#[test]
fn a_guessed_scheme_gives_the_column_of_the_named_one() {
    for (name, flags) in [("uuid-v7", " --scheme uuid"), ("uuid-v7", "")] {
        let mut ids = ids_of(&scheme(name)).unwrap();
        // A guess treats these two differently.
        ids.remove(SERIAL_ROW);
        ids.remove(FUTURE_ROW);

        let guessed = add_column(flags, &table(&ids, ""));
        let named = add_column(&format!(" --scheme {name}"), &table(&ids, &MARK.to_string()));
        assert_eq!((guessed.code, guessed.stderr.lines().count()), (1, 2), "{}", guessed.stderr);
        assert!(guessed.stdout == named.stdout.replace(MARK, ""), "{name}{flags}");
    }
}

#[test]
fn a_bare_number_is_noticed_after_many_uuids() {
    let errors = add_column("", &table(&ids_of(&scheme("uuid-v7")).unwrap(), "")).exits(2).stderr;
    assert!(errors.contains("a number such as 12345"), "{errors}");
}

#[test]
fn rounded_ids_are_noticed_after_many_nulls() {
    let mut ids = Vec::new();
    for id in &ids_of(&scheme("twitter")).unwrap()[..600] {
        ids.push(format!("{}0000", &id[..15]));
    }
    // The first id alone proves nothing.
    ids.splice(1..1, vec![String::new(); 2_000]);

    let errors = compare(" --scheme twitter", &ids);
    assert!(errors.contains("rounded by a spreadsheet"), "{errors}");
}

#[test]
fn convert_reads_ids_with_a_prefix_alike_on_both_paths() {
    let [uuids, snowflakes] = [Scheme::of::<UuidV7>(), Scheme::of::<Snowflake>()];
    let mut random = SplitMix64::new(193);
    for (scheme, prefix, form) in [
        (uuids, "user_", Form::Base32),
        (uuids, "User_", Form::Base32),
        (uuids, "", Form::Base32),
        (uuids, "req-", Form::Uuid),
        (snowflakes, "order_", Form::Base32),
        (snowflakes, "order-", Form::Decimal),
    ] {
        let times = (0..ROWS).map(|row| UnixTime::from_millis(START_MILLIS + row * 30_011));
        let ids = Vec::from_iter(times.map(|time| {
            let word = scheme.parse(&id_at(&scheme, time, &mut random).unwrap()).unwrap();
            format!("{prefix}{}", scheme.format_as(word, form).to_lowercase())
        }));

        let command = format!("convert {} hex --column id", scheme.name);
        let [fast, slow] =
            [String::new(), MARK.into()].map(|mark| run(&command, &table(&ids, &mark)));
        assert_eq!(fast.stdout, slow.stdout, "{prefix} {form}");
        let is_valid = !["", "User_"].contains(&prefix);
        assert_eq!(fast.stderr.is_empty(), is_valid, "{prefix} {form}: {}", fast.stderr);
    }
}
