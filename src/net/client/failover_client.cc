#include "net/client/failover_client.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace quorate::client {
namespace {

/// Covers the server's request timeout, so that the node can say that a change has timed out.
constexpr CallLimits kChangeLimits{.connect_timeout_ms = 10'000};

Error no_endpoint() { return {ErrorCode::invalid, "no endpoint given"}; }

/// True if `later` tells the user more than the `earlier` error of another node.
bool replaces(const Error& later, const Error& earlier) {
  return later.lacks_rights() || !(earlier.lacks_rights() || may_have_started(earlier));
}

FailoverClient::Connect connect_with(Security security) {
  return [security = std::move(security)](const std::string& endpoint,
                                          const CallLimits& limits) -> Result<FailoverClient::Connection> {
    Result<NodeConnection> node = NodeConnection::open(endpoint, security, limits);
    QUORATE_TRY(node);
    return as_connection(std::move(*node));
  };
}

}  // namespace

FailoverClient::Connection as_connection(NodeConnection node) {
  return [node = std::move(node)](std::string_view path, std::string_view request, int timeout_ms) mutable {
    node.set_call_timeout(timeout_ms);
    return node.call(path, request);
  };
}

bool may_have_started(const Error& error) {
  return error.code == ErrorCode::refused || error.code == ErrorCode::no_response;
}

FailoverClient::FailoverClient(std::vector<std::string> endpoints, Security security, CallLimits limits)
    : FailoverClient(std::move(endpoints), connect_with(std::move(security)), limits) {}

FailoverClient::FailoverClient(std::vector<std::string> endpoints, Connect connect, CallLimits limits)
    : endpoints_(std::move(endpoints)), connect_(std::move(connect)), limits_(limits) {}

FailoverClient::FailoverClient(const FailoverClient& other)
    : endpoints_(other.endpoints_), connect_(other.connect_), limits_(other.limits_), position_(other.position_) {}

Status FailoverClient::keep_connection(const std::string& endpoint) {
  if (!connections_.contains(endpoint)) {
    Result<Connection> connection = connect_(endpoint, limits_);
    QUORATE_TRY(connection);
    connections_.emplace(endpoint, std::move(*connection));
  }
  return {};
}

Result<std::string> FailoverClient::call(const std::string& endpoint, std::string_view path, std::string_view request) {
  QUORATE_TRY(keep_connection(endpoint));
  Result<std::string> response = connections_.at(endpoint)(path, request, limits_.call_timeout_ms);
  if (!response) {
    connections_.erase(endpoint);
  }
  return response;
}

Result<std::string> FailoverClient::call_current(std::string_view path, std::string_view request) {
  if (endpoints_.empty()) {
    return std::unexpected(no_endpoint());
  }
  Result<std::string> response = call(current(), path, request);
  if (!response) {
    use_next();
  }
  return response;
}

Result<std::string> FailoverClient::call_reachable(std::string_view path, std::string_view request) {
  Error error = no_endpoint();
  for (std::size_t tried = 0; tried < endpoints_.size(); ++tried, use_next()) {
    const Status connected = keep_connection(current());
    if (connected) {
      return call_current(path, request);
    }
    error = connected.error();
  }
  return std::unexpected(std::move(error));
}

bool FailoverClient::try_each(const std::function<bool(const std::string& endpoint)>& attempt) {
  for (std::size_t tried = 0; tried < endpoints_.size(); ++tried, use_next()) {
    if (attempt(current())) {
      return true;
    }
  }
  return false;
}

Result<std::string> FailoverClient::call_any(std::string_view path, std::string_view request) {
  Result<std::string> result = std::unexpected(no_endpoint());
  try_each([&](const std::string& endpoint) {
    connections_.erase(endpoint);
    Result<std::string> response = call(endpoint, path, request);
    connections_.erase(endpoint);
    if (response || replaces(response.error(), result.error())) {
      result = std::move(response);
    }
    return result.has_value();
  });
  return result;
}

Result<std::string> FailoverClient::change(std::string_view path, std::string_view request) {
  Error error = no_endpoint();
  std::optional<Error> denial;
  for (std::size_t tried = 0; tried < endpoints_.size(); ++tried, use_next()) {
    if (denial && !current().starts_with("unix:")) {
      continue;
    }
    Result<Connection> connection = connect_(current(), kChangeLimits);
    if (!connection) {
      error = connection.error();
      continue;
    }
    Result<std::string> response = (*connection)(path, request, kChangeLimits.call_timeout_ms);
    if (!response && may_take_effect(response.error())) {
      return std::unexpected(response.error()
                                 .with_context("the outcome is unknown")
                                 .with_advice("the change may still take effect, so check before you repeat it"));
    }
    if (response || response.error().code != ErrorCode::permission_denied) {
      return response;
    }
    denial = response.error();
  }
  return std::unexpected(denial.value_or(error));
}

void FailoverClient::use_next() {
  connections_.erase(current());
  position_ = (position_ + 1) % endpoints_.size();
}

void FailoverClient::add_endpoint(const std::string& endpoint) {
  if (std::ranges::count(endpoints_, endpoint) == 0) {
    endpoints_.push_back(endpoint);
  }
}

void FailoverClient::set_endpoints(std::vector<std::string> endpoints) {
  endpoints_ = std::move(endpoints);
  position_ = 0;
}

}  // namespace quorate::client
