//! A MongoDB of the program's own, which it can kill.

use std::net::TcpListener;
use std::path::PathBuf;
use std::process::Stdio;

use mongodb::bson::doc;
use tokio::process::{Child, Command};

use crate::shop::Error;

pub(crate) struct Server {
    command: Command,
    process: Child,
    folder: PathBuf,
    port: u16,
}

impl Server {
    /// Starts `program` on a free port, with its data in a temporary folder called `name`.
    pub(crate) async fn start(program: &str, name: &str) -> Result<Self, Error> {
        let folder = std::env::temp_dir().join(name);
        std::fs::create_dir(&folder)?;
        let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();

        let mut command = Command::new(program);
        command.arg("--dbpath").arg(&folder).args(["--port", &port.to_string()]);
        command.args([
            "--bind_ip",
            "127.0.0.1",
            "--nounixsocket",
            "--wiredTigerCacheSizeGB",
            "0.5",
        ]);
        command.stdout(Stdio::null()).kill_on_drop(true);

        let server = Self { process: command.spawn()?, command, folder, port };
        server.wait_until_ready().await?;
        Ok(server)
    }

    /// With this address, a write is acknowledged only once it would survive a crash. A request does
    /// not wait for a server that is down, because its write would then arrive too late.
    pub(crate) fn address(&self) -> String {
        format!("mongodb://127.0.0.1:{}/?journal=true&serverSelectionTimeoutMS=600", self.port)
    }

    pub(crate) async fn restart(&mut self) -> Result<(), Error> {
        self.process.kill().await?;
        self.process = self.command.spawn()?;
        self.wait_until_ready().await
    }

    pub(crate) async fn remove(mut self) -> Result<(), Error> {
        self.process.kill().await?;
        Ok(std::fs::remove_dir_all(&self.folder)?)
    }

    async fn wait_until_ready(&self) -> Result<(), Error> {
        let address = format!("mongodb://127.0.0.1:{}/?serverSelectionTimeoutMS=120000", self.port);
        let client = mongodb::Client::with_uri_str(address).await?;
        client.database("admin").run_command(doc! { "ping": 1 }).await?;
        Ok(())
    }
}
