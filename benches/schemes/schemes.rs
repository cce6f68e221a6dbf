//! Compares the schemes with criterion, and prints one table. If several schemes from one crate share a
//! generator, one stands for all. A test of `idgen` names a kind of scheme that has no row.
//!
//! A layout has room for only so many ids in a tick. The measurement pauses before a tick is full,
//! so it shows the cost of the generator. The table shows the layout's limit beside it. With few ids
//! in a tick, as Sonyflake has, the first id after each pause weighs more in the average.

use std::cell::Cell;
use std::error::Error;
use std::time::Duration;

use criterion::measurement::WallTime;
use criterion::{BenchmarkGroup, Criterion, SamplingMode};
use idgen_128::{Nano128, Ulid};
use idgen_bench::{Contender, Issuer, digits, median};
use idgen_core::blueprint::{Inlined, Method};
use idgen_core::catalog::Settings;
use idgen_core::generator::{AnyGenerator, BuildError, ErasedGenerator, Shared};
use idgen_core::{GenerateError, IdScheme, Scheme, Window};
use idgen_instagram::{Instagram, Sharded};
use idgen_lamport::{Hlc, Lamport};
use idgen_snowflake::Snowflake;
use idgen_sonyflake::Sonyflake;
use idgen_uuid::{UuidV4, UuidV6, UuidV7};

/// How many samples criterion takes of each scheme.
const SAMPLES: usize = 30;

/// A scheme, and the median time of its ids in nanoseconds.
type Row = (Scheme, f64);

/// Makes ids with other data in each, such as a shard. Like a handle, it adds the data to the words of
/// the layout's generator.
struct WithData {
    generator: AnyGenerator,
    mask: u128,
    data: Cell<u128>,
}

impl WithData {
    fn new<S: IdScheme>() -> Result<Self, BuildError> {
        let generator = Inlined::<S>::boxed(&Settings::with_node(7))?.into();
        Ok(Self { generator, mask: S::LAYOUT.data_mask(), data: Cell::new(0) })
    }
}

impl Issuer for WithData {
    type Id = u128;

    fn issued_scheme(&self) -> &Scheme {
        self.generator.scheme()
    }

    #[inline(always)]
    fn issue(&self) -> Result<u128, GenerateError> {
        // Adds 1 to the number that the mask's bits make up.
        self.data.set(self.data.get().wrapping_sub(self.mask) & self.mask);
        Ok(self.generator.generate_word()? | self.data.get())
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut criterion = Criterion::default()
        .sample_size(SAMPLES)
        .warm_up_time(Duration::from_millis(500))
        .measurement_time(Duration::from_secs(2))
        .configure_from_args();
    let mut group = criterion.benchmark_group("generate");
    group.sampling_mode(SamplingMode::Flat);
    let rows = [
        measure(&mut group, &Shared::<Snowflake>::builder().node(7).shared()?),
        measure(&mut group, &Shared::<Sonyflake>::builder().node(7).shared()?),
        measure(&mut group, &Shared::<Instagram>::builder().node(7).shared()?),
        measure(&mut group, &WithData::new::<Sharded>()?),
        measure(&mut group, &UuidV4::generator()),
        measure(&mut group, &UuidV6::generator()?),
        measure(&mut group, &UuidV7::generator()?),
        measure(&mut group, &Lamport::builder().node(7).window(Window::from_start(0)).shared()?),
        measure(&mut group, &Hlc::clock()?),
        measure(&mut group, &Nano128::builder().node(7).ticked()?),
        measure(&mut group, &Ulid::builder().tailed()?),
    ];
    group.finish();
    print_table(&rows.into_iter().flatten().collect::<Vec<_>>());
    Ok(())
}

/// Checks that a generator's ids are distinct, and measures it. Returns `None` if criterion took no
/// samples, as when its filter leaves the scheme out.
fn measure(group: &mut BenchmarkGroup<'_, WallTime>, ids: &impl Issuer) -> Option<Row> {
    let mut contender = Contender::generating(ids);
    let mut nanos = Vec::new();
    group.bench_function(contender.name().to_owned(), |bencher| {
        bencher.iter_custom(|calls| {
            let took = contender.run(calls);
            nanos.push(took.as_secs_f64() * 1e9 / calls as f64);
            took
        });
    });
    // The calls before the samples only warm up.
    let samples = nanos.last_chunk::<SAMPLES>()?;
    Some((*ids.issued_scheme(), median(samples.to_vec())))
}

fn print_table(rows: &[Row]) {
    let Some((first, first_nanos)) = rows.first() else { return };
    let ratio = format!("× {}", first.name);
    println!("{:<10} {:>4} {:>9} {ratio:>12}   limit of a generator", "scheme", "bits", "ns an id");
    for (scheme, nanos) in rows {
        println!(
            "{:<10} {:>4} {:>9} {:>12.2}   {}",
            scheme.name.to_string(),
            scheme.layout.width(),
            digits(*nanos),
            nanos / first_nanos,
            limit(scheme, *nanos)
        );
    }
}

/// Says how many ids per second the layout allows, if that is fewer than the generator could make.
fn limit(scheme: &Scheme, nanos: f64) -> String {
    let is_limited = Method::of(scheme).is_ok_and(Method::needs_lease);
    let a_second = scheme.capacity().ids_per_second.map(|rate| rate as f64);
    match a_second.filter(|a_second| is_limited && *a_second < 1e9 / nanos) {
        Some(a_second) => format!("{} ids a second", digits(a_second)),
        None => "the processor".into(),
    }
}
