//! Our threads take no signal of the program, unless its watch handles a failure.

use std::ffi::c_int;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::time::Duration;
use std::{fs, mem, ptr};

use idgen::Ids;
use idgen::generator::{Builder, Shared};
use idgen::lease::{Event, FileStore, Idle, Lease, Leased, Watch};
use idgen::snowflake::Snowflake;
use idgen_testkit::{block_on, eventually, in_child};
use libc::{SIGPIPE, SIGTERM, SIGUSR1, sigset_t};

#[test]
fn a_program_can_wait_for_a_signal_after_it_has_opened_a_handle() {
    with_folder_in_child(|folder| {
        let ids = Ids::<Snowflake>::open(folder.to_str().unwrap()).unwrap();
        assert!(!is_blocked(SIGTERM));

        wait_for_sigterm_after(|| ());
        ids.generate().unwrap();
    });
}

#[test]
fn a_pending_signal_outlasts_watched_renewals() {
    static EVENTS: AtomicU32 = AtomicU32::new(0);

    with_folder_in_child(|folder| {
        let _ids = start(lease(folder, |_: &Event| _ = EVENTS.fetch_add(1, SeqCst)));
        wait_for_sigterm_after(|| {
            EVENTS.store(0, SeqCst);
            eventually(|| EVENTS.load(SeqCst) >= 3);
        });
    });
}

#[test]
fn a_watch_can_raise_a_signal_when_the_lease_is_lost() {
    static WAS_HANDLED: AtomicBool = AtomicBool::new(false);
    extern "C" fn handle(_: c_int) {
        WAS_HANDLED.store(true, SeqCst);
    }

    with_folder_in_child(|folder| {
        // SAFETY: the handler only stores to an atomic.
        unsafe { libc::signal(SIGTERM, handle as *const () as usize) };
        let _ids = start(lease(folder, |event: &Event| {
            if matches!(event, Event::Lost { .. }) {
                // SAFETY: the call takes no pointer.
                unsafe { libc::raise(SIGTERM) };
            }
        }));

        lose_lease(folder);
        eventually(|| WAS_HANDLED.load(SeqCst));
    });
}

#[test]
fn a_watch_has_the_openers_mask_only_during_a_failure() {
    with_folder_in_child(|folder| {
        block(SIGUSR1);
        let starting = lease(folder, record_masks)
            .start_async(|settings| Builder::<Snowflake>::new().settings(settings).shared());
        let _ids = block_on(starting).unwrap();

        lose_lease(folder);
        eventually(|| MASKS.lock().unwrap().len() >= 2);
        let masks = MASKS.lock().unwrap().clone();
        assert_eq!(masks[0], [SIGUSR1, SIGPIPE]);
        assert_eq!(masks[1], [SIGTERM, SIGUSR1, SIGPIPE]);
    });
}

#[test]
fn a_callers_thread_keeps_its_mask_in_a_watch() {
    with_folder_in_child(|folder| {
        let ids = start(lease(folder, record_masks).without_keeper());
        block(SIGTERM);

        lose_lease(folder);
        eventually(|| {
            ids.keep();
            !MASKS.lock().unwrap().is_empty()
        });
        assert_eq!(MASKS.lock().unwrap()[0], [SIGTERM]);
    });
}

/// The blocked signals during a loss, and during each later event.
static MASKS: Mutex<Vec<Vec<c_int>>> = Mutex::new(Vec::new());

fn record_masks(event: &Event) {
    let mut masks = MASKS.lock().unwrap();
    if matches!(event, Event::Lost { .. }) || !masks.is_empty() {
        let signals = [SIGTERM, SIGUSR1, SIGPIPE].into_iter();
        masks.push(signals.filter(|&signal| is_blocked(signal)).collect());
    }
}

fn with_folder_in_child(test: impl FnOnce(&Path)) {
    let folder = tempfile::tempdir().unwrap();
    let finished = in_child(|| {
        test(folder.path());
        vec![1]
    });
    assert_eq!(finished, [1]);
}

fn lease(folder: &Path, watch: impl Watch + 'static) -> Lease {
    let store = FileStore::new(folder).first_node(0).longest_window(Duration::from_millis(200));
    Lease::of::<Snowflake>(store).when_idle(Idle::Renew).watch(watch)
}

fn start(lease: Lease) -> Leased<Shared<Snowflake>> {
    lease.start(|settings| Builder::<Snowflake>::new().settings(settings).shared()).unwrap()
}

fn lose_lease(folder: &Path) {
    fs::remove_file(folder.join("snowflake/node-0.lock")).unwrap();
}

/// Sends SIGTERM to the process, and accepts it after `pause`. If another thread can take the signal
/// meanwhile, the process dies.
fn wait_for_sigterm_after(pause: impl FnOnce()) {
    let wanted = block(SIGTERM);
    // SAFETY: these calls take no pointer.
    unsafe { libc::kill(libc::getpid(), SIGTERM) };
    pause();

    let mut signal = 0;
    // SAFETY: both pointers refer to local variables.
    unsafe { libc::sigwait(&raw const wanted, &raw mut signal) };
    assert_eq!(signal, SIGTERM);
}

/// Blocks a signal in this thread, and returns the set that has only this signal.
fn block(signal: c_int) -> sigset_t {
    // SAFETY: on Linux, zeros are an empty set. The calls write only to this set.
    unsafe {
        let mut set = mem::zeroed();
        libc::sigaddset(&raw mut set, signal);
        libc::pthread_sigmask(libc::SIG_BLOCK, &raw const set, ptr::null_mut());
        set
    }
}

fn is_blocked(signal: c_int) -> bool {
    // SAFETY: on Linux, zeros are an empty set. The calls write only to this set.
    unsafe {
        let mut mask = mem::zeroed();
        libc::pthread_sigmask(libc::SIG_BLOCK, ptr::null(), &raw mut mask);
        libc::sigismember(&raw const mask, signal) == 1
    }
}
