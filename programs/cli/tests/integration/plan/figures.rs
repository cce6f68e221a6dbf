//! Compares the figures of a plan with separate calculations, or with a real generator.

use std::time::Duration;

use idgen::catalog::Settings;
use idgen::clock::Clock;

use super::run::{assert_near, json, scripted};

#[test]
fn model_a_generator_stalls_when_the_plan_says() {
    for rate in [80_000, 100_000, 250_000, 1_000_000] {
        let plan = json(&format!("--rate 1k/s --peak {rate} --scheme js53"));
        assert_eq!(plan["answer"]["gives_way"][0]["wish"], "peak");
        assert_eq!(plan["architectures"][0]["carries_peak"], false);
        let (ids, clock) = scripted(idgen::find("js53").unwrap().scheme, &Settings::default());
        let start = clock.monotonic();
        while ids.try_fill_words(&mut [0]).is_ok() {
            clock.wait(Duration::from_secs(1) / rate);
        }
        let lasted = clock.monotonic() - start;
        assert_near(&plan["capacity"]["burst"]["peak_seconds"], lasted.as_secs_f64());
    }
}

#[test]
fn the_burst_of_a_hybrid_clock_follows_its_own_drift() {
    let ticks = idgen::lamport::Hlc::MAX_OFFSET.as_secs_f64() * 1_000.0 + 1.0;
    assert_eq!(json("--rate 1 --scheme hlc")["capacity"]["burst"]["at_once"], ticks * 65_536.0);
}

/// Sets every flag that affects the cost, and compares the result with this calculation:
///
/// - Over 10 years, the table grows for the first 2, and then always holds 2 years of rows. On
///   average it holds 1.8 years of rows, which is 56.8 billion ids.
/// - An id takes 28.6 B in its own table. Each of the 2 references to it takes 29.8 B (8 B for the
///   value and 21.8 B for its index entry). That is 88.2 B, or 264.6 B in 3 copies of the database.
/// - Each of the 100 processes writes to the store every 15 s, which is 210.5 million writes a
///   year.
/// - The store's machine runs for 8,766 hours a year.
#[test]
fn every_input_reaches_the_cost() {
    let plan = json(
        "--rate 1k/s --machines 25 --processes 4 --window 30s --database mysql --keep 2y \
         --references 2 --copies 3 --storage-price 0.2 --request-price 3 --machine-price $0.50 \
         --bits 64",
    );
    let terms = [56.8 * 264.6 * 0.2 * 12.0, 210.5 * 3.0, 0.5 * 8_766.0];
    for (i, dollars) in terms.into_iter().enumerate() {
        assert_near(&plan["cost"]["terms"][i]["dollars_per_year"], dollars);
    }
    assert_near(&plan["cost"]["dollars_per_year"], terms.iter().sum());
    // The first suggested saving is to keep rows for only one year. The table would then hold 0.95
    // years of ids on average, instead of 1.8.
    assert_near(&plan["cost"]["savings"][0]["dollars_per_year"], terms[0] * (1.0 - 0.95 / 1.8));
}

/// `--case-study` recomputes the estimates of the built-in cost example.
/// This test checks our results for its first two figures:
///
/// - Requests: 2.592e12 requests a month, at $0.0001 each, cost $259.2 million.
/// - Storage: 3.156e13 ids of 16 B, at $0.10 a GB, cost $50,492.
#[test]
fn the_case_study_understates_requests_and_storage() {
    let plan = json("--case-study");
    let claims = plan["case_study"].as_array().unwrap();
    assert_near(&claims[0]["computed"], 259_200_000.0);
    assert_near(&claims[1]["computed"], 50_492.0);
    let agreeing = claims.iter().filter(|it| it["agrees"] == true).map(|it| &it["figure"]);
    assert_eq!(agreeing.collect::<Vec<_>>(), ["development, $ a month", "snowflake, years"]);
    let by_flags =
        "--rate 1M/s --bits 128 --architecture centralised --batch 1 --keep 1y --request-price 100";
    assert_eq!(plan["cost"], json(by_flags)["cost"]);
}

/// The layout 36:5:12 is too small in two ways. Its 5 node bits give 32 node ids, but the fleet
/// needs 39 (30 machines, 8 for deployments and 1 for restarts). And its 36 bits of milliseconds
/// last only 795 days.
#[test]
fn a_layout_of_the_user_shows_each_field_that_is_too_small() {
    let plan = json("--rate 1k/s --machines 30 --layout 36:5:12 --epoch 2025-01-01");
    assert_eq!(plan["answer"]["gives_way"][0]["wish"], "machines");
    assert_eq!(plan["answer"]["gives_way"][1]["instead"], "Ids end on 2027-03-07.");
    assert_eq!(plan["runner_up"]["name"], "snowflake");
}

#[test]
fn an_unsigned_column_lasts_longer() {
    for (database, year) in [("postgres", "2084"), ("mariadb", "2154")] {
        let plan = json(&format!("--rate 1 --scheme discord --database {database}"));
        assert!(plan["capacity"]["last_day"].as_str().unwrap().starts_with(year));
    }
}

/// `--shards 1` asks for ids with a shard field, and each shard would then count as one generator.
/// But the UUIDs that the plan picks here have no such field, so it must count 100 generators, one
/// for each machine. With 100 generators, UUIDv7 would collide with a chance of 1 in 150, so the
/// answer is UUIDv4.
#[test]
fn an_unmet_wish_for_shards_does_not_change_the_number_of_generators() {
    let plan = json("--rate 20M/s --machines 100 --shards 1 --no-coordination");
    assert_eq!(plan["fleet"]["generators"], 100.0);
    assert_eq!(plan["answer"]["name"], "uuid-v4");
}

#[test]
fn integers_are_a_saving_only_if_they_meet_the_wishes() {
    for (load, is_saving) in [
        ("--rate 1B/s --machines 10000 --years 400 --bits 64", false),
        ("--rate 1M/s --private", false),
        ("--rate 1M/s --bits 128", true),
    ] {
        let savings = json(load)["cost"]["savings"].to_string();
        assert_eq!(savings.contains("64 bits"), is_saving, "{load}");
    }
}

#[test]
fn a_column_default_costs_only_its_storage() {
    let plan = json("--rate 200M/day --shards 8192 --sorted");
    assert_eq!(plan["answer"]["name"], "41:13:9");
    assert_eq!(plan["cost"]["dollars_per_year"], plan["cost"]["terms"][0]["dollars_per_year"]);
}

#[test]
fn one_generator_absorbs_the_burst() {
    for load in ["--rate 1k/s --bits 64", "--rate 1k/s --js", "--rate 1k/s --shards 64"] {
        let at_once =
            |flag| json(&format!("{load}{flag}"))["capacity"]["burst"]["at_once"].as_f64();
        assert!(at_once("") < Some(1e6) && at_once(" --burst 1M") >= Some(1e6), "{load}");
    }
}
