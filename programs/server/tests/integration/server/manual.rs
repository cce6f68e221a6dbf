//! Runs the example configuration of `docs/guides/server.md`.

use std::fs;

use tempfile::TempDir;

use super::running::Server;

#[test]
fn the_example_lets_leafs_clients_in_without_a_token() {
    let manual = include_str!("../../../../../docs/guides/server.md");
    let (_, example) = manual.split_once("```toml\n# server.toml").unwrap();
    let (tables, _) = example.split_once("[tls]").unwrap();
    let folder = TempDir::new().unwrap();
    for name in ["shop.token", "operator.token"] {
        fs::write(folder.path().join(name), name).unwrap();
    }
    let server = Server::start_in(folder, &format!("#{tables}"), &[]);
    assert_eq!(server.get("/api/segment/get/leaf-segment-test").text(), "1");
    assert_eq!(server.get("/api/snowflake/get/any").status, 200);
    assert_eq!(server.get("/api/segment/get/orders").status, 403);
}
