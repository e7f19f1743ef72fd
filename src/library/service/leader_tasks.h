#pragma once
// The tasks that the members of a user's group coordinate with its leader, outside the log.
//
//   - A member asks the leader to transfer its leadership.
//   - A leader without a running state machine transfers its leadership, but only to a member that has one. Otherwise
//     the leadership would keep moving if all state machines had stopped.
//   - A leader that allows a higher version than the group's polls all members of the cluster for the versions that
//     they allow. When all are higher than the group's, it proposes the lowest of them. Members that do not host the
//     group count too: the group may move to them, and an upgrade of only its hosts must be reversible.
//
// Timers run only while one of these tasks is in progress. Owned by the group's service, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "env/timer.h"
#include "library/service/apply_queue.h"
#include "service/calls/member_calls.h"
#include "service/engine/request_engine.h"
#include "service/pending_calls.h"

namespace quorate::library {

/// Asks a host of the group for the highest version that it allows. The response is 0 if no state machine runs there.
struct HostCall {
  static constexpr std::uint32_t kId = 9;
  static constexpr Version kFirstVersion = 6;
  struct Request {
    NodeId successor{};  ///< if the host leads, it transfers its leadership to this member; may be none
  };
  using Response = std::uint32_t;
  static constexpr auto kRequestFields = [](auto& field, auto& request) { field(1, request.successor); };
  static constexpr auto kResponseFields = [](auto& field, auto& version) { field(1, version); };
};

class LeaderTasks {
 public:
  LeaderTasks(service::EngineContext& context, service::RequestEngine& engine, const ApplyQueue& apply_queue,
              VersionSurvey& survey);

  /// Sets the highest version of the state machine that this member allows.
  void set_version(std::uint32_t version) { version_ = version; }
  /// See GroupService::on_member_version() and GroupService::members_blocking_version().
  void on_version(NodeId member, std::uint32_t version);
  [[nodiscard]] std::vector<NodeId> members_blocking_version() const;
  void transfer(NodeId to, Done<void> done, Duration timeout);
  /// Call when the leader, the members or the state machine's status may have changed.
  void on_changed();
  /// The calls on the group's channel.
  [[nodiscard]] service::MemberCalls& calls() { return calls_; }
  [[nodiscard]] std::uint64_t last_call() const { return calls_.last_number(); }
  [[nodiscard]] std::size_t transfers() const { return transfers_.size(); }
  void shut_down();

 private:
  struct Transfer {
    NodeId target{};
    Duration timeout{};
    Instant next_attempt{};
    bool was_requested = false;
  };
  using Transfers = service::PendingCalls<Transfer, v1::Result<void>, Done<void>>;

  [[nodiscard]] bool must_poll() const;
  void poll_members(std::uint64_t);
  void begin_poll();
  void advance(std::uint64_t, Transfers::Call& transfer, service::CallStatus status);
  /// These two return false if the request was definitely not sent.
  bool request_transfer(NodeId leader, NodeId successor);
  bool call_host(NodeId host, const HostCall::Request& request);
  void respond(const service::Caller<HostCall>& caller, const HostCall::Request& request);
  /// The versions that the other members of the group and the cluster allow; 0 for those without a response.
  [[nodiscard]] std::map<NodeId, std::uint32_t> versions_of_others() const;
  void raise_version();

  service::EngineContext& context_;
  service::RequestEngine& engine_;
  const ApplyQueue& apply_queue_;
  VersionSurvey& survey_;
  service::MemberCalls calls_;
  service::CallScope call_scope_;
  std::uint32_t version_ = 1;
  Transfers transfers_;
  /// The allowed version of each member that responded to the last poll; 0 if it runs no state machine.
  std::map<NodeId, std::uint32_t> versions_;
  std::map<NodeId, std::uint32_t> previous_versions_;  ///< versions_of_others() at the end of the previous poll
  Instant next_poll_;
  bool has_acted_ = false;  ///< the leader has acted on the responses to this poll
  bool is_stopped_ = false;
  env::Timer poll_timer_{context_.loop, Callback<>::to<&LeaderTasks::poll_members>(this)};
};

}  // namespace quorate::library
