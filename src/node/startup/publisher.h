#pragma once
// Publishes this member's name, client URLs and version at each start. The write must be committed and applied here,
// which proves that a majority is available. Until then, log messages explain what is missing.
//
// Owned by the node, on the loop.

#include <cstdint>
#include <functional>
#include <string>

#include "cluster/discovery/peer_probes.h"
#include "env/timer.h"
#include "node/context/node_context.h"
#include "node/interface/node_access.h"
#include "service/cluster_members.h"

namespace quorate::node {

class Publisher {
 public:
  /// Starts publishing to `group`, which stores the cluster's members. Calls `published` once, on success.
  Publisher(NodeAccess& node, GroupId group, std::function<void()> published);
  /// Call this after NodeOptions::published has changed.
  void publish_again();

 private:
  void publish(std::uint64_t);
  void on_response(std::uint64_t, const service::Response& response);
  [[nodiscard]] Status check_version_of_peers() const;
  void warn_of_late_limit() const;
  void probe_absent_peers(std::uint64_t);
  void explain(std::uint64_t);
  [[nodiscard]] std::string missing_majority() const;

  NodeAccess& node_;
  const GroupId group_;
  const NodeContext& context_;
  service::ClusterMembers& members_;
  std::function<void()> published_;  ///< empty after the first success
  bool is_publishing_ = true;
  bool has_changed_ = false;  ///< the request in progress has old URLs
  cluster::PeerProbes probes_;
  env::Timer retry_timer_{context_.loop, Callback<>::to<&Publisher::publish>(this)};
  /// `probe_timer_` and `explain_timer_` alternate: each one's callback arms the other.
  env::Timer probe_timer_{context_.loop, Callback<>::to<&Publisher::probe_absent_peers>(this)};
  env::Timer explain_timer_{context_.loop, Callback<>::to<&Publisher::explain>(this)};
};

}  // namespace quorate::node
