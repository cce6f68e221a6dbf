# For `promtool test rules`. In each test the job "bad" is just past the threshold and the job
# "good" is just short of it. Exactly one alert must fire.
rule_files: [../alerts.yml]
evaluation_interval: 15s
tests:
  - name: IdgenCollisionDetected
    interval: 15s
    input_series:
      - series: idgen_collisions_detected_total{job="bad"}
        values: 1x80
      - series: idgen_collisions_detected_total{job="good"}
        values: 0x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenCollisionDetected",job="bad"}', value: 1 }]

  - name: IdgenGenerationFailing
    interval: 15s
    input_series:
      - series: idgen_generation_errors_total{job="bad"}
        values: 0+1x80
      - series: idgen_generation_errors_total{job="good"}
        values: 5x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenGenerationFailing",job="bad"}', value: 1 }]

  - name: IdgenRequestsFailing
    interval: 15s
    input_series:
      - series: idgen_requests_total{job="bad",outcome="ok"}
        values: 0+989x80
      - series: idgen_requests_total{job="bad",outcome="failed"}
        values: 0+11x80
      - series: idgen_requests_total{job="good",outcome="invalid"}
        values: 0+991x80
      - series: idgen_requests_total{job="good",outcome="failed"}
        values: 0+9x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenRequestsFailing",job="bad"}', value: 1 }]

  - name: IdgenLeaseFailing
    interval: 15s
    input_series:
      - series: idgen_lease_healthy{job="bad"}
        values: 0x80
      - series: idgen_lease_healthy{job="good"}
        values: 1x79 0
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenLeaseFailing",job="bad"}', value: 1 }]

  - name: a failed scrape in an outage resolves no alert
    interval: 15s
    input_series:
      - series: idgen_lease_healthy{job="restarted"}
        values: 0x79 stale
      - series: idgen_sequence_ready{job="restarted"}
        values: 0x79 stale
      - series: up{job="restarted"}
        values: 1x79 0
      - series: idgen_lease_healthy{job="closed"}
        values: 0x79 stale
      - series: up{job="closed"}
        values: 1x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="IdgenLeaseFailing",job="restarted"}', value: 1 }
          - { labels: '{alertname="IdgenSequenceFailing",job="restarted"}', value: 1 }

  - name: IdgenConfigurationUnsettled
    interval: 15s
    input_series:
      - series: idgen_configuration_unsettled{job="bad"}
        values: 1x80
      - series: idgen_configuration_unsettled{job="good"}
        values: 0x79 1
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenConfigurationUnsettled",job="bad"}', value: 1 }]

  - name: IdgenReserveInUse
    interval: 15s
    input_series:
      - series: idgen_reserve_in_use{job="bad"}
        values: 1x80
      - series: idgen_reserve_in_use{job="good"}
        values: 0x79 1
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenReserveInUse",job="bad"}', value: 1 }]

  - name: IdgenReserveLow
    interval: 15s
    input_series:
      - series: idgen_reserve_outage_seconds{job="bad"}
        values: 3600x80
      - series: idgen_reserve_remaining_seconds{job="bad"}
        values: 1700x80
      - series: idgen_reserve_outage_seconds{job="good"}
        values: 3600x80
      - series: idgen_reserve_remaining_seconds{job="good"}
        values: 3595x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenReserveLow",job="bad"}', value: 1 }]

  - name: IdgenClockSkew
    interval: 15s
    input_series:
      - series: idgen_clock_skew_seconds_bucket{job="bad",le="1.0"}
        values: 0+14x80
      - series: idgen_clock_skew_seconds_bucket{job="bad",le="3.0"}
        values: 0+15x80
      - series: idgen_clock_skew_seconds_bucket{job="bad",le="+Inf"}
        values: 0+15x80
      - series: idgen_clock_skew_seconds_count{job="bad"}
        values: 0+15x80
      - series: idgen_clock_skew_seconds_bucket{job="good",le="1.0"}
        values: 0+15x80
      - series: idgen_clock_skew_seconds_bucket{job="good",le="3.0"}
        values: 0+15x80
      - series: idgen_clock_skew_seconds_bucket{job="good",le="+Inf"}
        values: 0+15x80
      - series: idgen_clock_skew_seconds_count{job="good"}
        values: 0+15x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenClockSkew",job="bad"}', value: 1 }]

  - name: IdgenSequenceFailing
    interval: 15s
    input_series:
      - series: idgen_sequence_ready{job="bad"}
        values: 0x80
      - series: idgen_sequence_ready{job="good"}
        values: 1x79 0
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenSequenceFailing",job="bad"}', value: 1 }]

  - name: IdgenSequenceRunwayShort
    interval: 15s
    input_series:
      - series: idgen_sequence_remaining_numbers{job="bad"}
        values: 1700000x320
      - series: idgen_sequence_remaining_numbers{job="good"}
        values: 1800000x320
      - series: idgen_sequence_numbers_total{job="bad",instance="a"}
        values: 0+5x320
      - series: idgen_sequence_numbers_total{job="bad",instance="b"}
        values: 0+5x320
      - series: idgen_sequence_numbers_total{job="good",instance="a"}
        values: 0+5x320
      - series: idgen_sequence_numbers_total{job="good",instance="b"}
        values: 0+5x320
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="IdgenSequenceRunwayShort",job="bad"}', value: 1 }]

  - name: IdgenSequenceOverflows
    interval: 15s
    input_series:
      - series: idgen_sequence_overflows_total{job="bad"}
        values: 0+26x80
      - series: idgen_sequence_overflows_total{job="good"}
        values: 0+24x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenSequenceOverflows",job="bad"}', value: 1 }]

  - name: IdgenLatencyHigh
    interval: 15s
    input_series:
      - series: idgen_generation_latency_seconds_bucket{job="bad",le="0.00001"}
        values: 0+9890x80
      - series: idgen_generation_latency_seconds_bucket{job="bad",le="0.00003"}
        values: 0+10000x80
      - series: idgen_generation_latency_seconds_bucket{job="bad",le="+Inf"}
        values: 0+10000x80
      - series: idgen_generation_latency_seconds_count{job="bad"}
        values: 0+10000x80
      - series: idgen_generation_latency_seconds_bucket{job="good",le="0.00001"}
        values: 0+9910x80
      - series: idgen_generation_latency_seconds_bucket{job="good",le="0.00003"}
        values: 0+10000x80
      - series: idgen_generation_latency_seconds_bucket{job="good",le="+Inf"}
        values: 0+10000x80
      - series: idgen_generation_latency_seconds_count{job="good"}
        values: 0+10000x80
      - series: idgen_generation_latency_seconds_bucket{job="quiet",le="0.00001"}
        values: 0+0x80
      - series: idgen_generation_latency_seconds_bucket{job="quiet",le="0.00003"}
        values: 0+10x80
      - series: idgen_generation_latency_seconds_bucket{job="quiet",le="+Inf"}
        values: 0+10x80
      - series: idgen_generation_latency_seconds_count{job="quiet"}
        values: 0+10x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenLatencyHigh",job="bad"}', value: 1 }]

  - name: IdgenIdSpaceLow
    interval: 15s
    input_series:
      - series: idgen_id_space_used_ratio{job="bad"}
        values: 0.81x80
      - series: idgen_id_space_used_ratio{job="good"}
        values: 0.8x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenIdSpaceLow",job="bad"}', value: 1 }]

  - name: IdgenLayoutEnding
    interval: 15s
    input_series:
      - series: idgen_layout_end_timestamp_seconds{job="bad"}
        values: 31449600x80
      - series: idgen_layout_end_timestamp_seconds{job="good"}
        values: 31622400x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenLayoutEnding",job="bad"}', value: 1 }]

  - name: IdgenRateHigh
    interval: 15s
    input_series:
      - series: idgen_ids_total{job="bad"}
        values: 0+151000000x80
      - series: idgen_ids_total{job="good"}
        values: 0+149000000x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenRateHigh",job="bad"}', value: 1 }]

  - name: IdgenRateLow
    interval: 15s
    input_series:
      - series: idgen_ids_total{job="bad"}
        values: 0 9000000+14900x79
      - series: idgen_ids_total{job="good"}
        values: 0 9000000+15100x79
      - series: idgen_ids_total{job="quiet"}
        values: 0+10x80
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenRateLow",job="bad"}', value: 1 }]

  - name: IdgenNodeIdDoubled
    interval: 15s
    input_series:
      - series: idgen_gossip_conflicts_total{job="bad"}
        values: "1x80"
      - series: idgen_gossip_conflicts_total{job="good"}
        values: "0x80"
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenNodeIdDoubled",job="bad"}', value: 1 }]

  - name: IdgenFleetClockSkew
    interval: 15s
    input_series:
      - series: idgen_gossip_clock_offset_seconds{job="bad"}
        values: "1.02x80"
      - series: idgen_gossip_clock_offset_seconds{job="good"}
        values: "1.02x80"
      - series: idgen_gossip_clock_uncertainty_seconds{job="bad"}
        values: "0.01x80"
      - series: idgen_gossip_clock_uncertainty_seconds{job="good"}
        values: "0.03x80"
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenFleetClockSkew",job="bad"}', value: 1 }]

  - name: IdgenFleetClockDrift
    interval: 15s
    input_series:
      - series: idgen_gossip_clock_offset_seconds{job="bad"}
        values: "-0.12x80"
      - series: idgen_gossip_clock_offset_seconds{job="good"}
        values: "-0.12x80"
      - series: idgen_gossip_clock_uncertainty_seconds{job="bad"}
        values: "0.01x80"
      - series: idgen_gossip_clock_uncertainty_seconds{job="good"}
        values: "0.03x80"
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenFleetClockDrift",job="bad"}', value: 1 }]

  - name: IdgenLayoutsMixed
    interval: 15s
    input_series:
      - series: idgen_gossip_mixed_namespaces{job="bad"}
        values: "1x80"
      - series: idgen_gossip_mixed_namespaces{job="good"}
        values: "0x80"
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenLayoutsMixed",job="bad"}', value: 1 }]

  - name: IdgenBorrowersRefused
    interval: 15s
    input_series:
      - series: idgen_lending_refusals_total{job="bad",code="too_many_nodes"}
        values: "0+15x80"
      - series: idgen_requests_total{job="bad",protocol="leases",outcome="denied"}
        values: "0+15x80"
      - series: idgen_lending_refusals_total{job="good",code="ticket_refused"}
        values: "0+15x80"
      - series: idgen_lending_refusals_total{job="good",code="busy"}
        values: "0x76 500x3"
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenBorrowersRefused",job="bad"}', value: 2 }]

  - name: IdgenTokenNearCap
    interval: 15s
    input_series:
      - series: idgen_lent_node_ids{job="bad"}
        values: "81x80"
      - series: idgen_lent_node_ids{job="good"}
        values: "80x80"
      - series: idgen_lent_node_ids_limit{job="bad"}
        values: "100x80"
      - series: idgen_lent_node_ids_limit{job="good"}
        values: "100x80"
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="IdgenTokenNearCap",job="bad"}', value: 1 }]
