//! `Ids` and `AnyIds`: the same calls work for every scheme.

mod clocks;
mod computed;
mod crowds;
mod dual;
#[cfg(feature = "store-sqlite")]
mod environment;
mod errors;
#[cfg(target_os = "linux")]
mod jumps;
mod layouts;
#[cfg(feature = "metrics")]
mod measured;
#[cfg(feature = "metrics")]
mod metered;
mod own;
mod processes;
mod program;
mod settings;
mod shards;
mod successors;
mod values;
mod warnings;

use std::collections::HashSet;
use std::time::Duration;
use std::{fs, thread};

use idgen::catalog::Settings;
use idgen::layout::{Field, Kind, Layout};
use idgen::lease::{FileStore, Lease, Realm};
use idgen::prelude::*;
use idgen::text::Form;
use idgen::{Recipe, Scheme, Timebase, UnixTime, clock::Clock, clock::SystemClock};
use tempfile::{TempDir, tempdir};

use crate::every_scheme::first_of_its_kind;

fn block_on<T>(future: impl Future<Output = T> + Send) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

/// A lease that starts soon, and whose calls outlast a slow disk.
fn quick_lease(scheme: Scheme, folder: &TempDir) -> Lease {
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(60));
    let mut settings = Settings::default();
    settings.max_wait = Some(Duration::from_secs(60));
    Lease::new(Realm::of(scheme), store).settings(settings)
}

/// Defines a scheme with milliseconds since 1970.
macro_rules! scheme {
    ($name:ident, $word:ty, $layout:expr, $line:expr) => {
        enum $name {}

        impl IdScheme for $name {
            type Word = $word;
            const NAME: &'static str = "own";
            const LAYOUT: Layout = $layout;
            const LINE: Layout = $line;
            const TIMEBASE: Option<Timebase> =
                Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
            const TEXT: Form = Form::Base58;
        }
    };
}

use scheme;

const TICK: Field = Field::new(Kind::Tick, 44);
const RANDOM: Field = Field::new(Kind::Random, 64);
const SEQUENCE: Field = Field::new(Kind::Sequence, 12);
scheme!(OwnPlain, u64, Layout::new(64, &[TICK, Field::new(Kind::Node, 8), SEQUENCE]), Self::LAYOUT);
scheme!(
    OwnWide,
    u128,
    Layout::new(128, &[TICK, Field::new(Kind::Sequence, 36), Field::new(Kind::Node, 48)]),
    Self::LAYOUT
);
scheme!(
    OwnRandom,
    u128,
    Layout::new(128, &[TICK, Field::new(Kind::Random, 20).named("high"), RANDOM]),
    Layout::new(128, &[TICK, Field::new(Kind::Sequence, 20), RANDOM])
);

/// The handle with the greatest value in each data field.
fn with_data<S: IdScheme>(ids: &Ids<S>) -> Ids<S> {
    let with = |ids: Ids<S>, field: &Field| ids.with_field(field.name().as_str(), field.max());
    S::LAYOUT.data_fields().try_fold(ids.clone(), with).unwrap()
}

/// Opens two handles on one folder, and takes ids from them in every way.
fn check<S: IdScheme>(needs_node: bool) {
    let folder = tempdir().unwrap();
    let store = folder.path().to_str().unwrap();
    let one = Ids::<S>::open(store).unwrap();
    let other = block_on(Ids::<S>::open_async(store)).unwrap();
    let mut all = Vec::new();
    for ids in [&one, &one.clone(), &other, &Ids::for_test(1)] {
        let ids = &with_data(ids);
        all.extend([ids.generate().unwrap(), block_on(ids.generate_async()).unwrap()]);
        all.extend(ids.generate_batch(600).unwrap());
        all.extend(block_on(ids.generate_batch_async(600)).unwrap());
        assert!(ids.health().is_good() && *ids.scheme() == Scheme::of::<S>());
        assert_eq!(ids.parse(&all[0].to_string()), Ok(all[0]));
        assert_eq!(ids.id_of(all[0].word()), Ok(all[0]));
    }
    assert_eq!(all.iter().collect::<HashSet<_>>().len(), 4 * 1_202, "{}", S::NAME);
    let ids = with_data(&one);
    idgen_testkit::unique(|| ids.generate().unwrap());
    assert_eq!(one.node(), needs_node.then(|| all[0].node()), "{}", S::NAME);
    assert_eq!(fs::read_dir(store).unwrap().count() > 0, needs_node, "{}", S::NAME);
}

#[test]
fn every_kind_of_scheme_has_the_same_calls() {
    let mut checks: Vec<(fn(bool), bool)> = vec![
        (check::<idgen::snowflake::others::Yitter>, true),
        (check::<OwnPlain>, true),
        (check::<OwnWide>, true),
        (check::<OwnRandom>, false),
    ];
    idgen::each_scheme!(S => if let Some(entry) = first_of_its_kind(S::NAME) {
        checks.push((check::<S>, entry.needs_node()));
    });
    // A new folder waits two seconds, so wait for all of them at once.
    thread::scope(|scope| {
        for (check, needs_node) in checks {
            scope.spawn(move || check(needs_node));
        }
    });
}

#[test]
fn every_built_in_scheme_opens_by_its_name() {
    let folder = tempdir().unwrap();
    let store = folder.path().to_str().unwrap();
    let entries = idgen::catalog().iter().chain(idgen::presets());
    let schemes = entries.filter(|entry| entry.makes_ids()).map(|entry| entry.scheme);
    let open = |scheme: Scheme| match AnyIds::open(scheme.name.as_str(), store) {
        Err(error) => assert!(scheme.has_ended(SystemClock.wall()), "{error}"),
        Ok(ids) => {
            let (ids, _) = ids.with_any_data(7);
            let mut all = ids.generate_batch(300).unwrap();
            all.extend([ids.generate().unwrap(), block_on(ids.generate_async()).unwrap()]);
            assert!(all.iter().all(|&id| ids.parse(&id.to_string()) == Ok(id)));
            assert_eq!((all.iter().collect::<HashSet<_>>().len(), *ids.scheme()), (302, scheme));
        }
    };
    let opened = thread::scope(|scope| {
        schemes.map(|scheme| scope.spawn(move || open(scheme))).collect::<Vec<_>>().len()
    });
    assert!(opened > idgen::presets().len() + 10);
}

#[test]
fn a_configuration_can_be_like_a_preset() {
    let folder = tempdir().unwrap();
    let file = folder.path().join("orders.toml");
    let text =
        "\u{feff}[scheme]\r\nname = 'orders'\r\nlike = 'pgedge'\r\n[generator]\r\nnode = 9\r\n";
    fs::write(&file, text).unwrap();
    let ids = AnyIds::open(file.to_str().unwrap(), folder.path().to_str().unwrap()).unwrap();
    assert_eq!(ids.scheme().timebase, idgen::find("pgedge").unwrap().scheme.timebase);
    assert_eq!((ids.scheme().name.as_str(), ids.generate().unwrap().parts().node), ("orders", 9));
}

#[test]
fn both_handles_share_the_records_of_a_scheme() {
    let folder = tempdir().unwrap();
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(100));
    let recipe = Recipe::named("snowflake").unwrap();
    let lease = Lease::new(Realm::of(recipe.scheme), store).node(7);
    let typed = Ids::<Snowflake>::start(lease.clone()).unwrap();
    let clone = typed.clone();
    let last = typed.generate().unwrap();
    assert!(AnyIds::start(recipe, lease.clone()).is_err());

    typed.close();
    assert!(clone.generate().is_err() && block_on(clone.generate_async()).is_err());
    let any = AnyIds::start(recipe, lease).unwrap();
    assert!(any.generate().unwrap().word() > last.word().into());
}

#[test]
fn mistakes_name_the_way_to_go_on() {
    let error = |scheme, store| format!("{:?}", AnyIds::open(scheme, store).unwrap_err());
    assert!(error("snowflak", "./state").contains("the available schemes are snowflake, twitter"));
    assert!(error("uuid-v5", "./state").contains("made from names"));
    assert!(Ids::<idgen::uuid::UuidV5>::from_env().unwrap_err().to_string().contains("names"));
    for store in ["", "cache", "state/ids"] {
        assert!(error("snowflake", store).contains("begins with / or ./"), "{store}");
    }
    assert!(!error("snowflake", "redsi://app:secret@127.0.0.1").contains("secret"));
}

#[test]
fn test_ids_are_the_same_in_every_run() {
    let first = |scheme, seed| AnyIds::for_test(scheme, seed).unwrap().generate().unwrap();
    assert_eq!(first("snowflake", 7).to_string(), "794354201395228672");
    assert_eq!(first("uuid-v7", 7).to_string(), "019b76da-a800-7e45-a653-05fd338ec8fe");
    assert_eq!(
        Ids::<UuidV4>::for_test(7).generate().unwrap().to_string(),
        "b8b4c297-7eab-4e45-a653-05fd338ec8fe"
    );
    for Recipe { scheme, .. } in Recipe::built_in() {
        let batch = |seed| {
            AnyIds::for_test(scheme.name.as_str(), seed).unwrap().generate_batch(5_000).unwrap()
        };
        let (one, other) = (batch(1), batch(2));
        assert_eq!(one, batch(1));
        assert!(one.iter().all(|id| scheme.layout.check(id.word()).is_ok()));
        assert!(!scheme.layout.is_time_ordered() || one.is_sorted(), "{}", scheme.name);
        let seeds =
            if scheme.layout.node_bits() + scheme.layout.payload_bits() > 0 { 2 } else { 1 };
        assert_eq!(one.iter().chain(&other).collect::<HashSet<_>>().len(), seeds * 5_000);
    }
}

#[test]
fn an_epoch_in_the_future_leaves_no_trace_in_the_store() {
    enum Early {}

    impl IdScheme for Early {
        type Word = u64;
        const NAME: &'static str = "early";
        const LAYOUT: Layout = Snowflake::LAYOUT;
        const TIMEBASE: Option<Timebase> = Some(Timebase::new(
            UnixTime::from_seconds(7_258_118_400), // 2200-01-01
            Duration::from_millis(1),
        ));
        const TEXT: Form = Form::Decimal;
    }

    let folder = tempdir().unwrap();
    let error = Ids::<Early>::open(folder.path().to_str().unwrap()).unwrap_err();
    assert!(error.to_string().contains("before the epoch"), "{error}");
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 0);
}
