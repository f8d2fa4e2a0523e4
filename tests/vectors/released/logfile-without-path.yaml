# A log file that is wanted and not named.
totem:
  version: 2
nodelist:
  - {nodeid: 1, ring0_addr: 127.0.0.1}
logging:
  logger_subsys:
    - {subsys: QUORUM, to_logfile: yes}
