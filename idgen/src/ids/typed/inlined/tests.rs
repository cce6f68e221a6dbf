use idgen_core::catalog::Settings;
use idgen_core::clock::Clock;
use idgen_core::generator::Start;
use idgen_core::layout::{Field, Layout};
use idgen_core::text::Form;
use idgen_core::{Timebase, UnixTime};

use super::*;
use crate::ids::opening::Opening;
use crate::ids::typed::opening::maker;

/// Checks the generators of a handle with a lease and without, as far as the scheme has them.
fn assert_inlined<S: IdScheme>() {
    let opening = Opening::of::<S>().unwrap();
    let lacks_case = format!("{} ({}) needs a case in `Guess::of`", S::NAME, S::LAYOUT);
    if !opening.factory.needs_lease() {
        assert!(Inlined::<S>::at_once(&opening.unleased().unwrap()).is_some(), "{lacks_case}");
    }
    if opening.factory.needs_lease() || S::LAYOUT.node_bits() > 0 {
        let mut settings = Settings::with_node(0);
        settings.start = Start::Nothing;
        let is_erased = matches!(maker::<S>(opening)(&settings).unwrap(), Inlined::Erased(_));
        assert!(!is_erased && Guess::of::<S>().can_have_lease(), "{lacks_case}");
    }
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
fn each_kind_of_layout_has_a_typed_path() {
    const TIME: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
    macro_rules! check {
        ($word:ty, $time:expr; $($kind:ident $bits:literal),*) => {{
            enum Own {}

            impl IdScheme for Own {
                type Word = $word;
                const NAME: &'static str = "own";
                const LAYOUT: Layout =
                    Layout::new(0 $(+ $bits)*, &[$(Field::new(Kind::$kind, $bits)),*]);
                const TIMEBASE: Option<Timebase> = $time;
                const TEXT: Form = Form::Hex;
            }

            assert_inlined::<Own>();
        }};
    }
    check!(u64, TIME; Tick 44, Node 8, Sequence 12);
    check!(u128, TIME; Tick 60, Sequence 20, Node 48);
    check!(u64, None; Tick 56, Node 8);
    check!(u128, None; Tick 60, Sequence 20, Node 48);
    check!(u64, TIME; Tick 44, Node 4, Sequence 8, Data 8);
    check!(u128, TIME; Tick 60, Sequence 20, Node 16, Data 32);
    check!(u64, TIME; Tick 44, Node 4, Sequence 8, Random 8);
    check!(u128, TIME; Tick 60, Sequence 20, Node 16, Random 32);
    check!(u128, TIME; Tick 44, Sequence 20, Random 64);
    check!(u64, None; Random 64);
}
