//! A handle that is opened with a successor's file.

use std::fs;
use std::time::Duration;

use idgen::succession::Succession;
use idgen::{AnyIds, Recipe};
use tempfile::tempdir;

/// Replaces `snowflake` with ids above the old ones.
const ABOVE: &str = r#"
[scheme]
name = "snowflake-next"
layout = "unused=1:tick=43:node=10:sequence=10"
epoch = "2001-03-08T00:00:00Z"
tick = "1ms"
text = "decimal"
[predecessor]
name = "snowflake"
layout = "unused=1:tick=41:datacenter(node)=5:worker(node)=5:sequence=12"
epoch = "2020-01-01T00:00:00Z"
tick = "1ms"
text = "decimal"
first-id = "0"
last-id = "826606721433599999"
change = "2026-03-01T00:00:00Z"
"#;

/// Replaces `baidu` with ids below the old ones.
const BELOW: &str = r#"
[scheme]
name = "baidu-next"
layout = "unused=3:tick=41:node=10:sequence=10"
epoch = "2026-03-01T00:00:00Z"
tick = "1ms"
text = "decimal"
[predecessor]
name = "baidu"
layout = "tick=29:worker(node)=22:sequence=13"
epoch = "2016-05-19T16:00:00Z"
tick = "1s"
text = "decimal"
first-id = "2999999987279986688"
last-id = "10694179945237708799"
signed = true
change = "2026-03-01T00:00:00Z"
"#;

/// Calls `check` with a real handle and with a test handle for each file.
fn for_each_handle(check: impl Fn(&AnyIds, &Succession)) {
    for text in [ABOVE, BELOW] {
        let folder = tempdir().unwrap();
        let file = folder.path().join("next.toml");
        fs::write(&file, text).unwrap();
        let file = file.to_str().unwrap();

        let both = Recipe::load(file).unwrap().succession.unwrap();
        assert_eq!(both.keeps_order(), text == ABOVE);

        let builder = AnyIds::builder(file).max_wait(Duration::from_secs(60));
        check(&builder.open(folder.path().to_str().unwrap()).unwrap(), &both);
        check(&AnyIds::for_test(file, 7).unwrap(), &both);
    }
}

#[test]
fn every_way_to_decode_uses_the_scheme_that_generated_the_id() {
    for_each_handle(|ids, both| {
        assert!(ids.succession().is_none(), "there was no vote");

        for (scheme, range) in both.parts() {
            for word in [*range.start(), *range.end()] {
                let parsed = ids.parse(&word.to_string()).unwrap();
                assert_eq!(parsed, ids.id_of(word).unwrap());
                assert_eq!(*ids.scheme_of(word), scheme);

                let parts = ids.inspect(parsed);
                assert_eq!(parts.time(), both.time(word));
                assert_eq!(parts.node(), scheme.layout.unpack(word).node);
            }
        }
    });
}

#[test]
fn new_ids_are_in_the_range_of_the_successor() {
    for_each_handle(|ids, both| {
        let id = ids.generate().unwrap();
        assert!(both.successor_ids().contains(&id.word()), "{id}");
        assert_eq!(ids.parse(&id.to_string()).unwrap(), id);
    });
}

#[test]
fn old_ids_are_comparable_with_new_ones() {
    for_each_handle(|ids, both| {
        let new = ids.generate().unwrap();
        let word = u128::from(both.predecessor().last_id);
        for old in [ids.id_of(word).unwrap(), ids.parse(&word.to_string()).unwrap()] {
            assert_eq!(old.partial_cmp(&new), Some(word.cmp(&new.word())));
            assert_eq!(new > old, both.keeps_order());
        }
    });
}
