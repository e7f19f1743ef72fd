#pragma once
// The products' part in the diagnosis of a cluster.

#include "doctor/cluster_diagnosis.h"
#include "etcd/hosting/health_findings.h"
#include "ranges/admin/blocker_text.h"

namespace quorate {

inline constexpr doctor::ProductFindings kProductFindings{
    .report_at = etcd::etcd_health, .alarm_of = etcd::etcd_alarm, .warning_kind = ranges::kBlockedFinding};

}  // namespace quorate
