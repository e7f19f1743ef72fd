#pragma once
// The user's calls that place, move, recover and delete groups. A call records its goal in the member table, and waits
// until the hosts have reached it (group_mover.h, hosted_replicas.h).
//
// Invariants:
//   1. A call looks at the table only after a ReadIndex, and its command has an effect only on the epoch that it saw.
//   2. Placements and deletions of one group run one after the other on this member.
// Owned by MemberGroups, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "library/service/placement/group_view.h"
#include "service/pending_calls.h"

namespace quorate::library {

class GroupAdmin {
 public:
  static constexpr std::size_t kMaxAtOnce = 4096;

  GroupAdmin(node::Node& node, ReplicaSurvey& survey, Duration timeout);

  // See v1::Node.
  void place(v1::GroupNumber number, v1::Placement placement, Done<void> done);
  void remove(v1::GroupNumber number, Done<void> done);
  void cancel_move(v1::GroupNumber number, Done<void> done);
  void move_progress(v1::GroupNumber number, Done<v1::MoveProgress> done);
  void plan_recovery(v1::GroupNumber number, Done<v1::RecoveryPlan> done);
  void recover(const v1::RecoveryPlan& plan, Done<void> done);

  void shut_down() { calls_.shut_down(); }

 private:
  enum class Kind : std::uint8_t { place, cancel, progress, plan, recover };
  struct State {
    Kind kind = Kind::place;
    v1::GroupNumber number = 0;
    v1::Placement placement{};  ///< without voters: a deletion
    std::uint64_t plan = 0;
    std::function<void(const GroupView&, const ReplicaReports&)> inspect{};

    bool is_requesting = false;  ///< the call waits for the membership group's response, or for a survey
    bool is_confirmed = false;   ///< a ReadIndex has shown that the table is not older than the call
    /// The timeline and the epoch that the call replaces. Once it is set, the call may have had an effect.
    std::optional<std::pair<GroupId, std::uint64_t>> basis{};
    std::optional<ReplicaReports> reports{};
  };
  using Calls = service::PendingCalls<State, v1::Result<void>, Done<void>>;
  using Call = Calls::Call;

  template <class T>
  void inspect(v1::GroupNumber number, v1::Result<T> (GroupView::*evaluate)(const ReplicaReports&) const, Done<T> done);
  void begin(State state, Done<void> done);
  void on_sweep(std::uint64_t, Call& call, service::CallStatus status);

  // These take the call's next step. They return `not_done`, with the reason, if the call must go on.
  [[nodiscard]] v1::Result<void> advance(Call& call);
  [[nodiscard]] v1::Result<void> advance_cancellation(Call& call, const GroupView& group);
  [[nodiscard]] v1::Result<void> advance_placement(Call& call, const GroupView& group);
  [[nodiscard]] v1::Result<void> advance_recovery(Call& call, const GroupView& group);
  [[nodiscard]] v1::Result<ReplicaReports> take_reports(Call& call, const GroupView& group);
  [[nodiscard]] v1::Error replace(Call& call, const GroupView& group, const cluster::GroupPlacement& first);
  [[nodiscard]] v1::Error propose(Call& call, const GroupView& group, Buffer command);
  void on_response(std::uint64_t ticket, const service::Response& response);

  node::Node& node_;
  ReplicaSurvey& survey_;
  Calls calls_;
  std::map<v1::GroupNumber, Ticket> active_calls_;  ///< the oldest placement or deletion of each group
};

}  // namespace quorate::library
