//! Moves of all sequences from one store to another.

use std::fs;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, RwLock};

use idgen_range::moving::{self, Copied};
use idgen_range::{Entry, Error, Loss, SequenceStore, Sequences, State, Stride};

use crate::faulty::Store;
use crate::{take, tens};

fn try_move(from: &Store, to: &Store) -> Result<Copied, Error> {
    moving::check(from, to)?;
    moving::prepare(from, to)?;
    moving::seal(from)?;
    moving::copy(from, to)
}

fn next(store: &Arc<Store>, name: &str) -> Result<u64, Error> {
    store.process().take_unbuffered(name, 1).map(|run| run.first)
}

/// A store that forwards to another, which a test can exchange.
#[derive(Debug)]
struct Switch(RwLock<Arc<Store>>);

impl SequenceStore for Switch {
    fn is_new_if_blank(&self) -> bool {
        self.0.read().unwrap().is_new_if_blank()
    }

    fn read(&self, key: &str) -> Result<Entry, Error> {
        self.0.read().unwrap().read(key)
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        self.0.read().unwrap().replace(read, text)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        self.0.read().unwrap().entries()
    }
}

#[test]
fn a_sealed_store_is_never_written_and_buffers_stay_valid() {
    let store = Store::new();
    let user = store.process();
    assert_eq!(take(&user, 1), Ok(1));
    moving::seal(&*store).unwrap();
    let sealed = store.entries().unwrap();
    assert!(sealed.iter().all(|entry| entry.text.as_ref().unwrap().starts_with(r#"{"format":2,"#)));
    let refusals = [
        user.open("orders").unwrap().take(20).map(drop),
        store.process().set_next("orders", 99),
        store.process().set_next("new", 99),
        store.process().create("new", 1).map(drop),
        user.open_or_create("new").map(drop),
        user.confirm(),
        user.check_writable(),
    ];
    assert!(refusals.iter().all(|result| matches!(result, Err(Error::Moved))), "{refusals:?}");
    assert_eq!(take(&user, 1), Ok(2));
    user.close().unwrap();
    moving::stop_all(&*store).unwrap();
    moving::seal(&*store).unwrap();
    assert_eq!(store.entries().unwrap(), sealed);
}

#[test]
fn a_record_that_is_created_after_the_seal_issues_nothing() {
    let store = Store::new();
    let user = store.process();
    user.create("late", 1).unwrap();
    let (path, unsealed) = (store.record("late"), fs::read(store.record("late")).unwrap());
    moving::seal(&*store).unwrap();
    fs::write(path, unsealed).unwrap();
    assert!(matches!(user.open("late").unwrap().take(1), Err(Error::Moved)));
    assert!(matches!(next(&store, "late"), Err(Error::Moved)));
}

#[test]
fn a_process_follows_a_move_and_its_return_without_an_alarm() {
    let (first, second) = (Store::new(), Store::new());
    second.faults.needs_confirmation.store(true, SeqCst);
    let switch = Arc::new(Switch(RwLock::new(first.clone())));
    let user = Sequences::new(switch.clone(), tens());
    let mut last = take(&user, 1).unwrap();
    for (from, to, new_name) in [(&first, &second, "one"), (&second, &first, "two")] {
        assert!(!try_move(from, to).unwrap().needs_confirmation);
        *switch.0.write().unwrap() = to.clone();
        let number = take(&user, 30).unwrap();
        assert!(number > last);
        last = number + 29;
        user.open_or_create(new_name).unwrap();
        assert!(matches!(next(from, "orders"), Err(Error::Moved)));
    }
    assert!(next(&first, "orders").unwrap() > last);
}

#[test]
fn a_target_that_began_by_mistake_continues_above_both() {
    let (from, to) = (Store::new(), Store::new());
    from.process_with(tens().limit(900)).create("orders", 500).unwrap();
    let mistaken = to.process();
    assert_eq!(take(&mistaken, 1), Ok(1));
    assert_eq!(try_move(&from, &to).unwrap().merged, ["orders"]);
    assert_eq!(take(&mistaken, 20), Ok(500));
    assert_eq!(mistaken.status("orders").unwrap().limit, 900);
}

#[test]
fn different_strides_are_refused_beforehand() {
    let (from, to) = (Store::new(), Store::new());
    from.process_with(tens().stride(Stride::ODD)).create("orders", 1).unwrap();
    to.process_with(tens().stride(Stride::EVEN)).create("orders", 1).unwrap();
    assert!(matches!(try_move(&from, &to), Err(Error::BadValue { .. })));
    assert_eq!(next(&from, "orders").unwrap(), 1);
}

#[test]
fn losses_arrive_as_stopped_and_a_repeated_move_undoes_no_repair() {
    let (from, to) = (Store::new(), Store::new());
    let names = ["damaged", "removed", "restarted"];
    for name in names {
        from.process().create(name, 7).unwrap();
    }
    fs::write(from.record("damaged"), "x").unwrap();
    fs::remove_file(from.record("removed")).unwrap();
    from.faults.incarnation.store(1, SeqCst);
    let copied = try_move(&from, &to).unwrap();
    assert_eq!(Vec::from_iter(copied.sequences.iter().map(|one| one.state)), [State::Stopped; 3]);
    assert_eq!(take(&to.process(), 1), Err(Loss::PossiblyForgotten));
    for name in names {
        assert!(matches!(next(&to, name), Err(Error::Stopped { .. })), "{name}");
        assert!(matches!(from.process().set_next(name, 50), Err(Error::Moved)), "{name}");
        to.process().set_next(name, 50).unwrap();
    }
    to.process().confirm().unwrap();
    assert!(!try_move(&from, &to).unwrap().needs_confirmation);
    assert_eq!(names.map(|name| next(&to, name).unwrap()), [50; 3]);
}

#[test]
fn a_move_that_fails_after_any_write_can_be_run_again() {
    for (writes, in_target) in (1..=4).flat_map(|writes| [(writes, false), (writes, true)]) {
        let (from, to) = (Store::new(), Store::new());
        from.process_with(tens().stride(Stride::ODD)).create("a", 101).unwrap();
        from.process().create("b", 200).unwrap();
        let failing = if in_target { &to } else { &from };
        failing.faults.writes_left.store(writes, SeqCst);
        drop(try_move(&from, &to));
        assert!(failing.faults.is_down.swap(false, SeqCst));
        assert!(!to.process().open_or_create("b").is_ok_and(|b| b.status().next == 1));
        // A restart of the source after its seal loses nothing.
        from.faults.incarnation.store(u32::from(in_target && writes > 1), SeqCst);
        assert!(!try_move(&from, &to).unwrap().needs_confirmation);
        assert_eq!(["a", "a", "b"].map(|name| next(&to, name).unwrap()), [101, 103, 200]);
    }
}

#[test]
fn an_old_move_does_not_unseal_a_store_that_has_moved_on() {
    let [first, second, third] = [(); 3].map(|()| Store::new());
    first.process().create("orders", 1).unwrap();
    try_move(&first, &second).unwrap();
    try_move(&second, &third).unwrap();
    assert!(matches!(try_move(&first, &second), Err(Error::Moved)));
    assert!(matches!(next(&second, "orders"), Err(Error::Moved)));
}

#[test]
fn stopping_all_reaches_every_sequence_and_every_new_name() {
    let (blank, used) = (Store::new(), Store::new());
    used.process().create("orders", 1).unwrap();
    for (store, loss) in [(&blank, Loss::PossiblyForgotten), (&used, Loss::Forgotten)] {
        let before = moving::survey(&**store).unwrap();
        assert_eq!((before.is_blank, before.loss), (Arc::ptr_eq(store, &blank), None));
        moving::stop_all(&**store).unwrap();
        assert_eq!(take(&store.process(), 1), Err(loss));
        let after = moving::survey(&**store).unwrap();
        assert_eq!((after.is_blank, after.loss), (false, Some(Loss::Forgotten)));
    }
}
