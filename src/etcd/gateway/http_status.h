#pragma once
// Maps gRPC status codes to HTTP responses, as etcd's gateway does. Pure.

#include <string>
#include <string_view>

#include "codec/json.h"
#include "net/rpc/server.h"

namespace quorate::etcd::gateway {

[[nodiscard]] constexpr int http_status_of(rpc::Code code) {
  switch (code) {
    case rpc::Code::ok: return 200;
    case rpc::Code::cancelled: return 499;
    case rpc::Code::invalid_argument:
    case rpc::Code::failed_precondition:
    case rpc::Code::out_of_range: return 400;
    case rpc::Code::unauthenticated: return 401;
    case rpc::Code::permission_denied: return 403;
    case rpc::Code::not_found: return 404;
    case rpc::Code::already_exists:
    case rpc::Code::aborted: return 409;
    case rpc::Code::resource_exhausted: return 429;
    case rpc::Code::unimplemented: return 501;
    case rpc::Code::unavailable: return 503;
    case rpc::Code::deadline_exceeded: return 504;
    case rpc::Code::unknown:
    case rpc::Code::internal:
    case rpc::Code::data_loss: break;
  }
  return 500;
}

[[nodiscard]] inline std::string error_json(rpc::Code code, std::string_view text) {
  return json::Object().number("code", static_cast<int>(code)).text("message", text).done();
}

[[nodiscard]] inline rpc::HttpResponse error_page(rpc::Code code, std::string_view text) {
  return {.status = http_status_of(code), .content_type = "application/json", .body = error_json(code, text)};
}

}  // namespace quorate::etcd::gateway
