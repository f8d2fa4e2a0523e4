# promtool test rules: when the alerts of etc/monitoring fire, and when not.
rule_files:
  - ../../../etc/monitoring/alerts.yml
evaluation_interval: 5s
tests:
  - interval: 5s
    input_series:
      - series: 'motet_quorum_quorate{instance="a"}'
        values: '1x5 0x60'
      - series: 'motet_quorum_quorate{instance="b"}'
        values: '1x5 0 1x60'
    alert_rule_test:
      - eval_time: 25s
        alertname: MotetNotQuorate
      - eval_time: 2m
        alertname: MotetNotQuorate
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: a
            exp_annotations:
              summary: "a is not quorate"
              description: "`motetctl quorum` on the node says what is missing."
  - interval: 10s
    input_series:
      - series: 'motet_knet_connected{instance="a",node="2",link="1"}'
        values: '1x3 0x40'
      - series: 'motet_knet_enabled{instance="a",node="2",link="1"}'
        values: '1x40'
      - series: 'motet_process_up{instance="a",process="cpg"}'
        values: '1x40'
      - series: 'motet_worker_restarts_total{instance="a",worker="cpg"}'
        values: '0x5 1x5 2x30'
    alert_rule_test:
      - eval_time: 4m
        alertname: MotetLinkDown
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
              node: "2"
              link: "1"
            exp_annotations:
              summary: "Link 1 from a to node 2 is down"
              description: "The ring goes on over the other links, if there are any. Look at the cable, the switch and the firewall of this link."
      - eval_time: 3m
        alertname: MotetProcessDown
  - interval: 10s
    input_series:
      - series: 'up{job="cluster",instance="a"}'
        values: '1x3 0x200'
      - series: 'motet_process_up{job="cluster",instance="a",process="cpg"}'
        values: '1x3 stale'
      - series: 'up{job="motet",instance="restarted"}'
        values: '1x3 0 1x200'
      - series: 'up{job="printers",instance="c"}'
        values: '0x200'
      - series: 'motet_quorum_device_alive{instance="d"}'
        values: '1x3 0x200'
      - series: 'motet_quorum_witness_alive{instance="w"}'
        values: '1x3 0x200'
      - series: 'motet_files_differing{instance="e"}'
        values: '0x3 1x200'
    alert_rule_test:
      - eval_time: 1m
        alertname: MotetDown
      - eval_time: 30m
        alertname: MotetDown
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster, instance: a}
            exp_annotations:
              summary: "Motet on a does not answer"
              description: "It has stopped, or its machine is down. `motetctl why` on any node tells what is known."
      - eval_time: 3m
        alertname: MotetWitnessDead
        exp_alerts:
          - exp_labels: {severity: warning, instance: w}
            exp_annotations:
              summary: "The witness of w does not answer"
              description: "The next failure may cost quorum. Look at motet-witness on its machine."
      - eval_time: 1m
        alertname: MotetQuorumDeviceDead
      - eval_time: 3m
        alertname: MotetQuorumDeviceDead
        exp_alerts:
          - exp_labels: {severity: warning, instance: d}
            exp_annotations:
              summary: "The quorum device of d does not answer"
              description: "The next failure may cost quorum. Look at corosync-qdevice on the node."
      - eval_time: 3m
        alertname: MotetFilesDiffer
        exp_alerts:
          - exp_labels: {severity: warning, instance: e}
            exp_annotations:
              summary: "e has other settings than a member of its ring"
              description: "`motetctl status` names the key, and where to run `motetctl apply`."
  - interval: 15s
    input_series:
      - series: 'motet_health_message{instance="a",name="key-changed",severity="warning"}'
        values: '1x10'
      - series: 'motet_health_message{instance="a",name="ring-forming",severity="warning"}'
        values: '_x4 1 stale'
    alert_rule_test:
      - eval_time: 70s
        alertname: MotetHealth
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
              name: key-changed
            exp_annotations:
              summary: "key-changed on a"
              description: "`motetctl status` on the node has the details, and `motetctl explain key-changed` says what to do."
  - interval: 1m
    input_series:
      - series: 'motet_health_message{instance="a",name="change-unfinished",severity="warning"}'
        values: '1x40'
      - series: 'motet_srp_operational_entered_total{instance="a"}'
        values: '0+1x40'
      - series: 'motet_srp_operational_entered_total{instance="b"}'
        values: '0+1x40'
    promql_expr_test:
      - eval_time: 20m
        expr: sum by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MotetMembershipChanges",instance="b"}', value: 1}
      - eval_time: 31m
        expr: sum by (name) (ALERTS{alertstate="firing",instance="a"})
        exp_samples:
          - {labels: '{name="change-unfinished"}', value: 1}
  - interval: 1m
    input_series:
      - series: 'up{job="motet",instance="a"}'
        values: '1 1 0 1'
      - series: 'up{job="motet",instance="b"}'
        values: '1 0 0 0'
    promql_expr_test:
      - eval_time: 2m50s
        expr: sum by (alertname, alertstate, instance) (ALERTS)
        exp_samples:
          - {labels: '{alertname="MotetDown",alertstate="firing",instance="b"}', value: 1}
