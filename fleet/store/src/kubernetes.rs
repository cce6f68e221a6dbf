//! The client for Kubernetes. It keeps one `Lease` object for each block of node ids, and one for
//! each idgen namespace.
//!
//! idgen's record is stored in an annotation of the object, and `kubectl get leases` shows the
//! holders. Each write is a compare-and-swap: the client sends the version that it read, and the
//! API server refuses the write if the object has changed since.

mod names;

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_connect::{Address, Parts};
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_range::Entry as SequenceEntry;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::by_version::{ByVersion, Entry, Key, Read, Records, Write};
use crate::check::Finding;
use crate::check::consensus::Cluster;
use crate::client::{Client, Fault, Pending, Refusal, Shelf, Shelves};
use crate::http::{Http, Reply};
use crate::tls::Certificates;

/// The folder of a pod's service account.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// The identity that this client reports for the server. With other stores, a change of identity
/// signals that the server may have lost writes. Here the identity is constant, because a cluster
/// loses writes only if its etcd is restored from a backup.
const INCARNATION: &str = "kubernetes";

const LABEL: &str = "idgen/namespace";
const RECORD: &str = "idgen/record";
/// The annotation with `PREFIX.NAMESPACE` as it was written. Released programs do not write it.
const NAME: &str = "idgen/name";

pub(crate) struct Kubernetes {
    http: Http,
    /// The Kubernetes namespace.
    space: String,
    /// Whether the Kubernetes namespace was seen, or is hidden from us. It only saves requests.
    is_space_checked: AtomicBool,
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
    /// - Without a host, the API server's address is read from the pod's environment.
    /// - The path is a Kubernetes namespace. If it is empty, the client uses the pod's namespace, or
    ///   `default` if the address has a host.
    pub(crate) fn connect(scheme: &str, address: &Address) -> Result<Arc<dyn Client>, Fault> {
        let Parts { login, hosts: host, path } = address.parts();
        let certificates = Certificates::of(address, scheme == "https")?;
        let space = path.trim_matches('/');
        if !(space.is_empty() || names::is_label(space)) {
            let why = format!(
                "'{space}' is not the name of a Kubernetes namespace; use up to 63 of a-z, 0-9 and -"
            );
            return Err(Refusal(why).into());
        }
        let (http, space, credentials) = if host.is_empty() {
            let host = address.environment.text("KUBERNETES_SERVICE_HOST");
            let host = host.ok_or("this process is not in a pod; give the API server's address")?;
            let port =
                address.environment.text("KUBERNETES_SERVICE_PORT").unwrap_or_else(|| "443".into());
            let host = if host.contains(':') { format!("[{host}]") } else { host };
            let authority = Some((format!("{ACCOUNT}/ca.crt"), account("ca.crt")?));
            let certificates = Certificates { authority, own: None };
            let http = Http::new(vec![format!("https://{host}:{port}")], &certificates)?;
            let own = String::from_utf8(account("namespace")?)?;
            let space = if space.is_empty() { own.trim().to_owned() } else { space.to_owned() };
            (http, space, Credentials::Pod)
        } else {
            let http = Http::new(vec![format!("{scheme}://{host}")], &certificates)?;
            let space = if space.is_empty() { "default" } else { space };
            (http, space.to_owned(), login.map_or(Credentials::None, |it| Credentials::Token(it.1)))
        };
        let leases = format!("/apis/coordination.k8s.io/v1/namespaces/{space}/leases");
        let (prefix, is_space_checked) = (address.prefix().into(), AtomicBool::new(false));
        Ok(Arc::new(ByVersion(Self { http, space, is_space_checked, leases, prefix, credentials })))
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

    /// Fails if the Kubernetes namespace is missing. The API server answers reads there as if the
    /// namespace were empty.
    async fn check_space(&self) -> Result<(), Fault> {
        if self.is_space_checked.load(Ordering::Relaxed) {
            return Ok(());
        }
        let reply =
            self.send(Method::GET, &format!("/api/v1/namespaces/{}", self.space), None).await?;
        if reply.status == StatusCode::NOT_FOUND && reply.body["details"]["kind"] == "namespaces" {
            let why = format!("the cluster has no namespace {}; correct the address", self.space);
            return Err(Refusal(why).into());
        }
        self.is_space_checked.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Reads a `Lease` object, if it exists, and the server's time.
    async fn get(&self, name: &str) -> Result<(Option<Value>, UnixTime), Fault> {
        let reply = self.send(Method::GET, &format!("{}/{name}", self.leases), None).await?;
        match reply.status {
            StatusCode::NOT_FOUND => self.check_space().await.map(|()| (None, reply.now)),
            _ => success(reply).map(|reply| (Some(reply.body), reply.now)),
        }
    }

    async fn get_entry(&self, name: &str) -> Result<Option<Entry>, Fault> {
        self.get(name).await?.0.as_ref().map(entry).transpose()
    }

    /// Lists the objects with our label. `value` is empty, or `%3D` and the value of the label.
    async fn list(&self, value: &str) -> Result<Vec<Value>, Fault> {
        let path = format!("{}?labelSelector={}{value}", self.leases, LABEL.replace('/', "%2F"));
        match success(self.send(Method::GET, &path, None).await?)?.body["items"].take() {
            Value::Array(objects) if !objects.is_empty() => Ok(objects),
            _ => self.check_space().await.map(|()| Vec::new()),
        }
    }

    /// Lists the objects that have the label `parent` and a name of the form `PARENT.CHILD`.
    /// Returns the `CHILD` part and the record of each.
    async fn children(&self, parent: &str) -> Result<Vec<(String, Entry)>, Fault> {
        let (objects, start) = (self.list(&format!("%3D{parent}")).await?, format!("{parent}."));
        let children = objects.iter().filter_map(|object| {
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
        annotations: Value,
        holder: &str,
    ) -> Result<Option<UnixTime>, Fault> {
        let mut metadata = json!({
            "name": name,
            "labels": { LABEL: parent },
            "annotations": annotations,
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

    /// Finds out whether a quota or a policy refuses new objects. A dry run stores nothing.
    async fn refusal_of_leases(&self) -> Result<Option<Finding>, Fault> {
        let name = names::of_object(&self.prefix, "check.d");
        let object = json!({ "metadata": { "name": name, "labels": { LABEL: name } } });
        let path = format!("{}?dryRun=All", self.leases);
        let Reply { status, body, .. } = self.send(Method::POST, &path, Some(&object)).await?;
        Ok((status == StatusCode::FORBIDDEN).then(|| {
            let why = body["message"].as_str().unwrap_or_default();
            let fact = format!("the server refuses the record of a new node id or sequence: {why}");
            Finding::fault("namespaces", fact, "allow more leases in that quota or policy")
        }))
    }

    /// Returns the string that marks a `Lease` object as part of a shelf. It is both the value of
    /// the object's label and the prefix of its name.
    fn shelf(&self, shelf: Shelf) -> String {
        names::of_object(&self.prefix, shelf.name())
    }

    fn name(&self, namespace: Name, block: Option<Key>) -> String {
        // Namespaces of ids contain no dot, so the dot separates the parts of the name.
        let space = names::of_object(&self.prefix, namespace.as_str());
        block.map_or(space.clone(), |key| format!("{space}.{}", key.name()))
    }

    /// Reads the object of a namespace, and the server's time. Fails if the object belongs to
    /// another namespace that has the same name here.
    async fn get_namespace(&self, namespace: Name) -> Result<(Option<Value>, UnixTime), Fault> {
        let (object, now) = self.get(&self.name(namespace, None)).await?;
        let owner = object.as_ref().and_then(written_name).and_then(|it| it.split_once('.'));
        if let Some((_, owner)) = owner.filter(|&(_, owner)| owner != namespace.as_str()) {
            let why = format!(
                "on Kubernetes the namespace {namespace} would have the records of {owner}; write \
                 {owner} to share them, or choose another name"
            );
            return Err(Refusal(why).into());
        }
        Ok((object, now))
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

fn written_name(object: &Value) -> Option<&str> {
    object["metadata"]["annotations"][NAME].as_str()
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
        let (found, now) = self.get_namespace(namespace).await?;
        let found = found.as_ref().map(entry).transpose()?;
        let blocks = match block {
            Some(block) => {
                let key = Key::from(block);
                let found = self.get_entry(&self.name(namespace, Some(key))).await?;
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
        let name = |object: &Value| {
            let derived = object["metadata"]["name"].as_str()?.replace("--", "_");
            let (prefix, namespace) = written_name(object).unwrap_or(&derived).split_once('.')?;
            (prefix == self.prefix).then(|| namespace.to_owned())
        };
        Ok(self.list("").await?.iter().filter_map(name).collect())
    }

    async fn cluster(&self) -> Result<Cluster, Fault> {
        let version = self.send(Method::GET, "/version", None).await?.body;
        self.check_space().await?;
        let space = &self.space;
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
            own: match denied.as_ref().is_some_and(Vec::is_empty) {
                true => Vec::from_iter(self.refusal_of_leases().await?),
                false => Vec::new(),
            },
            denied,
            barred: None,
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
        let mut annotations = json!({ RECORD: write.text });
        if write.block.is_none() {
            // An object of a released program stays without the name. Both spellings may be in use.
            let (old, _) = self.get_namespace(write.namespace).await?;
            if old.is_none_or(|old| written_name(&old).is_some()) {
                annotations[NAME] = format!("{}.{}", self.prefix, write.namespace).into();
            }
        }
        self.put(&name, &parent, write.replaces.as_deref(), annotations, &write.holder).await
    }
}

impl Shelves for Kubernetes {
    fn entry<'a>(&'a self, shelf: Shelf, key: &'a str) -> Pending<'a, SequenceEntry> {
        Box::pin(async move {
            let found = self.get_entry(&format!("{}.{key}", self.shelf(shelf))).await?;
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
            Ok(self.put(&name, &parent, replaces, json!({ RECORD: text }), "").await?.is_some())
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
