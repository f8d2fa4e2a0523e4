/* What quorum.map leaves without a version has one since Corosync 3.1.9. Libraries that were built there ask for these names. */
"quorum_context_get@COROSYNC_QUORUM_1.0" = quorum_context_get;
"quorum_context_set@COROSYNC_QUORUM_1.0" = quorum_context_set;
"quorum_fd_get@COROSYNC_QUORUM_1.0" = quorum_fd_get;
"quorum_model_initialize@COROSYNC_QUORUM_1.0" = quorum_model_initialize;
"quorum_trackstart@COROSYNC_QUORUM_1.0" = quorum_trackstart;
"quorum_trackstop@COROSYNC_QUORUM_1.0" = quorum_trackstop;
