use std::pin::{Pin, pin};
use std::sync::mpsc;
use std::task::{Context, Waker};

use idgen_range::{FileSequences, Kind, Options};
use tempfile::TempDir;
use tokio::time::Instant;

use super::queues::{MAX_WAITING, PAUSE};
use super::*;

const LONG: Duration = Duration::from_secs(60);

/// Has the ordered sequences `busy` and `other`.
fn numbers() -> (Numbers, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let sequences = Sequences::new(Arc::new(FileSequences::new(&folder)), Options::new());
    for name in ["busy", "other"] {
        sequences.create_with(name, &Kind::Ordered, None).unwrap();
    }
    (Numbers::new(sequences), folder)
}

/// Keeps the queue of `busy` from moving until the result is dropped.
async fn block(numbers: &Numbers) -> mpsc::Sender<()> {
    let (release, released) = mpsc::channel();
    let (began, has_begun) = oneshot::channel();
    let call = move |_: &Sequences| Ok((began.send(()), released.recv()));
    let mut asked = pin!(numbers.ask(Subject::Sequence("busy".into()), LONG, call));
    start(asked.as_mut());
    has_begun.await.unwrap();
    release
}

fn start(request: Pin<&mut impl Future>) {
    assert!(request.poll(&mut Context::from_waker(Waker::noop())).is_pending());
}

async fn take(numbers: &Numbers, name: &str, max_wait: Duration) -> Result<u64, Refusal> {
    let texts = numbers.take(name, Form::Numbers, false, 1, max_wait).await?.unwrap();
    Ok(texts.as_numbers().unwrap().first)
}

#[tokio::test]
async fn a_full_queue_refuses_at_once_and_its_requests_share_one_write() {
    let (numbers, _folder) = numbers();
    let blocked = block(&numbers).await;
    let mut waiting: Vec<_> =
        (0..MAX_WAITING).map(|_| Box::pin(take(&numbers, "busy", LONG))).collect();
    // Without this, Tokio would make the test yield after some polls.
    tokio::task::unconstrained(async {
        waiting.iter_mut().for_each(|request| start(request.as_mut()))
    })
    .await;
    assert_eq!(take(&numbers, "busy", LONG).await.unwrap_err().reason, Reason::Busy);
    assert_eq!(take(&numbers, "other", LONG).await.unwrap(), 1);

    drop(blocked);
    for (request, expected) in waiting.into_iter().zip(1..) {
        assert_eq!(request.await.unwrap(), expected);
    }
    assert!(numbers.0.answers() <= 3);
}

#[tokio::test]
async fn a_request_that_is_refused_or_abandoned_before_its_turn_takes_nothing() {
    let (numbers, _folder) = numbers();
    let blocked = block(&numbers).await;
    start(pin!(take(&numbers, "busy", LONG)));
    let mut late = pin!(take(&numbers, "busy", Duration::from_millis(1)));
    start(late.as_mut());
    take(&numbers, "other", LONG).await.unwrap();
    while numbers.0.answers() == 0 {
        tokio::task::yield_now().await;
    }
    // The store has answered meanwhile, so this is no outage, and other calls go on.
    assert_eq!(late.await.unwrap_err().reason, Reason::Busy);
    drop(blocked);
    assert_eq!(take(&numbers, "busy", LONG).await.unwrap(), 1);
}

#[tokio::test]
async fn after_a_time_out_calls_fail_at_once_for_a_while() {
    let (numbers, _folder) = numbers();
    let began = Instant::now();
    let blocked = block(&numbers).await;
    let refusal = take(&numbers, "busy", Duration::from_millis(1)).await.unwrap_err();
    assert_eq!(refusal.message, "the store did not answer in 1ms");
    drop(blocked);
    // On a very busy machine the pause may be over already.
    assert!(take(&numbers, "other", LONG).await.is_err() || began.elapsed() >= PAUSE);
    tokio::time::sleep(PAUSE).await;
    assert!(take(&numbers, "other", LONG).await.is_ok());
}
