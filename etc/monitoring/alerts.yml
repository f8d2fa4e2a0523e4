# Prometheus: rule_files: [/usr/share/motet/monitoring/alerts.yml]. The metrics come from motet-metrics (metrics.listen in motet.yaml)
# on each node. Each alert says what to look at first. Those that follow from a dead node wait three minutes, so that MotetDown comes
# before them and alertmanager.yml can silence them.
groups:
  - name: motet
    rules:
      # Whatever its job is called: a target that has had Motet's metrics today. With the job "motet" also one that never had.
      # It takes two failed scrapes, because with a long interval a single one would outlast `for`.
      - alert: MotetDown
        expr: up == 0 and count_over_time(up[10m]) - sum_over_time(up[10m]) >= 2 and on (job, instance) (up{job="motet"} or max_over_time(motet_process_up[1d]))
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Motet on {{ $labels.instance }} does not answer"
          description: "It has stopped, or its machine is down. `motetctl why` on any node tells what is known."

      # One alert for each message of Health. The labels `name` and `severity` come from the metric.
      - alert: MotetHealth
        expr: motet_health_message{name!~"change-unfinished|node-absent"} == 1
        for: 1m
        annotations:
          summary: "{{ $labels.name }} on {{ $labels.instance }}"
          description: "`motetctl status` on the node has the details, and `motetctl explain {{ $labels.name }}` says what to do."

      - alert: MotetHealth
        expr: motet_health_message{name="node-absent"} == 1
        for: 3m
        labels:
          name: node-absent
        annotations:
          summary: "node-absent on {{ $labels.instance }}"
          description: "`motetctl status` on the node shows who is missing, and `motetctl why` tells why."

      # This message also stands while a command runs, and a restart of all nodes has to wait for their resources.
      - alert: MotetHealth
        expr: motet_health_message{name="change-unfinished"} == 1
        for: 30m
        labels:
          name: change-unfinished
        annotations:
          summary: "change-unfinished on {{ $labels.instance }}"
          description: "`motetctl status` on the node has the details, and `motetctl explain change-unfinished` says what to do."

      - alert: MotetQuorumDeviceDead
        expr: motet_quorum_device_alive == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The quorum device of {{ $labels.instance }} does not answer"
          description: "The next failure may cost quorum. Look at corosync-qdevice on the node."

      - alert: MotetWitnessDead
        expr: motet_quorum_witness_alive == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The witness of {{ $labels.instance }} does not answer"
          description: "The next failure may cost quorum. Look at motet-witness on its machine."

      - alert: MotetFilesDiffer
        expr: motet_files_differing > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has other settings than a member of its ring"
          description: "`motetctl status` names the key, and where to run `motetctl apply`."

      - alert: MotetNotQuorate
        expr: motet_quorum_quorate == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is not quorate"
          description: "`motetctl quorum` on the node says what is missing."

      - alert: MotetNodeMissing
        expr: motet_quorum_members < motet_quorum_nodes_listed
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} nodes in its ring, fewer than the nodelist names"
          description: "`motetctl status` shows who is missing."

      - alert: MotetProcessDown
        expr: motet_process_up == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.process }} on {{ $labels.instance }} has not been heard of for more than 3 seconds"
          description: "It hangs or is being replaced. See the log of motet on the node."

      - alert: MotetProcessRestarts
        expr: increase(motet_worker_restarts_total[10m]) >= 2
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.worker }} on {{ $labels.instance }} was replaced {{ $value | printf \"%.0f\" }} times in 10 minutes"
          description: "Its clients keep their connections. The log says how it ended."

      - alert: MotetLinkDown
        expr: motet_knet_connected == 0 and motet_knet_enabled == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.instance }} to node {{ $labels.node }} is down"
          description: "The ring goes on over the other links, if there are any. Look at the cable, the switch and the firewall of this link."

      - alert: MotetLinkFlaps
        expr: increase(motet_knet_downs_total[10m]) >= 3
        labels:
          severity: warning
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.instance }} to node {{ $labels.node }} went down {{ $value | printf \"%.0f\" }} times in 10 minutes"

      # Not around a command of motetctl, which may have restarted each node.
      - alert: MotetMembershipChanges
        expr: increase(motet_srp_operational_entered_total[10m]) >= 5 unless on (job, instance) max_over_time(motet_health_message{name="change-unfinished"}[10m])
        labels:
          severity: warning
        annotations:
          summary: "The ring of {{ $labels.instance }} was formed {{ $value | printf \"%.0f\" }} times in 10 minutes"
          description: "A node that comes and goes, a link that loses frames, or a machine that is overloaded. `motetctl events` shows the reasons."

      - alert: MotetLateWakeups
        expr: time() - motet_schedmiss_timestamp_seconds{number="0"} < 300 and motet_schedmiss_timestamp_seconds{number="0"} > 0
        labels:
          severity: warning
        annotations:
          summary: "Membership on {{ $labels.instance }} got the processor too late"
          description: "The machine is overloaded, or a virtual machine was paused. Other nodes may take this one for dead."

      - alert: MotetClientsLag
        expr: motet_worker_backlog_bytes > 8388608
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "Clients of {{ $labels.worker }} on {{ $labels.instance }} do not read their events ({{ $value | humanize1024 }}B wait)"
          description: "A client with 192 MiB waiting (ipc.client_backlog_bytes) is disconnected. `corosync-cmapctl -m stats stats.ipcs.` shows under queued which one it is."
