# The scope of each pytest module: the gate, or a part of --all. A module that is in no list stops the run.
#
# The gate has the modules that take seconds, the stored data of all releases, and each product's real clients through crashes and
# restores. Look at the time of the phase `real-processes` before you add one.

assign(gate system
  allocations audit auth back_pressure backup_repository backup_role browsers bundle caught_up clock command_line counts damaged_log
  descriptors floods formats gateway grammar header_terms health kill large_revisions leader_leaves log_lines log_rotation members metrics
  mistakes names old_copies old_data operator_proto operator_rights page_access pause pd_api peer_port power_loss protocol purge
  references register settings start_configurations tls traces websockets wire)
assign(system system
  alone arguments audit_model backup backup_bucket backup_rights backup_unattended bad_sectors bench busy_loop client_memory
  client_threads copies costly_requests costs current_copies data_comparison dev doctor erasure fair_shares fatal_entry file_checks
  forged_files full_resources hostile_bytes ipv6 join large_deletion large_requests lasting_faults log_retention maintenance minority
  nemesis network_cut operators overload password_reset placement quorum_sizes range_command range_transactions reload resumed_watches
  retries retry_storm rolled_back_disks rolling_restart safe_point saved_index serving sick_leader simulator slow_links snapshot soak
  space stalled_disks survey tikv_port usage zookeeper_sessions)

assign(gate system/library c guest locks machines on_disk operations projects sharded stored_counters)
assign(system system/library examples groups sqlite)

assign(gate compat
  answers curator etcd_proxies etcd_samples etcdctl etcdctl_snapshot gateway_answers kazoo kubernetes move_zookeeper python_etcd3
  tikv_clients tikv_transactions zookeeper_answers zookeeper_backup zookeeper_batches zookeeper_c_client zookeeper_members
  zookeeper_throttle zookeeper_uses)
assign(compat compat
  etcdctl_auth follow_etcd going_back_to_etcd going_back_to_zookeeper import_etcd import_zookeeper restore_runbook setting_spellings
  switch_from_etcd tikv_oldest_client wrong_starts zookeeper_config zookeeper_monitoring zookeeper_replacement)

assign(gate packages alert_rules rendered_chart)
assign(packages packages compose packages systemd)
assign(web web accessibility learn operate play tasks without_server)
assign(chart kubernetes availability gitops harness lifecycle recovery)
assign(kubernetes kubernetes kubeadm live_migration)

# The gate runs these with the other protocols too. The part of each protocol has all other modules that depend on it.
set(with_every_protocol system/kill compat/kazoo)
