#pragma once
// Serves ZooKeeper's `reconfig`: it changes the cluster membership, as `quorate member` does.
//
//   ReadIndex -> validate -> change members one at a time -> wait for the tree's group -> /zookeeper/config -> respond
//
// A node serves one request at a time. If a change is refused, the earlier changes are not rolled back.
// Owned by the group's service, on the loop.

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "env/timer.h"
#include "service/cluster_members.h"
#include "service/engine/request_engine.h"
#include "zookeeper/service/audit/write_auditor.h"
#include "zookeeper/service/reconfig_request.h"
#include "zookeeper/service/znode_config.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {

class Reconfiguration {
 public:
  /// The response to a reconfig request. Empty if the outcome is unknown.
  using Result = std::optional<tree::ReadResult>;
  using End = std::function<void(std::uint64_t connection, const Result& result)>;

  /// `end` receives the result of each request. If `config.members` is null, submit() must not be called.
  /// `auditor` may be null.
  Reconfiguration(service::EngineContext& context, service::RequestEngine& engine, const tree::Store& store,
                  const ZnodeConfig& config, const WriteAuditor* auditor, End end)
      : context_(context),
        engine_(engine),
        store_(store),
        members_(config.members),
        fewest_voters_(config.lists_single_server ? 1 : 2),
        skips_acl_(config.skips_acl),
        auditor_(auditor),
        end_(std::move(end)) {}

  /// Queues a reconfig request. The `end` callback is called exactly once, later, unless the service shuts down.
  void submit(std::uint64_t connection, WriteAuditor::Write request);
  void shut_down();

 private:
  using Step = void (Reconfiguration::*)();
  struct PendingRequest {
    std::uint64_t connection = 0;
    WriteAuditor::Write write;
  };

  void begin();
  void on_fresh(std::uint64_t, const service::Response& response);
  void consider();
  [[nodiscard]] bool knows_all_members() const;
  [[nodiscard]] std::vector<PresentMember> present_members() const;
  /// Validates the request, and plans it by filling `wanted_` and `changes_`.
  [[nodiscard]] tree::ErrorCode check(const PendingRequest& requested);
  /// True if the planned changes replace a disconnected server.
  [[nodiscard]] bool replaces_lost_server() const;
  void continue_changes();
  void on_changed(std::uint64_t, const service::Response& response);
  /// Writes the requested server list to /zookeeper/config, once the tree's group has the same members as the cluster.
  void write_text();
  void on_written(std::uint64_t, const service::Response& response);
  void retry_later(Step step);
  void on_retry(std::uint64_t) { (this->*retried_step_)(); }
  void finish(Result result);
  void audit(const Result& result) const;

  service::EngineContext& context_;
  service::RequestEngine& engine_;
  const tree::Store& store_;
  service::ClusterMembers* const members_;
  const std::size_t fewest_voters_;  ///< a reconfig must leave at least this many voters, as in ZooKeeper
  const bool skips_acl_;
  const WriteAuditor* const auditor_;
  const End end_;
  std::deque<PendingRequest> waiting_;  ///< queued requests; the first is in progress
  Instant deadline_;
  std::vector<EnsembleServer> wanted_;
  std::deque<service::MemberChange> changes_;  ///< membership changes still to be made
  bool has_changed_ = false;                   ///< at least one change has been made
  std::vector<NodeId> promoted_;  ///< members promoted to voter; the tree's consensus group follows slightly later
  Ticket changing_ = 0;
  Step retried_step_ = nullptr;
  env::Timer timer_{context_.loop, Callback<>::to<&Reconfiguration::on_retry>(this)};
};

}  // namespace quorate::zookeeper
