//! A relay of the ring: see `ring.py`.

use std::collections::HashMap;
use std::io::Write as _;
use std::time::Duration;

use idgen::prelude::*;

pub(crate) fn run() -> Result<(), Box<dyn std::error::Error>> {
    let mut handles = HashMap::new();
    for line in std::io::stdin().lines() {
        let line = line?;
        let [verb, scheme, value] = *line.split(' ').collect::<Vec<_>>() else {
            return Err("a line has three words".into());
        };
        if !handles.contains_key(scheme) {
            let ids = match scheme {
                "uuid-v4" => AnyIds::from_env(scheme)?,
                _ => AnyIds::builder(scheme).max_wait(Duration::from_secs(60)).from_env()?,
            };
            handles.insert(scheme.to_owned(), ids);
        }
        let ids = &handles[scheme];
        if verb == "reply" {
            ids.observe(ids.parse(value)?)?;
        }
        let id = match verb {
            "shard" => ids.generate_for(Sharded::shard_of_key(value))?,
            _ => ids.generate()?,
        };
        writeln!(std::io::stdout(), "{id}")?;
    }
    Ok(())
}
