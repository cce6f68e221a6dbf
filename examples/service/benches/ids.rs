use std::hint::black_box;
use std::thread::sleep;
use std::time::Duration;

use criterion::{BatchSize, Bencher, Criterion, Throughput, criterion_group, criterion_main};
use idgen::prelude::*;
use shop::Scheme;
use uuid::Uuid;

const BURST: u64 = 250;

/// Times bursts that fit one tick, and waits for the next tick outside the measurement.
fn bursts<T>(bencher: &mut Bencher, generate: impl Fn() -> T) {
    let next_tick = || sleep(Duration::from_millis(10));
    let burst = |()| (0..BURST).for_each(|_| drop(black_box(generate())));
    bencher.iter_batched(next_tick, burst, BatchSize::PerIteration);
}

fn compare(criterion: &mut Criterion) {
    let ids = Ids::<Scheme>::from_env().unwrap();
    let mut group = criterion.benchmark_group("ids");
    group.throughput(Throughput::Elements(BURST));
    group.bench_function(Scheme::NAME, |bencher| bursts(bencher, || ids.generate().unwrap()));
    group.bench_function("uuid-v4", |bencher| bursts(bencher, Uuid::new_v4));
}

criterion_group!(benches, compare);
criterion_main!(benches);
