//! Tests that the layout of a system is found from ids with known times.

use std::time::Duration;

use idgen_core::UnixTime;
use idgen_guess::{Dated, Fit, fit};

use crate::NOW;
use crate::samples::{Random, UNKNOWN};

/// Fits ids whose times are in Unix milliseconds, and were cut to seconds.
fn fitted(ids: &[(String, u128)], is_local: bool) -> Vec<Fit> {
    let dated = ids.iter().map(|(id, millis)| Dated {
        text: id.as_str().into(),
        time: UnixTime::from_seconds(i64::try_from(millis / 1_000).unwrap()),
        precision: Duration::from_secs(1),
        is_local,
    });
    fit(&dated.collect::<Vec<_>>(), NOW)
}

/// How far the decoded time of an id is from `millis`.
fn error(fit: &Fit, (id, millis): &(String, u128)) -> u128 {
    let time = fit.scheme.unwrap().time(id.parse().unwrap()).unwrap();
    time.as_millis().abs_diff(millis.cast_signed())
}

#[test]
fn one_id_reveals_a_round_epoch() {
    let mut random = Random::new(3);
    for (label, since, make) in UNKNOWN {
        for _ in 0..10 {
            let [known, other] = [(); 2].map(|()| {
                let millis = random.time(*since);
                (make(&mut random, millis), millis)
            });
            let best = &fitted(&[known], false)[0];
            assert!(error(best, &other) < 1_000 && best.probability > 0.9, "{label}: {best:?}");
        }
    }
}

#[test]
fn a_column_reveals_any_epoch_tick_and_shift_despite_wrong_times() {
    let mut random = Random::new(5);
    for (tick, shift, node) in
        [(1, 22, 0), (10, 17, 0), (1_000, 31, 0), (100, 9, 0), (1, 12, 5 << 56)]
    {
        let epoch = 1_400_000_000_000 + random.below(1 << 37);
        let mut ids: Vec<_> = (0..50)
            .map(|_| {
                let millis = random.time(2022);
                let id = node | ((millis - epoch) / tick) << shift | random.bits(shift);
                (id.to_string(), millis + random.below(200))
            })
            .collect();
        ids[1].1 += 1 << 33;
        let fits = fitted(&ids, false);
        assert!(fits.len() == 1 && error(&fits[0], &ids[0]) < 1_500, "{tick} {shift}: {fits:?}");
    }
}

#[test]
fn one_id_with_an_odd_epoch_gives_no_confident_answer() {
    let id = ((1_709_284_530_250_u128 - 1_553_217_345_678) << 22).to_string();
    let fits = fitted(&[(id, 1_709_284_530_250)], false);
    assert!(fits.len() > 1 && fits[0].probability < 0.9, "{fits:?}");
}

#[test]
fn a_known_format_is_named_even_if_the_times_are_local() {
    let id = |hours: u128| [("1399697232491446272".into(), 1_622_548_800_000 + hours * 3_600_000)];
    assert_eq!(fitted(&id(0), false)[0].known.unwrap().name(), "hutool");
    assert!(fitted(&id(8), true)[0].why.ends_with("are in UTC+8"));
    assert_eq!(error(&fitted(&id(8), false)[0], &id(8)[0]), 0);
}

#[test]
fn random_ids_fit_nothing() {
    let mut random = Random::new(9);
    let ids: Vec<_> = (0..30).map(|_| (random.bits(62).to_string(), random.time(2020))).collect();
    assert!(fitted(&ids, false).is_empty());
}
