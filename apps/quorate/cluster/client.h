#pragma once
// Sends requests to the nodes of a cluster, starting from the endpoints that the user gave.
//
// Blocking, with a timeout per node. Not thread-safe.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "doctor/node_response.h"
#include "net/client/node_connection.h"
#include "net/client/security.h"

namespace quorate {

inline constexpr std::string_view kDescribeMethod = "/quorate.v1.Membership/Describe";

using doctor::endpoint_of_url;
using doctor::MembershipView;
using doctor::NodeResponse;

class ClusterClient {
 public:
  /// `endpoints`: comma-separated "host:port". If any starts with https://, all use TLS.
  ClusterClient(std::string_view endpoints, client::Security security, client::CallLimits limits);
  explicit ClusterClient(std::string_view endpoints, client::Security security = {}, int timeout_ms = 5000)
      : ClusterClient(endpoints, std::move(security), client::CallLimits{.connect_timeout_ms = timeout_ms}) {}
  /// The copy has its own connections. Another thread may be in other.call() meanwhile.
  ClusterClient(const ClusterClient& other)
      : endpoints_(other.endpoints_), security_(other.security_), limits_(other.limits_) {}
  ClusterClient& operator=(const ClusterClient&) = delete;

  /// Only fetch_view() changes their order.
  [[nodiscard]] const std::vector<std::string>& endpoints() const { return endpoints_; }
  /// Appends `endpoint`, unless it is known.
  void add_endpoint(const std::string& endpoint);

  /// The settings for other connections to the same nodes.
  [[nodiscard]] const client::Security& security() const { return security_; }
  /// The timeout for connecting to a node. It also limits query_all(), fetch_view() and inspect(), for each node.
  [[nodiscard]] int timeout_ms() const { return limits_.connect_timeout_ms; }
  /// From now on, query_all() says on stderr which nodes it waits for. `command` begins that line.
  void announce_waits(std::string_view command) { announcing_command_ = command; }
  /// Queries the nodes at the endpoints, and the other members that they report. A member to which the leader has no
  /// link gets only a short timeout.
  [[nodiscard]] std::vector<NodeResponse> query_all(const v1::DescribeRequest& wanted = {});
  /// Returns the leader's view, or else that of the most up-to-date node. Fails if no node responded.
  [[nodiscard]] Result<MembershipView> fetch_view();
  /// Sends a change to one node: the leader, if fetch_view() has found it. Tries the next node only if the connection
  /// fails, because a request that was sent may have been applied. After a denial it also tries the unix sockets, where
  /// the caller may have more rights. The error says if the outcome is unknown.
  [[nodiscard]] Result<std::string> change(std::string_view path, const std::string& request);
  [[nodiscard]] Result<std::string> change(std::string_view path, const google::protobuf::Message& request) {
    return change(path, request.SerializeAsString());
  }
  /// Sends an encoded read-only operator call to the first node that responds.
  [[nodiscard]] Result<std::string> inspect(const std::string& request);

  /// Sends one request to the node at `endpoint`, and keeps the connection for the next call.
  [[nodiscard]] Result<std::string> call(const std::string& endpoint, std::string_view path, std::string_view request);
  void disconnect(const std::string& endpoint) { connections_.erase(endpoint); }

 private:
  [[nodiscard]] std::vector<NodeResponse> query_once(const v1::DescribeRequest& wanted, int timeout_ms) const;

  std::vector<std::string> endpoints_;
  client::Security security_;
  client::CallLimits limits_;
  std::string announcing_command_;                             ///< empty: waits are not announced
  std::map<std::string, client::NodeConnection> connections_;  ///< by endpoint
};

/// Converts a failure of ClusterClient::call() for a command that retries after ErrorCode::busy. Any failure may be
/// temporary or limited to one member, except for missing rights.
[[nodiscard]] std::unexpected<Error> busy_unless_denied(const Error& error);

}  // namespace quorate
