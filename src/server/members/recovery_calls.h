#pragma once
// The operator calls with which `quorate range recover` recovers a lost quorum (cluster/recovery/recovery_step.h). Both
// work without a leader. Format: docs/internals/formats/operator_calls.md.

#include <functional>
#include <string_view>

#include "group/quorum_recovery.h"
#include "node/node.h"
#include "service/operator_call.h"

namespace quorate::server {

inline constexpr std::string_view kSurveyCall = "node/survey";  ///< response: cluster::Survey
/// The request is a group::QuorumRecovery. The caller must be root; see cluster::Rights.
inline constexpr std::string_view kRecoverCall = "node/recover";

/// `has_force_flag`: the process was started with --force-new-cluster. `reopen` is called when the node has stored a
/// new step, which takes effect at its next start. It must begin to stop the node. The cluster's protocol must have a
/// log.
void add_recovery_calls(const node::Node& node, bool has_force_flag,
                        std::function<void(const group::QuorumRecovery&)> reopen, service::OperatorCalls& calls);

}  // namespace quorate::server
