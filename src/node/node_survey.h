#pragma once
// Takes the survey of a running node, for the recovery of a lost quorum (cluster/recovery/survey.h).

#include <cstdint>

#include "cluster/recovery/survey.h"

namespace quorate::node {

class Node;

/// An upper bound for the number of ids that any key space has used for the ranges on this node. It includes a margin
/// for the splits that are only in their logs.
[[nodiscard]] std::uint64_t used_range_ids_of(const Node& node);

/// The node's protocol must have a log. Blocking: reads a small file.
[[nodiscard]] Result<cluster::Survey> survey_of(const Node& node);

}  // namespace quorate::node
