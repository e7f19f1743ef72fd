#pragma once
// The client with which all commands reach a cluster. It keeps a current endpoint, and fails over to the next.
// The caller says, by the function that it chooses, whether a request may be sent twice.
//
// Invariants:
//   1. Only call_any() and try_each() send a request again that a node may have applied.
//   2. A call tries each endpoint at most once, in a circle from the current one. retry.h says when to call again.
//   3. A failed call closes its connection.
// Blocking. Owned by its caller, on one thread.

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "net/client/node_connection.h"

namespace quorate::client {

class FailoverClient {
 public:
  /// Makes one call on an open connection.
  using Connection =
      std::move_only_function<Result<std::string>(std::string_view path, std::string_view request, int timeout_ms)>;
  /// Opens a connection. If it fails, the node has not received the caller's request.
  using Connect = std::function<Result<Connection>(const std::string& endpoint, const CallLimits& limits)>;

  /// See Endpoint::parse() for the `endpoints`. Does not connect yet.
  FailoverClient(std::vector<std::string> endpoints, Security security, CallLimits limits);
  /// For a caller that must check each new connection.
  FailoverClient(std::vector<std::string> endpoints, Connect connect, CallLimits limits);
  /// The copy has its own connections. Another thread may be in other.call() meanwhile.
  FailoverClient(const FailoverClient& other);
  FailoverClient& operator=(const FailoverClient& other) { return *this = FailoverClient(other); }
  FailoverClient(FailoverClient&&) noexcept = default;
  FailoverClient& operator=(FailoverClient&&) noexcept = default;

  // ---- These calls keep their connection for the next one.

  /// Calls this node, and no other. The current endpoint stays.
  [[nodiscard]] Result<std::string> call(const std::string& endpoint, std::string_view path, std::string_view request);
  /// Calls the current node. After a failure, the next one is current.
  [[nodiscard]] Result<std::string> call_current(std::string_view path, std::string_view request);
  /// Like call_current(), but first skips the nodes that accept no connection.
  [[nodiscard]] Result<std::string> call_reachable(std::string_view path, std::string_view request);

  /// For work that is safe to repeat, and needs several calls or a look at the response: runs `attempt` for one
  /// endpoint after the other, until it returns true. That endpoint stays current. `attempt` reaches it with call().
  bool try_each(const std::function<bool(const std::string& endpoint)>& attempt);

  // ---- These open a new connection, because the node may have closed an old one unnoticed.

  /// For a request that is safe to repeat: calls one node after the other, until one succeeds. The error of a node that
  /// is down does not hide that of a node that got the request.
  [[nodiscard]] Result<std::string> call_any(std::string_view path, std::string_view request);
  /// For an operator's change: calls the first node that accepts a connection. After a denial it also tries the unix
  /// sockets, where the caller may have more rights. The error says if the outcome is unknown.
  [[nodiscard]] Result<std::string> change(std::string_view path, std::string_view request);

  [[nodiscard]] const std::vector<std::string>& endpoints() const { return endpoints_; }
  /// The index of the current endpoint.
  [[nodiscard]] std::size_t position() const { return position_; }
  /// There must be an endpoint.
  [[nodiscard]] const std::string& current() const { return endpoints_[position_]; }
  /// Makes the endpoint with this index current. The connections stay open.
  void set_position(std::size_t position) { position_ = position; }
  /// Closes the connection to the current endpoint, and makes the next one current.
  void use_next();
  /// Appends `endpoint`, unless it is known.
  void add_endpoint(const std::string& endpoint);
  /// The first of them becomes current.
  void set_endpoints(std::vector<std::string> endpoints);
  void disconnect_all() { connections_.clear(); }

  [[nodiscard]] const CallLimits& limits() const { return limits_; }
  void set_limits(const CallLimits& limits) { limits_ = limits; }
  void set_call_timeout(int timeout_ms) { limits_.call_timeout_ms = timeout_ms; }

 private:
  /// Connects, unless a connection is kept.
  [[nodiscard]] Status keep_connection(const std::string& endpoint);

  std::vector<std::string> endpoints_;
  Connect connect_;
  CallLimits limits_;
  std::size_t position_ = 0;
  std::map<std::string, Connection> connections_;  ///< by endpoint
};

/// For a FailoverClient::Connect function that has opened `node`.
[[nodiscard]] FailoverClient::Connection as_connection(NodeConnection node);

/// True if a node may have begun to work on the request that failed with `error`.
[[nodiscard]] bool may_have_started(const Error& error);

}  // namespace quorate::client
