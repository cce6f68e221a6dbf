//! Unparks the Java threads whose calls can make progress.
//!
//! **Invariant:** a waker never calls the JVM. It may run on the thread that renews a lease, which a
//! garbage collection must not stop. So it only queues the Java thread, and the `idgen-wake` thread
//! unparks it.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, Weak};
use std::task::{Wake, Waker};
use std::time::Duration;

use idgen_fork::IgnorePoison;
use jni::objects::JObject;
use jni::refs::Global;
use jni::{JavaVM, jni_sig, jni_str};

use crate::daemon;

/// How long the `idgen-wake` thread stays without work. It spans a few ticks of a saturated
/// generator, and is short because an exiting JVM waits for a thread that is in native code.
const LINGER: Duration = Duration::from_millis(5);

type JavaThread = Global<JObject<'static>>;

static QUEUE: Mutex<Queue> = Mutex::new(Queue { woken: Vec::new(), has_thread: false });
/// Notified when the queue gets an entry.
static HAS_WORK: Condvar = Condvar::new();

struct Queue {
    woken: Vec<Weak<JavaThread>>,
    has_thread: bool,
}

/// A Java thread that waits for a call.
pub(crate) struct Waiter {
    /// Dropping this calls the JVM, so the waker has only a weak pointer to it.
    _thread: Arc<JavaThread>,
    waker: Waker,
}

impl Waiter {
    pub(crate) fn new(thread: JavaThread) -> Self {
        let thread = Arc::new(thread);
        let waker = Arc::new(Unparker(Arc::downgrade(&thread))).into();
        Self { _thread: thread, waker }
    }

    pub(crate) const fn waker(&self) -> &Waker {
        &self.waker
    }
}

struct Unparker(Weak<JavaThread>);

impl Wake for Unparker {
    fn wake(self: Arc<Self>) {
        let mut queue = queue();
        queue.woken.push(Weak::clone(&self.0));

        if queue.has_thread {
            drop(queue);
            HAS_WORK.notify_one();
        } else {
            // If no thread starts, the next wake-up tries again. Java also polls once per second.
            queue.has_thread = daemon::spawn(c"idgen-wake", unpark_until_idle).is_ok();
        }
    }
}

fn unpark_until_idle(jvm: &JavaVM) {
    while let Some(woken) = next_woken() {
        // If this fails, the threads wake up by themselves within a second.
        let _: jni::errors::Result<()> = jvm.attach_current_thread_for_scope(|env| {
            let class = env.find_class(jni_str!("java/util/concurrent/locks/LockSupport"))?;
            let signature = jni_sig!((java.lang.Thread) -> void);

            for thread in woken.iter().filter_map(Weak::upgrade) {
                let arguments = [thread.as_obj().into()];
                env.call_static_method(&class, jni_str!("unpark"), &signature, &arguments)?;
            }
            Ok(())
        });
    }
}

/// Returns the threads to unpark, in the order of their wake-ups, or `None` if this thread must end.
fn next_woken() -> Option<Vec<Weak<JavaThread>>> {
    let waited = HAS_WORK.wait_timeout_while(queue(), LINGER, |queue| queue.woken.is_empty());
    let (mut queue, _) = waited.ignore_poison();

    if queue.woken.is_empty() {
        queue.has_thread = false;
        return None;
    }
    Some(std::mem::take(&mut queue.woken))
}

fn queue() -> MutexGuard<'static, Queue> {
    QUEUE.lock().ignore_poison()
}
