//! Designs a layout of time, node and sequence for a load.

use std::time::Duration;

use idgen_core::layout::{Field, Layout, database_nodes};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};

use crate::bits::{bits_for, values_of};
use crate::candidate::{DEFAULT_DRIFT, seconds_between};
use crate::fleet::Fleet;
use crate::load::{Load, YEAR_SECONDS};
use crate::spelling::day;

/// Tick lengths, finest first. A longer tick sorts less exactly, but can save bits.
pub(crate) const TICK_MILLIS: [u64; 4] = [1, 10, 100, 1_000];

/// Even a quiet generator gets 16 ids per tick, because requests come in bursts.
const MIN_SEQUENCE_BITS: u32 = 4;

/// The time field gets no more spare bits once it lasts this many years, or twice the planned
/// lifetime, whichever is longer.
pub(crate) const AMPLE_YEARS: f64 = 60.0;

/// Designs a layout of `bits` bits, with the shortest tick that is sufficient for the load.
///
/// The node and sequence fields get the bits that they need first, then the time field. Any spare
/// bits are shared among all three. If the time field runs out before the planned years with every
/// tick length, this returns the layout that lasts longest. It returns `None` if even that layout
/// has ended by `today`.
pub(crate) fn design(load: &Load, today: UnixTime, bits: u32) -> Option<Scheme> {
    let epoch = start_of_year(today);
    let mut too_short = Vec::new();
    for tick in TICK_MILLIS.map(Duration::from_millis) {
        let time_bits = |years: f64| {
            bits_for((seconds_between(epoch, today) + years * YEAR_SECONDS) / tick.as_secs_f64())
        };
        let [node, sequence] = needed_bits(load, tick);
        let left = bits.saturating_sub(node + sequence);
        let timebase = Timebase::new(epoch, tick);

        if time_bits(load.years) <= left {
            let ample = time_bits(AMPLE_YEARS.max(2.0 * load.years));
            // The maximum widths of time, node and sequence. A row's logical shard never changes,
            // so the number of shards never grows, and a shard field gets no spare bits.
            let most = [ample, if load.shards.is_some() { node } else { bits }, bits];
            let fields = with_spare_bits([time_bits(load.years), node, sequence], bits, most);
            return scheme(load, fields, timebase);
        }
        too_short.extend(scheme(load, [left, node, sequence], timebase));
    }

    too_short
        .into_iter()
        .filter(|scheme| !scheme.has_ended(today))
        .max_by_key(|scheme| scheme.capacity().last)
}

/// Designs a layout whose lowest bits take the shard as data, as those of `sharded` do.
pub(crate) fn design_with_shard_as_data(load: &Load, today: UnixTime, bits: u32) -> Option<Scheme> {
    let shard = bits_for(load.shards? as f64).max(1);
    let rest = design(&Load { shards: None, ..load.clone() }, today, bits.checked_sub(shard)?)?;
    let fields = format!(
        "tick={}:node={}:sequence={}:shard(data)={shard}",
        rest.layout.tick_bits(),
        rest.layout.node_bits(),
        rest.layout.sequence_bits()
    );
    let name = Name::try_new(&format!("{}-{shard}", rest.name)).ok()?;
    Some(Scheme { name, layout: fields.parse().ok()?, ..rest })
}

/// The bits that the load needs for the node id and for the sequence.
pub(crate) fn needed_bits(load: &Load, tick: Duration) -> [u32; 2] {
    let fleet = Fleet::for_load(load);
    let sequence = bits_for(fleet.ids_per_tick(load, tick, DEFAULT_DRIFT));
    let node = bits_for(fleet.node_ids).max(1);

    // The database's two node ids can make the field one bit wider.
    let has_database_nodes =
        layout(load, [1, node, 1], &[]).is_some_and(|layout| database_nodes(&layout).is_some());
    let is_too_narrow = has_database_nodes && fleet.node_ids > values_of(node) - 2.0;
    [node + u32::from(is_too_narrow), sequence.max(MIN_SEQUENCE_BITS)]
}

/// The layout with these widths of time, node and sequence, and these data fields below them.
pub(crate) fn layout(load: &Load, widths: [u32; 3], data: &[Field]) -> Option<Layout> {
    let kinds = ["tick", if load.shards.is_some() { "shard" } else { "node" }, "sequence"];
    let designed = kinds.into_iter().zip(widths).map(|(kind, bits)| {
        let is_taken = data.iter().any(|field| field.name().as_str() == kind);
        if is_taken { format!("own-{kind}({kind})={bits}") } else { format!("{kind}={bits}") }
    });
    let fields: Vec<_> = designed.chain(data.iter().map(Field::to_string)).collect();
    fields.join(":").parse().ok()
}

/// Hands out the unused bits, one at a time, to the time, node and sequence fields in turn. A field
/// gets no more once it has its width in `most`.
fn with_spare_bits(mut fields: [u32; 3], bits: u32, most: [u32; 3]) -> [u32; 3] {
    let mut turn = 0;
    while fields.iter().sum::<u32>() < bits {
        if fields[turn] < most[turn] {
            fields[turn] += 1;
        }
        turn = (turn + 1) % 3;
    }
    fields
}

fn scheme(load: &Load, [time, node, sequence]: [u32; 3], timebase: Timebase) -> Option<Scheme> {
    let layout = layout(load, [time, node, sequence], &[])?;
    // The name is also the namespace for node ids. Different layouts cannot share a namespace, so
    // include the field widths in the name.
    let name = Name::try_new(&format!("plan-{time}-{node}-{sequence}")).ok()?;
    Some(Scheme { name, layout, timebase: Some(timebase), text: Form::Decimal })
}

fn start_of_year(today: UnixTime) -> UnixTime {
    const DAY_NANOS: i128 = 86_400_000_000_000;
    let days = today.as_nanos().div_euclid(DAY_NANOS);
    let mut midnights = (0..366).map(|back| UnixTime::from_nanos((days - back) * DAY_NANOS));
    midnights.find(|midnight| day(*midnight).ends_with("-01-01")).unwrap_or(today)
}
