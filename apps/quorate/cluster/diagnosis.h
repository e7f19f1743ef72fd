#pragma once
// Turns the observations of a cluster into its diagnosis (node/health/diagnosis.h). `quorate status`, `quorate doctor`
// and the web UI only format the result. Pure functions.

#include <string>

#include "cluster/observations.h"
#include "node/health/diagnosis.h"

namespace quorate {

struct ClusterDiagnosis : health::Diagnosis {
  health::ClusterSummary summary;
};

/// At least one of the responses must contain a MembershipView.
[[nodiscard]] ClusterDiagnosis diagnose_cluster(const ClusterObservations& observed);

/// The member's state for a table: its role if it works, or else "not ready", "frozen", "partitioned", "down", ...
[[nodiscard]] std::string state_of_member(const ClusterObservations& observed, const ClusterDiagnosis& diagnosis,
                                          const MembershipView& view, const v1::MemberDescription& member);

}  // namespace quorate
