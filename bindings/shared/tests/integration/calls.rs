//! What the packages' own tests cannot reach: panics, waits, and a change of the layout.

use std::sync::mpsc;
use std::time::Duration;

use idgen::{Recipe, Word};
use idgen_binding::{Error, Ids, Kind, Options, Pending, Scheme, guard};
use serde_json::Value;

#[test]
fn a_panic_becomes_an_error_however_the_call_is_driven() {
    fn bug() -> Result<(), Error> {
        panic!("on purpose")
    }
    let errors = [
        guard(bug),
        Pending::new(async { bug() }).block(),
        Pending::blocking(bug).block(),
        Pending::blocking(bug).wait(Duration::from_secs(60)).unwrap(),
    ];
    for error in errors.map(Result::unwrap_err) {
        assert_eq!(error.kind, Kind::Internal);
        assert!(error.message.ends_with("on purpose"));
    }
}

#[test]
fn a_slice_ends_while_the_call_goes_on() {
    let (sender, receiver) = mpsc::channel();
    let mut pending = Pending::blocking(move || Ok(receiver.recv().unwrap()));
    assert_eq!(pending.wait(Duration::from_millis(1)), None);
    sender.send(7).unwrap();
    assert_eq!(pending.block(), Ok(7));
}

#[test]
fn a_successor_reads_the_ids_of_its_predecessor() {
    let file = concat!(env!("CARGO_TARGET_TMPDIR"), "/successor.toml");
    let text = "[scheme]\nname = 'new'\nlayout = '43:10:10'\nepoch = '1998-09-02T00:00:00Z'\ntick = '1ms'\n\
        [predecessor]\nname = 'old'\nlayout = '41:10:12'\nepoch = '2020-01-01'\ntick = '1ms'\n\
        first-id = '0'\nlast-id = '937497408307199999'\nchange = '2027-01-01'";
    std::fs::write(file, format!("{text}\nsince = '2025-01-01'")).unwrap();
    let scheme = Scheme::find(file).unwrap();
    assert!(
        scheme.inspect(1 << 22).unwrap_err().to_string().contains("the earlier configuration file")
    );

    assert_eq!(scheme.time(1 << 22).unwrap_err(), scheme.inspect(1 << 22).unwrap_err());

    // 2026-01-01 and 2028-01-01.
    let (before, after) = (1_767_225_600_000_000_000, 1_830_297_600_000_000_000);
    let ids = scheme.between(before, after + 1).unwrap().unwrap();
    for (id, name, time) in [(*ids.start(), "old", before), (*ids.end(), "new", after)] {
        let found = scheme.inspect(id).unwrap();
        assert_eq!((found.scheme_name(), found.time()), (name, Some(time)));
        assert_eq!(scheme.parse(&found.text(), None), Ok(id));
        assert_eq!(scheme.time(id), Ok(time));
    }
}

/// Java's `UUID.compareTo` compares the two halves as signed numbers.
#[test]
fn wide_ids_that_sort_by_time_also_sort_as_two_signed_halves() {
    let is_ordered = |recipe: &Recipe| {
        recipe.scheme.layout.width() == 128 && recipe.scheme.layout.is_time_ordered()
    };
    let recipes: Vec<_> = Recipe::built_in().filter(is_ordered).collect();
    assert!(recipes.len() >= 5);

    let folder = tempfile::tempdir().unwrap();
    for recipe in recipes {
        let name = recipe.scheme.name.as_str();
        let store = recipe.needs_node().then(|| folder.path().display().to_string());
        let ids = Ids::open(Options { store, ..Options::of(name) }).block().unwrap();

        let mut made = ids.generate_batch(70_000).block().unwrap();
        made.extend((0..1_000).map(|_| ids.generate().block().unwrap()));
        assert!(made.is_sorted_by_key(|id| id.halves().map(u64::cast_signed)), "{name}");
    }
}

#[test]
fn the_list_of_calls_has_a_name_or_a_reason_for_each_language() {
    let list: Value = serde_json::from_str(include_str!("../../../calls.json")).unwrap();
    for (name, call) in list["calls"].as_object().unwrap() {
        assert!(call["does"].is_string(), "{name}");
        for language in ["python", "node", "go", "java", "c"] {
            let has_name = call[language][0].is_string();
            assert!(has_name || call[language]["missing"].is_string(), "{name} in {language}");
        }
    }
}

/// Each case of a benchmark begins with the name of its call, in quotes.
#[test]
fn each_call_on_the_list_has_a_benchmark_in_each_language() {
    let list: Value = serde_json::from_str(include_str!("../../../calls.json")).unwrap();
    let benchmarks = [
        ("python", include_str!("../../../python/bench/calls.py")),
        ("node", include_str!("../../../node/bench/calls.js")),
        ("go", include_str!("../../../go/bench/calls.go")),
        ("java", include_str!("../../../java/bench/Calls.java")),
        ("c", include_str!("../../../c/bench/calls.cpp")),
    ];

    for (language, source) in benchmarks {
        for (name, call) in list["calls"].as_object().unwrap() {
            let is_measured = source.contains(&format!("\"{name}\","));
            assert_eq!(is_measured, call[language].is_array(), "{name} in {language}");
        }
    }
}

/// Busy threads take the rest of each tick, so a batch that got one id for each wait would crawl.
#[test]
fn a_batch_waits_for_many_ids_at_a_time() {
    let ids = with_four_ids_a_tick("batch");
    let (mut made, mut waited_for) = (Vec::new(), Vec::new());
    let write = |words: &[u128]| {
        made.extend_from_slice(words);
        Ok::<_, Error>(())
    };
    let wait = |call: Pending<Vec<u128>>| call.block().inspect(|it| waited_for.push(it.len()));
    ids.fill(1_500, write, wait).unwrap();
    assert!(made.len() == 1_500 && made.is_sorted_by(|id, next| id < next));
    assert!(waited_for[0] > 1, "{waited_for:?}");
}

#[test]
fn a_call_that_must_not_wait_for_the_store_waits_for_the_clock() {
    let ids = with_four_ids_a_tick("clock");
    ids.never_rest();
    ids.generate_batch(100).block().unwrap();
    let made: Vec<_> = (0..40).map(|_| ids.generate_without_store().unwrap()).collect();
    assert!(made.is_sorted_by(|id, next| id < next));
}

fn with_four_ids_a_tick(name: &str) -> Ids {
    let folder = format!("{}/{name}", env!("CARGO_TARGET_TMPDIR"));
    _ = std::fs::remove_dir_all(&folder); // the records of an earlier run
    let scheme = format!("{folder}.toml");
    let text = "[scheme]\nname = 'small'\nlayout = '51:10:2'\nepoch = '2025-01-01'\ntick = '1ms'";
    std::fs::write(&scheme, text).unwrap();
    let (store, max_wait) = (Some(folder), Some(Duration::from_secs(60)));
    Ids::open(Options { store, max_wait, ..Options::of(scheme) }).block().unwrap()
}
