use std::collections::HashSet;

use idgen::Ids;
use idgen_testkit::{Fault, Machine};
use proptest::prelude::*;
use shop::Scheme;

proptest! {
    #[test]
    fn no_id_repeats(faults: Vec<Fault>) {
        let mut machine = Machine::<Ids<Scheme>>::new();
        let mut seen = HashSet::new();
        for fault in faults {
            machine.apply(fault);
            prop_assert!(seen.insert(machine.ids().generate()?));
        }
    }
}
