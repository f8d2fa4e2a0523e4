# Alertmanager: with these rules one dead or cut-off node notifies once. Copy them into your own file, and give the route your receiver.
# The nodes of one cluster have the same job, and the same label `cluster` if several clusters share a job.
route:
  receiver: on-call
  group_by: [job, cluster]

receivers:
  - name: on-call

inhibit_rules:
  # What the other nodes say of a node that is dead or cut off, and what that node says of them.
  - source_matchers: ['alertname=~"MotetDown|MotetNotQuorate"']
    target_matchers: ['alertname=~"MotetNodeMissing|MotetLinkDown"']
    equal: [job, cluster]
  - source_matchers: ['alertname=~"MotetDown|MotetNotQuorate"']
    target_matchers: ['alertname="MotetHealth"', 'name="node-absent"']
    equal: [job, cluster]
  # Two alerts of one node that say the same.
  - source_matchers: ['alertname="MotetNotQuorate"']
    target_matchers: ['alertname="MotetHealth"', 'name="not-quorate"']
    equal: [job, instance]
  - source_matchers: ['alertname="MotetHealth"', 'name="node-absent"']
    target_matchers: ['alertname=~"MotetNodeMissing|MotetLinkDown"']
    equal: [job, instance]
  - source_matchers: ['alertname="MotetHealth"', 'name="link-down"']
    target_matchers: ['alertname="MotetLinkDown"']
    equal: [job, instance]
