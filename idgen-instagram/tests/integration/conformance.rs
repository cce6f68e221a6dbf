//! Runs the conformance suite on the scheme and its generators.

use idgen_core::IdScheme;
use idgen_instagram::{Instagram, Sharded};
use idgen_testkit::{Promise, generator, positional, scheme};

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

#[test]
fn the_sharded_scheme_conforms() {
    scheme::<Sharded>();
}

/// The line that all shards share, under any clock and through restarts.
#[test]
fn the_line_of_sharded_ids_conforms() {
    let line = Sharded::LAYOUT.without_shard();
    generator(Promise::STRICT, |setup| setup.builder::<Sharded>().refined(line).shared());
}
