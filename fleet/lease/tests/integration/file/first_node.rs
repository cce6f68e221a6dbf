//! Tests which node id a new folder hands out first.

use super::*;

fn nodes(store: &FileStore, count: usize) -> Vec<u64> {
    let holds: Vec<_> = (0..count).map(|_| any(store).unwrap()).collect();
    holds.iter().map(|hold| hold.block().first()).collect()
}

#[test]
fn node_ids_go_upwards_from_the_first() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let made = store(folder.path(), &clock).first_node(1_020);
    assert_eq!(nodes(&made, 4), [1_020, 1_021, 512, 513], "the two greatest come last");
    // The folder's record sets the first node id. The setting of a later process is ignored.
    assert_eq!(nodes(&store(folder.path(), &clock), 2), [1_020, 1_021]);
    assert_eq!(nodes(&made.first_node(7), 1), [1_020]);
}

#[test]
fn a_folder_of_an_older_version_keeps_its_order() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    assert_eq!(nodes(&store(folder.path(), &clock), 1), [0]);

    // The first release stored no `first_node`.
    let path = folder.path().join("snowflake/namespace.json");
    let record = fs::read_to_string(&path).unwrap();
    let json = record.lines().next().unwrap().replace(",\"first_node\":0", "");
    assert!(!json.contains("first_node"), "{json}");
    fs::write(path, format!("{json}\ncrc32 {:08x}\n", crc32fast::hash(json.as_bytes()))).unwrap();

    assert_eq!(nodes(&store(folder.path(), &clock).first_node(700), 2), [0, 1]);
}

/// Both folders record the first node id. A folder that replaces a lost folder copies the value
/// from the remaining folder.
#[test]
fn the_first_node_id_outlives_one_of_two_folders() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let [one, two] = ["one", "two"].map(|name| folder.path().join(name));
    let store = |first| store(&one, &clock).second(&two).first_node(first);
    assert_eq!(nodes(&store(700), 1), [700]);
    for (lost, first) in [(&one, 3), (&two, 4), (&one, 5)] {
        fs::remove_dir_all(lost).unwrap();
        assert_eq!(nodes(&store(first), 1), [700]);
    }
}

#[test]
fn the_first_node_id_stays_when_marks_of_a_wrong_clock_are_forgotten() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock).first_node(700);
    assert_eq!(nodes(&store, 1), [700]);
    clock.set(UnixTime::from_seconds(1_600_000_000));
    store.forget(&realm(), realm().block(5, 0).unwrap()).unwrap();
    clock.advance(HOUR);
    assert_eq!(nodes(&store, 1), [700]);
}

#[test]
fn any_first_node_id_fits_a_layout_with_few() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock).first_node(u64::MAX);
    // The store must reduce `u64::MAX` to a valid node id, even in layouts with very few choices.
    // Mastodon's layout has only one node id. The snowflake layout has only two blocks of 512 node
    // ids (9 bits).
    let only =
        store.acquire(&Realm::of(Scheme::of::<Mastodon>()), Wanted::Any { bits: 0 }, &|_| ());
    assert_eq!(only.unwrap().block().first(), 0);
    let half = store.acquire(&realm(), Wanted::Any { bits: 9 }, &|_| ()).unwrap();
    assert_eq!(half.block().first(), 0);

    // The other half has the database's node ids. Only the whole range leaves no other choice.
    assert!(store.acquire(&realm(), Wanted::Any { bits: 9 }, &|_| ()).is_err());
    drop(half);
    let whole = store.acquire(&realm(), Wanted::Any { bits: 10 }, &|_| ());
    assert_eq!(whole.unwrap().block().first(), 0);
}

#[test]
fn a_folder_with_a_random_first_node_id_conforms() {
    let folder = tempfile::tempdir().unwrap();
    let store = || FileStore::new(folder.path()).longest_window(Duration::from_millis(20));
    conformance::store(store);
}
