//! Runs the command, and generators on a scripted clock.

use std::path::Path;
use std::sync::Arc;

use idgen::catalog::Settings;
use idgen::clock::ScriptedClock;
use idgen::generator::{Builder, ErasedGenerator};
use idgen::{Scheme, Window};
use serde_json::Value;

use crate::program::{self, Ended, Run};

pub(crate) fn idgen(folder: &Path, arguments: &str) -> Ended {
    let mut command = program::process();
    command.current_dir(folder);
    command.env("IDGEN_STATE", folder.join("state")).args(arguments.split(' ')).run()
}

#[track_caller]
pub(crate) fn stdout(folder: &Path, arguments: &str) -> String {
    idgen(folder, arguments).ok()
}

/// The plan of a load that begins on 1 January 2026.
#[track_caller]
pub(crate) fn text(load: &str) -> String {
    stdout(tempfile::tempdir().unwrap().path(), &format!("plan --today 2026-01-01 {load}"))
}

#[track_caller]
pub(crate) fn json(load: &str) -> Value {
    text(&format!("{load} --json")).parse().unwrap()
}

/// Fails unless the figure is within half a percent of the expected value.
#[track_caller]
pub(crate) fn assert_near(figure: &Value, expected: f64) {
    let ratio = figure.as_f64().unwrap() / expected;
    assert!((ratio - 1.0).abs() < 0.005, "{figure} is not {expected}");
}

/// A generator that has made no ids yet, and its clock, which is set to the start of a tick.
pub(crate) fn scripted(
    scheme: Scheme,
    settings: &Settings,
) -> (Box<dyn ErasedGenerator>, Arc<ScriptedClock>) {
    let clock = Arc::new(ScriptedClock::at(scheme.timebase.unwrap().time_of(1_000)));
    let builder = Builder::of(scheme).clock(clock.clone()).settings(settings).node(0);
    (builder.window(Window::from_start(0)).erased().unwrap(), clock)
}
