# A cluster of this machine alone, made when the package was installed, so that everything can be looked at.
# For a cluster of several nodes see /usr/share/doc/motet/installation.md.
totem:
  version: 2
  cluster_name: motet
  transport: knet
  crypto_cipher: none
  crypto_hash: none
allow_unencrypted: yes
nodelist:
  - nodeid: 1
    name: node1
    ring0_addr: 127.0.0.1
quorum:
  provider: corosync_votequorum
