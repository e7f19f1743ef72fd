#pragma once
// The table of a member's operator calls: those of the node itself, and those that its frontends add.
//
// The calls run on the loop. Format: docs/internals/formats/operator_calls.md.

#include <functional>
#include <vector>

#include "group/quorum_recovery.h"
#include "server/hosted_service.h"

namespace quorate::server {

/// All of them must outlive the calls.
struct OperatorCallSources {
  node::Node& node;
  const ServerOptions& options;
  const consensus::Protocol& protocol;
  admission::Admission& admission;
  const std::vector<ServiceFrontend*>& frontends;
};

/// For `reopen`, see add_recovery_calls().
[[nodiscard]] service::OperatorCalls operator_calls_of(const OperatorCallSources& sources,
                                                       std::function<void(const group::QuorumRecovery&)> reopen);

}  // namespace quorate::server
