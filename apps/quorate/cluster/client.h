#pragma once
// The client with failover, for commands that also ask the nodes for their views of the cluster.
//
// Blocking, with a timeout per node. Not thread-safe.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "doctor/node_response.h"
#include "net/client/failover_client.h"
#include "net/client/retry.h"
#include "net/client/security.h"

namespace quorate {

inline constexpr std::string_view kDescribeMethod = "/quorate.v1.Membership/Describe";

using client::busy_unless_denied;
using doctor::endpoint_of_url;
using doctor::MembershipView;
using doctor::NodeResponse;

class ClusterClient : public client::FailoverClient {
 public:
  /// `endpoints`: comma-separated "host:port". If any starts with https://, all use TLS.
  ClusterClient(std::string_view endpoints, const client::Security& security, client::CallLimits limits);
  explicit ClusterClient(std::string_view endpoints, const client::Security& security = {}, int timeout_ms = 5000)
      : ClusterClient(endpoints, security, client::CallLimits{.connect_timeout_ms = timeout_ms}) {}
  /// The copy has its own connections. Another thread may be in other.call() meanwhile.
  ClusterClient(const ClusterClient& other) : FailoverClient(other), security_(other.security_) {}
  ClusterClient& operator=(const ClusterClient&) = delete;

  /// The settings for other connections to the same nodes.
  [[nodiscard]] const client::Security& security() const { return security_; }
  /// The timeout for connecting to a node. It also limits query_all() and fetch_view(), for each node.
  [[nodiscard]] int timeout_ms() const { return limits().connect_timeout_ms; }
  /// From now on, query_all() says on stderr which nodes it waits for. `command` begins that line.
  void announce_waits(std::string_view command) { announcing_command_ = command; }
  /// Queries the nodes at the endpoints, and the other members that they report. A member to which the leader has no
  /// link gets only a short timeout.
  [[nodiscard]] std::vector<NodeResponse> query_all(const v1::DescribeRequest& wanted = {});
  /// Returns the leader's view, or else that of the most up-to-date node. Fails if no node responded. Later calls
  /// start with the leader.
  [[nodiscard]] Result<MembershipView> fetch_view();
  using FailoverClient::change;
  [[nodiscard]] Result<std::string> change(std::string_view path, const google::protobuf::Message& request) {
    return change(path, request.SerializeAsString());
  }
  /// Sends an encoded read-only operator call to the first node that responds.
  [[nodiscard]] Result<std::string> inspect(const std::string& request);

 private:
  [[nodiscard]] std::vector<NodeResponse> query_once(const v1::DescribeRequest& wanted, int timeout_ms) const;

  client::Security security_;
  std::string announcing_command_;  ///< empty: waits are not announced
};

}  // namespace quorate
