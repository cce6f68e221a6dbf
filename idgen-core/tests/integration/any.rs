//! Tests `AnyGenerator`, the concrete type for a scheme that is chosen at run time.

use std::time::Duration;

use idgen_core::catalog::{Entry, Settings};
use idgen_core::generator::{AnyGenerator, BuildError, Builder, ErasedGenerator};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{GenerateError, IdScheme, Scheme, Stall, Timebase, UnixTime};

pub(crate) enum Flake {}

impl IdScheme for Flake {
    type Word = u64;
    const NAME: &'static str = "flake";
    const LAYOUT: Layout = Layout::new(
        64,
        &[Field::new(Kind::Tick, 42), Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

const ENTRY: Entry = Entry::positional::<Flake>("a test", "this file", "the node id");

/// Generators with the node id 7, one from each way to make them.
fn generators() -> Vec<AnyGenerator> {
    let mut settings = Settings::with_node(7);
    settings.max_wait = Some(Duration::from_millis(1));
    let of = |layout: &str| {
        let scheme = Scheme { layout: layout.parse().unwrap(), ..Scheme::of::<Flake>() };
        Builder::of(scheme).settings(&settings).any().unwrap()
    };
    vec![
        of("tick=42:sequence=12:node=10"),
        of("tick=48:node=64:sequence=16"),
        ENTRY.any_generator(&settings).unwrap().unwrap(),
        ENTRY.generator(&settings).unwrap().unwrap().into(),
    ]
}

#[test]
fn all_calls_continue_one_series_of_ids() {
    for ids in generators() {
        let mut words = Vec::new();
        for _ in 0..500 {
            let mut batch = [0; 3];
            ids.fill_words(&mut batch).unwrap();
            words.extend(batch);
            words.extend([ids.generate_word().unwrap(), ids.try_generate_word().unwrap()]);
        }
        assert!(words.is_sorted_by(|a, b| a < b), "{ids:?}");
        assert!(words.iter().all(|&word| ids.scheme().layout.unpack(word).node == 7), "{ids:?}");
    }
}

#[test]
fn no_call_issues_an_id_without_a_window() {
    for ids in generators() {
        ids.generate_word().unwrap();
        ids.windowed().unwrap().revoke();
        assert!(matches!(ids.try_generate_word(), Err(Stall::WindowEnded { .. })), "{ids:?}");
        assert!(matches!(ids.generate_word(), Err(GenerateError::WindowEnded(_))), "{ids:?}");
    }
}

#[test]
fn an_entry_with_its_own_generator_keeps_it() {
    let entry = ENTRY.made_by(|_| Err(BuildError::NotFiner { scheme: ENTRY.scheme.name }));
    let made = entry.any_generator(&Settings::with_node(7)).unwrap();
    assert!(matches!(made, Err(BuildError::NotFiner { .. })));
}
