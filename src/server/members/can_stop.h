#pragma once
// Exposes the check whether a member can safely stop (node/can_stop/can_stop_check.h) and would come back, as the
// /can-stop endpoint and as the operator call behind `quorate member can-stop`.

#include <memory>
#include <string_view>

#include "net/rpc/server.h"
#include "node/node.h"
#include "service/operator_call.h"

namespace quorate::server {

/// The request is the member id in hexadecimal. The response is the reason why that member cannot safely stop, or
/// empty if it can.
inline constexpr std::string_view kCanStopCall = "node/can-stop";

[[nodiscard]] service::OperatorCall can_stop_call(node::Node& node);
/// Serves /can-stop: responds with 200 if the local member can safely stop, otherwise with 503 and the reason.
void serve_can_stop(node::Node& node, std::shared_ptr<rpc::HttpResponder> responder);

}  // namespace quorate::server
