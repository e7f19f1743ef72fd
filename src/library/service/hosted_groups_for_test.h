#pragma once
// Four members (members_for_test.h) with a counter in group 1. A test can write the member table directly.

#include <algorithm>
#include <source_location>

#include "group/replica/log_reader.h"
#include "library/service/members_for_test.h"
#include "node/replicas/erasure_proof.h"

namespace quorate::library::hosted_groups_test {

using namespace std::chrono_literals;
using cluster::MemberTable;

struct Counter {
  explicit Counter(bool fails) {
    if (fails) {
      throw std::runtime_error("it cannot be constructed");
    }
  }
  std::string apply(v1::Step, std::string_view command) {
    return command == "throw" ? throw std::runtime_error("it cannot apply") : std::to_string(++count);
  }
  void save(std::ostream& out) const { out << count << ' '; }
  void load(std::istream& in) { in >> count; }
  int count = 0;
};
inline v1::detail::StateMachineType counter(bool fails = false) {
  return v1::detail::state_machine_type<Counter>(fails);
}

inline constexpr GroupId kFirstTimeline = group_of(1);
inline constexpr GroupId kSecondTimeline = group_of(1, 1);

/// Four members. Lists of members have one digit each.
class NewMembers : public TestMembers {
 protected:
  NewMembers() : TestMembers(4) {
    max_waiting_bytes = 10;
    configure = [this](std::uint64_t member, MemberConfig& config) {
      config.group.timeout = timeout;
      config.group.bootstraps_with_majority = member == impatient;
      config.node.core.campaigns_at_once = starts == 1;
      config.node.host.mesh.gossips = gossips;
    };
  }

  MemberGroups& groups(std::uint64_t member) { return process(member).member->groups(); }
  const node::Node& server(std::uint64_t member) { return process(member).member->node(); }
  const MemberTable& table(std::uint64_t member = 1) { return server(member).member_group()->table(); }
  NodeId id_of(std::uint64_t member) const { return initial_member_identity(options_of(member)).self; }
  std::vector<NodeId> ids_of(std::string_view members) const {
    std::set<NodeId> ids;
    for (const char digit : members) {
      ids.insert(id_of(static_cast<std::uint64_t>(digit - '0')));
    }
    return {ids.begin(), ids.end()};
  }
  auto times_logged(std::uint64_t member, std::string_view words) {
    return std::ranges::count_if(process(member).log,
                                 [words](const std::string& line) { return line.contains(words); });
  }
  void until(const std::function<bool()>& done, std::source_location where = std::source_location::current()) {
    if (!TestCluster::run_until(done, 500ms)) {
      throw std::runtime_error("timed out in line " + std::to_string(where.line()));
    }
  }

  v1::Result<void> open(std::uint64_t member, v1::GroupNumber number, bool fails = false) {
    Awaited<void> opened;
    groups(member).open_group(number, counter(fails), opened.done());
    return await(opened);
  }
  Awaited<GroupService*> call(std::uint64_t member, v1::GroupNumber number = 1, std::size_t bytes = 0) {
    Awaited<GroupService*> made;
    groups(member).with_group(number, bytes, made.done());
    return made;
  }
  static std::string state_of(const Awaited<GroupService*>& made) {
    const auto& result = *made.result;
    if (!result) {
      return "waits";
    }
    if (*result) {
      return "served";
    }
    if (result->error().code == v1::ErrorCode::stopped) {
      return "stopped";
    }
    return "not done";
  }
  void close(std::uint64_t member) {
    process(member).may_end = true;
    process(member).member->close();
  }

  std::uint64_t impatient = 0;  ///< has Options::bootstrap_with_majority
  bool gossips = true;
  Duration timeout = 300ms;
};

/// All members run group 1. Member 1 leads the cluster, and member 4 leads the group.
class HostedGroups : public NewMembers {
 protected:
  void SetUp() override {
    for (std::uint64_t member = 1; member <= 4; ++member) {
      start(member, counter());
    }
    until([this] { return leader() != 0 && process(4).group != nullptr; });
    lead(node::MemberGroup::kGroup, 1);
    lead(kFirstTimeline, 4);
    ASSERT_TRUE(submit(4, "count"));
  }
  void lead(GroupId id, std::uint64_t member) {
    const auto leads = [&](std::uint64_t one) { return server(one).host().status(id).role == consensus::Role::leader; };
    for (std::uint64_t other = 1; other <= 4; ++other) {
      if (other != member && server(other).host().has_group(id) && leads(other)) {
        server(other).host().replica(id).transfer_leadership(id_of(member));
      }
    }
    until([&] { return leads(member); });
  }

  GroupView view(std::uint64_t member = 1, v1::GroupNumber number = 1) { return groups(member).view_of(number); }
  consensus::Membership members_of_group() { return groups(4).core_status(1).membership; }
  bool has_replica(std::uint64_t member, GroupId id = kFirstTimeline) { return server(member).host().has_group(id); }
  LogIndex end_of_table_log() { return server(1).member_sync().members().status().last; }
  void write(Buffer command) {
    server(1).member_group()->change_placement(std::move(command), Instant::max(), {});
    run(1);
  }
  void begin_move(std::string_view voters, std::string_view learners = "", v1::GroupNumber number = 1) {
    write(MemberTable::placing(view(1, number).id, view(1, number).epoch(), {ids_of(voters), {}, ids_of(learners)}));
  }
  void move(std::string_view voters, std::string_view learners = "") {
    begin_move(voters, learners);
    until([this] { return !view().is_moving() && view().placed->leaving.empty(); });
    run(10);
  }
  /// Returns when the group's leader has applied the move, but has taken no step.
  void announce_move(std::string_view voters, std::string_view learners) {
    begin_move(voters, learners);
    until([this] { return view(4).is_moving(); });
  }
  void replace(std::string_view voters, GroupId origin = {}, LogIndex origin_end = {}) {
    cluster::GroupPlacement step{.wanted = {ids_of(voters), {}, {}}, .origin = origin, .origin_end = origin_end};
    const std::uint64_t source = voters.empty() ? 0U : static_cast<std::uint64_t>(voters.front() - '0');
    if (source != 0 && !origin.is_none() && nodes[source - 1].process != nullptr && has_replica(source, origin)) {
      step.end =
          node::encode_held_history({group::LogReader::of(server(source).host().replica(origin)).history().lineage});
    }
    write(MemberTable::replacing(view().id, view().epoch(), successor_of(view().id), step));
  }
  /// Member 4 begins to copy the group for a recovery, and cannot finish.
  void begin_copy() {
    process(4).held = {Worker::saving};
    replace("4", kFirstTimeline);
    run(10);
  }
  void finish_copy() {
    process(4).held = {};
    run(10);
  }
  /// Member 4 copies the group for a recovery, and then its disk hangs.
  void copy_without_flush() {
    begin_copy();
    process(4).files.on_step = [this] {
      nodes[3].disk_delay = nodes[3].disk.files.contains("group-1.1/state-1-1") ? 1h : 0h;
    };
    finish_copy();
    process(4).files.on_step = nullptr;
  }
  void flush_table(std::uint64_t member) {
    until([&] { return server(member).member_group()->stored_table()->save() == table().save(); });
    server(member).environment().records.flush(Callback<Status>::to<&HostedGroups::on_flushed>(this));
    run(2);
  }
  void on_flushed(std::uint64_t, Status flushed) { EXPECT_TRUE(flushed); }
  /// Member 4 catches up with the table, but cannot commit its start.
  void restart_unpublished() {
    stall_commits();
    start(4, counter());
    until([this] { return view(4).id == view().id && view(4).epoch() == view().epoch(); });
    run(10);
  }
  void stall_commits() { nodes[1].disk_delay = nodes[2].disk_delay = 1h; }
  void allow_commits() { nodes[1].disk_delay = nodes[2].disk_delay = {}; }
  std::string call_after_lonely_restart() {
    network.cut = {4};
    start(4, counter());
    run(10);
    EXPECT_TRUE(has_replica(4));
    return state_of(call(4));
  }
  bool survives_restart(const std::string& directory) {
    flush_table(4);
    const std::string file = directory + "/state-1-999";
    nodes[3].disk.files[file];
    start(4, counter());
    return nodes[3].disk.files.erase(file) == 1;
  }
};

}  // namespace quorate::library::hosted_groups_test
