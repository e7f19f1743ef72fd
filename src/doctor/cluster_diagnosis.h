#pragma once
// Turns the observations of a cluster into its diagnosis (diagnosis/diagnosis.h). `quorate status`, `quorate doctor`
// and the web UI only format the result. Pure functions.

#include <cstdint>
#include <string>
#include <string_view>

#include "doctor/diagnosis/diagnosis.h"
#include "doctor/observations.h"

namespace quorate::doctor {

struct ClusterDiagnosis : Diagnosis {
  health::ClusterSummary summary;
};

/// The products' part in a diagnosis.
struct ProductFindings {
  // A node that is catching up sends no health report. These two build one for the service that owns the membership.
  health::ServiceReport (*report_at)(std::uint64_t revision) = nullptr;
  Finding (*alarm_of)(bool is_no_space, const std::string& member) = nullptr;
  std::string_view warning_kind;  ///< see Evidence::warning_kinds
};

/// At least one of the responses must contain a MembershipView.
[[nodiscard]] ClusterDiagnosis diagnose_cluster(const ClusterObservations& observed, const ProductFindings& products);

/// The member's state for a table: its role if it works, or else "not ready", "frozen", "partitioned", "down", ...
[[nodiscard]] std::string state_of_member(const ClusterObservations& observed, const ClusterDiagnosis& diagnosis,
                                          const MembershipView& view, const v1::MemberDescription& member);

}  // namespace quorate::doctor
