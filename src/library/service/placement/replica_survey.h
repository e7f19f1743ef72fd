#pragma once
// Asks members about their replicas of a group: for the steps of a move, for its progress, for a recovery, and for the
// proof that allows an erasure.
//
// The calls travel in the membership group, so they also reach a replica without a leader or without a state.
// Format: docs/internals/formats/member_calls.md. Owned by MemberGroups, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "group/replica/log_reader.h"
#include "library/service/group_service.h"
#include "node/member_group.h"
#include "node/node.h"
#include "service/calls/member_calls.h"

namespace quorate::library {

/// The replicas of this member.
class LocalReplicas {
 public:
  virtual ~LocalReplicas() = default;
  /// Null if this member has no replica of the group, or is deleting it.
  [[nodiscard]] virtual GroupService* running_service(GroupId group) const = 0;
  /// False once this member is sure that it has no replica of the group.
  [[nodiscard]] virtual bool has_data(GroupId group) const = 0;
  /// True once the member table has everything that was committed before this member's start.
  [[nodiscard]] virtual bool is_table_current() const = 0;
};

struct ReplicaReport {
  GroupId group{};  ///< the group or its origin; none if the member has a replica of neither
  EntryId last{};
  /// True if the replica has everything that it ever acknowledged.
  bool is_sound = false;
  /// True if the replica knows a leader, and is connected to a majority of its voters.
  bool reaches_majority = false;
  bool is_running = false;
  std::uint64_t applied = 0;  ///< see StateMachineStatus
  consensus::Membership members{};
  group::SlotTerms slots{};
  /// These two are encoded node::HeldHistory values.
  std::string log{};        ///< the whole log, from which a recovery would start
  std::string testimony{};  ///< see node::testimony_of()
  LogIndex committed{};     ///< as far as the replica knows
};

struct ReplicaCall {
  static constexpr std::uint32_t kId = 10;
  static constexpr Version kFirstVersion = 6;
  struct Request {
    GroupId group{};
    GroupId origin{};  ///< of a recovered group; reported if the member has no replica of `group`
  };
  using Response = ReplicaReport;

  static Buffer encode_members(const consensus::Membership& members);
  static std::optional<consensus::Membership> decode_members(ByteView bytes);
  static Buffer encode_lineage(const group::Lineage& lineage);
  static std::optional<group::Lineage> decode_lineage(ByteView bytes);

  static constexpr auto kRequestFields = [](auto& field, auto& request) {
    field.in_order(request.group, request.origin);
  };
  static constexpr auto kResponseFields = [](auto& field, auto& report) {
    field.in_order(report.group, report.last.index, report.last.term, report.is_sound, report.reaches_majority,
                   report.is_running, report.applied);
    field.nested(8, report.members, encode_members, decode_members);
    field.nested(9, report.slots.lineage, encode_lineage, decode_lineage);
    field(10, report.slots.committed);
    field(11, report.slots.uncommitted,
          [](auto& inner, auto& run) { inner.in_order(run.first, run.last, run.term, run.accepted); });
    field(12, report.log);
    field(13, report.testimony);
    field(14, report.committed);
  };
};

/// The members that have responded.
using ReplicaReports = std::map<NodeId, ReplicaReport>;

class ReplicaSurvey {
 public:
  ReplicaSurvey(node::Node& node, const LocalReplicas& replicas) : node_(node), replicas_(replicas) {}

  /// Calls `done` within an election timeout, possibly at once.
  void ask(GroupId group, const std::vector<NodeId>& members, std::function<void(ReplicaReports)> done);
  /// Begins to respond to other members. Call it once, when the membership group is open.
  void serve();

 private:
  struct Round {
    std::size_t awaited = 1;  ///< includes this member
    std::function<void(ReplicaReports)> done;
    ReplicaReports reports{};
  };

  [[nodiscard]] ReplicaReport own_report(const ReplicaCall::Request& request) const;
  void on_response(std::uint64_t number, NodeId member, std::optional<ReplicaReport> report);

  node::Node& node_;
  const LocalReplicas& replicas_;
  std::map<std::uint64_t, Round> rounds_;
  std::uint64_t last_round_ = 0;
  service::CallScope call_scope_;
};

}  // namespace quorate::library
