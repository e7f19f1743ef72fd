#pragma once
// A command's gRPC connection to one node, which may be Quorate or etcd.
//
// Invariants:
//   1. A failed call is never repeated, because the node may have applied it.
//   2. A failed call closes the connection, and the next call opens a new one.
// Blocking. Owned by its caller, on one thread.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "net/client/rpc_client.h"

namespace quorate::client {

struct CallLimits {
  int connect_timeout_ms = 5000;
  int call_timeout_ms = connect_timeout_ms;  ///< how long the node may be silent during a call
  bool allows_large_responses = false;       ///< see RpcClient::allow_large_messages()
};

class NodeConnection {
 public:
  /// Does not connect yet.
  NodeConnection(Endpoint endpoint, CallLimits limits) : endpoint_(std::move(endpoint)), limits_(limits) {}
  /// Parses `endpoint` and connects to it.
  [[nodiscard]] static Result<NodeConnection> open(std::string_view endpoint, const Security& security,
                                                   CallLimits limits);

  /// Connects, unless the connection is open. If this fails, no request was sent.
  [[nodiscard]] Status connect();
  /// Connects if needed, and returns the last message of the response.
  [[nodiscard]] Result<std::string> call(std::string_view path, std::string_view request);
  void set_call_timeout(int timeout_ms) { limits_.call_timeout_ms = timeout_ms; }

 private:
  Endpoint endpoint_;
  CallLimits limits_;
  std::unique_ptr<RpcClient> client_;  ///< null while the connection is closed
};

}  // namespace quorate::client
