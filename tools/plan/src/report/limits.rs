//! Writes the report's sections about what can run out: bits, random values and node ids.

use idgen_core::layout::Kind;

use super::document::{Block, Role, Section, Span, fact, row};
use crate::bits::round_up;
use crate::capacity::Room;
use crate::planner::Plan;
use crate::spelling::{amount, chance, counted, rate, span, year};

pub(super) fn capacity(plan: &Plan) -> Section {
    let capacity = &plan.capacity;
    let node_unit = if plan.answer.settings.block_bits > 0 { "blocks" } else { "node ids" };
    let mut rows = vec![row(&["field", "bits needed", "the load uses", "room"])];
    for (name, room, unit) in [
        ("time", capacity.time, "years from the epoch"),
        ("counter", capacity.counter, "numbers"),
        ("node", capacity.node, node_unit),
        ("sequence", capacity.sequence, "ids per tick"),
    ] {
        let Some(room) = room else { continue };
        rows.push(vec![
            name.into(),
            format!("{} of {}", room.bits_needed, room.bits),
            format!("{} of {} {unit}", amount(room.needed), amount(room.available)),
            if room.fits() {
                amount(room.available / room.needed) + " ×"
            } else {
                "too small".into()
            },
        ]);
    }

    let [yearly, total] = [capacity.ids_per_year, capacity.ids_total].map(amount);
    let [usual, at_peak] = [&capacity.last_day, &capacity.last_day_at_peak]
        .map(|day| day.as_deref().unwrap_or("none in 10,000 years"));
    let last_day = if usual == at_peak {
        format!("{usual}, at this rate and at the peak")
    } else {
        format!("{usual} at this rate, {at_peak} at the peak")
    };
    let mut facts = vec![
        fact("ids", format!("{yearly} per year, {total} in total")),
        fact("last day", last_day),
    ];
    if let Some((room, scheme)) = capacity.time.zip(plan.answer.scheme)
        && room.bits < scheme.layout.tick_bits()
        && let Some(last) = scheme.capacity().last
    {
        let limit =
            if scheme.layout.width() > 64 { "idgen's generator" } else { "a signed column" };
        let text =
            format!("lasts until {}, but {limit} holds {} bits of time", year(last), room.bits);
        facts.push(fact("format", text));
    }
    facts.extend(bursts(plan));
    facts.extend(uuid_counter(plan));

    let mut blocks = vec![Block::Bits(spans(plan))];
    blocks.extend((rows.len() > 1).then_some(Block::Table(rows)));
    blocks.push(Block::Facts(facts));
    Section::new("Capacity", blocks)
}

pub(super) fn collisions(plan: &Plan) -> Section {
    let years = format!("in {}", counted(plan.load.years, "year"));
    let mut rows = vec![row(&["scheme", "bits", "in a peak tick", &years, "until 1 in 10^6"])];
    for chances in plan.collisions.iter().chain(&plan.collisions_of_others) {
        rows.push(vec![
            chances.scheme.clone(),
            chances.random_bits.to_string(),
            chances.per_tick.map_or("-".into(), chance),
            chance(chances.lifetime),
            counted(chances.until_one_in_a_million, chances.drawn_by),
        ]);
    }

    let lead = match &plan.collisions {
        None => {
            "None: the ids do not rely on random bits. Random ids at this rate would have:".into()
        }
        Some(own) => format!(
            "With {} the chance of a collision is at most {}, even if all ids are generated at \
             the peak rate. With any number of generators, at the average rate:",
            counted(plan.fleet.generators, "generator"),
            chance(own.lifetime_in_peaks)
        ),
    };
    Section::new("Collisions", vec![Block::Paragraph(lead), Block::Table(rows)])
}

/// The section on node ids and their store; `None` if no generator leases a node id from a server.
pub(super) fn fleet(plan: &Plan) -> Option<Section> {
    if !plan.setup.needs_store {
        return None;
    }
    let room = plan.capacity.node?;
    let fleet = &plan.fleet;

    let [running, surge, blocked, all] =
        [fleet.generators, fleet.surge, fleet.blocked, fleet.node_ids].map(amount);
    let restarts = rate(fleet.restarts_per_second, "kill");
    let wait = span(fleet.blocked_seconds);
    let node_ids = format!(
        "{all} = {running} running + {surge} in a deployment + {blocked} still blocked \
         ({restarts} × {wait})"
    );
    let writes = format!(
        "{} per second = {running} / {} (half a window) + 2 for each start",
        counted(fleet.store_writes_per_second, "write"),
        span(plan.load.window_seconds / 2.0)
    );

    let mut facts = vec![fact("node ids", node_ids), fact("store", writes)];
    let waiting = 2.0 * fleet.generators - room.available;
    if waiting > 0.0 && room.fits() && !plan.has_generator_for_each_shard() {
        let waiting = amount(waiting);
        let text =
            format!("if all are killed at once, {waiting} must wait up to {wait} for a node id");
        facts.push(fact("outage", text));
    }
    if plan.capacity.time.is_some() && !plan.has_generator_for_each_shard() {
        facts.push(fact("reserve", reserve(plan, room.in_reserve())));
    }
    Some(Section::new("Fleet", vec![Block::Facts(facts)]))
}

/// Says whether a reserve for an outage of an hour fits. It has `in_reserve` node ids, and a killed
/// process blocks one of them for the whole hour.
fn reserve(plan: &Plan, in_reserve: f64) -> String {
    let fleet = &plan.fleet;
    let needed = fleet.generators + fleet.surge + round_up(fleet.restarts_per_second * 3_600.0);
    let need = amount(needed);
    let have = amount(in_reserve);

    if !fleet.has_room_for_reserve(in_reserve) {
        format!("outage=1h does not fit: it would leave room for only {have} generators")
    } else if needed > in_reserve {
        format!(
            "outage=1h would cover only some processes: it needs {need} node ids, but has only {have}"
        )
    } else {
        format!(
            "with the setup's outage=1h, id generation continues for an hour without the store; \
             that needs {need} of the {have} node ids that it sets aside"
        )
    }
}

fn bursts(plan: &Plan) -> Vec<(String, String)> {
    let Some(burst) = plan.capacity.burst else { return Vec::new() };
    let lasting = |seconds: Option<f64>| match seconds {
        Some(seconds) => format!("for {}, and then callers wait", span(seconds)),
        None => "without waiting".into(),
    };

    let busiest = plan.fleet.busiest_rate;
    let mut peak = format!("the busiest generator needs {}", rate(busiest, "id"));
    let mut at_once = format!("a generator can issue {} at once", counted(burst.at_once, "id"));
    if busiest < plan.load.peak {
        peak += &format!(" ({} × an even share)", amount(plan.load.imbalance));
        at_once += &format!(", or the whole fleet's peak {}", lasting(burst.whole_peak_seconds));
    }
    peak += &format!("; the layout allows that {}", lasting(burst.peak_seconds));
    vec![fact("peak", peak), fact("bursts", at_once)]
}

/// Describes how much of UUIDv7's counter is used at the peak rate.
///
/// If the counter runs out within a millisecond, the generator continues with ids that are ahead of
/// the clock. By default it may run ahead without limit, so the caller never waits. A scheme with a
/// sequence field makes the caller wait once the allowed drift is used up.
fn uuid_counter(plan: &Plan) -> Option<(String, String)> {
    /// The counter has 20 bits, but starts each millisecond at a value in the lower half of its
    /// range. That leaves at least 2^19 values.
    const IDS_PER_TICK: f64 = 524_288.0;
    plan.answer.scheme.filter(|scheme| scheme.name.as_str() == "uuid-v7")?;
    let needed = (plan.fleet.busiest_rate / 1_000.0).ceil();
    let mut text = format!(
        "holds at least {} ids per millisecond; the busiest generator needs {}",
        amount(IDS_PER_TICK),
        amount(needed)
    );
    if needed > IDS_PER_TICK {
        text += ", so its ids can run ahead of the clock";
    }
    Some(fact("counter", text))
}

/// Returns the id's fields for the bit diagram, each with the number of bits that the load needs.
fn spans(plan: &Plan) -> Vec<Span> {
    let capacity = &plan.capacity;
    // 128 exceeds the width of any field, so a field without a known need is drawn as fully used.
    let needed = |room: Option<Room>| room.map_or(128, |room| room.bits_needed as usize);
    let Some(scheme) = &plan.answer.scheme else {
        let bits = plan.answer.bits as usize;
        let used = needed(capacity.counter).min(bits);
        return vec![Span { name: "counter".into(), role: Role::Sequence, bits, used }];
    };

    let mut time = needed(capacity.time.or(capacity.counter));
    let mut node = needed(capacity.node) + plan.answer.settings.block_bits as usize;
    let mut sequence = needed(capacity.sequence);
    let mut random = 128;
    let mut fixed = 0;

    let mut spans = Vec::new();
    // Spread the bits that each role needs over the fields with that role, such as a node field and
    // a shard field. Start with the least significant field.
    for field in scheme.layout.fields().iter().rev() {
        let (role, left) = match field.kind() {
            Kind::Tick => (Role::Time, &mut time),
            Kind::Node | Kind::Shard => (Role::Node, &mut node),
            Kind::Sequence => (Role::Sequence, &mut sequence),
            Kind::Random | Kind::Data => (Role::Random, &mut random),
            _ => (Role::Fixed, &mut fixed),
        };
        let bits = usize::from(field.bits());
        let used = bits.min(*left);
        *left -= used;
        spans.insert(0, Span { name: field.name().to_string(), role, bits, used });
    }
    spans
}
