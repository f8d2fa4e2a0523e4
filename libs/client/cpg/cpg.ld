/* What cpg.map leaves without a version has one since Corosync 3.1.9. Libraries that were built there ask for these names. */
"cpg_flow_control_state_get@COROSYNC_CPG_1.0" = cpg_flow_control_state_get;
"cpg_iteration_finalize@COROSYNC_CPG_1.0" = cpg_iteration_finalize;
"cpg_iteration_initialize@COROSYNC_CPG_1.0" = cpg_iteration_initialize;
"cpg_iteration_next@COROSYNC_CPG_1.0" = cpg_iteration_next;
"cpg_local_get@COROSYNC_CPG_1.0" = cpg_local_get;
"cpg_max_atomic_msgsize_get@COROSYNC_CPG_1.0" = cpg_max_atomic_msgsize_get;
"cpg_model_initialize@COROSYNC_CPG_1.0" = cpg_model_initialize;
"cpg_zcb_mcast_joined@COROSYNC_CPG_1.0" = cpg_zcb_mcast_joined;
