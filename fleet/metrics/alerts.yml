# Prometheus alert rules for idgen. They need a scrape interval of 30 s or less.
#
# The rules that count failures fire if the last minute had some, and so did the three minutes before
# it. One short burst does not meet that condition. A quiet service does not fail in every minute, so
# max_over_time keeps the alert firing for four more minutes. It works like keep_firing_for, which
# older servers reject.
groups:
  - name: idgen
    rules:
      - alert: IdgenCollisionDetected
        expr: idgen_collisions_detected_total > 0
        labels: { severity: critical }
        annotations:
          summary: An id was issued twice, or two processes issued ids with one node id
          description: >-
            Stop the generators of this namespace, and look for a shared node id or a restored state
            folder. Find the affected rows with idgen verify.

      - alert: IdgenNodeIdDoubled
        expr: idgen_gossip_conflicts_total > 0
        labels: { severity: critical }
        annotations:
          summary: Another process has used the same node id
          description: >-
            Give each process its own node id, or one store for all. The log and the dashboard show
            the range of ids that may have repeated.

      - alert: IdgenGenerationFailing
        expr: >-
          max_over_time((
            increase(idgen_generation_errors_total[1m]) > 0
            and increase(idgen_generation_errors_total[3m] offset 1m) > 0
          )[4m:15s])
        labels: { severity: critical }
        annotations:
          summary: Calls to generate ids failed in the last minute
          description: >-
            Check the store and the clock. If both work, the load exceeds what one node id can
            issue.

      - alert: IdgenRequestsFailing
        expr: >-
          max_over_time((
            sum without (outcome) (rate(idgen_requests_total{outcome="failed"}[1m]))
              / sum without (outcome) (rate(idgen_requests_total[1m])) > 0.01
            and (
              sum without (outcome) (rate(idgen_requests_total{outcome="failed"}[1m] offset 1m))
                / sum without (outcome) (rate(idgen_requests_total[1m] offset 1m)) > 0.01
              or sum without (outcome) (rate(idgen_requests_total{outcome="failed"}[3m] offset 1m))
                / sum without (outcome) (rate(idgen_requests_total[3m] offset 1m)) > 0.01
            )
          )[4m:15s])
        labels: { severity: critical }
        annotations:
          summary: Over 1% of the last minute's requests failed
          description: >-
            Read the server's log, and send clients to a replica that is ready.

      # This rule reads the lease's health, and not idgen_lease_remaining_seconds. The remaining
      # time is no sign of failure, because it is also 0 for a healthy lease that is idle.
      # An outage can make scrapes fail too, so the last value counts while the target is down.
      - alert: IdgenLeaseFailing
        expr: >-
          idgen_lease_healthy == 0
          or last_over_time(idgen_lease_healthy[1m]) == 0 and on (job, instance) up == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: A lease cannot be renewed
          description: >-
            The log names the cause, often a store that is down or full. Id generation stops when
            the window and any reserve run out, and resumes without a restart.

      - alert: IdgenClockSkew
        expr: histogram_quantile(0.99, rate(idgen_clock_skew_seconds_bucket[2m])) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The clock is off by more than 1 s
          description: >-
            Check the time service with chronyc tracking or timedatectl. If the system's time is
            right and the skew stays, restart the process.

      - alert: IdgenFleetClockSkew
        expr: abs(idgen_gossip_clock_offset_seconds) - idgen_gossip_clock_uncertainty_seconds > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The clock is over 1 s from the fleet's median
          description: >-
            Check the time service with chronyc tracking or timedatectl, on this machine first.

      - alert: IdgenSequenceFailing
        expr: >-
          idgen_sequence_ready == 0
          or last_over_time(idgen_sequence_ready[1m]) == 0 and on (job, instance) up == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: A sequence cannot reserve numbers
          description: >-
            If the store is down, restore it before the buffers run dry. A backup repeats numbers,
            so run idgen store recover on it before clients connect. If the sequence is stopped, run
            idgen store recover. If it is exhausted, set a higher --limit, but only if the columns
            can hold the numbers and no other site issues them, or they repeat. Pass the program's
            --store or --state to each command.

      - alert: IdgenConfigurationUnsettled
        expr: idgen_configuration_unsettled == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The process's settings differ from the fleet's configuration
          description: >-
            Deploy the settings that idgen fleet status shows. Until then, ids can repeat if the
            store forgets the change.

      - alert: IdgenReserveInUse
        expr: idgen_reserve_in_use == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: Ids come from the reserve
          description: >-
            Restore the store before the reserve ends. A backup can repeat ids, so run idgen store
            recover on it before clients connect. Do not restart the process, because it cannot
            start without the store.

      - alert: IdgenReserveLow
        expr: idgen_reserve_remaining_seconds < idgen_reserve_outage_seconds / 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Less than half of the reserve is left
          description: >-
            If the store is down, bring it back. If it has lost writes, the reserve recovers by
            itself. Otherwise use idgen node list to check that the reserve has a free node id.

      - alert: IdgenStoreClockOffset
        expr: abs(idgen_store_clock_offset_seconds) > 2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The system clock is over 2 s from the store's clock
          description: >-
            Check the time service on both hosts. If the offset grows to the length of a window, id
            generation stops and processes cannot start.

      - alert: IdgenFleetClockDrift
        expr: abs(idgen_gossip_clock_offset_seconds) - idgen_gossip_clock_uncertainty_seconds > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The clock is over 100 ms from the fleet's median
          description: >-
            Check that this machine uses the same time service as the others. Until then, ids of
            different machines sort less exactly by time.

      - alert: IdgenLayoutsMixed
        expr: idgen_gossip_mixed_namespaces > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Members use one namespace with different layouts or epochs
          description: >-
            Unless one layout is the successor of the other, their ids can be equal. Give all
            members the same scheme: the one that issued the existing ids, or its successor. Any
            other can repeat them.

      # All replicas of a job draw from the same sequence, so their rates add up.
      - alert: IdgenSequenceRunwayShort
        expr: >-
          min by (job, sequence) (idgen_sequence_remaining_numbers)
          / sum by (job, sequence) (rate(idgen_sequence_numbers_total[1h])) < 30 * 86400
          unless on (job, sequence) idgen_sequence_reuses_numbers == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A sequence reaches its limit within 30 days
          description: >-
            Widen the columns that store the numbers, then raise the sequence's limit.

      - alert: IdgenSequenceOverflows
        expr: rate(idgen_sequence_overflows_total[2m]) * 60 > 100
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The sequence bits ran out in over 100 ticks per minute
          description: >-
            Callers are waiting for the next tick. Add replicas, lease a block of node ids, or
            plan a successor for this rate with `idgen plan --successor-of`. Any other new layout
            can repeat the old ids.

      # This rule fires only at 100 calls a second or more. Infrequent calls are slow even when
      # nothing is wrong, because caches are cold and an idle lease has to wake up.
      # Spring exports the number of slow calls in place of the buckets.
      - alert: IdgenLatencyHigh
        expr: >-
          (histogram_quantile(0.99, rate(idgen_generation_latency_seconds_bucket[5m])) > 0.00001
            or rate(idgen_generation_slow_calls_total[5m])
            / rate(idgen_generation_latency_seconds_count[5m]) > 0.01)
          and rate(idgen_generation_latency_seconds_count[5m]) >= 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Over 1% of calls take more than 10 µs per id
          description: >-
            Look for sequence overflows, a slow store or CPU throttling. Batches cost less per id.

      - alert: IdgenIdSpaceLow
        expr: idgen_id_space_used_ratio > 0.8
        labels: { severity: warning }
        annotations:
          summary: More than 80% of the id space is used
          description: >-
            Before the layout's last day, plan a successor with `idgen plan --successor-of`. Any
            other new layout can repeat the old ids.

      - alert: IdgenLayoutEnding
        expr: idgen_layout_end_timestamp_seconds - time() < 365 * 86400
        labels: { severity: warning }
        annotations:
          summary: A layout ends within a year
          description: >-
            Plan a successor now, with `idgen plan --successor-of`. Any other new layout can repeat
            the old ids. After the last day the generator issues no ids.

      - alert: IdgenRateHigh
        expr: rate(idgen_ids_total[1m]) > 10000000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The rate is above 10 million ids per second
          description: >-
            Look for a client that is stuck in a loop or discards its batches, and limit its rate.

      # Without the second condition, a generator that is always quiet would alert for ever.
      - alert: IdgenRateLow
        expr: rate(idgen_ids_total[1m]) < 1000 and rate(idgen_ids_total[1h]) >= 1000
        for: 5m
        labels: { severity: info }
        annotations:
          summary: The rate has fallen below 1,000 ids per second
          description: >-
            If you did not expect less traffic, check the clients and the load balancer.

  # Only a server that lends node ids has these metrics.
  - name: idgen-lending
    rules:
      # A refused ticket costs no window, because the borrower takes another node id at once.
      - alert: IdgenBorrowersRefused
        expr: >-
          max_over_time((
            rate(idgen_lending_refusals_total{code!="ticket_refused"}[1m]) > 0
              and rate(idgen_lending_refusals_total[3m] offset 1m) > 0
            or rate(idgen_requests_total{protocol="leases", outcome="denied"}[1m]) > 0
              and rate(idgen_requests_total[3m] offset 1m) > 0
          )[4m:15s])
        labels: { severity: critical }
        annotations:
          summary: Borrowers are refused
          description: >-
            The dashboard and the log name the cause. If a token has reached its cap, raise its
            lease and reload. If the lenders do not know a token, give the borrower the right one.

      - alert: IdgenTokenNearCap
        expr: max without (instance) (idgen_lent_node_ids / idgen_lent_node_ids_limit) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A token has more than 80% of the node ids that it may borrow
          description: >-
            Raise its lease and reload, before the next rollout needs more node ids.

  # Only a server with TLS has this metric.
  - name: idgen-tls
    rules:
      - alert: IdgenCertificateExpiring
        expr: idgen_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The server's certificate expires within 14 days, or has expired
          description: >-
            Replace the certificate's file, and reload the server.
