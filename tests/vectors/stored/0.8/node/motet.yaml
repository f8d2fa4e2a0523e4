totem:
  version: 2
  cluster_name: loopback
  transport: udps
  token: 1000
  interface:
    - linknumber: 0
      mcastport: 31865
nodelist:
  - nodeid: 1
    name: node1
    ring0_addr: 127.0.0.1
  - nodeid: 2
    name: node2
    ring0_addr: 127.0.0.2
  - nodeid: 3
    name: node3
    ring0_addr: 127.0.0.3
quorum: {provider: corosync_votequorum, expected_votes_tracking: 1}
