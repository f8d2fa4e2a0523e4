totem:
  version: 2
  cluster_name: loopback
  transport: knet
  token: 1000
  crypto_cipher: aes256
  crypto_hash: sha256
  interface:
    - linknumber: 0
      mcastport: 23785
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
