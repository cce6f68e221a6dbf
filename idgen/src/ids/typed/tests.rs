use idgen_core::blueprint::{Blueprint, Shape};
use idgen_core::catalog::Settings;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::Start;
use idgen_core::layout::{Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Timebase, UnixTime};

use super::*;
use crate::ids::opening::Opening;

fn shape_of<S: IdScheme>(generator: &Inlined<S>) -> Shape {
    match generator {
        Inlined::Shared(_) => Shape::Shared,
        Inlined::Ticked(_) => Shape::Ticked,
        Inlined::SharedEvents(_) => Shape::SharedEvents,
        Inlined::TickedEvents(_) => Shape::TickedEvents,
        Inlined::SharedWithBits(_) => Shape::SharedWithBits,
        Inlined::TickedWithBits(_) => Shape::TickedWithBits,
        Inlined::Tailed(_) => Shape::Tailed,
        Inlined::Drawn(_) => Shape::Drawn,
        Inlined::Erased(_) => panic!("{} ({}) is not inlined", S::NAME, S::LAYOUT),
    }
}

/// Checks the generators of a handle with a lease and without, as far as the scheme has them.
/// Returns the shape of the one with a node id, or else of the one without.
fn assert_inlined<S: IdScheme>() -> Shape {
    let opening = Opening::of::<S>().unwrap();
    assert_eq!(Inlined::<S>::NEEDS_NODE, opening.factory.needs_lease(), "{}", S::NAME);
    if !Inlined::<S>::NEEDS_NODE {
        let backend = opening.unleased(Opening::build_typed::<S>).unwrap();
        assert!(backend.try_inlined().is_some(), "{}", S::NAME);
    }

    let mut settings = Settings::default();
    if Inlined::<S>::TAKES_NODE {
        settings.node = Some(0);
        settings.start = Start::Nothing;
    }
    shape_of(&opening.build_typed::<S>(&settings).unwrap())
}

/// Writes the scheme as a configuration file, and returns the generator that this file gets.
fn shape_of_file<S: IdScheme>() -> Shape {
    let time = match S::TIMEBASE {
        Some(_) => "epoch = '1970-01-01'\ntick = '1ms'",
        None if S::LAYOUT.tick_bits() > 0 => "like = 'lamport'",
        None => "",
    };
    let file = format!("[scheme]\nname = 'own'\nlayout = '{}'\n{time}", S::LAYOUT);
    Blueprint::new(crate::validate_config(&file).unwrap().scheme).unwrap().shape()
}

#[test]
fn each_built_in_scheme_has_a_typed_path() {
    crate::each_scheme!(S => {
        let has_ended = Scheme::of::<S>().has_ended(SystemClock.wall());
        if crate::find(S::NAME).unwrap().makes_ids() && !has_ended {
            assert_inlined::<S>();
        }
    });
}

#[test]
fn a_type_and_a_file_get_the_same_generator() {
    const TIME: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
    macro_rules! check {
        ($shape:ident: $word:ty, $time:expr; $($kind:ident $bits:literal),*) => {{
            enum Own {}

            impl IdScheme for Own {
                type Word = $word;
                const NAME: &'static str = "own";
                const LAYOUT: Layout =
                    Layout::new(0 $(+ $bits)*, &[$(Field::new(Kind::$kind, $bits)),*]);
                const TIMEBASE: Option<Timebase> = $time;
                const TEXT: Form = Form::Hex;
            }

            assert_eq!([assert_inlined::<Own>(), shape_of_file::<Own>()], [Shape::$shape; 2]);
        }};
    }
    check!(Shared: u64, TIME; Tick 44, Node 8, Sequence 12);
    check!(Ticked: u128, TIME; Tick 60, Sequence 20, Node 48);
    check!(SharedEvents: u64, None; Tick 56, Node 8);
    check!(TickedEvents: u128, None; Tick 60, Sequence 20, Node 48);
    check!(Shared: u64, TIME; Tick 44, Node 4, Sequence 8, Data 8);
    check!(Ticked: u128, TIME; Tick 60, Sequence 20, Node 16, Data 32);
    check!(SharedWithBits: u64, TIME; Tick 44, Node 4, Sequence 8, Random 8);
    check!(TickedWithBits: u128, TIME; Tick 60, Sequence 20, Node 16, Random 32);
    check!(Tailed: u128, TIME; Tick 44, Sequence 20, Random 64);
    check!(Drawn: u64, None; Random 64);
}
