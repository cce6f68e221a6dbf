//! libpq's service file, in which a name stands for a set of options.

use std::path::{Path, PathBuf};

use idgen_address::saved;
use idgen_core::environment::Environment;

use crate::escapes::name_and_value;
use crate::home::{user_file, variable};

/// Where the packages of Debian, of Red Hat and of others look for the system's file.
const SYSTEM_FOLDERS: [&str; 3] = ["/etc/postgresql-common", "/etc/sysconfig/pgsql", "/etc"];

/// The names and values of a service, from the first file that has it.
pub(crate) fn options(service: &str, environment: &Environment) -> Option<Vec<(String, String)>> {
    let own = variable(environment, "PGSERVICEFILE").map(PathBuf::from);
    let own = own.or_else(|| user_file(environment, ".pg_service.conf", ".pg_service.conf"));
    let folders = match variable(environment, "PGSYSCONFDIR") {
        Some(folder) => vec![folder],
        None => SYSTEM_FOLDERS.map(String::from).into(),
    };
    let system = folders.iter().map(|folder| Path::new(folder).join("pg_service.conf"));

    let mut files = own.into_iter().chain(system).filter_map(|path| saved::read(path).ok());
    files.find_map(|file| section(&String::from_utf8_lossy(&file), service))
}

fn section(file: &str, service: &str) -> Option<Vec<(String, String)>> {
    let mut lines =
        file.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let heading = format!("[{service}]");
    lines.find(|line| line.starts_with(&heading))?;
    let options = lines.take_while(|line| !line.starts_with('[')).map(name_and_value);
    Some(options.map(|(name, value)| (name.into(), value.into())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_section_ends_at_the_next_heading() {
        let file = "[shops]\nport=1\n[shop]\n# port=2\n\n  password=a=#b \n[other]\nport=3";
        assert_eq!(section(file, "shop").unwrap(), [("password".into(), "a=#b".into())]);
        assert_eq!(section(file, "sho"), None);
    }
}
