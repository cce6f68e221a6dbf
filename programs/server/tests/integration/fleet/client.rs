//! Tests of the client against healthy servers.

use std::collections::HashSet;
use std::process::Command;
use std::time::Duration;
use std::{fs, thread};

use idgen::clock::{Clock, SystemClock};
use idgen::prelude::*;
use idgen::snowflake::Twitter;
use idgen_client::{Client, Error};
use idgen_rig::{PATIENCE, wait_until};
use tempfile::tempdir;

use super::process::{Server, patient_client};

const TOKEN: &str = "[tokens.shop]\nsecret = 'open-sesame'\nnamespaces = ['uuid-*']";

#[test]
fn threads_get_distinct_increasing_ids_from_few_requests() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    let ids = patient_client([&server]).build().unwrap().ids::<Snowflake>();
    let take = || {
        let mut taken = Vec::new();
        for _ in 0..10 {
            taken.extend((0..1_500).map(|_| ids.generate().unwrap()));
            taken.extend(ids.generate_batch(1_500).unwrap());
        }
        taken
    };
    let taken = thread::scope(|scope| {
        [(); 4].map(|()| scope.spawn(take)).map(|thread| thread.join().unwrap())
    });
    assert!(taken.iter().all(|ids| ids.is_sorted()));
    assert_eq!(taken.iter().flatten().collect::<HashSet<_>>().len(), 120_000);
    assert!(ids.status().batches < 1_000, "batches of 16 would need 7,500: {:?}", ids.status());
}

#[tokio::test]
async fn tasks_get_wide_ids_and_numbers() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    let client = patient_client([&server]).build().unwrap();
    let task = tokio::spawn(async move {
        let (uuids, tickets) = (client.ids::<UuidV7>(), client.sequence("tickets"));
        uuids.ready_async().await?;
        let batch = uuids.generate_batch_async(3_000).await?;
        assert_eq!(batch.into_iter().collect::<HashSet<_>>().len(), 3_000);
        assert_eq!(client.ids::<Ulid>().generate_async().await?.to_string().len(), 26);
        Ok::<_, Error>((tickets.take_async().await?, tickets.take_batch_async(3).await?))
    });
    assert_eq!(task.await.unwrap(), Ok((1, vec![2, 3, 4])));
}

#[test]
fn numbers_keep_the_servers_step_and_have_no_gaps() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "[sequences]\nstep = 2\noffset = 1");
    let odd = patient_client([&server]).build().unwrap().sequence("Shop:order/id?#%");
    assert!((0..500).map(|_| odd.take().unwrap()).eq((1..1_000).step_by(2)));
}

#[test]
fn the_next_batch_comes_before_the_buffer_is_empty() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    let tickets = patient_client([&server]).batch_sizes(10..=10).build().unwrap().sequence("t");
    assert_eq!(tickets.try_take(), None);
    for expected in 1..=30 {
        wait_until("a whole batch is buffered", || tickets.status().buffered >= 10);
        assert_eq!(tickets.try_take(), Some(expected));
    }
}

#[test]
fn batches_shrink_to_the_servers_limit() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "[limits]\nmax-batch = 7\nmax-range = 7");
    let client = patient_client([&server]).build().unwrap();
    assert_eq!(client.ids::<UuidV4>().generate_batch(100).unwrap().len(), 100);
    assert_eq!(client.sequence("t").take_batch(100).unwrap(), Vec::from_iter(1..=100));
}

#[test]
fn a_rate_limit_delays_calls_and_fails_none() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "[limits]\nrate = 100");
    let tickets = patient_client([&server]).batch_sizes(20..=20).build().unwrap().sequence("t");
    assert_eq!(tickets.take_batch(200).unwrap(), Vec::from_iter(1..=200));
}

#[test]
fn a_batch_that_takes_longer_than_the_timeout_comes_in_parts() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    let client = patient_client([&server]).request_timeout(Duration::from_secs(1)).build().unwrap();
    // Sonyflake issues at most 25,600 ids a second on one node id, so 40,000 ids cannot arrive
    // within one request's timeout of 1 s.
    let ids = client.ids::<Sonyflake>();
    assert_eq!(ids.generate_batch(40_000).unwrap().len(), 40_000);
}

#[cfg(unix)] // sends SIGSTOP
#[test]
fn old_ids_leave_the_buffer_and_the_lane() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    let age = Duration::from_millis(300);
    let client = patient_client([&server]).max_age(age).batch_sizes(5_000..=5_000);
    let ids = client.build().unwrap().ids::<UuidV7>();
    (0..600).for_each(|_| _ = ids.generate().unwrap());
    server.daemon.freeze();
    // The test makes no calls while it waits, so it must be the client's timer thread that drops
    // the expired ids.
    wait_until("a batch has expired", || ids.status().expired > 0);
    let mut calls = 0;
    wait_until("no id is left", || {
        SystemClock.wait(age);
        calls += 1;
        ids.try_generate().is_none()
    });
    assert!(calls < 50, "the ids were used up instead of dropped");
    server.daemon.thaw();
    ids.generate().unwrap();
}

#[test]
fn a_namespace_with_another_scheme_is_refused() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    let client = patient_client([&server]).build().unwrap();
    assert!(matches!(
        client.ids_in::<Twitter>("snowflake").ready(),
        Err(Error::OtherScheme { .. })
    ));
    assert!(matches!(client.ids_in::<Ulid>("uuid-v7").ready(), Err(Error::OtherScheme { .. })));
    let unknown = client.ids_in::<Snowflake>("../health").generate();
    assert!(matches!(unknown, Err(Error::Refused { status: 404, .. })), "{unknown:?}");
}

#[test]
fn a_token_opens_only_its_namespaces() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), TOKEN);
    let client = |token| patient_client([&server]).token(token).build().unwrap();
    client("open-sesame\n").ids::<UuidV7>().generate().unwrap();
    for (token, expected) in [("open-sesame", "forbidden"), ("wrong", "unauthorized")] {
        let error = client(token).sequence("t").take().unwrap_err();
        assert!(matches!(&error, Error::Refused { code, .. } if code == expected), "{error}");
    }
}

#[test]
fn a_refusal_by_one_of_two_servers_is_no_error() {
    let folder = tempdir().unwrap();
    let servers = [TOKEN, ""].map(|config| Server::in_folder(folder.path(), config));
    let client = patient_client(&servers).batch_sizes(1..=1).build().unwrap();
    assert_eq!(client.sequence("t").take_batch(4).unwrap(), [1, 2, 3, 4]);
    assert_ne!(client.servers()[0].answered, 0);
}

#[test]
#[ignore = "needs openssl: scripts/test serve"]
fn tls_needs_a_trusted_certificate() {
    let folder = tempdir().unwrap();
    let request = "req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=test \
                   -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    let made = Command::new("openssl").args(request.split(' ')).current_dir(&folder).output();
    assert!(made.as_ref().unwrap().status.success(), "{made:?}");
    let config = "[tls]\ncertificate = 'cert.pem'\nkey = 'key.pem'";
    let server = Server::in_folder(folder.path(), config);
    let client = Client::builder([server.url().replace("http", "https")]).request_timeout(PATIENCE);

    let distrusting = client.clone().build().unwrap().sequence("t");
    assert_eq!(distrusting.try_take(), None);
    wait_until("the handshake has failed", || distrusting.status().error.is_some());
    let error = distrusting.status().error.unwrap().to_string();
    assert!(error.contains("certificate"), "{error}");

    let trusting = client.root_certificates(fs::read(folder.path().join("cert.pem")).unwrap());
    assert_eq!(trusting.max_wait(PATIENCE).build().unwrap().sequence("t").take(), Ok(1));
}

#[cfg(unix)]
#[test]
#[ignore = "forks, so no other test may run in the process: scripts/test serve"]
fn a_child_of_fork_repeats_nothing_that_its_parent_has_buffered() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    let client = patient_client([&server]).batch_sizes(5_000..=5_000).build().unwrap();
    let (ids, tickets) = (client.ids::<UuidV7>(), client.sequence("t"));
    let take = || {
        let pair = |_| [ids.generate().unwrap().word(), tickets.take().unwrap().into()];
        (0..600).flat_map(pair).collect::<Vec<u128>>()
    };
    let taken = [take(), idgen_testkit::in_child(take), idgen_testkit::in_child(take), take()];
    assert_eq!(taken.iter().flatten().collect::<HashSet<_>>().len(), 4 * 1_200);
}

/// Other copies of a restored snapshot would have the same buffers. A restore affects all threads,
/// so the client runs in its own process.
#[cfg(unix)]
#[test]
fn a_restored_client_uses_nothing_that_it_fetched_before() {
    let folder = tempdir().unwrap();
    let server = Server::in_folder(folder.path(), "");
    idgen_testkit::in_child(|| {
        let client = patient_client([&server]).batch_sizes(1_000..=1_000).build().unwrap();
        let (ids, tickets) = (client.ids::<Snowflake>(), client.sequence("tickets"));
        // Quick calls also fill this thread's lane.
        (0..100).for_each(|_| _ = ids.generate().unwrap());
        assert_eq!(tickets.take(), Ok(1));
        let later = client.ids::<Snowflake>().generate().unwrap();
        idgen::after_restore();
        assert!(ids.generate().unwrap() > later);
        assert!(tickets.take().unwrap() > 1_000);
        Vec::new()
    });
}
