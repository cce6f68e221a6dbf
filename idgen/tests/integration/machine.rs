//! The real handle on the testkit's scripted machine.

use std::collections::HashSet;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use idgen::clock::ScriptedClock;
use idgen::prelude::*;
use idgen::{FillError, GenerateError, Stall, each_scheme};
use idgen_core::scriptable::Scriptable;
use idgen_testkit::{Fault, Machine, block_on};
use proptest::prelude::*;
use proptest::test_runner::{TestError, TestRunner};

/// Runs random faults, and returns the smallest list after which an id repeats or a call fails.
fn check<H: Scriptable>(
    generate: impl Fn(&H) -> Result<Vec<Id<H::Scheme>>, FillError>,
) -> Result<(), TestError<Vec<Fault>>> {
    let config = ProptestConfig { cases: 8, failure_persistence: None, ..Default::default() };
    TestRunner::new(config).run(&any::<Vec<Fault>>(), |faults| {
        let mut machine = Machine::<H>::new();
        let mut seen = HashSet::new();
        for fault in faults {
            machine.apply(fault);
            for id in generate(machine.ids())? {
                prop_assert!(seen.insert(id), "{id} was repeated");
            }
        }
        Ok(())
    })
}

/// Returns a handle that has a value for each data field, such as a shard.
fn with_data<S: IdScheme>(ids: &Ids<S>) -> Ids<S> {
    let fields = ids.scheme().layout.data_fields();
    fields.fold(ids.clone(), |ids, field| ids.with_field(field.name().as_str(), 1).unwrap())
}

#[test]
fn prop_no_scheme_repeats_an_id_or_fails_under_faults() {
    each_scheme!(S => if idgen::find(S::NAME).unwrap().makes_ids() {
        let checked = check::<Ids<S>>(|ids| with_data(ids).generate_batch(20));
        checked.unwrap_or_else(|error| panic!("{}: {error}", S::NAME));
    });
}

/// A handle that gets an empty disk at each start.
struct Forgetful(Ids<Snowflake>);

impl Generator for Forgetful {
    type Scheme = Snowflake;

    fn try_generate(&self) -> Result<Id<Snowflake>, Stall> {
        self.0.try_generate()
    }

    fn generate(&self) -> Result<Id<Snowflake>, GenerateError> {
        self.0.generate()
    }

    fn try_fill(&self, out: &mut [Id<Snowflake>]) -> Result<usize, Stall> {
        self.0.try_fill(out)
    }

    fn fill(&self, out: &mut [Id<Snowflake>]) -> Result<(), FillError> {
        self.0.fill(out)
    }
}

impl Scriptable for Forgetful {
    type Disk = ();

    fn start_on(clock: Arc<ScriptedClock>, (): &()) -> Result<Self, Box<dyn Error>> {
        Ids::start_on(clock, &Default::default()).map(Self)
    }

    fn keep(&self) {
        self.0.keep();
    }

    fn exit(&self) {
        self.0.exit();
    }

    fn crash(&self) {
        self.0.crash();
    }
}

#[test]
fn the_property_catches_a_handle_that_forgets_its_store() {
    let error = check::<Forgetful>(|ids| ids.0.generate_batch(20)).unwrap_err();
    assert!(error.to_string().contains("was repeated"), "{error}");
}

#[test]
fn async_calls_advance_the_scripted_clock() {
    fn outwait<S: IdScheme>(count: usize) {
        let mut machine = Machine::<Ids<S>>::new();
        let before = machine.ids().generate().unwrap();
        machine.apply(Fault::JumpBack(Duration::from_millis(900)));
        assert!(block_on(machine.ids().generate_async()).unwrap() > before);
        assert_eq!(block_on(machine.ids().generate_batch_async(count)).unwrap().len(), count);
    }

    // Sonyflake needs more than one window for this many ids.
    outwait::<Sonyflake>(60_000);
    outwait::<Hlc>(10);
}

#[test]
fn a_scripted_clock_causes_no_warning_about_the_real_one() {
    if std::env::var_os("IDGEN_TEST_IS_PROGRAM").is_some() {
        let mut machine = Machine::<Ids<Snowflake>>::new();
        machine.apply(Fault::Pause(Duration::from_secs(40 * 365 * 24 * 3_600)));
        machine.ids().generate().unwrap();
        machine.apply(Fault::JumpBack(Duration::from_secs(3_600)));
        return machine.apply(Fault::Crash);
    }

    let output = idgen_rig::output_of(idgen_rig::rerun().env("IDGEN_TEST_IS_PROGRAM", "1"));
    assert!(!output.contains("in the future"), "{output}");
}
