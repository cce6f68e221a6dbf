//! Each of libpq's variables that selects a server, a database or a user, against two servers.

use idgen_rig::Proxy;

use super::super::machine::Machine;
use super::comparison::{PASSWORD, Servers, advised, fault_in_advice};
use super::libpq::filled;
use super::postgres::Pair;

const FIRST: &str = "server 0 user=app database=shop";
const SECOND: &str = "server 1 user=app database=shop";

/// An address, a variable, where psql and a migration arrive, and the stores that a refusal names.
/// If it names none, a store arrives where psql does. The second server is also at 127.0.0.2, on the
/// port of the first.
const TABLE: [(&str, &str, &str, &[&str]); 13] = [
    ("PLAIN", "PGHOSTADDR=127.0.0.2", SECOND, &[SECOND, FIRST]),
    ("PLAIN?hostaddr=127.0.0.1", "PGHOSTADDR=127.0.0.2", FIRST, &[SECOND, FIRST]),
    ("PLAIN?hostaddr=127.0.0.2", "PGHOSTADDR=127.0.0.2", SECOND, &[]),
    ("postgres:///shop", "PGHOSTADDR=127.0.0.2", SECOND, &[]),
    // With a certificate authority, the connection goes through idgen's relay.
    (
        "SECURE?hostaddr=127.0.0.1&service=verified",
        "PGHOSTADDR=127.0.0.2",
        SECOND,
        &[SECOND, SECOND],
    ),
    ("PLAIN", "PGHOST=127.0.0.2", FIRST, &[]),
    ("postgres:///shop", "PGHOST=127.0.0.2", SECOND, &[]),
    ("postgres://app@/shop", "PGHOST=127.0.0.2", SECOND, &[FIRST]),
    ("PLAIN", "PGPORT=TLS_PORT", FIRST, &[]),
    ("PLAIN?user=app", "PGUSER=other", FIRST, &[]),
    ("PLAIN", "PGDATABASE=a b", FIRST, &[]),
    ("PLAIN?user=app", "PGSERVICE=elsewhere", FIRST, &[]),
    ("postgres:///", "PGSERVICE=elsewhere", "server 1 user=other database=a b", &[FIRST]),
];

/// Checks each row. With a release, also checks that the first advised store is that release's.
pub(super) fn check_each(pair: &Pair, released: Option<&Machine>) {
    let second = format!("postgres://127.0.0.1:{}/shop", pair.ports[1]);
    let _proxies =
        pair.ports.map(|port| Proxy::listening_on(&format!("127.0.0.2:{port}"), &second));
    let machine = Machine::new();
    let [list, status] = [0, 1].map(|index| Pair::COMMANDS[index]);

    for (address, variable, place, stores) in TABLE {
        let mut case = pair.case_at("localhost", pair.ports[0], &filled(pair, address));
        let (name, value) = variable.split_once('=').unwrap();
        case.variables.extend([("PGPASSWORD", PASSWORD.into()), (name, filled(pair, value))]);

        let store = pair.idgen(&machine, list, &case);
        let advice = advised(&case, &store);
        let mut outcomes =
            vec![(pair.client(&case), place), (pair.idgen(&machine, status, &case), place)];
        assert_eq!(advice.len(), stores.len(), "{address} {variable}: {store:?}");

        if let Some(released) = released
            && !advice.is_empty()
        {
            let fault = fault_in_advice(pair, &machine, Some(released), &case, &store);
            assert_eq!(fault, None, "{address} {variable}");
        }
        for (case, place) in advice.iter().zip(stores) {
            outcomes.push((pair.idgen(&machine, list, case), place));
        }
        if advice.is_empty() {
            outcomes.push((store, place));
        }

        for (outcome, expected) in outcomes {
            let reached = outcome.login.as_ref().map(|login| &*login.place);
            assert_eq!(reached, Some(expected), "{address} {variable}: {outcome:?}");
        }
    }
}
