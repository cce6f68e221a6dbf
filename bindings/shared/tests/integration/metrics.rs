//! What the packages' calls add to the metrics. Each test has a scheme name of its own, because the
//! metrics cover the whole process.

use std::time::Duration;

use idgen_binding::{Error, Ids, Options, Pending, SequenceHandle, metrics, prometheus_metrics};
use tempfile::TempDir;

/// Returns the options for a scheme with a shard and four ids in a tick, so that batches must wait.
fn narrow(name: &str, folder: &TempDir) -> Options {
    let file = folder.path().join("scheme.toml");
    let layout = "tick=48:node=6:sequence=2:shard(data)=8";
    let text = format!(
        "[scheme]\nname = '{name}'\nlayout = '{layout}'\nepoch = '2025-01-01'\ntick = '1ms'"
    );
    std::fs::write(&file, text).unwrap();

    Options {
        store: folder.path().to_str().map(String::from),
        max_wait: Some(Duration::from_secs(60)),
        ..Options::of(file.to_str().unwrap())
    }
}

fn value(metric: &str, label: &str) -> Option<f64> {
    let series = format!("idgen_{metric}{{generator=\"{label}\"}} ");
    metrics().lines().find_map(|line| line.strip_prefix(&series)?.parse().ok())
}

#[test]
fn each_id_and_each_failure_counts_once() {
    let folder = tempfile::tempdir().unwrap();
    let opened = Ids::open_measured(narrow("counted", &folder), true).block().unwrap();
    let mut ids = 0;
    let mut failures = 0;

    for handle in [opened.clone(), opened.share().unwrap()] {
        handle.never_rest();
        handle.generate_for(3).block().unwrap();
        ids += 1 + (0..20).filter_map(|_| handle.try_generate_for(3)).count();

        let derived = handle.with_field("shard", 3).unwrap();
        derived.generate().block().unwrap();
        derived.generate_batch(20).block().unwrap();
        derived.fill(20, |_| Ok::<_, Error>(()), Pending::block).unwrap();
        ids += 41 + derived.try_fill(&mut [0; 20]);
        ids += (0..20).filter_map(|_| derived.try_generate()).count();
        for _ in 0..20 {
            match derived.generate_without_store() {
                Ok(_) => ids += 1,
                Err(_) => failures += 1,
            }
        }

        assert!(derived.has_all_data() && !handle.has_all_data());
        assert!(handle.try_generate().is_none() && handle.try_generate_for(256).is_none());
        handle.generate().block().unwrap_err();
        handle.generate_batch(20).block().unwrap_err();
        handle.generate_for(256).block().unwrap_err();
        handle.generate_without_store().unwrap_err();
        handle.fill(20, |_| Ok::<_, Error>(()), Pending::block).unwrap_err();
        failures += 5;
    }

    assert_eq!(value("ids_total", "counted"), Some(ids as f64));
    assert_eq!(value("generation_errors_total", "counted"), Some(failures.into()));
    assert_eq!(value("collisions_detected_total", "counted"), Some(0.0));
}

#[test]
fn a_failed_open_is_an_unhealthy_lease_unless_a_handle_has_its_label() {
    let folder = tempfile::tempdir().unwrap();
    let working = narrow("unopened", &folder);
    let failing = Options { store: Some(working.scheme.clone()), ..working.clone() };

    Ids::open(Options { node: Some(64), ..working.clone() }).block().unwrap_err();
    assert_eq!(value("lease_healthy", "unopened"), None, "a wrong setting is not an outage");

    for _ in 0..2 {
        Ids::open(failing.clone()).block().unwrap_err();
    }
    assert_eq!(value("lease_healthy", "unopened"), Some(0.0));

    let ids = Ids::open(working).block().unwrap();
    ids.close().unwrap();
    assert_eq!(value("lease_healthy", "unopened"), None, "the outage is over");

    let fixed = Options { node: Some(3), ..narrow("unopened", &folder) };
    let ids = Ids::open(fixed.clone()).block().unwrap();
    Ids::open(fixed).block().unwrap_err();
    ids.close().unwrap();
    assert_eq!(value("lease_healthy", "unopened"), None, "a held node id is not an outage");
}

#[test]
fn an_open_handle_hides_a_failed_open() {
    let folder = tempfile::tempdir().unwrap();
    let working = narrow("hidden", &folder);
    let _ids = Ids::open(working.clone()).block().unwrap();
    Ids::open(Options { store: Some(working.scheme.clone()), ..working }).block().unwrap_err();

    assert_eq!(metrics().matches("idgen_lease_healthy{generator=\"hidden\"}").count(), 1);
    assert_eq!(value("lease_healthy", "hidden"), Some(1.0));
}

#[test]
fn a_sequence_that_its_store_keeps_from_opening_is_not_ready() {
    let folder = tempfile::tempdir().unwrap();
    let file = narrow("unused", &folder).scheme;
    let working = folder.path().to_str().unwrap();
    let open =
        |store: &str, first| SequenceHandle::open("unopened".into(), Some(store.into()), first);
    let readiness = || -> Vec<String> {
        let series = "idgen_sequence_ready{sequence=\"unopened\"} ";
        metrics().lines().filter_map(|line| Some(line.strip_prefix(series)?.into())).collect()
    };

    open(working, None).block().unwrap_err();
    assert!(readiness().is_empty(), "a wrong name is not an outage");

    open(&file, Some(1)).block().unwrap_err();
    assert_eq!(readiness(), ["0.0"]);

    let sequence = open(working, Some(1)).block().unwrap();
    open(&file, Some(1)).block().unwrap_err();
    assert_eq!(readiness(), ["1.0"], "an open handle reports its own state");
    sequence.close().unwrap();
}

#[test]
fn prometheus_format_names_counters_with_their_suffix() {
    let text = prometheus_metrics();
    assert!(text.contains("# HELP idgen_sequence_numbers_total Numbers issued."), "{text}");
    assert!(text.contains("# TYPE idgen_sequence_numbers_total counter\n"), "{text}");
    assert!(text.contains("# TYPE idgen_sequences_open gauge\n") && !text.contains("# EOF"));
}
