//! Runs the conformance suite on the scheme and its generators.

use idgen_instagram::{Instagram, Sharded};
use idgen_testkit::{Promise, generator, positional};

#[test]
fn instagram_conforms() {
    positional::<Instagram>();
}

/// One generator that owns a block of 32 neighbouring shards.
#[test]
fn a_block_of_shards_conforms() {
    let promise = Promise { block_bits: 5, ..Promise::STRICT };
    generator(promise, |setup| setup.builder::<Instagram>().shared());
}

/// The scheme, and the line that all shards share, under any clock and through restarts.
#[test]
fn the_line_of_sharded_ids_conforms() {
    positional::<Sharded>();
}
