//! `idgen plan --successor-of`, and the commands that use its configuration.

use std::fs;

use idgen::UnixTime;
use idgen::config::{parse_instant, validate_config};
use idgen::succession::Succession;
use idgen::text::Form;
use serde_json::Value;
use tempfile::TempDir;

use super::run::{idgen, stdout};

/// 41:10:12 from 2020, with a change on 2027-01-01 and the default gap of 30 days.
const EXAMPLE: &str =
    "41:10:12 --epoch 2020-01-01 --new-layout 43:10:10 --change-at 2027-01-01 --today 2026-12-01";

/// Baidu's default, whose first id is from 2018-01-01, two years after its end.
const BAIDU: &str = "baidu --first-id 1755480264907161600 --rate 50k/s --machines 100 \
                     --today 2026-12-01 --after-end";

/// A plan whose configuration is in the file `next.toml` of its folder.
struct Planned {
    folder: TempDir,
    plan: Value,
    both: Succession,
}

impl Planned {
    #[track_caller]
    fn of(flags: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let line = format!("plan --json --write next.toml --successor-of {flags}");
        let plan = stdout(folder.path(), &line).parse().unwrap();
        let text = fs::read_to_string(folder.path().join("next.toml")).unwrap();
        Self { folder, plan, both: validate_config(&text).unwrap().succession.unwrap() }
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        stdout(self.folder.path(), &format!("{line} --config next.toml"))
    }

    #[track_caller]
    fn refuses(&self, line: &str, code: i32, reason: &str) {
        let output = idgen(self.folder.path(), line);
        let error = output.stderr;
        let error = error.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(output.code == code && error.contains(reason), "{line}: {error}");
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).unwrap();
    }

    #[track_caller]
    fn time_of(&self, id: impl std::fmt::Display) -> Value {
        self.run(&format!("inspect {id} --json")).parse::<Value>().unwrap()["time"].clone()
    }

    /// The first id of the old and of the new layout at this time.
    fn ids_at(&self, time: &str) -> [u128; 2] {
        [&self.both.predecessor().scheme, self.both.successor()]
            .map(|scheme| scheme.words_at(at(time)).map_or(0, |ids| *ids.start()))
    }
}

fn at(time: &str) -> UnixTime {
    parse_instant(time).unwrap()
}

#[test]
fn reference_43_10_10_follows_41_10_12_until_2277() {
    let Planned { plan, .. } = Planned::of(EXAMPLE);
    assert_eq!(plan["successor"]["epoch"], "1998-09-02T00:00:00Z");
    assert_eq!(plan["lasts_until"], "2277-05-28T15:10:22.207Z");
    assert_eq!(plan["keeps_order"], true);
    assert_eq!(plan["successor"]["first_id"], ((2_587 * 86_400_000_u64) << 22).to_string());
}

#[test]
fn a_fleet_outgrows_1024_nodes_and_goes_on_at_once() {
    let planned = Planned::of("snowflake --rate 2M/s --machines 3000");
    let old = stdout(planned.folder.path(), "generate --stateless --node 1023 -n 3");
    let new = planned.run("generate --stateless --node 3000 -n 3");
    planned.write("ids", &(old + &new));
    let report: Value = planned.run("verify ids --ordered --json").parse().unwrap();
    assert_eq!((&report["ids"], &report["order"]["of_files"]), (&6.into(), &0.into()));
    let nodes = [0, 1].map(|layout| &report["layouts"][layout]["nodes"][0]["node"]);
    assert_eq!(nodes, [1_023, 3_000]);
}

#[test]
fn baidu_has_room_only_below_its_first_id() {
    let planned = Planned::of(&format!("{BAIDU} stop"));
    assert_eq!(planned.plan["keeps_order"], false);
    assert!(planned.plan["years"].as_f64().unwrap() > 60.0);
    let greatest = planned.both.successor().layout.stamp(u128::MAX);
    assert!(greatest < 1_755_480_264_907_161_600);
    assert_eq!(planned.time_of(1_755_480_264_907_161_600_u64), "2018-01-01T00:00:00Z");
    assert_eq!(planned.time_of(planned.ids_at("2030-01-01")[1]), "2030-01-01T00:00:00Z");
    let plan = "plan --successor-of baidu --rate 50k/s";
    planned.refuses(plan, 2, "is on 2024-11-20, before its generators stop");
    planned.refuses(&format!("{plan} --after-end stop"), 2, "pass --first-id");
    planned.refuses(&format!("plan --successor-of {BAIDU} stop --sorted"), 2, "omit --sorted");
}

#[test]
fn baidus_negative_ids_have_their_time_and_their_range() {
    let planned = Planned::of(&format!("{BAIDU} overflow"));
    let id = |time| u64::try_from(planned.ids_at(time)[0]).unwrap().cast_signed();
    assert!(id("2025-01-01") < 0);
    assert_eq!(planned.time_of(id("2025-01-01")), "2025-01-01T00:00:00Z");
    let (first, last) = (id("2024-01-01"), id("2025-01-01") - 1);
    assert_eq!(
        planned.run("range --from 2024-01-01 --to 2025-01-01 --sql id"),
        format!(
            "WHERE ((id >= {first} AND id <= {}) OR (id >= {} AND id <= {last}))\n",
            i64::MAX,
            i64::MIN
        )
    );
    planned.write("ids", &format!("{first}\n{last}\n{last}\n"));
    let output = idgen(planned.folder.path(), "verify ids --json --config next.toml");
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(report["duplicates"]["first"][0]["time"], "2024-12-31T23:59:59Z");
    assert_eq!(report["duplicates"]["first"][0]["places"][1]["record"], 3);
}

#[test]
fn a_successor_avoids_ids_that_have_wrapped() {
    // A first id from 2020 lies above the ids of the two years since the wrap.
    let planned =
        Planned::of(&format!("{BAIDU} wrap").replace("1755480264907161600", "3922617683253657600"));
    let wrapped = (at("2026-12-30").as_millis() - at("2024-11-20T13:24:16Z").as_millis()) / 1_000;
    let wrapped = wrapped.cast_unsigned() << 35;
    assert_eq!(planned.time_of(wrapped), "2026-12-30T00:00:00Z");
    let new = planned.both.successor_ids();
    assert!(wrapped < *new.start() && *new.end() < 3_922_617_683_253_657_600);
    planned.refuses(&format!("plan --successor-of {BAIDU} wrap"), 2, "none below the first id");
}

#[test]
fn inspect_tells_base_58_from_base_62_by_the_time() {
    let planned = Planned::of(EXAMPLE);
    let id = planned.ids_at("2027-01-02")[1];
    for form in [Form::Base58, Form::Base62] {
        let text = planned.both.successor().format_as(id, form);
        assert_eq!(planned.time_of(format!("{text} --now 2027-01-03")), "2027-01-02T00:00:00Z");
    }
}

#[test]
fn old_generators_that_run_ahead_get_more_room() {
    let ahead = Planned::of(EXAMPLE).ids_at("2026-12-11")[0];
    let planned = Planned::of(&format!("{EXAMPLE} --last-id {ahead}"));
    assert!(*planned.both.successor_ids().start() > planned.ids_at("2027-02-10")[0]);
}

#[test]
fn a_range_across_the_change_has_exactly_the_ids_of_its_time() {
    let planned = Planned::of(EXAMPLE);
    let range = |to| planned.run(&format!("range --from 2026-12-31 --to {to} --sql id"));
    let first = planned.ids_at("2026-12-31")[0];
    let last = planned.ids_at("2027-03-01")[1] - 1;
    assert_eq!(range("2027-03-01"), format!("WHERE id >= {first} AND id <= {last}\n"));

    // Within the gap, later old ids lie between the two ranges.
    let [old, new] = planned.ids_at("2027-01-02").map(|id| id - 1);
    let begin = planned.ids_at("2027-01-01")[1];
    assert_eq!(
        range("2027-01-02"),
        format!("WHERE ((id >= {first} AND id <= {old}) OR (id >= {begin} AND id <= {new}))\n")
    );
    assert_eq!(planned.run("range --at 2027-01-02 --json").lines().count(), 2);
    assert_eq!(planned.run("range --at 2026-01-02 --json").lines().count(), 1);
}

#[test]
fn verify_reports_the_faults_of_both_layouts() {
    let planned = Planned::of(&format!("{BAIDU} stop"));
    let (old, new) = (planned.ids_at("2020-01-01")[0], planned.ids_at("2030-01-01")[1]);
    let between = planned.ids_at("2017-12-31")[0];
    planned.write("ids", &format!("{old}\n{new}\n{between}\n{old}\n{new}\nnonsense\n"));
    let output = idgen(planned.folder.path(), "verify ids --json --html a.html --config next.toml");
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(output.code, 1);
    let counts = [&report["distinct"], &report["duplicates"]["ids"], &report["bad"]["records"]];
    assert_eq!(counts, [2, 2, 2]);
    assert_eq!(report["order"]["of_files"], 2);
    let span = [&report["span"]["from"], &report["span"]["to"]];
    assert_eq!(span, ["2020-01-01T00:00:00Z", "2030-01-01T00:00:00Z"]);
    planned.refuses(&format!("inspect {between} --config next.toml"), 1, "outside the ids of both");
}

#[test]
fn nothing_generates_before_the_change_or_with_an_edited_epoch() {
    let planned = Planned::of(&EXAMPLE.replace("2027-01-01", "2080-01-01"));
    for command in ["generate", "generate --stateless --node 1", "sql --node 1"] {
        planned.refuses(&format!("{command} --config next.toml"), 1, "begin at 2080-01-01");
    }
    planned.refuses("generate --config next.toml --epoch 2020-01-01", 2, "is a successor");
    let (text, epoch) = (&planned.plan["configuration"], &planned.plan["successor"]["epoch"]);
    planned.write("edited", &text.as_str().unwrap().replace(epoch.as_str().unwrap(), "2019-01-01"));
    planned.refuses("plan --rate 1/s --config next.toml --write copy", 2, "omit --write");
    planned.refuses("validate edited", 1, "can equal old ids");
}

#[test]
fn a_successor_that_was_planned_from_another_epoch_than_the_stores_is_refused() {
    let planned = Planned::of(EXAMPLE);
    let folder = planned.folder.path();
    let order = |epoch| {
        format!("[scheme]\nname = 'order'\nlayout = '41:10:12'\ntick = '1ms'\nepoch = '{epoch}'")
    };
    let plan_from = |file| {
        fs::remove_file(folder.join("next.toml")).unwrap();
        let change = "--new-layout 43:10:10 --change-at 2026-01-01 --today 2026-01-01";
        stdout(folder, &format!("plan --successor-of {file} {change} --write next.toml"));
    };
    planned.write("used.toml", &order("2018-01-01"));
    planned.write("edited.toml", &order("2019-01-01"));
    stdout(folder, "generate --config used.toml");

    plan_from("edited.toml");
    planned.refuses("generate --config next.toml", 1, "but this successor was planned for");

    // The refusal has recorded nothing, so the right plan can have the same name.
    plan_from("used.toml");
    planned.run("generate");
}

#[test]
fn a_file_has_a_successor_even_if_it_has_ended_or_is_one() {
    let planned = Planned::of(EXAMPLE);
    planned.write("ended", "[scheme]\nlayout = '30:10:12'\nepoch = '2020-01-01'\ntick = '1ms'");
    let plan = |old| {
        let line = format!(
            "plan --json --rate 1k/s --after-end stop --today 2030-01-01 --successor-of {old}"
        );
        stdout(planned.folder.path(), &line).parse::<Value>().unwrap()
    };
    assert_eq!(plan("ended")["predecessor"]["last_id"], ((1_u64 << 52) - 1).to_string());
    assert_eq!(plan("next.toml")["successor"]["name"], "custom-next2");
}

#[test]
fn a_second_successor_refuses_the_oldest_ids_instead_of_misreading_them() {
    let planned = Planned::of(EXAMPLE);
    let line = "plan --write next2.toml --successor-of next.toml --new-layout 44:10:9 \
                --change-at 2030-01-01 --today 2029-12-01";
    stdout(planned.folder.path(), line);
    let (oldest, middle) = (planned.both.predecessor().last_id, planned.both.successor_ids());
    planned.refuses(&format!("inspect --config next2.toml {oldest}"), 1, "pass the earlier file");
    let line = "range --config next2.toml --from 2026-06-01 --to 2028-01-01";
    planned.refuses(line, 1, "pass the earlier file");
    for (id, is_told) in [(u128::from(oldest), true), (*middle.start(), false)] {
        planned.write("ids", &format!("{id}\n"));
        let checked = idgen(planned.folder.path(), "verify --config next2.toml ids");
        let notes = checked.stderr;
        assert_eq!(notes.contains("earlier file"), is_told, "{notes}");
    }
    let line = format!("inspect --config next2.toml {}", middle.start());
    assert!(stdout(planned.folder.path(), &line).contains("2027-01-01T00:00:00"));
}

#[test]
fn a_plan_says_if_the_successor_cannot_take_the_old_data() {
    for (flags, warning) in [
        ("--new-layout 43:10:10", "the field shard(data)=10"),
        ("--new-layout tick=41:node=8:sequence=6:shard(data)=8", "ends at 255"),
        ("--rate 1k/s --shards 2000", "holds only 1,024 shards"),
    ] {
        let plan = Planned::of(&format!("sharded {flags}")).plan;
        assert!(plan["data_warnings"][0].as_str().unwrap().contains(warning), "{plan}");
    }
    let kept = Planned::of("sharded --rate 1k/s --shards 1024");
    assert!(kept.plan["data_warnings"][0].is_null(), "{}", kept.plan);
    assert!(kept.plan["shell"].as_str().unwrap().contains("next.toml --shard 0"), "{}", kept.plan);
    let too_wide = "plan --successor-of sharded --rate 1k/s --machines 100k --bits 32";
    kept.refuses(too_wide, 2, "keeps their 10 bits of data");
}

/// Each sequence begins at one of 2^9 numbers, and 12 bits are random.
#[test]
fn a_successor_without_a_lease_gets_the_chance_of_a_repeat() {
    let plan = Planned::of("snowflake --new-layout tick=41:sequence=10:random=12").plan;
    super::run::assert_near(&plan["repeat_chance"], 1.0 / f64::from(1 << 21));
    assert!(Planned::of(EXAMPLE).plan["repeat_chance"].is_null());
}
