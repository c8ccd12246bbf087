//! The object stores that collectors are tested against: the lying bucket, and in a soak also MinIO and SeaweedFS.
//!
//! MinIO is used over TLS, and with temporary keys that have only the permissions that `docs/reference/bucket.md` lists.
//!
//! Always true: a store listens in the hub of a [`Network`], so nothing else can reach it.
//!
//! Start at [`StoreKind::wanted`] and [`ObjectStore::start`].

use crate::certificates::Authority;
use crate::environment::{is_soak, real_input_dir, require_program};
use crate::network::{HUB, Network};
use crate::real_input::ExternalProcess;
use parking_lot::Mutex;
use serde_json::json;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, thread};
use tempfile::TempDir;
use testkit::http_client::percent_encoded;
use testkit::s3::{BUCKET, LyingBucket};
use testkit::{eventually, reserve_address};

/// All keys that clients may use begin with this folder.
pub const PREFIX: &str = "fleet";
/// The client that may only read, in a store that knows permissions.
pub const READER: &str = "reader";
const ROOT_KEY: &str = "root";
const ROOT_SECRET: &str = "secret-of-root";

/// Variables of the environment.
pub type Variables = Vec<(&'static str, String)>;

/// A store with the bucket [`BUCKET`].
pub trait Store {
    /// The environment by which a client reaches it.
    fn environment(&self, client: &str) -> Variables;

    /// The authority that has signed its certificate, if it uses TLS.
    fn ca_file(&self) -> Option<String> {
        None
    }
}

/// Which store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreKind {
    /// [`LyingBucket`].
    Lying,
    /// MinIO.
    Minio,
    /// SeaweedFS.
    Seaweedfs,
}

/// A running store of any kind. It stops when it is dropped.
pub enum ObjectStore {
    /// The lying bucket.
    Lying(LyingBucket),
    /// A real one.
    Real(Box<RealStore>),
}

/// A server of MinIO or SeaweedFS.
pub struct RealStore {
    server: ExternalProcess,
    authority: Option<Authority>,
    /// The keys of collectors, and of [`READER`].
    keys: [Variables; 2],
    _dir: TempDir,
}

impl StoreKind {
    /// The stores to run a proof against. `OUTRIGGER_SOAK_STORE` restricts a soak to one.
    pub fn wanted() -> Vec<StoreKind> {
        if !is_soak() {
            return vec![StoreKind::Lying];
        }
        let mut kinds = vec![StoreKind::Lying, StoreKind::Minio, StoreKind::Seaweedfs];
        if let Ok(only) = env::var("OUTRIGGER_SOAK_STORE") {
            kinds.retain(|kind| format!("{kind:?}").eq_ignore_ascii_case(&only));
            assert!(!kinds.is_empty(), "OUTRIGGER_SOAK_STORE is {only:?}; write lying, minio or seaweedfs");
        }
        for program in kinds.iter().filter_map(|kind| kind.program()) {
            let hint = "install micromamba, and run `cargo xtask test bucket network --long` or tests/real-input/stores/prepare.sh";
            assert!(program.is_file(), "{} is not installed; {hint}", program.display());
        }
        kinds
    }

    fn program(self) -> Option<PathBuf> {
        let (variable, installed) = match self {
            StoreKind::Lying => return None,
            StoreKind::Minio => ("OUTRIGGER_MINIO", "stores/minio-server/bin/minio"),
            StoreKind::Seaweedfs => ("OUTRIGGER_SEAWEEDFS", "stores/seaweedfs/bin/weed"),
        };
        Some(env::var_os(variable).map_or_else(|| real_input_dir().join(installed), PathBuf::from))
    }
}

impl ObjectStore {
    /// Starts a store with an empty bucket. It must be dropped before the network.
    pub fn start(kind: StoreKind, _in_hub_of: &Network) -> ObjectStore {
        match kind.program() {
            None => ObjectStore::Lying(LyingBucket::start_on(&format!("{HUB}:0"))),
            Some(program) => ObjectStore::Real(Box::new(RealStore::start(kind, &program))),
        }
    }

    /// The uploads of this key in pieces that were neither completed nor aborted.
    pub fn unfinished_uploads(&self, key: &str) -> usize {
        match self {
            ObjectStore::Lying(bucket) => bucket.unfinished_uploads(),
            ObjectStore::Real(store) => {
                let listed = store.as_root("s3", &format!("{BUCKET}?prefix={}&uploads=", percent_encoded(key)), &[]);
                listed.matches("<Upload>").count()
            }
        }
    }
}

impl Store for LyingBucket {
    fn environment(&self, client: &str) -> Variables {
        LyingBucket::environment(self, client)
    }
}

impl Store for ObjectStore {
    fn environment(&self, client: &str) -> Variables {
        match self {
            ObjectStore::Lying(bucket) => bucket.environment(client),
            ObjectStore::Real(store) => {
                let index = vec![("AWS_ENDPOINT_URL_S3", store.endpoint()), ("AWS_REGION", "us-east-1".to_owned())];
                [index, store.keys[usize::from(client == READER)].clone()].concat()
            }
        }
    }

    fn ca_file(&self) -> Option<String> {
        match self {
            ObjectStore::Lying(_) => None,
            ObjectStore::Real(store) => store.ca_file(),
        }
    }
}

impl RealStore {
    fn start(kind: StoreKind, program: &Path) -> RealStore {
        require_program("curl");
        let dir = tempfile::tempdir().expect("a directory can be made");
        let mut command = Command::new(program);
        let address = SocketAddr::from((HUB, free_port()));
        command.current_dir(dir.path()).env("HOME", dir.path());
        fs::create_dir(dir.path().join("data")).expect("the directory can be written");
        let authority = (kind == StoreKind::Minio).then(|| Authority::new(dir.path()));
        if let Some(authority) = &authority {
            authority.issue("store", &format!("IP:{HUB}"));
            for (made, wanted) in [("store.pem", "public.crt"), ("store.key", "private.key")] {
                fs::rename(authority.path(made), authority.path(wanted)).expect("the directory can be written");
            }
            command.args(["server", "data", "--address", &address.to_string(), "--certs-dir"]).arg(dir.path());
            command.envs([
                ("MINIO_ROOT_USER", ROOT_KEY),
                ("MINIO_ROOT_PASSWORD", ROOT_SECRET),
                ("MINIO_BROWSER", "off"),
            ]);
        } else {
            command.args([
                "server",
                "-s3",
                "-dir=data",
                &format!("-ip={HUB}"),
                &format!("-s3.port={}", address.port()),
            ]);
            // It names sockets in /tmp by its ports, so these must differ from those of servers in other namespaces.
            let ports =
                ["master.port", "volume.port", "filer.port"].map(|port| [port.to_owned(), format!("{port}.grpc")]);
            let ports = ports.as_flattened().iter().map(String::as_str).chain(["s3.port.grpc"]);
            command.args(ports.map(|port| format!("-{port}={}", free_port())));
            command.args(["-master.volumeSizeLimitMB=256", "-volume.max=64"]);
            command.envs([("AWS_ACCESS_KEY_ID", ROOT_KEY), ("AWS_SECRET_ACCESS_KEY", ROOT_SECRET)]);
        }
        let server = ExternalProcess::start("store", command, address, dir.path());
        let root = key_variables([ROOT_KEY, ROOT_SECRET, ""]);
        let mut store = RealStore { server, authority, keys: [root.clone(), root], _dir: dir };
        store.as_root("s3", BUCKET, &["--request", "PUT"]);
        // A new server of SeaweedFS takes one object, and then stalls concurrent writes for up to 20 seconds.
        let put = |name: &str| store.as_root("s3", &format!("{BUCKET}/{name}"), &["--request", "PUT", "--data", name]);
        for names in [&["first"][..], &["second", "third"], &["fourth", "fifth"]] {
            thread::scope(|threads| {
                for name in names {
                    drop(threads.spawn(|| put(name)));
                }
            });
        }
        if kind == StoreKind::Minio {
            let of_collector = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"];
            store.keys = [store.temporary_key(&of_collector), store.temporary_key(&["s3:GetObject"])];
        }
        store
    }

    /// A key that may list the bucket, and do these things below [`PREFIX`].
    fn temporary_key(&self, actions: &[&str]) -> Variables {
        let allow = |actions: &[&str], path| json!({ "Effect": "Allow", "Action": actions, "Resource": [format!("arn:aws:s3:::{BUCKET}{path}")] });
        let statements = [allow(&["s3:ListBucket"], String::new()), allow(actions, format!("/{PREFIX}/*"))];
        let policy = format!("Policy={}", json!({ "Version": "2012-10-17", "Statement": statements }));
        let action = "Action=AssumeRole&Version=2011-06-15&DurationSeconds=43200";
        let response = self.as_root("sts", "", &["--data", action, "--data-urlencode", &policy]);
        key_variables(["AccessKeyId", "SecretAccessKey", "SessionToken"].map(|name| {
            let value = response.split_once(&format!("<{name}>")).and_then(|(_, rest)| rest.split('<').next());
            value.unwrap_or_else(|| panic!("no {name} in {response}"))
        }))
    }

    /// Makes a signed request with `curl`, and repeats it until the server is ready. Returns the response.
    fn as_root(&self, service: &str, path: &str, arguments: &[&str]) -> String {
        let mut command = Command::new("curl");
        command.args(["--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--max-time", "60"]);
        command.args(["--aws-sigv4", &format!("aws:amz:us-east-1:{service}")]);
        command.args(["--user", &format!("{ROOT_KEY}:{ROOT_SECRET}")]);
        command.args(self.ca_file().into_iter().flat_map(|file| ["--cacert".to_owned(), file]));
        if service == "s3" {
            command.args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        }
        command.args(arguments).arg(format!("{}/{path}", self.endpoint())).stdin(Stdio::null());
        eventually("the store accepts the request", || {
            let output = command.output().expect("curl is installed");
            if output.status.success() {
                Ok(String::from_utf8_lossy(&output.stdout).into_owned())
            } else {
                Err((output, self.server.printed()))
            }
        })
    }

    fn endpoint(&self) -> String {
        format!("{}://{}", if self.authority.is_some() { "https" } else { "http" }, self.server.address)
    }

    fn ca_file(&self) -> Option<String> {
        self.authority.as_ref().map(|authority| authority.path("authority.pem"))
    }
}

fn key_variables(values: [&str; 3]) -> Variables {
    let names = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];
    names.into_iter().zip(values.map(str::to_owned)).collect()
}

/// A port that no other store of this process has had. A reservation alone holds only within one network namespace.
fn free_port() -> u16 {
    static USED: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
    loop {
        let port = reserve_address().expect("a port is free").port();
        if USED.lock().insert(port) {
            return port;
        }
    }
}
