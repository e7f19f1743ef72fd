#pragma once
// Asks the node whether a member may stop (node/stop_check.h): the page /can-stop, and the call of
// `quorate member can-stop`.

#include <memory>
#include <string_view>

#include "net/rpc/server.h"
#include "node/node.h"
#include "service/operator_call.h"

namespace quorate::server {

/// Its request is the member's id in hexadecimal. Its answer is the objection, or empty.
inline constexpr std::string_view kCanStopCall = "node/can-stop";

[[nodiscard]] service::OperatorCall can_stop_call(node::Node& node);
/// About this member: 200, or 503 with the objection.
void serve_can_stop(node::Node& node, std::shared_ptr<rpc::HttpResponder> responder);

}  // namespace quorate::server
