#include "net/client/node_connection.h"

namespace quorate::client {

Result<NodeConnection> NodeConnection::open(std::string_view endpoint, const Security& security, CallLimits limits) {
  Result<Endpoint> parsed = Endpoint::parse(endpoint, security);
  QUORATE_TRY(parsed);
  NodeConnection connection(std::move(*parsed), limits);
  QUORATE_TRY(connection.connect());
  return connection;
}

Status NodeConnection::connect() {
  if (client_ != nullptr) {
    return {};
  }
  Result<Socket> socket = connect_to(endpoint_, limits_.connect_timeout_ms);
  QUORATE_TRY(socket);
  client_ = std::make_unique<RpcClient>(std::move(*socket), endpoint_);
  if (limits_.allows_large_responses) {
    client_->allow_large_messages();
  }
  return {};
}

Result<std::string> NodeConnection::call(std::string_view path, std::string_view request) {
  QUORATE_TRY(connect());
  client_->set_timeout(limits_.call_timeout_ms);
  std::string response;
  const Status done = client_->call(path, request, [&response](std::string_view message) {
    response = message;
    return Status();
  });
  if (!done) {
    client_.reset();
    return std::unexpected(done.error());
  }
  return response;
}

}  // namespace quorate::client
