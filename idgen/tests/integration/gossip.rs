//! The gossip guide's program, which takes its store from the environment.

use idgen::gossip::{self, Settings};
use idgen::{AnyIds, Recipe};
use idgen_core::environment::Environment;

#[test]
fn only_a_fixed_node_id_needs_no_store() {
    let folder = tempfile::tempdir().unwrap();
    let fleet = Settings::new("127.0.0.1:0".parse().unwrap()).join().unwrap();
    let lease = |recipe, node: Option<&str>| {
        let state = ("IDGEN_STATE".into(), folder.path().display().to_string());
        let node = node.map(|node| ("IDGEN_NODE".into(), node.into()));
        let environment = Environment::new([state].into_iter().chain(node), true);
        environment.apply(|| gossip::lease_from_env(&fleet, recipe))
    };

    let mut recipe = Recipe::named("snowflake").unwrap();
    let error = lease(recipe, None).map(drop).unwrap_err().to_string();
    assert!(error.contains("IDGEN_STORE is not set"), "{error}");
    assert_eq!(AnyIds::start(recipe, lease(recipe, Some("7")).unwrap()).unwrap().node(), Some(7));

    recipe.settings.node = Some(8);
    assert_eq!(AnyIds::start(recipe, lease(recipe, None).unwrap()).unwrap().node(), Some(8));
}
