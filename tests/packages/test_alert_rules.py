"""promtool's unit tests of packaging/monitoring/alerts.yml. test_compose.py checks the rules against real nodes."""

import json
import pathlib
import re
import subprocess

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROMTOOL = ROOT / "build/peers/prometheus/usr/bin/promtool"
RULES = ROOT / "packaging/monitoring/alerts.yml"
ALERTS = {rule["alert"]: rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]}
N1 = {"instance": "n1"}
N2 = 'instance="n2"'

#: For each alert: the minute at which it is checked, its labels, and its inputs. An input is a metric, its labels (on n1, unless they
#: have N2), values that fire the alert, and values that do not. The values are one minute apart, in promtool's notation.
CASES = {
    "QuorateClusterDown": (2, {}, [("up", "", "0x4", "0 0 0 1 1"), ("up", N2, "0x4", "1x4")]),
    "QuorateNoLeader": (2, {"service": "zookeeper"}, [
        ("quorate_service_has_leader", 'service="etcd"', "1x2", "1x2"),
        ("quorate_service_has_leader", 'service="zookeeper"', "0x2", "0x2"),
        ("quorate_service_has_leader", f'service="zookeeper",{N2}', "0x2", "1x2")]),
    "QuorateMemberDown": (4, N1, [("up", "", "0x4", "1 1 0 0 0"), ("up", N2, "1x4", "1x4")]),
    "QuorateMemberNotServing": (6, {**N1, "service": "etcd"}, [("quorate_service_serving", 'service="etcd"', "0x6", "0 0 0 1 0 0 0")]),
    "QuorateMemberDisconnected": (4, {}, [
        ("etcd_network_active_peers", 'Remote="2"', "0x4", "0x4"), ("etcd_network_active_peers", 'Remote="3"', "1x4", "1x4"),
        ("up", "", "1x4", "1x4"), ("up", N2, "1x4", "1 1 0 0 0")]),
    "QuorateMemberRestarting": (10, N1, [("process_start_time_seconds", "", "0+60x10", "0x5 300x5")]),
    "QuorateRestartBlocked": (6, N1, [("quorate_restart_blocked", "", "1x6", "0x3 1x2")]),
    "QuorateCertificateExpiring": (1, {**N1, "file": "ca.crt"}, [
        ("quorate_certificate_expiry_timestamp_seconds", 'file="ca.crt"', "2500000x1", "2700000x1")]),
    "QuorateFrequentElections": (20, {}, [("etcd_server_leader_changes_seen_total", "", "0+1x20", "0x9 1 2 3x9")]),
    "QuorateSlowDisk": (15, N1, [
        ("etcd_disk_wal_fsync_duration_seconds_bucket", 'le="0.256"', "0+90x15", "0+995x15"),
        ("etcd_disk_wal_fsync_duration_seconds_bucket", 'le="1.024"', "0+100x15", "0+1000x15"),
        ("etcd_disk_wal_fsync_duration_seconds_bucket", 'le="+Inf"', "0+100x15", "0+1000x15")]),
    "QuorateLogRepairStalled": (11, N1, [("quorate_groups_in_repair", "", "1x11", "0x8 1x3")]),
    "QuorateRollbackRepairStalled": (11, N1, [("quorate_disk_rolled_back", "", "1x11", "0x8 1x3")]),
    "QuorateHistoryForked": (1, N1, [("quorate_quarantined", "", "0 1", "0 0"), ("quorate_diverged_peers", "", "0 0", "0 0")]),
    "QuorateBackupFailing": (20, {"task": "retention"}, [("quorate_backup_failing", 'service="etcd",task="retention"', "1x20", "0x9 1 0x10")]),
    "QuorateBackupOverdue": (10, {"service": "etcd"}, [
        ("quorate_backup_restorable_timestamp_seconds", 'service="etcd"', "0 60 0x8", "0+60x10"),
        ("quorate_backup_max_age_seconds", 'service="etcd"', "300 300 0x8", "300x10")]),
    "QuorateReplicasDiffer": (15, N1, [("quorate_replica_mismatches_total", "", "0x12 1x3", "0x15")]),
    "QuorateResourceNearlyFull": (6, {**N1, "resource": "memory"}, [("quorate_resource_nearly_full", 'resource="memory"', "1x6", "0x3 1x2")]),
    "QuorateResourceFull": (2, {**N1, "resource": "inodes"}, [("quorate_resource_full", 'resource="inodes"', "1x2", "0 0 1")]),
    "QuorateAuditRecordsDropped": (15, {**N1, "reason": "queue_full"}, [
        ("quorate_audit_dropped_records_total", 'reason="queue_full"', "0x12 1x3", "0 1x15")]),
    "QuorateClientMemoryExhausted": (15, N1, [("quorate_client_memory_cut_offs_total", "", "0x12 1x3", "0 1x15")]),
    "QuorateEtcdQuotaNearlyFull": (11, {}, [
        ("etcd_mvcc_db_total_size_in_bytes", "", "81x11", "79x11"), ("etcd_server_quota_backend_bytes", "", "100x11", "100x11"),
        ("etcd_mvcc_db_total_size_in_bytes", N2, "1x11", "1x11"), ("etcd_server_quota_backend_bytes", N2, "0x11", "0x11")]),
    "QuorateEtcdNoSpace": (1, {}, [("etcd_debugging_server_alarms", 'alarm_type="NOSPACE"', "1 1", "1 stale")]),
    "QuorateEtcdCorrupt": (1, {}, [("etcd_debugging_server_alarms", 'alarm_type="CORRUPT"', "1 1", "1 stale")]),
    "QuorateEtcdRequestsFailing": (15, {}, [
        ("grpc_server_handled_total", 'grpc_type="unary",grpc_code="OK"', "0+80x15", "0+80x15"),
        ("grpc_server_handled_total", 'grpc_type="unary",grpc_code="NotFound"', "0+10x15", "0+10x15"),
        ("grpc_server_handled_total", 'grpc_type="unary",grpc_code="Unavailable"', "0+6x15", "0+4x15"),
        ("grpc_server_handled_total", 'grpc_type="bidi_stream",grpc_code="Unavailable"', "0+50x15", "0+50x15")]),
    "QuorateZooKeeperRejectsConnections": (15, N1, [("connection_rejected", "", "0+1x15", "0x12 9x3")]),
    "QuorateRangesUnavailable": (2, {"key_space": "raw"}, [
        ("quorate_ranges_unwell", 'key_space="raw",problem="no_leader"', "1x2", "0 0 1"),
        ("quorate_ranges_unwell", 'key_space="raw",problem="few_replicas"', "1x2", "1x2")]),
    "QuorateRangesUnderReplicated": (61, {"key_space": "txn"}, [
        ("quorate_ranges_unwell", 'key_space="txn",problem="few_replicas"', "1x61", "0x10 1x51")]),
    "QuorateGarbageCollectionBlocked": (6, {}, [("quorate_txn_safe_point_overdue_seconds", "", "3601x6", "3000x6")]),
}


def promtool(*words):
    done = subprocess.run([PROMTOOL, *words], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def expectation(alert, minute, labels):
    """The alert fires once, with these labels. They must include every label that its annotations use."""
    rule = ALERTS[alert]
    annotations = {name: re.sub(r"{{ \$labels\.(\w+) }}", lambda use: labels[use[1]], text) for name, text in rule["annotations"].items()}
    return {"alertname": alert, "eval_time": f"{minute}m",
            "exp_alerts": [{"exp_labels": {**labels, **rule["labels"]}, "exp_annotations": annotations}]}


def test_the_rules_are_valid():
    promtool("check", "rules", "--lint-fatal", RULES)


def test_each_alert_has_a_severity_and_a_runbook():
    """tools/check_documents.py checks that the headings exist."""
    for rule in ALERTS.values():
        assert rule["labels"]["severity"] in ("warning", "critical")
        assert re.fullmatch(r"docs/[\w/-]+\.md#[\w-]+", rule["annotations"]["runbook"])


def test_each_alert_fires_in_one_case_and_not_in_another(tmp_path):
    """Each case is a job of its own, and all jobs are evaluated together. So an alert must also ignore the inputs of the others."""
    assert CASES.keys() == ALERTS.keys()
    series, expected = [], []
    for alert, (minute, labels, inputs) in CASES.items():
        job = f"quorate-{alert}"
        expected.append(expectation(alert, minute, {"job": job, **labels}))
        for metric, more, firing, quiet in inputs:
            more = more if N2 in more else f'instance="n1",{more}'
            series += [{"series": f'{metric}{{job="{job}",{more}}}', "values": firing},
                       {"series": f'{metric}{{job="{job}-quiet",{more}}}', "values": quiet}]
    no_targets = {"interval": "1m", "alert_rule_test": [expectation("QuorateClusterDown", 2, {})]}
    tests = [{"interval": "1m", "input_series": series, "alert_rule_test": expected}, no_targets]
    (tmp_path / "tests.yml").write_text(json.dumps({"rule_files": [str(RULES)], "tests": tests}))
    promtool("test", "rules", tmp_path / "tests.yml")
