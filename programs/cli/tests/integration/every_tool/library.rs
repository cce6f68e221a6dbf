//! The tools that a program calls: logical clocks, the benchmark harness and the testkit.

use std::time::Duration;

use idgen::blueprint::Blueprint;
use idgen::layout::Parts;
use idgen::lease::{FileStore, Lease, Realm};
use idgen::{AnyIds, Recipe};
use idgen_bench::{Contender, Plan, compare};

use super::trial::{Outcome, Trial};

/// The handle must continue above an id of the greatest node id, late in the tick of its own last id.
pub(super) fn observe(trial: &Trial) -> Outcome {
    let ids = open(trial)?;
    let layout = &trial.scheme.layout;
    let last = layout.unpack(u128::MAX);
    let own = ids.generate().unwrap().parts();
    let tick = own.tick + if trial.scheme.timebase.is_some() { 0 } else { own.tick.min(100) };
    let parts = Parts { tick, node: last.node, sequence: last.sequence / 2, ..own };
    let remote = ids.id_of(layout.pack(parts).unwrap()).unwrap();
    ids.observe(remote).map_err(|error| error.to_string())?;
    assert!(ids.generate().unwrap() > remote);
    Ok(())
}

pub(super) fn harness(trial: &Trial) -> Outcome {
    let ids = open(trial)?;
    let plan = Plan { rounds: 1, slice: Duration::from_micros(100) };
    let figures = compare(&mut [Contender::generating(&ids)], &plan, || ());
    assert!(figures[0].nanos() > 0.0);
    Ok(())
}

pub(super) fn testkit(trial: &Trial) -> Outcome {
    let blueprint = Blueprint::new(trial.scheme).map_err(|error| error.to_string())?;
    // The testkit prints this warning, and is right if it then finds a repeated id.
    if let (false, Some(warning)) = (blueprint.method().needs_lease(), blueprint.warnings().pop()) {
        return Err(warning);
    }
    idgen_testkit::any_layout(trial.scheme);
    Ok(())
}

pub(super) fn with_data(trial: &Trial, ids: AnyIds) -> AnyIds {
    let fill = |ids: AnyIds, (field, value): (idgen::layout::Field, u64)| {
        ids.with_field(field.name().as_str(), value).unwrap()
    };
    trial.listed.data().into_iter().fold(ids, fill)
}

/// Opens a handle whose folder has short windows, so that it starts soon.
fn open(trial: &Trial) -> Outcome<AnyIds> {
    let mut recipe = Recipe::load_with_data(&trial.name_or_file).map_err(|it| it.to_string())?;
    recipe.settings.max_wait = trial.listed.is_leased().then_some(idgen_rig::PATIENCE);
    let store = FileStore::new(trial.machine.folder())
        .first_node(0)
        .longest_window(Duration::from_millis(200));
    let lease = Lease::new(Realm::of(trial.scheme), store).settings(recipe.settings);
    let ids = AnyIds::start(recipe, lease.node(trial.node)).map_err(|it| it.to_string())?;
    Ok(with_data(trial, ids))
}
