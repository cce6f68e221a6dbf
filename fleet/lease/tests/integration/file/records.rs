//! Tests of old, damaged and future-dated records, and of releasing their node ids.

use super::*;

/// By default, a window can start at most a day ahead of the clock. So the next window is granted
/// if the clock is set back by an hour, but refused if the clock is set back by two days.
#[test]
fn windows_follow_each_other_when_the_clock_is_set_back() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let block = realm().block(0, 10).unwrap();
    let take = || store.acquire(&realm(), Wanted::This(block), &|_| ()).unwrap();
    let first = take().grant(Ask { from: now(&clock) + 10_000, length: 1_000 }).unwrap();
    clock.set(UnixTime::from_seconds(1_700_000_000 - 3_600));
    let second = take().grant(SECOND).unwrap();
    assert_eq!(second.start(), first.end());
    clock.set(UnixTime::from_seconds(1_700_000_000 - 2 * 86_400));
    let error = take().grant(SECOND).unwrap_err();
    assert!(
        matches!(error, StoreError::Refused { .. })
            && error.to_string().contains("check the clock")
            && error
                .to_string()
                .contains(": it starts at 2023-11-14T22:13:32Z, and the time is now 2023-11-12T"),
        "{error}"
    );
}

#[test]
fn a_damaged_record_is_skipped_and_reported() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    clock.advance(HOUR);
    let path = folder.path().join("snowflake/node-0.json");
    let mut bytes = fs::read(&path).unwrap();
    bytes[10] ^= 1;
    fs::write(&path, bytes).unwrap();
    let error = take_node(&store, 0).unwrap_err().to_string();
    assert!(error.contains("node-0.json is damaged: its checksum is"), "{error}");
    assert!(error.contains("idgen node release"), "{error}");
    let damaged = Mutex::new(0);
    let hold = store.acquire(&realm(), Wanted::Any { bits: 0 }, &|event| {
        *damaged.lock().unwrap() += u32::from(matches!(event, Event::Damaged { .. }));
    });
    assert_eq!(hold.unwrap().block().first(), 1);
    assert!(*damaged.lock().unwrap() > 0, "the damage was not reported");
    let nodes = store.nodes(&realm()).unwrap();
    assert!(nodes[0].damaged && nodes[0].block.first() == 0, "it is not listed: {nodes:?}");
    // A larger block that contains the damaged node id cannot be taken either.
    let error = store.acquire(&realm(), Wanted::This(realm().block(0, 1).unwrap()), &|_| ());
    assert!(matches!(error, Err(StoreError::Damaged { .. })));
    // Apply the remedy that the error suggests.
    store.reset(&realm(), realm().block(0, 0).unwrap()).unwrap();
    let window = take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    assert!(window.start() >= now(&clock) + 2_000);
}

/// The high-water mark lies in the future, as it does after a fast clock is corrected. Ids up to
/// the mark may exist, so `reset` must refuse to lower it. Only `forget` may do that.
#[test]
fn only_forget_lowers_a_mark_ahead_of_the_clock() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let block = realm().block(7, 0).unwrap();
    let ahead = take_node(&store, 7)
        .unwrap()
        .grant(Ask { from: now(&clock) + 60_000, length: 10 })
        .unwrap();
    let error = store.reset(&realm(), block).unwrap_err();
    assert!(
        matches!(error, StoreError::Ahead { .. }) && error.to_string().contains("--forget"),
        "{error}"
    );
    assert_eq!(take_node(&store, 7).unwrap().grant(SECOND).unwrap().start(), ahead.end());
    store.forget(&realm(), block).unwrap();
    let mut hold = take_node(&store, 7).unwrap();
    assert!(hold.term() > 2, "terms only grow");
    assert_eq!(hold.grant(SECOND).unwrap().start(), now(&clock) + 2_000);
}

/// Blocks can overlap: node id 5 is also part of the block 4 to 7, and each has its own record. Ids
/// may have been issued under either record. So `reset` and `forget` must check the high-water
/// marks of all overlapping blocks.
#[test]
fn a_release_checks_all_records_that_overlap() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let block = realm().block(4, 2).unwrap();
    let node = realm().block(5, 0).unwrap();
    let inside = |error: StoreError, what: &str| {
        let text = error.to_string();
        assert!(matches!(error, StoreError::Ahead { .. }) && text.contains(what), "{text}");
    };
    let ahead = Ask { from: now(&clock) + 60_000, length: 10 };
    store.acquire(&realm(), Wanted::This(block), &|_| ()).unwrap().grant(ahead).unwrap();
    for refused in [store.reset(&realm(), node), store.forget(&realm(), node)] {
        let command = format!(
            "`idgen node release 4 --block 2 snowflake --state {} --yes --forget`",
            idgen_lease::shell::quoted(folder.path().to_str().unwrap())
        );
        inside(refused.unwrap_err(), &command);
    }
    store.forget(&realm(), block).unwrap();
    store.reset(&realm(), node).unwrap();
    assert_eq!(take_node(&store, 5).unwrap().grant(SECOND).unwrap().start(), now(&clock) + 2_000);

    take_node(&store, 5).unwrap().grant(ahead).unwrap();
    for refused in [store.reset(&realm(), block), store.forget(&realm(), block)] {
        inside(refused.unwrap_err(), "node id 5 may have issued ids up to tick 122");
    }
    fs::write(folder.path().join("snowflake/node-5.json"), "damaged").unwrap();
    let error = store.reset(&realm(), block).unwrap_err();
    assert!(matches!(error, StoreError::Damaged { .. }), "{error}");
}

/// The store keeps its records in two folders, and a high-water mark lies in the future. The error
/// suggests a command that discards the mark. That command must name both folders, or the mark
/// would be read again from the other folder.
#[test]
fn the_remedy_for_a_mark_ahead_names_both_folders() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let (first, second) = (folder.path().join("first disk"), folder.path().join("it's"));
    let store = store(&first, &clock).second(&second);
    let ahead = Ask { from: now(&clock) + 60_000, length: 10 };
    take_node(&store, 7).unwrap().grant(ahead).unwrap();
    let error = store.reset(&realm(), realm().block(7, 0).unwrap()).unwrap_err().to_string();
    let folder = format!("{}{}", folder.path().display(), std::path::MAIN_SEPARATOR);
    let command = format!(
        r"`idgen node release 7 snowflake --state '{folder}first disk' --replica '{folder}it'\''s' --yes --forget`"
    );
    assert!(error.contains(&command), "{error}");
}

/// The namespace was created while the clock was a year ahead, so the store refuses all windows
/// once the clock is corrected. `forget` must repair this, although no node id has a record yet.
#[test]
fn forget_also_corrects_a_folder_created_by_a_clock_ahead() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    clock.advance(365 * 24 * HOUR);
    drop(any(&store).unwrap());
    clock.set(UnixTime::from_seconds(1_700_000_000));
    let block = realm().block(7, 0).unwrap();
    let refused = take_node(&store, 7).unwrap().grant(SECOND);
    assert!(matches!(refused, Err(StoreError::CreatedAhead { .. })));
    assert!(matches!(store.reset(&realm(), block), Err(StoreError::Ahead { .. })));
    store.forget(&realm(), block).unwrap();
    assert_eq!(take_node(&store, 7).unwrap().grant(SECOND).unwrap().start(), now(&clock) + 2_000);
}

/// One process allows windows of an hour, and a later process allows only short windows. If a
/// record is missing or damaged, its last window could have been an hour long. So the later process
/// must start its window an hour ahead, despite its own setting.
#[test]
fn a_shorter_window_after_a_restart_begins_after_the_longer_ones() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let long = store(folder.path(), &clock).longest_window(HOUR);
    let short = store(folder.path(), &clock);
    take_node(&long, 0).unwrap().grant(SECOND).unwrap();
    let window = take_node(&short, 5).unwrap().grant(SECOND).unwrap();
    assert_eq!(
        window.start(),
        now(&clock) + 3_600_000,
        "a removed folder may have granted until then"
    );

    clock.advance(2 * HOUR);
    take_node(&long, 5).unwrap().grant(Ask { from: now(&clock), length: 3_600_000 }).unwrap();
    fs::write(folder.path().join("snowflake/node-5.json"), "damaged").unwrap();
    short.reset(&realm(), realm().block(5, 0).unwrap()).unwrap();
    assert_eq!(
        take_node(&short, 5).unwrap().grant(SECOND).unwrap().start(),
        now(&clock) + 3_600_000
    );
}

/// Wall time is set back by two days. A running holder has its own clock, which does not jump back,
/// so the holder must still get its next window. But the store must refuse it a window far beyond
/// its last, and must refuse any window to a new process.
#[test]
fn a_holder_gets_windows_when_wall_time_is_set_back_by_days() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let mut hold = take_node(&store, 5).unwrap();
    let first = hold.grant(Ask { from: now(&clock), length: 2_000 }).unwrap();
    clock.set(UnixTime::from_seconds(1_700_000_000 - 48 * 3_600));
    let second = hold.grant(Ask { from: first.end(), length: 1_000 }).unwrap();
    assert_eq!(second.start(), first.end());
    let far = Ask { from: second.end() + 25 * 3_600_000, length: 1_000 };
    assert!(matches!(hold.grant(far), Err(StoreError::Refused { .. })));
    drop(hold);
    assert!(matches!(take_node(&store, 5).unwrap().grant(SECOND), Err(StoreError::Refused { .. })));
}

/// If the folder allows windows of two days, a high-water mark two days ahead is accepted, even by
/// a process with shorter windows. A mark farther ahead is refused.
#[test]
fn a_mark_within_the_longest_window_is_accepted() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let short = store(folder.path(), &clock);
    let long = short.clone().longest_window(48 * HOUR);
    drop(any(&long).unwrap());
    clock.advance(48 * HOUR);
    let mut hold = take_node(&long, 5).unwrap();
    let day = 24 * 3_600_000;
    hold.grant(Ask { from: now(&clock), length: 2 * day }).unwrap();
    let next = hold.grant(Ask { from: 0, length: day }).unwrap();
    assert_eq!(next.start(), now(&clock) + 2 * day);
    drop(hold);
    assert!(matches!(take_node(&short, 5).unwrap().grant(SECOND), Err(StoreError::Refused { .. })));
    clock.advance(24 * HOUR);
    assert_eq!(take_node(&short, 5).unwrap().grant(SECOND).unwrap().start(), next.end());
}

#[test]
fn a_record_copied_from_another_node_id_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    take_node(&store, 7).unwrap().grant(SECOND).unwrap();
    let namespace = folder.path().join("snowflake");
    fs::copy(namespace.join("node-7.json"), namespace.join("node-9.json")).unwrap();
    let error = take_node(&store, 9).unwrap_err().to_string();
    assert!(error.contains("it is the record of node id 7"), "{error}");
}

#[test]
fn the_error_tells_a_damaged_record_from_a_held_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let realm = Realm::of(Scheme::of::<Mastodon>());
    let any = || store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ());
    any().unwrap().grant(SECOND).unwrap();
    fs::write(folder.path().join("mastodon/node-0.json"), "damaged").unwrap();
    let error = any().unwrap_err().to_string();
    assert!(error.contains("are held except one whose record is damaged"), "{error}");
}

#[test]
fn an_old_record_is_used_and_reported() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    take_node(&store, 5).unwrap().grant(SECOND).unwrap();
    clock.advance(25 * HOUR);
    let old = Mutex::new(None);
    let wanted = Wanted::This(realm().block(5, 0).unwrap());
    let hold = store.acquire(&realm(), wanted, &|event| {
        if let Event::OldRecord { written, .. } = event {
            *old.lock().unwrap() = Some(written);
        }
    });
    assert_eq!(hold.unwrap().term(), 2);
    assert_eq!(*old.lock().unwrap(), Some(UnixTime::from_seconds(1_700_000_000)));
}

/// An old record is restored from a backup while the node id has a holder.
#[test]
fn a_holder_whose_record_was_replaced_loses_the_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let path = folder.path().join("snowflake/node-5.json");
    let mut hold = take_node(&store, 5).unwrap();
    hold.grant(SECOND).unwrap();
    let backup = fs::read(&path).unwrap();
    hold.grant(SECOND).unwrap();
    fs::write(&path, backup).unwrap();
    assert!(hold.grant(SECOND).unwrap_err().is_lost());
    fs::write(&path, "damaged").unwrap();
    assert!(hold.grant(SECOND).unwrap_err().is_lost());
    fs::remove_file(&path).unwrap();
    assert!(hold.grant(SECOND).unwrap_err().is_lost());
}
