//! Only the first of our threads reads its stack size from the environment.

use std::mem::MaybeUninit;
use std::sync::mpsc;

use idgen_testkit::in_child;

#[test]
fn a_later_thread_does_not_read_the_environment() {
    let sizes = in_child(|| {
        let first = stack_bytes_of_new_thread();
        // SAFETY: no other thread of this child uses the environment.
        unsafe { libc::setenv(c"RUST_MIN_STACK".as_ptr(), c"268435456".as_ptr(), 1) };
        vec![first, stack_bytes_of_new_thread()]
    });
    assert!(sizes.len() == 2 && sizes.iter().all(|&bytes| bytes < 1 << 28), "{sizes:?}");
}

fn stack_bytes_of_new_thread() -> u128 {
    let (sender, receiver) = mpsc::channel();
    let measure = move || {
        let mut attributes = MaybeUninit::uninit();
        let mut bytes = 0;
        // SAFETY: the first call initialises the attributes, and the last one frees them.
        unsafe {
            assert_eq!(libc::pthread_getattr_np(libc::pthread_self(), attributes.as_mut_ptr()), 0);
            libc::pthread_attr_getstacksize(attributes.as_ptr(), &raw mut bytes);
            libc::pthread_attr_destroy(attributes.as_mut_ptr());
        }
        sender.send(bytes as u128).unwrap();
    };

    idgen_fork::spawn("measure", measure).unwrap();
    receiver.recv().unwrap()
}
