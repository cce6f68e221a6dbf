//! Fuzzes the configuration parser. Any text must give a valid configuration, or an error with at
//! least one fault.
#![no_main]

use idgen::config::validate_config;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    match validate_config(text) {
        Ok(config) => assert!(config.scheme.layout.is_positional() || config.entry().is_some()),
        Err(error) => assert!(!error.faults().is_empty()),
    }
});
