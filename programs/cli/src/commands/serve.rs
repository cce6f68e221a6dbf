//! `idgen serve`. A build without the feature `serve` starts the program `idgen-server` instead.

use crate::exit::Failure;

#[cfg(feature = "serve")]
pub(crate) fn run(arguments: &idgen_server::Arguments) -> Result<(), Failure> {
    idgen_server::run(arguments).map_err(|error| match error.is_usage() {
        true => Failure::Usage(error.to_string()),
        false => Failure::Data(error.to_string()),
    })
}

/// Runs `idgen-server` from this program's folder, or else from `PATH`.
#[cfg(not(feature = "serve"))]
pub(crate) fn run_installed(arguments: &[std::ffi::OsString]) -> Result<(), Failure> {
    let name = format!("idgen-server{}", std::env::consts::EXE_SUFFIX);
    let sibling = std::env::current_exe().ok().map(|own| own.with_file_name(&name));
    let program = sibling.filter(|path| path.exists()).unwrap_or_else(|| name.into());
    let mut server = std::process::Command::new(program);
    server.args(arguments);

    // Replace this process with the server, so that signals go straight to the server.
    #[cfg(unix)]
    let error = std::os::unix::process::CommandExt::exec(&mut server);
    #[cfg(not(unix))]
    let error = match server.status() {
        Ok(status) => std::process::exit(status.code().unwrap_or(1)),
        Err(error) => error,
    };

    Err(match error.kind() {
        std::io::ErrorKind::NotFound => Failure::usage("this build of idgen has no server").tip(
            format!("run `cargo serve` in the checkout, or {}", crate::exit::INSTALL_FULL_BUILD),
        ),
        _ => Failure::Data(format!("cannot start idgen-server: {error}")),
    })
}
