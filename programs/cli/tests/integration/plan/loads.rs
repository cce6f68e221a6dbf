//! Tests the planner's answer for workloads from a hobby project to a billion ids a second. The
//! comment on each test works out the expected answer.
//!
//! The calculations use these defaults:
//!
//! - Ids are needed for 10 years. That is 3.156e8 s, or 3.156e11 ms, which takes 39 bits.
//! - A fleet needs one node id for each generator, plus 25 % for deployments, plus the node ids
//!   that killed processes still block.
//! - The busiest generator gets 1.5 times its even share of the peak rate.
//! - On PostgreSQL, a UUID takes 17.1 bytes more than an integer, and a GB of storage costs $1.20 a
//!   year. At one id a second, the database holds 1.578e8 ids on average over the 10 years. At that
//!   rate, UUIDs cost $3.24 a year more than integers. The cost grows in proportion to the rate.
//! - A machine, such as the one for the store of node ids, costs $877 a year.
//! - The chance of a collision is about the number of pairs of ids, divided by 2 to the power of
//!   the random bits. UUIDv4 has 122 random bits. UUIDv7 has 73, but only ids from the same
//!   millisecond can collide.

use std::fs;
use std::time::Duration;

use idgen::clock::Clock;
use idgen::config::validate_config;
use serde_json::Value;

use super::run::{assert_near, json, scripted, stdout, text};

/// At 500 ids a day, integers would save only 2 cents a year (500 / 86,400 × $3.24). A store for
/// their node ids would cost far more.
#[test]
fn a_hobby_project_takes_uuids() {
    let plan = assert_answer("--rate 500/day", "uuid-v7", &[]);
    assert_near(&plan["capacity"]["ids_per_year"], 500.0 * 365.25);
    assert_eq!(plan["runner_up"]["name"], "snowflake");
}

/// Integer ids need a store for their node ids, whose machine costs $877 a year. At 200 ids a
/// second they save only $648 in storage (200 × $3.24). At 300 ids a second they save $971, which
/// pays for the machine.
#[test]
fn a_shop_takes_integers_once_they_pay_for_a_store() {
    assert_answer("--rate 200/s --peak 10x --machines 6", "uuid-v7", &[]);
    assert_answer("--rate 300/s --peak 10x --machines 6", "snowflake", &[]);
}

/// js53 has 64 node ids, and the fleet needs 6 (4 machines, 1 for deployments and 1 for restarts).
/// Each node id allows 64,000 ids a second, and the busiest generator needs 750 (2,000 × 1.5 / 4).
#[test]
fn a_small_web_app_fits_javascript() {
    let plan = assert_answer("--rate 50/s --peak 2k/s --machines 4 --javascript", "js53", &[]);
    assert_eq!(plan["fleet"]["node_ids"], 6.0);
}

/// All three fields fit in snowflake:
///
/// - Time needs 41 bits: from the epoch in 2020 to 2056 is 1.14e12 ms, just over 2^40.
/// - The node field needs 8 bits, for 251 node ids (200 machines, 50 for deployments and 1 for
///   restarts).
/// - The sequence needs 1 bit: the busiest generator issues 1,125 ids a second (150,000 × 1.5 /
///   200), or up to 2 in a tick.
#[test]
fn a_social_network_takes_snowflake() {
    let plan =
        assert_answer("--rate 6k/s --peak 150k/s --machines 200 --years 30", "snowflake", &[]);
    assert_eq!(bits_needed(&plan), [41, 8, 1]);
}

/// This fleet is too large for the 6 node bits of js53, but a custom layout fits in 53 bits:
///
/// - Time needs 39 bits, because 15 years are 4.73e11 ms. These bits last for 6,362.9 days.
/// - The node field needs 9 bits, for 376 node ids.
/// - The sequence needs 5 bits: the busiest generator issues 25,000 ids a second (5e6 × 1.5 / 300),
///   or 25 in a tick.
#[test]
fn a_large_fleet_fits_javascript_with_its_own_layout() {
    let load = "--rate 200k/s --peak 5M/s --machines 300 --years 15 --javascript";
    let plan = assert_answer(load, "39:9:5", &[]);
    assert_eq!(plan["capacity"]["last_day"], "2043-06-03");
    assert_eq!(plan["runner_up"]["name"], "snowflake");
}

/// A JavaScript number has 53 bits:
///
/// - The node field needs 12 bits, for 3,753 node ids (3,000 machines, 750 for deployments and 3
///   for restarts).
/// - The sequence gets its minimum of 4 bits.
/// - That leaves 37 bits for time. Ticks of 1 ms would need 39 bits, but ticks of 10 ms need
///   only 35.
///
/// The time field and the node field each get one of the 2 spare bits.
#[test]
fn tills_fit_javascript_with_a_longer_tick() {
    let plan = assert_answer("--rate 1k/s --machines 3000 --javascript", "36:13:4", &[]);
    assert_eq!(plan["answer"]["title"], "layout 36:13:4 with ticks of 10 ms");
}

/// The fleet needs 25,014 node ids. Snowflake has only 1,024, but sonyflake has 65,536. Its lower
/// rate is no problem: it allows 25,600 ids a second, and the busiest gateway needs 7.5.
#[test]
fn many_quiet_gateways_take_sonyflake() {
    let plan = assert_answer("--rate 100k/s --machines 20,000", "sonyflake-v2", &[]);
    assert_eq!(plan["fleet"]["node_ids"], 25_014.0);
}

/// Each killed process blocks its node id for 60 s, so 20 restarts a second block 1,200 node ids.
/// With 500 machines and 125 more for deployments, the fleet needs 1,825.
///
/// The store gets 140 writes a second. The 500 machines each renew their lease every 5 s, which
/// makes 100 writes. The 20 restarts take two writes each, which makes 40.
#[test]
fn autoscaling_uses_up_the_node_ids_of_snowflake() {
    let plan = assert_answer("--rate 50k/s --machines 500 --restarts 20/s", "sonyflake-v2", &[]);
    assert_eq!(plan["fleet"]["node_ids"], 1_825.0);
    assert_eq!(plan["fleet"]["store_writes_per_second"], 140.0);
}

/// A reserve has 510 node ids: the upper half, without the database's two. 100 machines and 25 more
/// for deployments need one each. A kill every second blocks 3,600 more.
#[test]
fn a_reserve_is_recommended_if_its_node_ids_suffice() {
    for (load, advice) in [
        ("--machines 100", "needs 130 of the 510 node ids"),
        ("--machines 100 --restarts 1/s", "it needs 3,725 node ids, but has only 510"),
        ("--machines 500", "it would leave room for only 510 generators"),
    ] {
        let plan =
            stdout(&std::env::temp_dir(), &format!("plan --scheme snowflake --rate 50k/s {load}"));
        let plan = Vec::from_iter(plan.split_whitespace()).join(" ");
        assert!(plan.contains(advice), "{plan}");
    }
}

/// The machine needs 100,000 ids in each tick, and one node id provides 4,096. That takes 24.4 node
/// ids, which is rounded up to a block of 32.
#[test]
fn one_fast_machine_takes_a_block_of_node_ids() {
    let plan = assert_answer("--rate 100M/s", "snowflake", &[]);
    assert_eq!(plan["capacity"]["burst"]["sustained_rate"], 32.0 * 4_096_000.0);
}

/// Time needs 39 bits. The node field needs 14 bits, for 12,507 node ids. The sequence needs 8
/// bits, for the busiest generator's 150 ids in a tick. Together that is 61 of the 63 usable bits.
/// The time field and the node field each get one of the 2 spare bits.
#[test]
fn a_billion_a_second_still_fit_64_bits() {
    let plan = assert_answer("--rate 1B/s --machines 10,000", "40:15:8", &[]);
    assert_eq!(bits_needed(&plan), [39, 14, 8]);
}

/// In 400 years there are 1.26e19 ids, which is more than 2^63, so 64 bits are not enough.
///
/// UUIDv7 is no option either, because it would have about 668 collisions (5e11 pairs of ids in
/// each millisecond × 1.26e13 ms / 2^73).
///
/// The answer is nano128. Its time field counts nanoseconds in 64 bits, which lasts until 2554.
#[test]
fn a_billion_a_second_for_centuries_need_128_bits() {
    assert_answer("--rate 1B/s --machines 10,000 --years 400 --bits 64", "nano128", &["bits"]);
}

/// This load needs 3.16e17 ids, but a JavaScript number has only 2^53 = 9.01e15 exact values. Even
/// a plain counter, which is the runner-up, would use them up in 104 days.
#[test]
fn a_billion_a_second_cannot_be_javascript_numbers() {
    let plan =
        assert_answer("--rate 1B/s --machines 10,000 --javascript", "40:15:8", &["javascript"]);
    assert_eq!(plan["runner_up"]["gives_way"][0]["instead"], "Ids end on 2026-04-15.");
}

/// A layout with a time field sets aside enough values for the peak rate in every tick, whether
/// they are used or not. Here that takes 1.6e16 values (5e7 a second × 3.156e8 s), but JavaScript
/// has only 2^53 = 9.01e15. A plain counter fits, because it skips no values between peaks: it
/// needs only 3.2e14.
#[test]
fn high_peaks_fit_javascript_as_plain_numbers() {
    let load = "--rate 1M/s --peak 50M/s --machines 2000 --javascript";
    assert_eq!(
        assert_answer(load, "number ranges", &[])["answer"]["architecture"],
        "ticket-server"
    );
}

/// The ids are needed until 2126, but snowflake ends in 2089. Sonyflake has 2^39 ticks of 10 ms,
/// which last for 174 years from 2025.
#[test]
fn an_archive_outlives_snowflake() {
    let plan =
        assert_answer("--rate 100/s --machines 3 --years 100 --bits 64", "sonyflake-v2", &[]);
    assert_eq!(plan["capacity"]["last_day"], "2199-03-19");
}

/// Instagram's layout is only the runner-up, because its ids turn negative in 2046 (2^40 ms after
/// its epoch in 2011).
///
/// A custom layout needs 39 bits for time, 11 for the shard and 4 for the sequence, which leaves 9
/// spare bits. Time gets 2 of them and then lasts 69 years. The sequence gets the other 7.
#[test]
fn shards_make_their_own_ids() {
    let plan = assert_answer("--rate 10k/s --shards 2000", "41:11:11", &[]);
    assert_eq!(plan["answer"]["architecture"], "sharded-database");
    assert_eq!(plan["runner_up"]["name"], "instagram");
    assert!(
        text("--rate 10k/s --shards 16 --database mysql --scheme instagram")
            .contains("one process for each")
    );
}

/// `sharded` has 1,024 shards and 64 node ids, each with 64,000 ids a second.
#[test]
fn replicas_that_write_to_any_shard_get_sharded_while_it_has_room() {
    let load = "--shards 256 --database mysql --architecture embedded";
    for (rest, shell) in [
        ("--rate 5k/s --machines 20", "STORE\"\nidgen generate sharded --shard 0"),
        ("--rate 5k/s --machines 40", "--no-reserve\nidgen generate sharded --shard 0"),
        ("--rate 200k/s --machines 2", "idgen generate --config idgen.toml --shard 0"),
    ] {
        let plan = assert_answer(&format!("{load} {rest}"), "sharded", &[]);
        assert!(plan["setup"]["shell"].as_str().unwrap().contains(shell), "{}", plan["setup"]);
    }
    for rest in ["--rate 5k/s --machines 60", "--rate 5M/s --machines 20"] {
        let load = format!("{load} {rest}");
        assert!(text(&load).contains("shard(data)=8"), "{rest}");
        configuration_works(&load);
    }
}

#[test]
fn a_load_does_not_fit_if_the_printed_setup_cannot_sustain_it() {
    for (fits, fails, load) in [
        ("--rate 64k/s", "--rate 65k/s", "--scheme sharded"),
        ("--batch 100k", "--batch 1M", "--scheme sharded --rate 1 --architecture ticket"),
        ("--shards 1024", "--shards 1025", "--scheme sharded --rate 1"),
        ("--machines 62", "--machines 63", "--scheme js53 --rate 1 --surge 0 --restarts 0"),
        ("--rate 1M/s", "--rate 2M/s", "--scheme lamport --machines 2"),
        ("--window 60s", "--window 10s", "--scheme nano128 --rate 1 --machines 200k"),
        ("--sorted", "--causal", "--scheme hlc --rate 1 --architecture ticket"),
        ("--scheme sharded", "--scheme instagram", "--shards 8 --rate 1 --architecture ticket"),
    ] {
        assert!(text(&format!("{load} {fits}")).starts_with("This load fits"), "{load}");
        assert!(text(&format!("{load} {fails}")).starts_with("This load does not fit"), "{load}");
    }
}

#[test]
fn a_plan_says_so_if_a_longer_window_would_meet_every_wish() {
    let load = "--rate 100M/s --machines 100k --sorted";
    let plan = json(load);
    let reason = plan["runner_up"]["reason"].as_str().unwrap();
    assert!(reason.contains("try a longer --window"), "{reason}");
    assert!(text(&format!("{load} --window 60s")).starts_with("Use layout"));
}

/// Integer ids would save $3,240 a year in storage. But they need node ids, and each of the 5
/// million machines would renew its lease every 5 s. Those writes to the store would cost $3.2
/// million.
#[test]
fn millions_of_sensors_are_not_worth_a_store() {
    assert_answer("--rate 1k/s --machines 5M", "uuid-v7", &[]);
    assert_answer("--rate 1k/s --machines 5M --bits 64", "database sequence", &[]);
    let leased = json("--rate 1k/s --machines 5M --scheme nano128");
    assert!(leased["answer"]["gives_way"].to_string().contains("too many for one store"));
}

/// With 100 machines and 20,000 ids in each millisecond, the chance of a collision is:
///
/// - 1 in 150 for UUIDv7 (20,000² / 2 pairs × 3.156e11 ms / 2^73), which is too high.
/// - 3.7e-6 for UUIDv4 ((6.3e15 ids)² / 2 / 2^122).
///
/// A single machine can still use UUIDv7, because all its ids come from one counter.
#[test]
fn a_fast_fleet_without_a_store_needs_more_random_bits() {
    assert_answer("--rate 20M/s --machines 100 --no-coordination", "uuid-v4", &[]);
    assert_answer("--rate 20M/s --bits 128", "uuid-v7", &[]);
}

/// UUIDv4 is harder to guess: each id has 122 new random bits. A UUIDv7 has only 54, because it
/// also holds a time and a counter. UUIDv7 wins only if the ids must also be sorted.
#[test]
fn links_take_the_most_random_bits() {
    assert_answer("--rate 10/s --unguessable", "uuid-v4", &[]);
    assert_answer("--rate 10/s --unguessable --sorted", "uuid-v7", &[]);
}

/// A signed 32-bit column holds 2^31 numbers. They last for 24,855 days at the average rate, and
/// for 248 days at the peak rate.
#[test]
fn order_numbers_fit_32_bits() {
    let plan =
        assert_answer("--rate 1/s --peak 100/s --sequential --bits 32", "database sequence", &[]);
    assert_eq!(plan["capacity"]["last_day"], "2094-01-19");
    assert_eq!(plan["capacity"]["last_day_at_peak"], "2026-09-06");
}

/// One database handles 20,000 requests a second, so it cannot issue 100,000 single numbers. With
/// ranges of 1,000 numbers, only 100 requests a second are needed.
#[test]
fn a_busy_counter_outgrows_its_database() {
    let load = "--rate 100k/s --machines 50 --architecture database-sequence";
    let plan = assert_answer(load, "number ranges", &["architecture"]);
    assert_eq!(plan["architectures"][1]["requests_per_second"], 100.0);
}

/// Without coordination the ids must be random, and a signed 64-bit integer is too small for that.
/// Its 63 random bits would give 540,000 collisions ((3.156e12 ids)² / 2 / 2^63).
///
/// With UUIDv7 and 10 ids in each millisecond, the chance of a collision is 1.67e-9 (10² / 2 pairs
/// × 3.156e11 ms / 2^73).
#[test]
fn phones_without_a_server_need_uuids() {
    let plan = assert_answer(
        "--rate 10k/s --machines 5M --no-coordination --bits 64",
        "uuid-v7",
        &["bits"],
    );
    assert_near(&plan["collisions"]["lifetime"], 1.67e-9);
}

/// These ids are not stored, so 128 bits cost nothing extra. With 500 ids in each millisecond, the
/// chance of a collision is 4.18e-6 (500² / 2 pairs × 3.156e11 ms / 2^73).
#[test]
fn request_ids_take_uuids() {
    let plan = assert_answer("--rate 500k/s --machines 800 --keep 0", "uuid-v7", &[]);
    assert_near(&plan["collisions"]["lifetime"], 4.18e-6);
}

/// The load asks for ids that are both private and sorted. These conflict, because ids that sort by
/// time reveal when they were made. The planner gives up sorting, and chooses UUIDv4. Its chance of
/// a collision is 9.37e-15 ((3.156e11 ids)² / 2 / 2^122).
#[test]
fn private_ids_cannot_be_sorted() {
    let plan =
        assert_answer("--rate 1k/s --private --unguessable --sorted", "uuid-v4", &["sorted"]);
    assert_near(&plan["collisions"]["lifetime"], 9.37e-15);
}

/// A hybrid clock draws a random 64-bit node id at each start. Nine machines that restart daily
/// start 32,882 times in total (9 × 3,653.5). The chance that two starts draw the same node id is
/// 2.93e-11 (32,882² / 2 / 2^64).
///
/// If ids must fit in 64 bits, the answer is a Lamport clock, which has 1,024 node ids. The fleet
/// needs 13 (9 machines, 3 for deployments and 1 for restarts).
#[test]
fn replicas_take_a_logical_clock() {
    let plan = assert_answer("--rate 20k/s --machines 9 --causal", "hlc", &[]);
    assert_near(&plan["collisions"]["lifetime"], 2.93e-11);
    assert_answer("--rate 20k/s --machines 9 --causal --bits 64", "lamport", &[]);
}

/// The chance of a collision among 3.65e9 names is (3.65e9)² / 2 / 2^122 = 1.25e-18.
#[test]
fn an_import_derives_ids_from_names() {
    let plan = assert_answer("--rate 1M/day --from-names", "uuid-v5", &[]);
    assert_near(&plan["collisions"]["lifetime"], 1.254e-18);
}

/// Plans `load` and returns the plan as JSON. Asserts that:
///
/// - the answer is `name`;
/// - `gives_way` lists exactly the requirements that the answer does not meet;
/// - the report fits in 80 columns;
/// - the configuration file works, if the answer has one.
#[track_caller]
fn assert_answer(load: &str, name: &str, gives_way: &[&str]) -> Value {
    let plan = json(load);
    assert_eq!(plan["answer"]["name"], name);
    let concessions = plan["answer"]["gives_way"].as_array().unwrap().iter();
    assert_eq!(concessions.map(|it| it["wish"].as_str().unwrap()).collect::<Vec<_>>(), gives_way);
    let text = text(load);
    assert!(text.lines().next().unwrap().contains(name), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    if !["database sequence", "number ranges", "uuid-v5"].contains(&name) {
        configuration_works(load);
    }
    plan
}

/// Checks that the planned configuration is valid and reaches the planned rate. The plan is made
/// without `--today`, because `validate` and `generate` use the real clock.
fn configuration_works(load: &str) {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &str| stdout(folder.path(), arguments);
    let plan: Value = run(&format!("plan {load} --json --write ids.toml")).parse().unwrap();
    assert!(run("validate ids.toml").contains("no errors"));
    let mut config =
        validate_config(&fs::read_to_string(folder.path().join("ids.toml")).unwrap()).unwrap();
    let node = if config.scheme.layout.node_bits() > 0 { " --stateless --node 0" } else { "" };
    let shard = config.scheme.layout.shard_field().map_or("", |_| " --shard 0");
    config.scheme.parse(run(&format!("generate --config ids.toml{node}{shard}")).trim()).unwrap();

    // Only 64-bit layouts with a time field limit the rate, so skip the others. Allow no drift, so
    // that the generator cannot reach the rate by borrowing ids from later ticks.
    let Some(base) = config.scheme.timebase.filter(|_| config.scheme.layout.width() == 64) else {
        return;
    };
    config.settings.max_drift = Some(Duration::ZERO);
    config.scheme.layout = config.scheme.layout.without_payload();
    let (ids, clock) = scripted(config.scheme, &config.settings);
    let per_tick = plan["fleet"]["busiest_rate"].as_f64().unwrap() * base.tick().as_secs_f64();
    for _ in 0..3 {
        let mut made = 0;
        while (made as f64) < per_tick {
            made += ids.try_fill_words(&mut [0; 256]).unwrap();
        }
        clock.wait(base.tick());
    }
}

fn bits_needed(plan: &Value) -> [u64; 3] {
    ["time", "node", "sequence"].map(|it| plan["capacity"][it]["bits_needed"].as_u64().unwrap())
}
