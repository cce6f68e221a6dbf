//! The kind and the source of each error, and calls that may not wait.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use idgen::clock::{ScriptedClock, Ticks};
use idgen::dual::{Dual, Fallible, Known, Phase};
use idgen::generator::Builder;
use idgen::generator::Shared;
use idgen::lease::Leased;
use idgen::lease::{FileStore, StoreError, SystemDisk};
use idgen::prelude::*;
use idgen::{ErrorKind, GenerateError, Name, Place, Recipe, Stall, UnixTime};
use tempfile::tempdir;

use super::block_on;

fn snowflakes(max_wait: Option<Duration>) -> Recipe {
    let mut recipe = Recipe::named("snowflake").unwrap();
    recipe.settings.max_wait = max_wait;
    recipe
}

/// The lease of a `Place`, on a scripted clock and without a keeper thread.
fn scripted(
    folder: &Path,
    max_wait: Option<Duration>,
) -> (Leased<Shared<Snowflake, impl Ticks + use<>>>, Arc<ScriptedClock>) {
    let clock = Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_700_000_000)));
    let place = Place::from(FileStore::on(folder, SystemDisk, Arc::clone(&clock)));
    let own = Arc::clone(&clock);
    let build =
        move |settings: &_| Builder::<Snowflake>::on(Arc::clone(&own)).settings(settings).shared();
    (place.lease(snowflakes(max_wait)).without_keeper().start(build).unwrap(), clock)
}

#[test]
fn a_call_on_a_closed_handle_is_invalid() {
    let folder = tempdir().unwrap();
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(100));
    let ids = Ids::<Snowflake>::start(Place::from(store).lease(snowflakes(None))).unwrap();
    ids.close();
    let dual = Dual::for_test(|| 1, ids.clone(), Phase::DualWrite);
    let kinds = [
        ids.generate().unwrap_err().kind(),
        ids.generate_batch(2).unwrap_err().kind(),
        block_on(ids.generate_async()).unwrap_err().kind(),
        block_on(ids.generate_batch_async(2)).unwrap_err().kind(),
        dual.mint().unwrap_err().kind(),
        block_on(dual.mint_async()).unwrap_err().kind(),
    ];
    assert_eq!(kinds, [ErrorKind::Invalid; 6]);
}

#[test]
fn a_state_folder_that_is_a_plain_file_needs_an_operator() {
    let folder = tempdir().unwrap();
    let file = folder.path().join("state");
    fs::write(&file, "").unwrap();
    for path in [file.join("below"), file] {
        let error = Ids::<Snowflake>::open(path.to_str().unwrap()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Refused, "{error}");
        assert!(error.source().unwrap().is::<io::Error>());
    }
}

#[cfg(unix)]
#[test]
fn a_running_lease_gives_the_kind_and_the_error_of_its_store() {
    let folder = tempdir().unwrap();
    let state = folder.path().join("state");
    let (ids, clock) = scripted(&state, Some(Duration::ZERO));
    fs::remove_dir_all(&state).unwrap();
    fs::write(&state, "").unwrap();
    clock.advance(Duration::from_secs(10));
    ids.keep();
    for error in [ids.generate().unwrap_err(), block_on(ids.generate_async()).unwrap_err()] {
        assert_eq!(error.kind(), ErrorKind::Refused, "{error}: {}", ids.health());
        assert!(matches!(error.source().unwrap().downcast_ref(), Some(StoreError::Io { .. })));
    }
}

#[test]
fn the_errors_of_dual_have_the_kind_of_their_cause() {
    let mint = |stall: Stall| {
        let error = GenerateError::from_stall(Name::new("any"), stall, Duration::ZERO);
        let failed =
            Dual::for_test(Fallible(move || Err::<u8, _>(error)), || 'n', Phase::DualWrite);
        let failed = failed.mint().unwrap_err();
        assert_eq!(failed.source().unwrap().downcast_ref(), Some(&error));
        assert_eq!(failed.kind(), stall.kind());
        failed.kind()
    };
    assert_eq!(mint(Stall::LayoutEnded { now: 9, last: 8 }), ErrorKind::Refused);
    assert_eq!(mint(Stall::ClockRegressed { now: 1, last: 8, retry: 7 }), ErrorKind::Unavailable);

    let dual = Dual::for_test(Fallible(|| "x".parse::<u8>()), || 'n', Phase::Expanded);
    assert_eq!(dual.mint().unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(dual.lookup(Known::new(None, None)).unwrap_err().kind(), ErrorKind::Invalid);
}

#[cfg(unix)]
#[test]
fn a_retry_cannot_help_a_forked_child_without_a_lease() {
    let mut recipe = snowflakes(Some(Duration::ZERO));
    recipe.settings.node = Some(7);
    let ids = AnyIds::without_lease(recipe).unwrap();
    let are_invalid = idgen_testkit::in_child(|| {
        let kinds = [
            ids.generate().unwrap_err().kind(),
            ids.generate_batch(2).unwrap_err().kind(),
            idgen_testkit::block_on(ids.generate_async()).unwrap_err().kind(),
        ];
        kinds.map(|kind| u128::from(kind == ErrorKind::Invalid)).into()
    });
    assert_eq!(are_invalid, [1; 3]);
}

#[test]
fn a_folders_lease_rests_only_if_calls_may_wait_for_its_next_window() {
    let after_a_pause = |max_wait| {
        let folder = tempdir().unwrap();
        let (ids, clock) = scripted(folder.path(), max_wait);
        for _ in 0..16 {
            clock.advance(Duration::from_millis(500));
            ids.keep();
        }
        assert!(ids.can_generate());
        (ids.is_resting(), ids.is_resting() || ids.generate().is_ok())
    };
    assert_eq!(after_a_pause(Some(Duration::ZERO)), (false, true));
    assert_eq!(after_a_pause(None), (true, true));
}
