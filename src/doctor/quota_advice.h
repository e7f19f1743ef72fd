#pragma once
// The advice of `quorate doctor` for the findings about etcd's quota.
//
// A NOSPACE alarm stays until an operator disarms it, so it may outlive its cause. The members' current sizes show
// that. No I/O.

#include <cstdint>
#include <span>
#include <vector>

#include "doctor/diagnosis/diagnosis.h"
#include "doctor/node_response.h"

namespace quorate::doctor {

enum class QuotaUse : std::uint8_t {
  has_room_again,  ///< each member responds, and uses less than half of its quota
  may_be_high,     ///< so it is worth asking what takes the space
};

/// The causes and consequences that are about the quota. They point into `diagnosis`.
[[nodiscard]] std::vector<Finding*> quota_findings_in(Diagnosis& diagnosis);

/// Adapts the advice of these findings to the sizes that the members report.
[[nodiscard]] QuotaUse advise_on_quota(std::span<Finding* const> findings, const std::vector<NodeResponse>& members);

}  // namespace quorate::doctor
