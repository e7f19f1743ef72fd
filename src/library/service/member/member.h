#pragma once
// One member of a library cluster: a node::Node with the user's groups. v1::Node runs it on a thread, and the simulator
// in virtual time.
//
//   Member member(member_config(options, identity, instance), environment, owner);
//   QUORATE_TRY(member.start());
//
// Invariants:
//   1. Each call gets exactly one result, at the latest before MemberOwner::on_ended().
//   2. It stops after close(), after its removal from the cluster, if its disk fails, and if the other members know it
//      by a different data directory. After a removal or a lost directory it does not start again.
//   3. During a recovery it has no network. An interrupted recovery must be repeated before any other start.
// Deterministic. All functions are called on the loop. Stop the groups' workers before you destroy it (workers.h).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/timer.h"
#include "library/service/member/member_addresses.h"
#include "library/service/member/member_changes.h"
#include "library/service/member/member_groups.h"
#include "library/service/member_options.h"
#include "node/node.h"
#include "quorate/status.h"

namespace quorate::library {

/// Provides a Member with workers, and receives its events. Called on the loop.
class MemberOwner {
 public:
  virtual ~MemberOwner() = default;
  /// Returns the workers of `group`: the same object on every call, which must outlive the member.
  [[nodiscard]] virtual Workers& workers_of(v1::GroupNumber group) = 0;
  virtual void on_log(v1::Severity severity, std::string line, node::Notice::Topic topic) = 0;
  virtual void on_leader(v1::GroupNumber /*group*/, std::string /*leader*/) {}
  /// See v1::Options::on_members. Called only with MemberConfig::reports_members.
  virtual void on_members(std::vector<v1::MemberStatus> /*members*/) {}
  /// Called once, when the member has shut down. Its code is still running, so destroy it only after this returns.
  virtual void on_ended() = 0;
  [[nodiscard]] virtual history::Reading read_syncs() { return {}; }
  /// Called before a recovery changes anything. An error cancels it.
  [[nodiscard]] virtual Status check_recovery(const std::vector<consensus::MemberUrls>& /*members*/) { return {}; }
  /// Called as the last step of a recovery. Must durably store the cluster's id for later starts.
  [[nodiscard]] virtual Status change_cluster(ClusterId /*cluster*/) { return {}; }
};

class Member final : private node::NodeEvents {
 public:
  /// The objects of `environment` and `owner` outlive the member.
  Member(MemberConfig config, const group::Environment& environment, MemberOwner& owner);
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  /// Recovers the log and the listed groups, which blocks, and then starts listening for peers.
  [[nodiscard]] Status start();
  /// Stops gracefully, within an election timeout: transfers leadership, and lets calls in progress finish.
  void close();

  // ---- after start()

  [[nodiscard]] MemberGroups& groups() const { return *groups_; }
  [[nodiscard]] MemberChanges& changes() { return changes_; }
  /// Transfers the leadership of `group` to the member `name`. The group must have been opened.
  void transfer_leadership(v1::GroupNumber group, const std::string& name, Done<void> done, Timeout timeout = {});
  [[nodiscard]] v1::GroupStatus status_of(v1::GroupNumber group) const;
  [[nodiscard]] v1::NodeStatus status() const;
  /// The member's name; empty if `member` is none.
  [[nodiscard]] std::string name_of(NodeId member) const;
  [[nodiscard]] const node::Node& node() const { return node_; }
  /// True if MemberConfig::is_recovery was set, and the member is now the only one, durably.
  [[nodiscard]] bool has_recovered() const { return has_recovered_; }
  /// Set if the member has stopped because of an error, and not because it was closed or removed.
  [[nodiscard]] std::optional<ErrorCode> failure() const { return failure_; }

 private:
  // node::NodeEvents
  void on_notice(const node::Notice& notice) override;
  void on_ready() override;
  void on_failed(const Error& reason) override;
  void on_removed(std::string_view reason) override;
  void on_lost_data(const Error& reason) override;
  void on_refusal(peer::RefusalCode code, bool is_ours) override;
  group::JoinResponse on_join_request(std::string_view urls) override;
  [[nodiscard]] std::vector<peer::MemberNames> configured_names() const override { return addresses_.listed_names(); }
  [[nodiscard]] history::Reading read_syncs() override { return owner_.read_syncs(); }

  [[nodiscard]] Status check_markers() const;
  void announce_address(std::uint64_t);
  void await_recovery(std::uint64_t);
  [[nodiscard]] bool take_over(GroupId group);
  void finish_recovery(std::uint64_t, Status flushed);
  void remember_stop(const std::string& reason);
  void on_leader(v1::GroupNumber group, NodeId leader);
  [[nodiscard]] std::vector<v1::MemberStatus> member_statuses() const;
  void schedule_member_report();
  void report_members(std::uint64_t);
  void begin_graceful_stop(std::string reason, Duration timeout);
  void end_when_idle(std::uint64_t);

  MemberOwner& owner_;
  const GroupConfig group_config_;
  const bool is_recovery_;
  const bool reports_members_;
  MemberAddresses addresses_;
  node::Node node_;
  MemberGroups* groups_ = nullptr;  ///< owned by the node
  MemberChanges changes_;
  std::optional<v1::Error> stopped_;
  std::optional<ErrorCode> failure_;
  Instant end_by_;
  env::Timer timer_{node_.context().loop, Callback<>::to<&Member::end_when_idle>(this)};
  env::Timer address_timer_{node_.context().loop, Callback<>::to<&Member::announce_address>(this)};
  env::Timer recovery_timer_{node_.context().loop, Callback<>::to<&Member::await_recovery>(this)};
  env::Timer members_timer_{node_.context().loop, Callback<>::to<&Member::report_members>(this)};
  std::vector<v1::MemberStatus> reported_members_;
  bool is_removed_ = false;
  bool has_recovered_ = false;
};

}  // namespace quorate::library
