//! Tests that a generator repeats no id, while its clock jumps, it crashes, and threads share it.
//! If an id comes twice or out of order, the testkit panics and prints the calls that led there.
//!
//! `cargo run -p idgen-examples --example uniqueness`

use idgen::prelude::*;
use idgen_testkit::{Promise, generator};

fn main() {
    // Build the generator as your app does. Any type that implements `Generator` works.
    generator(Promise::PER_THREAD, |setup| setup.builder::<Snowflake>().laned());
    println!("no snowflake repeated, under clock jumps, restarts and threads");
}

#[test]
fn no_id_of_the_shop_repeats() {
    main();
}
