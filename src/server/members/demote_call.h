#pragma once
// The operator call behind `quorate member set --keep-others`. It makes a voter a learner, which etcd's API cannot do.

#include <string_view>

#include "node/node.h"
#include "service/operator_call.h"

namespace quorate::server {

/// The request is the member id in hexadecimal, and the response is empty. Only root may call it.
inline constexpr std::string_view kDemoteCall = "node/demote";

/// The result must be destroyed before `node`. The cluster's protocol must have a log.
[[nodiscard]] service::OperatorCall demote_call(node::Node& node);

}  // namespace quorate::server
