#pragma once
// Formats the output of `quorate status`: one line per member and per service, and the diagnosis. No I/O.

#include <cstdint>
#include <string>

#include "cluster/service_protocols.h"
#include "cluster/zones.h"
#include "doctor/cluster_diagnosis.h"

namespace quorate {

/// A line with the age of each service's last restorable point; empty if no member knows of a backup.
[[nodiscard]] std::string describe_backups(const health::ClusterSummary& summary);

[[nodiscard]] std::string describe_status(const doctor::ClusterObservations& observed,
                                          const doctor::ClusterDiagnosis& diagnosis, const ServiceProtocols& protocols);
[[nodiscard]] std::string status_as_json(const doctor::ClusterObservations& observed,
                                         const doctor::ClusterDiagnosis& diagnosis, const ServiceProtocols& protocols);
/// The same fields, for a cluster of which no node has responded.
[[nodiscard]] std::string failed_status_as_json(const Error& error);

}  // namespace quorate
