# Three nodes on one machine, to try things out. Start each with its own directories:
#   motet --config one-machine.yaml --node alpha --runtime-dir /tmp/alpha/run --state-dir /tmp/alpha/state --foreground
allow_unencrypted: yes
totem:
  version: 2
  cluster_name: playground
  transport: udpu
nodelist:
  - nodeid: 1
    name: alpha
    ring0_addr: 127.0.0.1
  - nodeid: 2
    name: beta
    ring0_addr: 127.0.0.2
  - nodeid: 3
    name: gamma
    ring0_addr: 127.0.0.3
quorum:
  provider: corosync_votequorum
logging:
  debug: on
