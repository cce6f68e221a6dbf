//! Measures the planned generator in this process. Its ids are discarded, so it takes no lease.

use std::hint::black_box;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::generator::{ErasedGenerator, Start};
use idgen::plan::{Architecture, Plan};
use idgen::{AnyIds, Recipe, Window};

use super::timing::{SPAN, median};
use crate::exit::{Failure, note};
use crate::leases::state::failed_start;

const MAX_BATCH: u16 = 1_024;

/// The longest tick for which a scheme is measured. A measurement takes several ticks, so longer
/// ticks would keep the user waiting.
const LONGEST_TICK: Duration = Duration::from_secs(1);

pub(super) fn measure(plan: &mut Plan) -> Result<(), Failure> {
    let (Some(scheme), Some(_)) = (plan.answer.scheme, &plan.setup.configuration) else {
        return Ok(());
    };
    let tick = scheme.timebase.map_or(Duration::ZERO, |base| base.tick());
    if tick > LONGEST_TICK {
        note("the generator was not measured, because its tick is longer than a second");
        return Ok(());
    }

    let mut recipe = Recipe::of(scheme);
    let node = recipe.needs_node().then_some(0);
    recipe.settings = plan.answer.settings;
    recipe.settings.node = node;
    // A scheme with node ids but without a timebase is a logical clock. Grant it a window (a range
    // of counter values), as a lease would. Without a window, the counter would follow the system's
    // clock, and limit the measured rate to one id per microsecond.
    if scheme.timebase.is_none() && node.is_some() {
        recipe.settings.start = Start::Granted(Window::from_start(0));
    }

    let ids = AnyIds::without_lease(recipe).map_err(|error| failed_start(&scheme, error))?;
    let mut fields = scheme.layout.data_fields();
    let ids = fields
        .try_fold(ids, |ids, field| ids.with_field(field.name().as_str(), 0))
        .map_err(stalled)?;

    // Keep a batch small enough for one tick, so that waiting for the next tick is not counted as
    // latency.
    let batch = plan
        .capacity
        .sequence
        .map_or(MAX_BATCH, |sequence| 1 << sequence.bits.min(MAX_BATCH.ilog2()));
    plan.measured_rate = Some(rate(idgen_loops::optimised(&ids), batch, SPAN.max(2 * tick))?);
    let mut single_calls = || idgen_loops::timing::discard(&ids, batch).map_err(stalled);
    let time = median(tick, &mut single_calls)? / batch.into();
    plan.set_latency(Architecture::Embedded, time, "single calls of the planned generator");
    Ok(())
}

/// Measures the ids per second for the duration `span`, after one batch to warm up.
fn rate(ids: &dyn ErasedGenerator, batch: u16, span: Duration) -> Result<f64, Failure> {
    let mut words = vec![0; batch.into()];
    ids.fill_words(&mut words).map_err(|failed| stalled(failed.error))?;

    let start = SystemClock.monotonic();
    let mut made = 0.0;
    loop {
        ids.fill_words(black_box(&mut words)).map_err(|failed| stalled(failed.error))?;
        made += f64::from(batch);
        let elapsed = SystemClock.monotonic() - start;
        if elapsed >= span {
            return Ok(made / elapsed.as_secs_f64());
        }
    }
}

fn stalled(error: idgen::GenerateError) -> Failure {
    Failure::Data(format!("cannot measure the generator: {error}"))
}
