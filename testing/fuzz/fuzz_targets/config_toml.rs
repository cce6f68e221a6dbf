//! Fuzzes the configuration parser. Any text must give a valid configuration, or an error with at
//! least one fault.
#![no_main]

use idgen::config::validate_config;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    match validate_config(text) {
        Ok(config) => assert!(idgen::blueprint::Blueprint::new(config.scheme).is_ok()),
        Err(error) => assert!(!error.faults().is_empty()),
    }
});
