# The same on every node of the cluster; all keys are explained in motet.yaml(5).
totem:
  version: 2
  cluster_name: "demo"
  transport: knet
nodelist:
  - nodeid: 1
    name: "alpha"
    ring0_addr: "192.0.2.1"
  - nodeid: 2
    name: "beta"
    ring0_addr: "192.0.2.2"
quorum:
  provider: corosync_votequorum
  two_node: 1
