//! Runs the conformance suite on all schemes and generators of this crate.

use idgen_core::Scheme;
use idgen_snowflake::{Baidu, Discord, Js53, Leaf, Mastodon, Snowflake, Twitter};
use idgen_testkit::{Promise, any_layout, generator, positional, scheme};

#[test]
fn snowflake_conforms() {
    positional::<Snowflake>();
}

#[test]
fn twitter_conforms() {
    positional::<Twitter>();
}

#[test]
fn discord_conforms() {
    positional::<Discord>();
}

#[test]
fn mastodon_conforms() {
    positional::<Mastodon>();
}

#[test]
fn leaf_conforms() {
    positional::<Leaf>();
}

#[test]
fn baidu_conforms() {
    scheme::<Baidu>();
    any_layout(Scheme::of::<Baidu>());
}

#[test]
#[should_panic = "baidu ids have come to an end"]
fn the_testkit_fails_a_scheme_that_has_ended() {
    positional::<Baidu>();
}

#[test]
fn js53_conforms() {
    positional::<Js53>();
}

#[test]
fn a_block_of_nodes_conforms() {
    let promise = Promise { block_bits: 5, ..Promise::STRICT };
    generator(promise, |setup| setup.builder::<Snowflake>().shared());
}
