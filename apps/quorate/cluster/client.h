#pragma once
// Sends requests to the nodes of a cluster, starting from the endpoints that the user gave.
//
// Blocking, with a timeout per node. Not thread-safe.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cluster/membership_view.h"
#include "net/client/security.h"

namespace quorate {

struct NodeResponse {
  std::string endpoint;  ///< host:port
  Result<MembershipView> view;
};

class ClusterClient {
 public:
  /// `endpoints`: comma-separated "host:port". If any starts with https://, all use TLS.
  explicit ClusterClient(std::string_view endpoints, client::Security security = {}, int timeout_ms = 5000);

  /// The settings for other connections to the same nodes.
  [[nodiscard]] const client::Security& security() const { return security_; }
  [[nodiscard]] int timeout_ms() const { return timeout_ms_; }  ///< the timeout for each node
  /// Queries the nodes at the endpoints, and the other members that they report.
  [[nodiscard]] std::vector<NodeResponse> query_all(const v1::DescribeRequest& wanted = {});
  /// Returns the leader's view, or else that of the most up-to-date node. Fails if no node responded.
  [[nodiscard]] Result<MembershipView> fetch_view();
  /// Sends a change to one node: the leader, if fetch_view() has found it. Tries the next node only if the connection
  /// fails, because a request that was sent may have been applied.
  [[nodiscard]] Result<std::string> change(std::string_view path, const google::protobuf::Message& request);
  /// Sends an encoded read-only operator call to the first node that responds.
  [[nodiscard]] Result<std::string> inspect(const std::string& request);

 private:
  std::vector<std::string> endpoints_;
  client::Security security_;
  int timeout_ms_;
};

/// Returns the leader's view or, if the leader did not respond, the view of the most up-to-date node. Returns null if
/// no node responded.
[[nodiscard]] const MembershipView* best_view(const std::vector<NodeResponse>& responses);
/// The error of the first node that is up, but has refused the request. Null if there is none.
[[nodiscard]] const Error* find_refusal(const std::vector<NodeResponse>& responses);

/// Converts a client URL to an endpoint: "host:port" or "unix:PATH".
[[nodiscard]] std::string endpoint_of_url(const std::string& url);

}  // namespace quorate
