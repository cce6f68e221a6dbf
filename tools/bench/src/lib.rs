//! Compares the speed of functions, even on a machine that is busy with other work.
//! You need this crate only to write your own benchmarks.
//!
//! The functions, called *contenders*, take turns: in each round, each one runs for a few
//! milliseconds. If other work slows the machine down, it slows all contenders of that round about
//! equally. So the *ratio* between two contenders' times in a round is more reliable than the times
//! themselves. Each reported figure is the median over all rounds.
//!
//! ```
//! use idgen_bench::{Contender, Plan, compare};
//!
//! let (mut some, mut same) = (0_u64, 0_u64);
//! let mut contenders = [
//!     Contender::calling("one", move || { some += 1; some }),
//!     Contender::calling("another", move || { same += 1; same }),
//! ];
//! let figures = compare(&mut contenders, &Plan::QUICK, || ());
//! assert!(figures[0].nanos() > 0.0 && figures[0].ratio_to(&figures[1]) > 0.0);
//! ```
//!
//! [`Contender::generating`] accepts any built-in or custom generator.
//!
//! A measurement is only valid if the results are correct. [`verify`] checks that ids are distinct
//! and have current timestamps.

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod figures;
mod generator;
mod issuer;
mod machine;
mod rounds;
pub mod verify;

pub use figures::{Figures, digits, median};
#[doc(hidden)]
pub use issuer::Issuer;
pub use machine::Machine;
pub use rounds::{
    Contender, Plan, Start, clock_cost, compare, look, on_threads, on_threads_with, timed,
};
