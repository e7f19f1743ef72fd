#pragma once
// A client's connection. The protocol is detected from the first bytes, and a session for that protocol takes over.

#include <memory>

#include "net/rpc/server.h"

namespace quorate::rpc {

/// Creates a connection that serves gRPC and HTTP. The handlers and `output` must outlive it.
[[nodiscard]] std::unique_ptr<Connection> make_connection(const ServerLimits& limits, Handler& handler,
                                                          HttpHandler& http, Output& output);

}  // namespace quorate::rpc
