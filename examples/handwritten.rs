//! A snowflake generator that is written by hand, and its test.
//!
//! `cargo run -p idgen-examples --example handwritten`

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use idgen::clock::Ticks;
use idgen::generator::Patience;
use idgen::prelude::*;
use idgen::{FillError, GenerateError, Name, Stall, Window};
use idgen_testkit::{Promise, generator};

const LAST_TICK: u64 = (1 << 41) - 1;

struct Orders<T> {
    /// The only clock that the generator reads.
    ticks: T,
    node: u64,
    /// The ticks that this generator may use. Earlier ones belong to the process before it.
    window: Window,
    max_wait: Duration,
    /// The last tick, and how many of its ids are used.
    state: Mutex<(u64, u64)>,
}

impl<T: Ticks> Orders<T> {
    fn new(ticks: T, node: u64, window: Window, max_wait: Duration) -> Result<Self, String> {
        if node > 1023 {
            return Err(format!("node id {node} is not in 0..=1023"));
        }
        Ok(Self { ticks, node, window, max_wait, state: Mutex::new((window.start(), 0)) })
    }

    /// Waits and tries again after a stall, for at most `max_wait`.
    fn patience(&self) -> Patience<'_, T> {
        Patience::new(&self.ticks, self.max_wait, Name::new(Snowflake::NAME))
    }
}

impl<T: Ticks> Generator for Orders<T> {
    type Scheme = Snowflake;

    fn try_generate(&self) -> Result<Id<Snowflake>, Stall> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.ticks.now();
        let (last, used) = *state;
        let next = if used < 4096 { (last, used) } else { (last + 1, 0) };
        let (tick, sequence) = next.max((now, 0));
        if tick > LAST_TICK {
            Err(Stall::LayoutEnded { now, last: LAST_TICK })
        } else if tick >= self.window.end() {
            Err(Stall::WindowEnded { now, end: self.window.end() })
        } else if now < last {
            Err(Stall::ClockRegressed { now, last, retry: tick })
        } else if now < tick {
            Err(Stall::SequenceExhausted { now, last, retry: tick })
        } else {
            *state = (tick, sequence + 1);
            Ok(Id::stamped(tick << 22 | self.node << 12 | sequence))
        }
    }

    fn generate(&self) -> Result<Id<Snowflake>, GenerateError> {
        self.try_generate().or_else(|stall| self.patience().until(stall, || self.try_generate()))
    }

    /// May fill less than all of `out`, so one id is enough.
    fn try_fill(&self, out: &mut [Id<Snowflake>]) -> Result<usize, Stall> {
        let Some(first) = out.first_mut() else { return Ok(0) };
        *first = self.try_generate()?;
        Ok(1)
    }

    fn fill(&self, out: &mut [Id<Snowflake>]) -> Result<(), FillError> {
        self.patience().fill(out, |rest| self.try_fill(rest))
    }
}

fn main() {
    // The generator waits for the next tick, and never runs ahead of the clock.
    let promise = Promise { borrows: false, ..Promise::STRICT };
    generator(promise, |setup| Orders::new(setup.ticks, setup.node, setup.window, setup.max_wait));
}

#[test]
fn no_order_id_repeats() {
    main();
}
