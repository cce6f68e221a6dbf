//! Checks that example ids of each format decode to the values that were published with them.

use idgen_guess::{Guesser, Reading, Swap, find, formats, read};
use proptest::prelude::*;

use crate::samples::{PRIVATE, PUBLIC, Random, System};
use crate::{NOW, best};

/// Asserts that each of `values` appears in the decoded id, either as its time or as a field.
#[track_caller]
fn assert_holds(reading: &Reading<'_>, values: &[&str]) {
    let mut found: Vec<_> = reading.fields.iter().map(|(_, value)| value.to_string()).collect();
    found.extend(reading.time.map(|time| time.to_string()));
    for value in values {
        assert!(found.iter().any(|it| it == value), "{value} is not in {found:?}");
    }
}

#[track_caller]
fn named(name: &str, id: &str) -> Reading<'static> {
    read(find(name).unwrap(), id.into(), NOW).unwrap_or_else(|| panic!("{id} is no {name}"))
}

#[test]
fn pasted_ids_are_named_and_decoded() {
    for (name, id, value) in [
        ("objectid", "6592008029c8c3e4dc76256c", "2024-01-01T00:00:00Z"),
        ("objectid", "659200802918131412762561", "2024-01-01T00:00:00Z"),
        ("unix-time", "1734971723", "2024-12-23T16:35:23Z"),
        ("unix-time", "1734971723000001", "2024-12-23T16:35:23.000001Z"),
        ("nanoid", "V1StGXR8_Z5jdHi6B-myT", "V1StGXR8_Z5jdHi6B-myT"),
        ("stripe", "cus_lO1DEQWBbQAACfHO", "a customer"),
        ("youtube", "dQw4w9WgXcQ", "750c38c3d5a05dc4"),
        ("cuid", "cm3xemk9o00070cm7ghnl6toe", "2024-11-25T19:11:48.252Z"),
        ("cuid2", "byab6ewccgwheoshq1wk9hds", "byab6ewccgwheoshq1wk9hds"),
        ("ksuid", "1HCpXwx2EK9oYluWbacgeCnFcLf", "2019-02-15T07:32:57Z"),
        ("firebase", "-OFrJ24CPTXLcIPPjvh3", "2025-01-05T16:33:09.965Z"),
        ("linkedin", "7256902784527069184", "2024-10-29T05:40:50.565Z"),
        ("tid", "3lfegaoywdk2w", "28"),
        ("xid", "cst4p962941gd9baqg70", "2024-11-17T20:05:56Z"),
        ("spotify", "4PTG3Z6ehGkBFwjybzWkR8", "9eee45bc2afa4414a78eadd8bdde5b2e"),
        ("shortuuid", "32CQvwbvpbnkmkhhguznVH", "version 4"),
        ("tsid", "0J4AEXRN106Z0", "2024-12-08T00:19:24.456Z"),
        ("sqids", "86Rf07", "1, 2, 3"),
        ("hashids", "o2fXhV", "1, 2, 3"),
        ("scru128", "03cwivkme1qhj3crprqujv4lu", "2024-11-26T01:04:58.904Z"),
        ("timeflake", "02i2XhN7hAuaFh3MwztcMd", "2020-01-17T15:30:30.563Z"),
        ("uuid", "00000000-0000-0000-0000-000000000000", "nil"),
        ("uuid", "00000000000000000000000000000000", "nil"),
        ("uuid", "ffffffff-ffff-ffff-ffff-ffffffffffff", "max"),
        ("uuid", "000003e8-cbb9-21ea-b201-00045a86c8a1", "version 2"),
        ("uuid", "00000000-0000-0000-C000-000000000046", "Microsoft variant"),
        ("uuid", "00000000-0000-0000-0000-000000000001", "NCS variant"),
        ("uuid-v7", "d4948f01-b23f-2371-8123-4567890abcde", "2024-05-20T07:08:09.010Z"),
        ("uuid-v1", "11ECFB5702D6C9809AB60242C0A80A0B", "2022-07-04T05:06:07Z"),
        ("discord", "854337132158910467", "2021-06-15T12:30:45.123Z"),
        ("discord", "1169546440343818252", "2023-11-02T08:00:00.500Z"),
        ("twitter", "1763493252823306247", "2024-03-01T09:15:30.250Z"),
        ("twitter", "506010907021828096", "2014-08-31T09:29:36.119Z"),
        ("twitter", "0001763493252823306247", "2024-03-01T09:15:30.250Z"),
        ("unix-snowflake", "7102577116159430665", "2023-08-30T09:05:43.994Z"),
        ("instagram", "CZzllSTk0g4", "2022-02-10T18:00:00Z"),
        ("instagram", "3093067492212155469_12345", "2023-05-01T12:00:00Z"),
        ("instagram", "2277033926878261772_1903424587", "1903424587"),
        ("tiktok", "7104240123134362117", "2022-06-01T12:00:00Z"),
        ("hutool", "1399697232491446272", "2021-06-01T12:00:00Z"),
        ("shardingsphere", "716622004224000001", "2022-04-01T12:00:00Z"),
        ("base64url", "QGfDWE7iR_ialOPoq3Nzjw", "4067c358-4ee2-47f8-9a94-e3e8ab73738f"),
        ("base64url", "QGfDWE7iR/ialOPoq3Nzjw==", "4067c358-4ee2-47f8-9a94-e3e8ab73738f"),
    ] {
        assert_eq!(best(id).format.name(), name, "{id}");
        assert_holds(&best(id), &[value]);
    }
}

#[test]
fn reference_values_of_the_sources() {
    for (name, id, value) in [
        ("spotify", "spotify:track:5sWHDYs0csV6RS48xBl0tH", "b39fe8081e1f4c54be38e8d6f9f12bb9"),
        ("ksuid", "aWgEPTl1tmebfsQzFP4bxwgy80V", "ffffffffffffffffffffffffffffffff"),
        ("cuid", "ch72gsb320000udocl363eofy", "udoc"),
        ("hashids", "VolejRejNm", "1"),
        ("hashids", "wpfLh9iwsqt0uyCEFjHM", "1, 2, 3, 4, 5, 6, 7, 8, 9, 10"),
        ("shortuuid", "mhvXdrZT4jP5T8vBxuvm75", "a44521d0-0fb8-4ade-8002-3385545c3318"),
        ("pgedge-node-last", "136169504773242881", "2024-01-11T18:08:59.845Z"),
    ] {
        assert_holds(&named(name, id), &[value]);
    }
}

/// The ids are from the tests of yt-dlp's extractor for TikTok and Douyin, which gives the days.
#[test]
fn reference_videos_of_tiktok() {
    for (id, day) in [
        ("6961737553342991651", "2021-05-13"),
        ("6982497745948921092", "2021-07-08"),
        ("6953975910773099811", "2021-04-22"),
        ("6950251282489675042", "2021-04-12"),
        ("6963263655114722595", "2021-05-17"),
    ] {
        assert_eq!(best(id).format.name(), "tiktok", "{id}");
        assert!(best(id).time.unwrap().to_string().starts_with(day), "{id}");
    }
}

/// EDB's documentation has no example of an id with its time. It only says in which year ids become
/// negative. So check that the greatest positive id decodes to that year.
#[test]
fn reference_last_years_of_edb() {
    let last = named("edb", &i64::MAX.to_string()).time.unwrap();
    assert!(last.to_string().starts_with("2086-"), "{last}");
}

#[test]
fn reference_ids_of_the_libraries() {
    for line in include_str!("libraries.tsv").lines().skip(1) {
        let cells: Vec<_> = line.split('\t').collect();
        assert_holds(&named(cells[0], cells[1]), &cells[2..]);
    }
}

#[test]
fn near_misses_are_refused() {
    for (name, id) in [
        ("ksuid", "aWgEPTl1tmebfsQzFP4bxwgy80W"),
        ("youtube", "dQw4w9WgXcR"),
        ("xid", "cst4p962941gd9baqg71"),
        ("tid", "klfegaoywdk2w"),
        ("spotify", "8PTG3Z6ehGkBFwjybzWkR8"),
        ("hashids", "o2hXhV"),
        ("hashids", "VolejRejNn"),
        ("instagram", "QZzllSTk0g4"),
    ] {
        assert!(read(find(name).unwrap(), id.into(), NOW).is_none(), "{name} {id}");
    }
}

proptest! {
    #[test]
    fn prop_an_id_decodes_to_its_time(seed: u64) {
        let mut random = Random::new(seed);
        // Skip the samples that would not decode to `millis`. A sample such as "uuid-v1 from MySQL"
        // has swapped bytes, which `read` does not put back in order. The sample "twitter 2011 to
        // 2014" moves `millis` back by twelve years before it makes the id.
        let keeps_time = |it: &&System| !it.0.contains(" from ") && !it.0.contains(" to ");
        for (label, since, make) in PUBLIC.iter().chain(PRIVATE).filter(keeps_time) {
            let millis = random.time(*since) / 1_000 * 1_000;
            let id = make(&mut random, millis);
            let time = named(label.split(' ').next().unwrap(), &id).time;
            let is_right = time.is_none_or(|it| it.as_millis() == millis.cast_signed());
            prop_assert!(is_right, "{label} {id}");
        }
    }

    #[test]
    fn prop_swaps_can_be_undone(word: u128) {
        for swap in Swap::ALL {
            prop_assert_eq!(swap.undo(swap.apply(word)), word);
        }
    }

    #[test]
    fn prop_any_text_gets_ordered_probabilities(
        id in ".{0,30}|[-_0-9a-zA-Z]{0,28}|c[0-9a-zé]{23,24}|-?[0-9]{1,40}|[0-9a-f]{32}",
    ) {
        let ranked = Guesser::at(NOW).rank(id.as_str().into());
        prop_assert!(ranked.is_sorted_by(|a, b| a.probability >= b.probability));
        prop_assert!(ranked.iter().map(|it| it.probability).sum::<f64>() < 1.000_001);
        for reading in formats().filter_map(|format| read(format, id.as_str().into(), NOW)) {
            let values: String = reading.fields.iter().map(|it| it.1.to_string()).collect();
            prop_assert!(!values.contains(char::is_control));
        }
    }
}
