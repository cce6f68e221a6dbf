//! Simulates the Kubernetes API for `Lease` objects, following its documentation.
//!
//! The tests have no real cluster, so this module is a mock. It implements the parts of the API
//! that the store and `kubectl` use. Each write gives an object a new version. An update states
//! which version it replaces, and gets a conflict error if that is not the current version.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};
use std::thread;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use serde_json::{Value, json};

const GROUP: &str = "coordination.k8s.io/v1";

#[derive(Default)]
struct Objects {
    /// The `Lease` objects, by namespace and name.
    leases: BTreeMap<(String, String), Value>,
    /// Grows with each write, as in etcd.
    version: u64,
}

type Shared = Arc<Mutex<Objects>>;

pub(crate) struct Cluster {
    address: String,
    objects: Shared,
}

impl Cluster {
    /// Serves the API on a port of its own until the tests end.
    pub(crate) fn start() -> Self {
        let (objects, own) = (Shared::default(), std::sync::mpsc::channel());
        let state = Arc::clone(&objects);
        thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on(async {
                let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
                own.0.send(listener.local_addr().unwrap().to_string()).unwrap();
                axum::serve(listener, routes(state)).await.unwrap();
            });
        });
        Self { address: own.1.recv().unwrap(), objects }
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Removes the object of this name.
    pub(crate) fn forget(&self, name: &str) {
        self.objects.lock().unwrap().leases.retain(|(_, known), _| known != name);
    }

    pub(crate) fn forget_everything(&self) {
        self.objects.lock().unwrap().leases.clear();
    }
}

fn routes(state: Shared) -> Router {
    let leases = format!("/apis/{GROUP}/namespaces/{{space}}/leases");
    Router::new()
        .route(&leases, get(list).post(create))
        .route(&format!("{leases}/{{name}}"), get(read).put(replace).delete(delete))
        // The discovery requests that `kubectl` sends first.
        .route("/api", get(async || Json(json!({ "kind": "APIVersions", "versions": ["v1"] }))))
        .route("/api/v1", get(async || resources("v1", &json!([]))))
        .route("/apis", get(groups))
        .route(&format!("/apis/{GROUP}"), get(async || resources(GROUP, &lease_resource())))
        .with_state(state)
}

async fn groups() -> Json<Value> {
    let version = json!({ "groupVersion": GROUP, "version": "v1" });
    let name = GROUP.split('/').next();
    let group = json!({ "name": name, "versions": [version], "preferredVersion": version });
    Json(json!({ "kind": "APIGroupList", "apiVersion": "v1", "groups": [group] }))
}

fn resources(group: &str, resources: &Value) -> Json<Value> {
    let list = json!({ "kind": "APIResourceList", "groupVersion": group, "resources": resources });
    Json(list)
}

fn lease_resource() -> Value {
    json!([{
        "name": "leases",
        "singularName": "lease",
        "namespaced": true,
        "kind": "Lease",
        "verbs": ["create", "delete", "get", "list", "update"],
    }])
}

/// An error as the API answers it.
fn status(code: StatusCode, reason: &str, message: &str) -> Response {
    let body = json!({
        "kind": "Status",
        "apiVersion": "v1",
        "status": "Failure",
        "reason": reason,
        "message": message,
        "code": code.as_u16(),
    });
    (code, Json(body)).into_response()
}

async fn list(
    State(state): State<Shared>,
    Path(space): Path<String>,
    Query(query): Query<HashMap<String, String>>,
) -> Json<Value> {
    let objects = state.lock().unwrap();
    let label = query.get("labelSelector").and_then(|label| label.split_once('='));
    let items = objects.leases.iter().filter(|((own, _), lease)| {
        let is_selected =
            label.is_none_or(|(key, value)| lease["metadata"]["labels"][key] == value);
        *own == space && is_selected
    });
    Json(json!({
        "kind": "LeaseList",
        "apiVersion": GROUP,
        "metadata": { "resourceVersion": objects.version.to_string() },
        "items": items.map(|(_, lease)| lease.clone()).collect::<Vec<_>>(),
    }))
}

async fn read(State(state): State<Shared>, Path(key): Path<(String, String)>) -> Response {
    match state.lock().unwrap().leases.get(&key) {
        Some(lease) => Json(lease.clone()).into_response(),
        None => missing(&key.1),
    }
}

fn missing(name: &str) -> Response {
    let message = format!("leases.coordination.k8s.io {name:?} not found");
    status(StatusCode::NOT_FOUND, "NotFound", &message)
}

impl Objects {
    fn store(&mut self, key: (String, String), mut lease: Value, uid: Value) -> Value {
        self.version += 1;
        let metadata = &mut lease["metadata"];
        metadata["namespace"] = key.0.clone().into();
        metadata["resourceVersion"] = self.version.to_string().into();
        metadata["uid"] = uid;
        metadata["creationTimestamp"] = "2026-01-01T00:00:00Z".into();
        self.leases.insert(key, lease.clone());
        lease
    }
}

async fn create(
    State(state): State<Shared>,
    Path(space): Path<String>,
    Json(lease): Json<Value>,
) -> Response {
    let mut objects = state.lock().unwrap();
    let name = lease["metadata"]["name"].as_str().unwrap_or_default().to_owned();
    let is_letter = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c);
    if name.is_empty() || !name.chars().all(is_letter) {
        let message = format!("Lease.coordination.k8s.io {name:?} is invalid: metadata.name");
        return status(StatusCode::UNPROCESSABLE_ENTITY, "Invalid", &message);
    }
    if space == "missing" {
        return status(StatusCode::NOT_FOUND, "NotFound", "namespaces \"missing\" not found");
    }
    let key = (space, name);
    if objects.leases.contains_key(&key) {
        let message = format!("leases.coordination.k8s.io {:?} already exists", key.1);
        return status(StatusCode::CONFLICT, "AlreadyExists", &message);
    }
    let uid = format!("uid-{}", objects.version);
    (StatusCode::CREATED, Json(objects.store(key, lease, uid.into()))).into_response()
}

async fn replace(
    State(state): State<Shared>,
    Path(key): Path<(String, String)>,
    Json(lease): Json<Value>,
) -> Response {
    let mut objects = state.lock().unwrap();
    let known = objects.leases.get(&key).map(|lease| lease["metadata"].clone());
    let metadata = &lease["metadata"];
    let is_known = |field: &str| {
        metadata[field].is_null() || known.as_ref().is_some_and(|it| it[field] == metadata[field])
    };
    if !is_known("uid") || !is_known("resourceVersion") {
        let message = format!(
            "Operation cannot be fulfilled on leases.coordination.k8s.io {:?}: the object has been \
             modified; please apply your changes to the latest version and try again",
            key.1
        );
        return status(StatusCode::CONFLICT, "Conflict", &message);
    }
    // An update that names no version can also create a `Lease`.
    let uid =
        known.map_or_else(|| format!("uid-{}", objects.version).into(), |it| it["uid"].clone());
    Json(objects.store(key, lease, uid)).into_response()
}

async fn delete(State(state): State<Shared>, Path(key): Path<(String, String)>) -> Response {
    match state.lock().unwrap().leases.remove(&key) {
        Some(_) => Json(json!({ "kind": "Status", "apiVersion": "v1", "status": "Success" }))
            .into_response(),
        None => missing(&key.1),
    }
}
