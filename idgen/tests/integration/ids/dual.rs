//! The handles as a side of a `Dual`.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Waker};
use std::time::Duration;

use idgen::dual::{Dual, Phase};
use idgen::layout::{Field, Kind, Layout};
use idgen::prelude::*;
use idgen::text::Form;
use idgen::{ErrorKind, Place, Recipe, Timebase, UnixTime};

/// A scheme with only 20 ids per second.
enum Scarce {}

impl IdScheme for Scarce {
    type Word = u64;
    const NAME: &'static str = "scarce";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 13),
            Field::new(Kind::Tick, 40),
            Field::new(Kind::Node, 10),
            Field::new(Kind::Sequence, 1),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(100)));
    const TEXT: Form = Form::Decimal;
}

#[track_caller]
fn assert_yields<N>(ids: &Dual<u8, N>) {
    let yields =
        || pin!(ids.mint_async()).poll(&mut Context::from_waker(Waker::noop())).is_pending();
    assert!((0..200).any(|_| yields()), "each call blocked until it had an id");
}

#[test]
fn an_asynchronous_mint_yields_while_the_generator_waits() {
    let folder = tempfile::tempdir().unwrap();
    let scarce = Ids::<Scarce>::open(folder.path().to_str().unwrap()).unwrap();
    assert_yields(&Dual::for_test(|| 1, Arc::new(scarce.clone()), Phase::DualWrite));

    let recipe = Recipe::of(*scarce.scheme());
    let any = AnyIds::start(recipe, Place::in_folder(folder.path()).lease(recipe)).unwrap();
    assert_yields(&Dual::for_test(|| 1, any.clone(), Phase::DualWrite));
    assert_yields(&Dual::for_test(|| 1, Arc::new(any.clone()), Phase::DualWrite));

    #[cfg(feature = "metrics")]
    {
        use idgen::metrics::{Metered, Metrics};

        let metrics = Metrics::new();
        let meter = metrics.meter("scarce", scarce.scheme());
        assert_yields(&Dual::for_test(|| 1, Metered::new(scarce, meter), Phase::DualWrite));
        assert_yields(&Dual::for_test(|| 1, any.measured(&metrics, "any"), Phase::DualWrite));
    }
}

#[test]
fn both_sides_can_be_chosen_at_run_time() {
    let [old, new] = ["uuid-v4", "snowflake"].map(|name| AnyIds::for_test(name, 7).unwrap());
    let both = Dual::for_test(old, new, Phase::DualWrite).mint().unwrap();
    let names = [both.old.unwrap().0, both.new.unwrap().0].map(|id| id.scheme().name.as_str());
    assert_eq!(names, ["uuid-v4", "snowflake"]);
}

#[test]
fn an_unknown_phase_is_invalid() {
    assert_eq!("swap".parse::<Phase>().unwrap_err().kind(), ErrorKind::Invalid);
}

#[cfg(feature = "metrics")]
#[test]
fn the_metrics_show_the_phase_and_the_shadow_reads() {
    let metrics = idgen::metrics::Metrics::new();
    let ids = Arc::new(Dual::for_test(|| 1, || 'a', Phase::Verified));
    idgen::measure_dual(&metrics, "customers", &ids);
    let lookup = ids.lookup(ids.mint().unwrap()).unwrap();
    lookup.shadow_read(|id| Ok::<_, ()>(Some(id))).unwrap();

    let text = metrics.encode();
    for line in [
        r#"idgen_dual_write_phase{migration="customers"} 6.0"#,
        r#"idgen_dual_write_stale{migration="customers"} 0.0"#,
        r#"idgen_shadow_reads_agreed_total{migration="customers"} 0"#,
        r#"idgen_shadow_reads_disagreed_total{migration="customers"} 1"#,
        r#"idgen_shadow_reads_unpaired_total{migration="customers"} 0"#,
    ] {
        assert!(text.contains(line), "{line} is not in {text}");
    }
    drop(ids);
    assert!(!metrics.encode().contains("idgen_dual_write"));
}
