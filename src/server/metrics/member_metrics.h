#pragma once
// Reads a running member's state for the part of /metrics that no product provides.
//
// Called on the loop, for each scrape. node_metrics.h defines the metrics that need no node.

#include "admission/admission.h"
#include "env/posix/files.h"
#include "net/rpc/client_memory.h"
#include "node/node.h"
#include "server/config/options.h"
#include "server/logging/audit_log.h"
#include "server/metrics/metrics.h"
#include "server/metrics/trace_counts.h"

namespace quorate::server {

struct MemberMetricSources {
  node::Node& node;
  const ServerOptions& options;
  const posix::PosixFiles& files;
  const AuditLog& audit_log;
  const rpc::ClientMemory& client_memory;
  const admission::Admission& admission;
  const TraceCounts& traces;
};

void add_member_metrics(Metrics& metrics, const MemberMetricSources& sources);

}  // namespace quorate::server
