//! Folders with files of other users, which this process cannot use.

use super::*;

/// A disk on which this user may not open the files with these names.
#[derive(Clone, Debug)]
struct Foreign(&'static [&'static str]);

#[derive(Debug)]
struct ForeignFolder(Box<dyn Folder>, &'static [&'static str]);

impl ForeignFolder {
    fn open(&self, name: &str) -> io::Result<&dyn Folder> {
        if self.1.contains(&name) { refused() } else { Ok(&*self.0) }
    }
}

impl Disk for Foreign {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        SystemDisk.create_folder(folder)
    }
    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>> {
        Ok(Box::new(ForeignFolder(SystemDisk.open_folder(folder)?, self.0)))
    }
}

impl Folder for ForeignFolder {
    fn list(&self) -> io::Result<Vec<String>> {
        self.0.list()
    }
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.open(name)?.read(name)
    }
    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        self.open(name)?.write(name, contents)
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn sync(&self) -> io::Result<()> {
        self.0.sync()
    }
    fn try_lock(&self, name: &str, shared: bool) -> io::Result<Option<Box<dyn Lock>>> {
        self.open(name)?.try_lock(name, shared)
    }
    fn is_locked(&self, name: &str) -> io::Result<bool> {
        self.open(name)?.is_locked(name)
    }
}

/// A process that ran as `root` once took node ids 1 and 2, so `root` owns their files. The
/// folder's ordinary user cannot open those files, and must get node id 3 instead.
#[test]
fn node_ids_with_files_of_another_user_are_skipped() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let root = store(folder.path(), &clock);
    let _user = take_node(&root, 0).unwrap();
    for node in [1, 2] {
        take_node(&root, node).unwrap().grant(SECOND).unwrap();
    }
    clock.advance(HOUR);
    let files = Foreign(&["node-1.lock", "node-2.json", "node-2.lock"]);
    let user = FileStore::on(folder.path(), files, Arc::clone(&clock));
    let mut hold = user.acquire(&realm(), Wanted::Any { bits: 0 }, &|_| ()).unwrap();
    assert_eq!(hold.block().first(), 3);
    hold.grant(SECOND).unwrap();
    let nodes = user.nodes(&realm()).unwrap();
    let listed: Vec<_> = nodes.iter().map(|node| (node.block.first(), node.damaged)).collect();
    assert_eq!(listed, [(0, false), (1, false), (2, true), (3, false)]);
    let wanted = Wanted::This(realm().block(1, 0).unwrap());
    let error = user.acquire(&realm(), wanted, &|_| ()).unwrap_err().to_string();
    assert!(error.contains("cannot lock") && error.contains("node-1.lock"), "{error}");
}

/// A node id is also skipped if a folder has the name of its lock file. This test can use the real
/// file system, because creating such a folder needs no special permissions.
#[test]
fn a_node_id_with_a_folder_for_a_lock_file_is_skipped() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let _first = any(&store).unwrap();
    fs::create_dir(folder.path().join("snowflake/node-1.lock")).unwrap();
    assert_eq!(any(&store).unwrap().block().first(), 2);
}

/// If the folder is not writable, no lock file can be created. The search for a free node id must
/// then stop at once with an error. Trying every node id would take far too long on a layout that
/// has many.
#[test]
fn a_folder_that_is_not_writable_is_an_error_at_the_first_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    drop(any(&store(folder.path(), &clock)).unwrap());
    fs::remove_file(folder.path().join("snowflake/node-0.lock")).unwrap();
    let files = Foreign(&["node-0.lock"]); // it cannot be created
    let user = FileStore::on(folder.path(), files, Arc::clone(&clock));
    let error = user.acquire(&realm(), Wanted::Any { bits: 0 }, &|_| ()).unwrap_err().to_string();
    assert!(error.contains("cannot lock") && error.contains("node-0.lock"), "{error}");
}
