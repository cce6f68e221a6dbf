//! Generated layouts: each is refused with a true reason, or makes right ids.

use std::collections::HashSet;
use std::time::Duration;

use idgen::blueprint::Blueprint;
use idgen::clock::{Clock, SystemClock};
use idgen::config::validate_config;
use idgen::layout::{Field, Kind, Layout, Parts};
use idgen::{AnyId, AnyIds, Recipe, Scheme, UnixTime};
use proptest::prelude::*;
use proptest::sample::select;

use super::{block_on, quick_lease};

/// A tick with fewer bits has ended, because each epoch is a minute ago.
const LASTING_BITS: u32 = 32;

/// Layouts of 64 and 128 bits. Each kind is absent or has up to three fields, and they are in any order.
fn layouts() -> impl Strategy<Value = Layout> {
    let maybe = |most: u32| prop_oneof![Just(0), 1..=most].boxed();
    let tick = prop_oneof![4 => Just(0), 1 => 1..=5_u32, 15 => LASTING_BITS..=64].boxed();
    let data = prop_oneof![2 => Just(0), 1 => 1..=16_u32].boxed();
    let random = prop_oneof![Just(0), 1..=128_u32, Just(128)].boxed();
    let sums = [tick, maybe(16), maybe(32), data, maybe(4), maybe(4), random];
    let shapes = (select(&[64, 128, 128][..]), select(&["node", "shard"][..]), sums);
    let fields = (shapes, prop::array::uniform7(select(&[1, 1, 1, 2, 3][..]))).prop_map(
        |((mut room, node, sums), counts)| {
            let kinds = ["tick", node, "sequence", "data", "=1", "unused", "random"];
            let mut fields = Vec::new();
            for ((kind, sum), count) in kinds.into_iter().zip(sums).zip(counts) {
                let mut left = sum.min(room);
                let widest = left.div_ceil(count).min(64);
                room -= left;
                while left > 0 {
                    fields.push(format!("f{}({kind})={}", fields.len(), widest.min(left)));
                    left -= widest.min(left);
                }
            }
            fields
        },
    );
    fields.prop_shuffle().prop_filter_map("1 to 12 fields", |it| it.join(":").parse().ok())
}

/// Without a tick length, the ticks count events.
fn file(layout: &Layout, tick: Option<&str>) -> String {
    let epoch = UnixTime::from_nanos(SystemClock.wall().as_nanos() - 60_000_000_000);
    let time = match tick {
        _ if layout.tick_bits() == 0 => String::new(),
        Some(tick) => format!("epoch = '{epoch}'\ntick = '{tick}'"),
        None => "like = 'lamport'".into(),
    };
    format!("[scheme]\nname = 'own'\nlayout = '{layout}'\n{time}")
}

fn fields(layout: &Layout, kind: Kind) -> impl Iterator<Item = &Field> {
    layout.fields().iter().filter(move |field| field.kind() == kind)
}

fn mask(layout: &Layout, kind: Kind) -> u128 {
    fields(layout, kind).map(|field| u128::from(field.max()) << field.offset()).sum()
}

/// Into how many groups of neighbouring bits a counter of the tick and these bits falls.
fn groups(layout: &Layout, sequence: u128) -> usize {
    let places = |mask: u128| (0..128).filter(move |bit| mask >> bit & 1 == 1);
    let places: Vec<_> = places(sequence).chain(places(mask(layout, Kind::Tick))).collect();
    places.chunk_by(|low, high| low + 1 == *high).count()
}

/// The reasons for which the manual refuses a layout, each as a part of its message.
fn true_reasons(layout: &Layout, has_time: bool) -> Vec<&'static str> {
    let has = |kind| mask(layout, kind) != 0;
    let has_node = layout.node_bits() > 0;
    let has_payload = has(Kind::Random) || has(Kind::Data);
    let is_wide = layout.tick_bits() + layout.sequence_bits() > 64;
    let counted = if is_wide { 0 } else { mask(layout, Kind::Sequence) };
    let reasons = [
        (has(Kind::Data) && !has(Kind::Tick), "holds data, which needs a tick"),
        (has(Kind::Data) && !has_node, "holds data, which needs a node id"),
        ((has_node || has(Kind::Sequence)) && !has(Kind::Tick), "needs a tick in the same layout"),
        (layout.unpack(u128::MAX) == Parts::default(), "no other field varies"),
        (has(Kind::Tick) && has_payload && !has_time, "must hold a time"),
        (is_wide && has_payload && !has_node, "the limit is 64"),
        (groups(layout, counted) > 4, "more than four groups"),
        (has_time && (1..LASTING_BITS).contains(&layout.tick_bits()), "before now"),
    ];
    reasons.into_iter().filter_map(|(holds, reason)| holds.then_some(reason)).collect()
}

/// Takes ids in each way, and checks their constant fields and their time.
fn take(ids: &AnyIds, batch: usize, most_ahead: Duration) -> Vec<AnyId> {
    let before = SystemClock.wall().as_nanos();
    let mut made = vec![ids.generate().unwrap(), block_on(ids.generate_async()).unwrap()];
    made.extend(ids.generate_batch(batch).unwrap());
    let latest = SystemClock.wall().as_nanos() + most_ahead.as_nanos().cast_signed();
    // On a busy machine, the cached tick can be old.
    let right = before - 5_000_000_000..=latest;
    for id in &made {
        assert_eq!(ids.id_of(id.word()), Ok(*id));
        assert!(id.time().is_none_or(|time| right.contains(&time.as_nanos())), "{:?}", id.time());
    }
    made
}

/// Two handles, and then a restart with the node id of the first.
fn check_leased(recipe: Recipe, value: u64) {
    let layout = &recipe.scheme.layout;
    let folder = tempfile::tempdir().unwrap();
    let lease = quick_lease(recipe.scheme, &folder);
    let start = |node| AnyIds::start(recipe, lease.clone().node(node)).unwrap();
    let mut seen = HashSet::new();
    let mut check = |ids: &AnyIds, node| {
        let mut ids = ids.clone();
        for field in fields(layout, Kind::Data) {
            assert!(ids.generate().unwrap_err().to_string().contains(field.name().as_str()));
            ids = ids.with_field(field.name().as_str(), value & field.max()).unwrap();
        }
        for id in take(&ids, 3 << layout.sequence_bits().min(6), Duration::from_millis(20)) {
            assert_eq!(id.parts().node, node);
            assert!(fields(layout, Kind::Data).all(|it| it.of(id.word()) == value & it.max()));
            assert!(seen.insert(id.word() & !mask(layout, Kind::Random)), "{id} came twice");
        }
    };
    let first = start(0);
    check(&first, 0);
    if let last @ 1.. = layout.unpack(u128::MAX).node {
        check(&start(last), last);
        check(&first, 0);
    }
    first.close();
    check(&start(0), 0);
}

/// The bits of the counter that a layout of time and random bits should get.
fn counter_bits(layout: &Layout) -> u32 {
    let random = mask(layout, Kind::Random);
    let most = random.count_ones().saturating_sub(48).min(20).min(64 - layout.tick_bits());
    let fits = |&bits: &u32| {
        let mut tops = (0..128).map(|low| random >> low << low);
        let top = tops.find(|top| top.count_ones() == bits).unwrap();
        let is_split = fields(layout, Kind::Random).any(|it| (1..it.max()).contains(&it.of(top)));
        groups(layout, top) <= 4 && layout.fields().len() + usize::from(is_split) <= 12
    };
    (1..=most).rfind(fits).unwrap_or(0)
}

fn check_random(recipe: Recipe) {
    let Scheme { layout, timebase, .. } = recipe.scheme;
    let tick = timebase.map(|base| base.tick());
    let has_sequence = layout.sequence_bits() > 0;
    let bits = if has_sequence { layout.sequence_bits() } else { counter_bits(&layout) };
    let is_slow = |tick: Duration| bits == 0 || 1 << bits < tick.as_micros();
    let has_few = layout.payload_bits() < if tick.is_some() { 48 } else { 96 };

    let warnings = Blueprint::new(recipe.scheme).unwrap().warnings().concat();
    assert_eq!(warnings.contains("a repeat is likely"), has_few, "{warnings}");
    assert_eq!(warnings.contains("runs ahead"), !has_sequence && tick.is_some_and(is_slow));

    // The ids of one tick and two more reach at most two ticks ahead.
    let most_ahead = tick.unwrap_or_default() * 2 + Duration::from_millis(10);
    let batch = |_| take(&AnyIds::without_lease(recipe).unwrap(), 1 << bits.min(10), most_ahead);
    // With few bits, only the ids of one generator with a time must differ.
    let made: Vec<_> = (0..if has_few { 1 } else { 2 }).flat_map(batch).collect();
    let distinct = made.iter().collect::<HashSet<_>>().len();
    assert!(distinct == made.len() || (has_few && tick.is_none()));
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 50, ..ProptestConfig::default() })]

    #[test]
    fn prop_a_layout_is_refused_with_a_true_reason_or_makes_right_ids(
        layout in layouts(),
        tick in prop::option::weighted(0.9, select(&["1us", "1ms", "4ms"][..])),
        value: u64,
    ) {
        // So short a counter of events would be used up by this test.
        prop_assume!(tick.is_some() || !(1..LASTING_BITS).contains(&layout.tick_bits()));
        let reasons = true_reasons(&layout, tick.is_some());
        match validate_config(&file(&layout, tick)) {
            Err(error) => {
                assert!(reasons.iter().any(|it| error.to_string().contains(it)), "{error}");
            }
            Ok(recipe) => {
                assert!(reasons.is_empty(), "{reasons:?}");
                let is_leased = layout.node_bits() > 0 || layout.payload_bits() == 0;
                assert_eq!(recipe.needs_node(), is_leased);
                if is_leased { check_leased(recipe, value) } else { check_random(recipe) }
            }
        }
    }
}

#[test]
fn a_file_can_rename_a_uuid_but_not_change_its_time() {
    for version in [1, 4, 6, 7] {
        let renamed = format!("[scheme]\nname = 'own'\nlike = 'uuid-v{version}'");
        validate_config(&renamed).unwrap().check().unwrap();
        let error = validate_config(&format!("{renamed}\nepoch = '2024-01-01'\ntick = '1ms'"));
        assert!(error.unwrap_err().to_string().contains("the field 'ver'"));
    }
    let version_8 = "tick=48:ver(=8)=4:sequence=12:var(=2)=2:random=62";
    let released = "tick=48:ver(=7)=4:sequence=12:var(=2)=2:node=62";
    for layout in [version_8, released] {
        validate_config(&file(&layout.parse().unwrap(), Some("1ms"))).unwrap().check().unwrap();
    }
}
