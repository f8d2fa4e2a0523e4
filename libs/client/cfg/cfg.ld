/* What cfg.map leaves without a version has one since Corosync 3.1.9. Libraries that were built there ask for these names. */
"corosync_cfg_get_node_addrs@COROSYNC_CFG_0.82" = corosync_cfg_get_node_addrs;
"corosync_cfg_kill_node@COROSYNC_CFG_0.82" = corosync_cfg_kill_node;
"corosync_cfg_local_get@COROSYNC_CFG_0.82" = corosync_cfg_local_get;
"corosync_cfg_reload_config@COROSYNC_CFG_0.82" = corosync_cfg_reload_config;
"corosync_cfg_reopen_log_files@COROSYNC_CFG_0.82" = corosync_cfg_reopen_log_files;
"corosync_cfg_replyto_shutdown@COROSYNC_CFG_0.82" = corosync_cfg_replyto_shutdown;
"corosync_cfg_try_shutdown@COROSYNC_CFG_0.82" = corosync_cfg_try_shutdown;
