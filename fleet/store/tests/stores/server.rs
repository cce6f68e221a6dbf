//! The servers that the tests use. Each test gets its own tables or keys.

use std::env;
use std::process::Command;

use reqwest::Method;
use serde_json::json;
use sqlx::any::install_default_drivers;
use sqlx::{AnyConnection, AssertSqlSafe, Connection, Executor};
use tempfile::TempDir;

pub(crate) struct Server {
    address: String,
    prefix: String,
    /// The folder of the SQLite file, which must live as long as the test.
    _folder: Option<TempDir>,
}

impl Server {
    pub(crate) fn postgres(test: &str) -> Self {
        Self::of_variable("IDGEN_TEST_POSTGRES", test)
    }

    pub(crate) fn mariadb(test: &str) -> Self {
        Self::of_variable("IDGEN_TEST_MYSQL", test)
    }

    pub(crate) fn redis(test: &str) -> Self {
        Self::of_variable("IDGEN_TEST_REDIS", test)
    }

    pub(crate) fn etcd(test: &str) -> Self {
        Self::of_variable("IDGEN_TEST_ETCD", test)
    }

    pub(crate) fn zookeeper(test: &str) -> Self {
        Self::of_variable("IDGEN_TEST_ZOOKEEPER", test)
    }

    fn of_variable(variable: &str, test: &str) -> Self {
        let server = env::var(variable);
        let server =
            server.unwrap_or_else(|_| panic!("{variable} names no server: scripts/test stores"));
        let prefix: String = test.chars().take(24).collect();
        let prefix = format!("{prefix}_{}", std::process::id());
        let address = format!("{server}?idgen={prefix}");
        Self { address, prefix, _folder: None }
    }

    pub(crate) fn sqlite() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let address = format!("sqlite:{}?mode=rwc", folder.path().join("store.db").display());
        Self { address, prefix: "idgen".into(), _folder: Some(folder) }
    }

    /// Creates a Kubernetes namespace for this test.
    pub(crate) fn kubernetes() -> Self {
        let proxy = env::var("IDGEN_TEST_KUBERNETES")
            .unwrap_or_else(|_| panic!("run scripts/test kubernetes"));
        let space = format!("test-{:x}", getrandom::u64().unwrap());
        let address = format!("{proxy}/{space}");
        let server = Self { address, prefix: "idgen".into(), _folder: None };
        server.kubectl(&format!("create namespace {space}"));
        server
    }

    /// Runs `kubectl` in this test's Kubernetes namespace, and returns its output.
    #[track_caller]
    pub(crate) fn kubectl(&self, arguments: &str) -> String {
        let (proxy, space) = self.address.rsplit_once('/').unwrap();
        let output = Command::new("kubectl")
            .args(["--kubeconfig=/dev/null", "--cache-dir=", "--namespace", space, "--server"])
            .arg(proxy.replace("kubernetes", "http"))
            .args(arguments.split(' '))
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Deletes this test's tables or keys, to simulate a server that has lost its data.
    pub(crate) fn forget_everything(&self) {
        let address = self.address.split("?idgen=").next().unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            match address.split_once("://") {
                Some(("redis", _)) => forget_in_redis(address, &self.prefix).await,
                Some(("etcd", host)) => forget_in_etcd(host, &self.prefix).await,
                Some(("zookeeper", host)) => forget_in_zookeeper(host, &self.prefix).await,
                Some(("kubernetes", _)) => _ = self.kubectl("delete leases --all --wait=false"),
                _ => drop_tables(address, &self.prefix).await,
            }
        });
    }
}

async fn forget_in_redis(address: &str, prefix: &str) {
    let server = redis::Client::open(address).unwrap();
    let mut connection = server.get_multiplexed_async_connection().await.unwrap();
    let keys = [format!("{prefix}:snowflake"), format!("{prefix}:sequences.d")];
    let removed: u32 = redis::cmd("DEL").arg(&keys).query_async(&mut connection).await.unwrap();
    assert_eq!(removed, 1);
}

async fn forget_in_etcd(host: &str, prefix: &str) {
    use base64::Engine as _;
    let code = |text: String| base64::engine::general_purpose::STANDARD.encode(text);
    let all = json!({ "key": code(format!("{prefix}/")), "range_end": code(format!("{prefix}0")) });
    // reqwest needs a provider of ciphers even for plain HTTP.
    #[cfg(feature = "tls")]
    let _ = (*idgen_connect::tls::provider()).clone().install_default();
    let request = reqwest::Client::new()
        .request(Method::POST, format!("http://{host}/v3/kv/deleterange"))
        .body(all.to_string());
    let answer = request.send().await.unwrap().bytes().await.unwrap();
    let answer: serde_json::Value = serde_json::from_slice(&answer).unwrap();
    assert_ne!(answer["deleted"].as_str().unwrap_or("0"), "0", "{answer}");
}

async fn forget_in_zookeeper(host: &str, prefix: &str) {
    let session = zookeeper_client::Client::connect(host).await.unwrap();
    let roots = session.list_children("/").await.unwrap().into_iter();
    let roots = roots.filter(|root| root.split('.').next() == Some(prefix));
    let mut paths: Vec<_> = roots.map(|root| format!("/{root}")).collect();
    assert!(!paths.is_empty());
    let mut known = 0;
    while let Some(path) = paths.get(known).cloned() {
        let children = session.list_children(&path).await.unwrap();
        paths.extend(children.iter().map(|child| format!("{path}/{child}")));
        known += 1;
    }
    for path in paths.iter().rev() {
        session.delete(path, None).await.unwrap();
    }
}

async fn drop_tables(address: &str, prefix: &str) {
    install_default_drivers();
    let mut connection = AnyConnection::connect(address).await.unwrap();
    for table in ["nodes", "namespaces", "sequences"] {
        let sql = format!("DROP TABLE {prefix}_{table}");
        connection.execute(AssertSqlSafe(sql)).await.unwrap();
    }
}

/// Runs statements on a SQL server. Returns the first column of the rows, if it is text.
#[track_caller]
pub(crate) fn sql(address: &str, statements: &str) -> Vec<String> {
    install_default_drivers();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let rows = runtime.block_on(async {
        AnyConnection::connect(address)
            .await?
            .fetch_all(sqlx::raw_sql(AssertSqlSafe(statements)))
            .await
    });
    let rows = rows.unwrap_or_else(|error| panic!("{statements}: {error}"));
    rows.iter().filter_map(|row| sqlx::Row::try_get(row, 0).ok()).collect()
}

/// Creates an empty database on the shared PostgreSQL, and returns its address.
pub(crate) fn new_database(test: &str) -> String {
    let server = Server::postgres(test);
    let (address, name) = server.address.split_once("?idgen=").unwrap();
    sql(address, &format!("CREATE DATABASE {name}"));
    format!("{}/{name}", address.rsplit_once('/').unwrap().0)
}
