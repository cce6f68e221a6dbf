//! The client for Kubernetes. It keeps one `Lease` object for each block of node ids, and one for
//! each idgen namespace.
//!
//! idgen's record is stored in an annotation of the object, and `kubectl get leases` shows the
//! holders. Each write is a compare-and-swap: the client sends the version that it read, and the
//! API server refuses the write if the object has changed since.
//!
//! A plain *namespace* is one of idgen's, and not a Kubernetes namespace. Sequences and the
//! fleet's notes are `Lease` objects too, grouped into one *key space* each. An object's label names its
//! *parent*: the namespace or the key space to which it belongs.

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

use crate::by_version::{ByVersion, Entry, Key, Read, VersionedRecords, Write};
use crate::check::consensus::Cluster;
use crate::check::{Finding, undetected_restore_finding};
use crate::client::{Fault, KeySpace, KeySpaces, Pending, Refusal, StoreClient};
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
/// The annotation with the unescaped `PREFIX.NAMESPACE`. Objects from earlier releases lack it.
const NAME: &str = "idgen/name";

pub(crate) struct Kubernetes {
    http: Http,
    /// The Kubernetes namespace.
    kube_namespace: String,
    /// Whether the Kubernetes namespace is known to exist, or cannot be checked with our
    /// permissions. This only avoids repeating the request.
    is_kube_namespace_checked: AtomicBool,
    /// The API path of the `Lease` objects in our Kubernetes namespace.
    leases_path: String,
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

/// The answer to a read of one `Lease` object.
struct Fetched {
    /// `None` if the object does not exist.
    object: Option<Value>,
    /// The server's time.
    now: UnixTime,
}

/// A `Lease` object to create or to replace.
struct Put<'a> {
    name: &'a str,
    parent: &'a str,
    /// The version that was read, as `UID RESOURCE_VERSION`; `None` for a new object.
    replaces: Option<&'a str>,
    annotations: Value,
    /// The process that `kubectl` shows as the holder; empty for none.
    holder: &'a str,
}

impl Kubernetes {
    /// Creates the client.
    ///
    /// - Without a host, the API server's address is read from the pod's environment.
    /// - The path is a Kubernetes namespace. If it is empty, the client uses the pod's namespace, or
    ///   `default` if the address has a host.
    pub(crate) fn connect(scheme: &str, address: &Address) -> Result<Arc<dyn StoreClient>, Fault> {
        let Parts { login, hosts: host, path } = address.parts();
        let certificates = Certificates::read(address, scheme == "https")?;
        let kube_namespace = path.trim_matches('/');
        if !(kube_namespace.is_empty() || names::is_label(kube_namespace)) {
            let why = format!(
                "'{kube_namespace}' is not the name of a Kubernetes namespace; use up to 63 of a-z, 0-9 and -"
            );
            return Err(Refusal(why).into());
        }

        let (http, default_kube_namespace, credentials) = if host.is_empty() {
            (api_server_of_pod(address)?, account_text("namespace")?, Credentials::Pod)
        } else {
            let http = Http::new(
                vec![format!("{scheme}://{host}")],
                &certificates,
                address.connect_timeout(),
            )?;
            let credentials = match login {
                Some((_user, password)) => Credentials::Token(password),
                None => Credentials::None,
            };
            (http, "default".to_owned(), credentials)
        };

        let kube_namespace = if kube_namespace.is_empty() {
            default_kube_namespace
        } else {
            kube_namespace.to_owned()
        };
        Ok(Arc::new(ByVersion(Self {
            http,
            leases_path: format!("/apis/coordination.k8s.io/v1/namespaces/{kube_namespace}/leases"),
            kube_namespace,
            is_kube_namespace_checked: AtomicBool::new(false),
            prefix: address.prefix().into(),
            credentials,
        })))
    }

    async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Reply, Fault> {
        let token = match &self.credentials {
            Credentials::None => None,
            Credentials::Token(token) => Some(token.clone()),
            Credentials::Pod => Some(account_text("token")?),
        };
        let bearer = token.map(|token| format!("Bearer {token}"));
        self.http.send(method, path, bearer.as_deref(), body).await
    }

    /// Fails if the Kubernetes namespace is missing. The API server answers reads there as if the
    /// namespace were empty.
    async fn require_kube_namespace(&self) -> Result<(), Fault> {
        if self.is_kube_namespace_checked.load(Ordering::Relaxed) {
            return Ok(());
        }

        let reply = self
            .send(Method::GET, &format!("/api/v1/namespaces/{}", self.kube_namespace), None)
            .await?;
        if reply.status == StatusCode::NOT_FOUND && reply.body["details"]["kind"] == "namespaces" {
            let why = format!(
                "the cluster has no namespace {}; correct the address",
                self.kube_namespace
            );
            return Err(Refusal(why).into());
        }

        // Accept any other response, because the user may lack the permission to read namespaces.
        self.is_kube_namespace_checked.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Reads a `Lease` object, if it exists, and the server's time.
    async fn get(&self, name: &str) -> Result<Fetched, Fault> {
        let reply = self.send(Method::GET, &format!("{}/{name}", self.leases_path), None).await?;
        if reply.status == StatusCode::NOT_FOUND {
            self.require_kube_namespace().await?;
            return Ok(Fetched { object: None, now: reply.now });
        }

        let Reply { body, now, .. } = error_for_status(reply)?;
        Ok(Fetched { object: Some(body), now })
    }

    async fn get_entry(&self, name: &str) -> Result<Option<Entry>, Fault> {
        self.get(name).await?.object.as_ref().map(entry).transpose()
    }

    /// Lists the objects of one parent, or else all objects that have our label.
    async fn list(&self, parent: Option<&str>) -> Result<Vec<Value>, Fault> {
        // The selector is `LABEL` or `LABEL=PARENT`, percent-encoded.
        let mut selector = LABEL.replace('/', "%2F");
        if let Some(parent) = parent {
            selector += &format!("%3D{parent}");
        }

        let path = format!("{}?labelSelector={selector}", self.leases_path);
        let mut reply = error_for_status(self.send(Method::GET, &path, None).await?)?;
        match reply.body["items"].take() {
            Value::Array(objects) if !objects.is_empty() => Ok(objects),
            _ => {
                self.require_kube_namespace().await?;
                Ok(Vec::new())
            }
        }
    }

    /// Lists the objects that have the label `parent` and a name of the form `PARENT.CHILD`.
    /// Returns the `CHILD` part and the record of each.
    async fn children(&self, parent: &str) -> Result<Vec<(String, Entry)>, Fault> {
        let start = format!("{parent}.");
        let mut children = Vec::new();
        for object in self.list(Some(parent)).await? {
            if let Some(name) = object["metadata"]["name"].as_str()
                && let Some(child) = name.strip_prefix(&start)
            {
                children.push((child.to_owned(), entry(&object)?));
            }
        }
        Ok(children)
    }

    /// Creates an object, or replaces it if it still has the version `replaces`. Returns the
    /// server's time, or `None` if the object was created, changed or deleted in the meantime.
    async fn put(&self, put: Put<'_>) -> Result<Option<UnixTime>, Fault> {
        let Put { name, parent, replaces, annotations, holder } = put;
        let mut metadata = json!({
            "name": name,
            "labels": { LABEL: parent },
            "annotations": annotations,
        });
        if let Some((uid, version)) = replaces.and_then(|both| both.split_once(' ')) {
            metadata["uid"] = uid.into();
            metadata["resourceVersion"] = version.into();
        }
        let holder = if holder.is_empty() { None } else { Some(holder) };
        let object = json!({
            "apiVersion": "coordination.k8s.io/v1",
            "kind": "Lease",
            "metadata": metadata,
            "spec": { "holderIdentity": holder },
        });

        let (method, path) = match replaces {
            Some(_) => (Method::PUT, format!("{}/{name}", self.leases_path)),
            None => (Method::POST, self.leases_path.clone()),
        };
        let reply = self.send(method, &path, Some(&object)).await?;
        match reply.status {
            StatusCode::CONFLICT => Ok(None),
            // On a replacement, 404 means that the object was deleted, which counts as a change. On
            // a creation, it means that the Kubernetes namespace is missing, which is an error.
            StatusCode::NOT_FOUND if replaces.is_some() => Ok(None),
            _ => error_for_status(reply).map(|reply| Some(reply.now)),
        }
    }

    /// The verbs that the user may not use on leases; `None` if the server does not tell for one.
    async fn denied_verbs(&self) -> Result<Option<Vec<&'static str>>, Fault> {
        let mut denied = Vec::new();
        let mut is_complete = true;
        for verb in ["get", "list", "create", "update"] {
            // The server answers such a review, and does not store it.
            let review = json!({ "spec": { "resourceAttributes": {
                "namespace": self.kube_namespace,
                "verb": verb,
                "group": "coordination.k8s.io",
                "resource": "leases",
            } } });
            let path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
            let reply = self.send(Method::POST, path, Some(&review)).await?;

            match reply.body["status"]["allowed"].as_bool() {
                Some(true) => {}
                Some(false) => denied.push(verb),
                None => is_complete = false,
            }
        }
        Ok(if is_complete { Some(denied) } else { None })
    }

    /// Finds out whether a quota or a policy refuses new objects. A dry run stores nothing.
    async fn refusal_of_leases(&self) -> Result<Option<Finding>, Fault> {
        let name = names::of_object(&self.prefix, "check.d");
        let object = json!({ "metadata": { "name": name, "labels": { LABEL: name } } });
        let path = format!("{}?dryRun=All", self.leases_path);
        let Reply { status, body, .. } = self.send(Method::POST, &path, Some(&object)).await?;
        if status != StatusCode::FORBIDDEN {
            return Ok(None);
        }

        let why = body["message"].as_str().unwrap_or_default();
        let fact = format!("the server refuses the record of a new node id or sequence: {why}");
        Ok(Some(Finding::fault("namespaces", fact, "allow more leases in that quota or policy")))
    }

    /// Returns the string that marks a `Lease` object as part of a key space. It is both the value of
    /// the object's label and the prefix of its name.
    fn key_space(&self, key_space: KeySpace) -> String {
        names::of_object(&self.prefix, key_space.name())
    }

    /// The name of a block's object, or else of the namespace's own.
    fn object_name(&self, namespace: Name, block: Option<Key>) -> String {
        // Namespaces of ids contain no dot, so the dot separates the parts of the name.
        let parent = names::of_object(&self.prefix, namespace.as_str());
        match block {
            Some(key) => format!("{parent}.{}", key.name()),
            None => parent,
        }
    }

    /// Reads the object of a namespace, and the server's time. Fails if the object belongs to
    /// another namespace: Kubernetes allows no `_`, so `a_b` and `a--b` get the same object name.
    async fn get_namespace(&self, namespace: Name) -> Result<Fetched, Fault> {
        let fetched = self.get(&self.object_name(namespace, None)).await?;
        if let Some(written) = fetched.object.as_ref().and_then(annotated_name)
            && let Some((_prefix, owner)) = written.split_once('.')
            && owner != namespace.as_str()
        {
            let why = format!(
                "on Kubernetes the namespace {namespace} would have the records of {owner}; write \
                 {owner} to share them, or choose another name"
            );
            return Err(Refusal(why).into());
        }
        Ok(fetched)
    }
}

/// A client of the API server of the cluster in which this process runs.
fn api_server_of_pod(address: &Address) -> Result<Http, Fault> {
    let Some(host) = address.environment.text("KUBERNETES_SERVICE_HOST") else {
        return Err("this process is not in a pod; pass the API server's address".into());
    };
    let port = address.environment.text("KUBERNETES_SERVICE_PORT").unwrap_or_else(|| "443".into());
    let is_ipv6 = host.contains(':');
    let host = if is_ipv6 { format!("[{host}]") } else { host };

    let authority = Some((format!("{ACCOUNT}/ca.crt"), read_account_file("ca.crt")?));
    Http::new(
        vec![format!("https://{host}:{port}")],
        &Certificates { authority, client_identity: None },
        address.connect_timeout(),
    )
}

/// Reads a file of the pod's service account.
fn read_account_file(file: &str) -> Result<Vec<u8>, Fault> {
    let path = Path::new(ACCOUNT).join(file);
    fs::read(&path).map_err(|error| format!("{}: {error}", path.display()).into())
}

fn account_text(file: &str) -> Result<String, Fault> {
    Ok(String::from_utf8(read_account_file(file)?)?.trim().to_owned())
}

/// Turns an HTTP error into a fault with the server's message.
fn error_for_status(reply: Reply) -> Result<Reply, Fault> {
    if reply.status.is_success() {
        return Ok(reply);
    }
    let message = reply.body["message"].as_str().map_or_else(|| reply.body.to_string(), Into::into);
    Err(format!("{}: {message}", reply.status).into())
}

fn annotated_name(object: &Value) -> Option<&str> {
    object["metadata"]["annotations"][NAME].as_str()
}

fn entry(object: &Value) -> Result<Entry, Fault> {
    let metadata = &object["metadata"];
    let text = metadata["annotations"][RECORD].as_str().ok_or("a Lease has no idgen record")?;

    // Include the uid in the version, so that the version changes if the object is deleted and
    // created again.
    let part = |name: &str| metadata[name].as_str().unwrap_or_default().to_owned();
    let version = [part("uid"), part("resourceVersion")].join(" ");
    Ok(Entry { text: text.into(), version })
}

impl VersionedRecords for Kubernetes {
    async fn read(&self, namespace: Name, block: Option<Block>) -> Result<Read, Fault> {
        let Fetched { object, now } = self.get_namespace(namespace).await?;
        let found = object.as_ref().map(entry).transpose()?;

        let blocks = match block {
            Some(block) => {
                let key = Key::from(block);
                let found = self.get_entry(&self.object_name(namespace, Some(key))).await?;
                found.map(|entry| (key, entry)).into_iter().collect()
            }
            None => {
                let children = self.children(&self.object_name(namespace, None)).await?.into_iter();
                children.filter_map(|(name, entry)| Some((Key::from_name(&name)?, entry))).collect()
            }
        };
        Ok(Read { server: Some(INCARNATION.into()), now, namespace: found, blocks })
    }

    async fn names(&self) -> Result<Vec<String>, Fault> {
        let mut namespaces = Vec::new();
        for object in self.list(None).await? {
            let Some(object_name) = object["metadata"]["name"].as_str() else { continue };

            // Without the annotation, undo the escaping of `_` in the object's name.
            let unescaped = object_name.replace("--", "_");
            let full_name = annotated_name(&object).unwrap_or(&unescaped);
            if let Some((prefix, namespace)) = full_name.split_once('.')
                && prefix == self.prefix
            {
                namespaces.push(namespace.to_owned());
            }
        }
        Ok(namespaces)
    }

    async fn cluster(&self) -> Result<Cluster, Fault> {
        let version = self.send(Method::GET, "/version", None).await?.body;
        self.require_kube_namespace().await?;

        let denied = self.denied_verbs().await?;
        let has_all_rights = denied.as_ref().is_some_and(Vec::is_empty);
        let refusal = if has_all_rights { self.refusal_of_leases().await? } else { None };

        Ok(Cluster {
            product: format!("Kubernetes {}", version["gitVersion"].as_str().unwrap_or_default()),
            voters: None,
            losses: undetected_restore_finding("the cluster"),
            extra_findings: Vec::from_iter(refusal),
            denied,
            inaccessible: None,
            alarm: None,
        })
    }

    async fn latest_possible_time(&self, read: &Read) -> Result<UnixTime, Fault> {
        // The HTTP date is rounded down to a second.
        Ok(UnixTime::from_nanos(read.now.as_nanos() + 1_000_000_000))
    }

    /// Kubernetes has no transactions across two objects, so this cannot check
    /// [`Write::namespace_version`].
    ///
    /// Another client may therefore replace the namespace's record between our read and our write.
    /// That is safe. Our write grants a *window*, a span of time for generating ids, which ends
    /// within a fixed limit after our read. The new record was made after our read, and delays its
    /// own first windows by at least that limit.
    async fn write(&self, write: Write) -> Result<Option<UnixTime>, Fault> {
        let name = self.object_name(write.namespace, write.block);
        let parent = self.object_name(write.namespace, None);
        let mut annotations = json!({ RECORD: write.text });
        if write.block.is_none() {
            // If an earlier release created the object without this annotation, do not add it.
            // Both `a_b` and `a--b` may be using the object, and one would then be refused.
            let old = self.get_namespace(write.namespace).await?.object;
            if old.is_none_or(|old| annotated_name(&old).is_some()) {
                annotations[NAME] = format!("{}.{}", self.prefix, write.namespace).into();
            }
        }

        let replaces = write.replaces.as_deref();
        let put =
            Put { name: &name, parent: &parent, replaces, annotations, holder: &write.holder };
        self.put(put).await
    }
}

impl KeySpaces for Kubernetes {
    fn entry<'a>(&'a self, key_space: KeySpace, key: &'a str) -> Pending<'a, SequenceEntry> {
        Box::pin(async move {
            let found = self.get_entry(&format!("{}.{key}", self.key_space(key_space))).await?;
            Ok(sequence_entry(key, found))
        })
    }

    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a SequenceEntry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            let parent = self.key_space(key_space);
            let name = format!("{parent}.{}", read.key);
            let replaces = if read.text.is_some() { Some(read.version.as_str()) } else { None };
            let annotations = json!({ RECORD: text });

            let put = Put { name: &name, parent: &parent, replaces, annotations, holder: "" };
            Ok(self.put(put).await?.is_some())
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<SequenceEntry>> {
        Box::pin(async move {
            let children = self.children(&self.key_space(KeySpace::Sequences)).await?.into_iter();
            Ok(children.map(|(key, found)| sequence_entry(&key, Some(found))).collect())
        })
    }
}

fn sequence_entry(key: &str, found: Option<Entry>) -> SequenceEntry {
    match found {
        Some(Entry { text, version }) => {
            SequenceEntry::new(key, Some(text), INCARNATION).with_version(version)
        }
        None => SequenceEntry::new(key, None, INCARNATION),
    }
}
