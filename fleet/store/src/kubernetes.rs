//! The client for Kubernetes. It keeps one `Lease` object for each block of node ids, and one for
//! each idgen namespace.
//!
//! idgen's record is stored in an annotation of the object, and `kubectl get leases` shows the
//! holders. Each write is a compare-and-swap: the client sends the version that it read, and the
//! API server refuses the write if the object has changed since.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_range::Entry as SequenceEntry;
use reqwest::{Certificate, Method, StatusCode};
use serde_json::{Value, json};

use crate::by_version::{ByVersion, Entry, Key, Read, Records, Write};
use crate::check::consensus::Cluster;
use crate::client::{Client, Fault, Pending, Shelf, Shelves};
use crate::http::{Http, Reply};

/// The folder of a pod's service account.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// The identity that this client reports for the server. With other stores, a change of identity
/// signals that the server may have lost writes. Here the identity is constant, because a cluster
/// loses writes only if its etcd is restored from a backup.
const INCARNATION: &str = "kubernetes";

const LABEL: &str = "idgen/namespace";
const RECORD: &str = "idgen/record";

pub(crate) struct Kubernetes {
    http: Http,
    /// The API path of the `Lease` objects in our Kubernetes namespace.
    leases: String,
    prefix: String,
    credentials: Credentials,
}

enum Credentials {
    /// For `kubectl proxy`, which adds its own credentials.
    None,
    Token(String),
    /// The token of the pod's service account. The cluster renews the file.
    Pod,
}

impl Kubernetes {
    /// Creates the client.
    ///
    /// - If `host` is empty, the API server's address is read from the pod's environment.
    /// - `space` is a Kubernetes namespace. If it is empty, the client uses the pod's namespace, or
    ///   `default` if a `host` is given.
    pub(crate) fn connect(
        scheme: &str,
        host: &str,
        space: &str,
        token: Option<String>,
        prefix: &str,
    ) -> Result<Arc<dyn Client>, Fault> {
        if prefix.chars().any(|c| c.is_ascii_uppercase()) {
            return Err("on Kubernetes, the prefix must not contain capital letters".into());
        }
        let space = space.trim_matches('/');
        if space.contains('/') {
            return Err("the address must end with the name of one Kubernetes namespace".into());
        }
        let (http, space, credentials) = if host.is_empty() {
            let host = std::env::var("KUBERNETES_SERVICE_HOST");
            let host =
                host.map_err(|_| "this process is not in a pod; give the API server's address")?;
            let port = std::env::var("KUBERNETES_SERVICE_PORT").unwrap_or_else(|_| "443".into());
            let host = if host.contains(':') { format!("[{host}]") } else { host };
            let certificates = Certificate::from_pem_bundle(&account("ca.crt")?)?;
            let http = Http::new(vec![format!("https://{host}:{port}")], |client| {
                client.tls_certs_only(certificates)
            })?;
            let own = String::from_utf8(account("namespace")?)?;
            let space = if space.is_empty() { own.trim().to_owned() } else { space.to_owned() };
            (http, space, Credentials::Pod)
        } else {
            let http = Http::new(vec![format!("{scheme}://{host}")], |client| client)?;
            let space = if space.is_empty() { "default" } else { space };
            (http, space.to_owned(), token.map_or(Credentials::None, Credentials::Token))
        };
        let leases = format!("/apis/coordination.k8s.io/v1/namespaces/{space}/leases");
        Ok(Arc::new(ByVersion(Self { http, leases, prefix: prefix.into(), credentials })))
    }

    async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Reply, Fault> {
        let token = match &self.credentials {
            Credentials::None => None,
            Credentials::Token(token) => Some(token.clone()),
            Credentials::Pod => Some(String::from_utf8(account("token")?)?.trim().to_owned()),
        };
        let bearer = token.map(|token| format!("Bearer {token}"));
        self.http.send(method, path, bearer.as_deref(), body).await
    }

    /// Reads a `Lease` object, if it exists, and the server's time.
    async fn get(&self, name: &str) -> Result<(Option<Entry>, UnixTime), Fault> {
        let reply = self.send(Method::GET, &format!("{}/{name}", self.leases), None).await?;
        match reply.status {
            StatusCode::NOT_FOUND => Ok((None, reply.now)),
            _ => success(reply).and_then(|reply| Ok((Some(entry(&reply.body)?), reply.now))),
        }
    }

    /// Lists the objects that have the label `parent` and a name of the form `PARENT.CHILD`.
    /// Returns the `CHILD` part and the record of each.
    async fn children(&self, parent: &str) -> Result<Vec<(String, Entry)>, Fault> {
        let label = format!("{LABEL}={parent}").replace('/', "%2F").replace('=', "%3D");
        let path = format!("{}?labelSelector={label}", self.leases);
        let reply = success(self.send(Method::GET, &path, None).await?)?;
        let start = format!("{parent}.");
        let children = reply.body["items"].as_array().into_iter().flatten().filter_map(|object| {
            let name = object["metadata"]["name"].as_str()?.strip_prefix(&start)?;
            Some(entry(object).map(|entry| (name.to_owned(), entry)))
        });
        children.collect()
    }

    /// Creates an object, or replaces it if it still has the version `replaces`. Returns the
    /// server's time, or `None` if the object was created, changed or deleted in the meantime.
    async fn put(
        &self,
        name: &str,
        parent: &str,
        replaces: Option<&str>,
        text: &str,
        holder: &str,
    ) -> Result<Option<UnixTime>, Fault> {
        let mut metadata = json!({
            "name": name,
            "labels": { LABEL: parent },
            "annotations": { RECORD: text },
        });
        if let Some((uid, version)) = replaces.and_then(|it| it.split_once(' ')) {
            metadata["uid"] = uid.into();
            metadata["resourceVersion"] = version.into();
        }
        let holder = Some(holder).filter(|holder| !holder.is_empty());
        let object = json!({
            "apiVersion": "coordination.k8s.io/v1",
            "kind": "Lease",
            "metadata": metadata,
            "spec": { "holderIdentity": holder },
        });
        let (method, path) = match replaces {
            Some(_) => (Method::PUT, format!("{}/{name}", self.leases)),
            None => (Method::POST, self.leases.clone()),
        };
        let reply = self.send(method, &path, Some(&object)).await?;
        match reply.status {
            StatusCode::CONFLICT => Ok(None),
            // On a replacement, 404 means that the object was deleted, which counts as a change. On
            // a creation, it means that the Kubernetes namespace is missing, which is an error.
            StatusCode::NOT_FOUND if replaces.is_some() => Ok(None),
            _ => success(reply).map(|reply| Some(reply.now)),
        }
    }

    /// Returns the string that marks a `Lease` object as part of a shelf. It is both the value of
    /// the object's label and the prefix of its name.
    fn shelf(&self, shelf: Shelf) -> String {
        format!("{}.{}", self.prefix, shelf.name()).replace('_', "--")
    }

    fn name(&self, namespace: Name, block: Option<Key>) -> String {
        // Namespaces of ids contain no dot, so the dot separates the parts of the name.
        let space = format!("{}.{namespace}", self.prefix).replace('_', "--");
        block.map_or(space.clone(), |key| format!("{space}.{}", key.name()))
    }
}

fn account(file: &str) -> Result<Vec<u8>, Fault> {
    let path = Path::new(ACCOUNT).join(file);
    fs::read(&path).map_err(|error| format!("{}: {error}", path.display()).into())
}

fn success(reply: Reply) -> Result<Reply, Fault> {
    if reply.status.is_success() {
        return Ok(reply);
    }
    let message = reply.body["message"].as_str().map_or_else(|| reply.body.to_string(), Into::into);
    Err(format!("{}: {message}", reply.status).into())
}

fn entry(object: &Value) -> Result<Entry, Fault> {
    let metadata = &object["metadata"];
    let text = metadata["annotations"][RECORD].as_str().ok_or("a Lease has no idgen record")?;
    // Include the uid in the version, so that the version changes if the object is deleted and
    // created again.
    let part = |name: &str| metadata[name].as_str().unwrap_or_default().to_owned();
    let version = format!("{} {}", part("uid"), part("resourceVersion"));
    Ok(Entry { text: text.into(), version })
}

impl Records for Kubernetes {
    async fn read(&self, namespace: Name, block: Option<Block>) -> Result<Read, Fault> {
        let (found, now) = self.get(&self.name(namespace, None)).await?;
        let blocks = match block {
            Some(block) => {
                let key = Key::from(block);
                let (found, _) = self.get(&self.name(namespace, Some(key))).await?;
                found.map(|entry| (key, entry)).into_iter().collect()
            }
            None => {
                let children = self.children(&self.name(namespace, None)).await?.into_iter();
                children.filter_map(|(name, entry)| Some((Key::from_name(&name)?, entry))).collect()
            }
        };
        Ok(Read { server: Some(INCARNATION.into()), now, namespace: found, blocks })
    }

    async fn names(&self) -> Result<Vec<String>, Fault> {
        let path = format!("{}?labelSelector={}", self.leases, LABEL.replace('/', "%2F"));
        let reply = success(self.send(Method::GET, &path, None).await?)?;
        let start = format!("{}.", self.prefix).replace('_', "--");
        let names = reply.body["items"].as_array().into_iter().flatten().filter_map(|object| {
            Some(object["metadata"]["name"].as_str()?.strip_prefix(&start)?.replace("--", "_"))
        });
        Ok(names.collect())
    }

    async fn cluster(&self) -> Result<Cluster, Fault> {
        let version = self.send(Method::GET, "/version", None).await?.body;
        let space = self.leases.rsplit('/').nth(1).unwrap_or_default();
        let mut denied = Some(Vec::new());
        for verb in ["get", "list", "create", "update"] {
            // The server answers such a review, and does not store it.
            let review = json!({ "spec": { "resourceAttributes": {
                "namespace": space, "verb": verb, "group": "coordination.k8s.io", "resource": "leases",
            } } });
            let path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
            let reply = self.send(Method::POST, path, Some(&review)).await?;
            match (reply.body["status"]["allowed"].as_bool(), &mut denied) {
                (None, _) => denied = None,
                (Some(false), Some(denied)) => denied.push(verb),
                _ => {}
            }
        }
        Ok(Cluster {
            product: format!("Kubernetes {}", version["gitVersion"].as_str().unwrap_or_default()),
            voters: None,
            denied,
            grant: format!(
                "bind a Role that allows get, list, create and update of leases in {space}"
            ),
            alarm: None,
        })
    }

    async fn latest(&self, read: &Read) -> Result<UnixTime, Fault> {
        Ok(UnixTime::from_nanos(read.now.as_nanos() + 1_000_000_000))
    }

    /// Kubernetes has no transactions across two objects, so this cannot check
    /// [`Write::namespace_version`].
    ///
    /// So this sequence is possible: we read the namespace's record, another client replaces that
    /// record, and then we write a window. Our window still cannot overlap a window under the new
    /// record. Ours must end within a fixed limit after our read. The new record was made after our
    /// read, and delays its first windows by at least that limit.
    async fn write(&self, write: Write) -> Result<Option<UnixTime>, Fault> {
        let name = self.name(write.namespace, write.block);
        let parent = self.name(write.namespace, None);
        self.put(&name, &parent, write.replaces.as_deref(), &write.text, &write.holder).await
    }
}

impl Shelves for Kubernetes {
    fn entry<'a>(&'a self, shelf: Shelf, key: &'a str) -> Pending<'a, SequenceEntry> {
        Box::pin(async move {
            let (found, _) = self.get(&format!("{}.{key}", self.shelf(shelf))).await?;
            Ok(sequence_entry(key, found))
        })
    }

    fn replace<'a>(
        &'a self,
        shelf: Shelf,
        read: &'a SequenceEntry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            let parent = self.shelf(shelf);
            let name = format!("{parent}.{}", read.key);
            let replaces = read.text.is_some().then_some(read.version.as_str());
            Ok(self.put(&name, &parent, replaces, text, "").await?.is_some())
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<SequenceEntry>> {
        Box::pin(async move {
            let children = self.children(&self.shelf(Shelf::Sequences)).await?.into_iter();
            Ok(children.map(|(key, found)| sequence_entry(&key, Some(found))).collect())
        })
    }
}

fn sequence_entry(key: &str, found: Option<Entry>) -> SequenceEntry {
    let (text, version) = found.map(|found| (found.text, found.version)).unzip();
    SequenceEntry::new(key, text, INCARNATION).with_version(version.unwrap_or_default())
}
