//! Handles while wall time really jumps.

use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use idgen::UnixTime;
use idgen::clock::{Clock, OnAlert, ProcessClock, SystemClock};
use idgen::prelude::*;

use super::clocks::ahead;
use super::program::{is_program, output_of, program};

/// Names the file from which libfaketime reads the offset of wall time.
const OFFSET: &str = "FAKETIME_TIMESTAMP_FILE";

/// Runs the test in a process whose wall time `set_offset` can move.
fn with_faketime(test: impl FnOnce()) {
    if is_program() {
        return test();
    }
    output_with_offset(tempfile::tempdir().unwrap().path(), 0);
}

/// Runs the calling test in a process whose wall time begins so many seconds ahead.
fn output_with_offset(folder: &Path, seconds: u32) -> String {
    let offset = folder.join("offset");
    fs::write(&offset, format!("+{seconds}")).unwrap();

    let library = output_of(Command::new("faketime").args(["-m", "now", "printenv", "LD_PRELOAD"]));
    let settings = [("FAKETIME_NO_CACHE", "1"), ("FAKETIME_DONT_FAKE_MONOTONIC", "1")];
    let mut program = program();
    program.env("IDGEN_STORE", "this-machine");
    program.env("LD_PRELOAD", library.trim()).env(OFFSET, offset).envs(settings);
    output_of(program.env("IDGEN_STATE", folder.join("state")))
}

fn set_offset(seconds: u32) {
    fs::write(env::var(OFFSET).unwrap(), format!("+{seconds}")).unwrap();
}

fn is_behind(time: UnixTime) -> bool {
    SystemClock.wall().as_millis() - time.as_millis() > 60_000
}

#[test]
#[ignore = "needs libfaketime: scripts/test lease"]
fn only_the_handle_that_observes_the_new_time_follows_a_jump() {
    with_faketime(|| {
        let open = || Ids::<Hlc>::builder().max_drift(Duration::from_secs(5)).from_env().unwrap();
        let [ids, other] = [open(), open()];
        ids.generate().unwrap();
        set_offset(90);
        assert!(ids.observe(ahead(Duration::from_secs(60))).is_err());
        assert!(is_behind(ids.generate().unwrap().time().unwrap()));

        let sent = ahead(Duration::ZERO);
        ids.observe(sent).unwrap();
        let reply = ids.generate().unwrap();
        assert!(reply > sent && ids.health().is_good());
        assert!(is_behind(other.generate().unwrap().time().unwrap()));
        assert!(is_behind(ProcessClock::global().wall()));
        idgen_testkit::eventually(|| ids.generate().unwrap().tick() > reply.tick() + 10);

        set_offset(0);
        assert!(ids.try_generate().unwrap() > reply);
    });
}

#[test]
#[ignore = "needs libfaketime: scripts/test lease"]
fn a_program_that_holds_its_clock_follows_no_jump() {
    with_faketime(|| {
        let ids = Ids::<Hlc>::from_env().unwrap();
        ProcessClock::global().on_alert(OnAlert::Hold);
        set_offset(90);
        let error = ids.observe(ahead(Duration::ZERO)).unwrap_err().to_string();
        assert!(error.contains("the limit is 500 ticks (an hlc tick is 1 ms)"), "{error}");
    });
}

#[test]
#[ignore = "needs libfaketime: scripts/test lease"]
fn a_record_from_a_fast_clock_causes_a_warning_whose_advice_works() {
    if is_program() {
        let ids = Ids::<Snowflake>::from_env().unwrap();
        let _second = Ids::<Snowflake>::from_env().unwrap();
        ids.generate().unwrap();
        let lead = UuidV7::generate().time().unwrap().as_millis() - SystemClock.wall().as_millis();
        return println!("UUIDs are ahead: {}", lead > 60_000);
    }

    // A fast clock, two restarts with the right one, and a start after the advised pause.
    let folder = tempfile::tempdir().unwrap();
    for (offset, is_ahead) in [(3_600, false), (0, true), (0, true), (3_600, false)] {
        let output = output_with_offset(folder.path(), offset);
        assert!(output.contains(&format!("UUIDs are ahead: {is_ahead}")), "{output}");
        assert_eq!(output.matches("s in the future").count(), usize::from(is_ahead), "{output}");
    }
}
