#pragma once
// A LocalNode (local/node_for_test.h) that leads the range table, and has the components that talk to other nodes.
// The test plays nodes 2 to 5: it sets what they report, and serves the calls to them.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "ranges/service/cluster_view.h"
#include "ranges/service/local/node_for_test.h"
#include "ranges/service/range_table_service.h"

namespace quorate::ranges::service_test {

class ServiceNode : public LocalNode, private RangeTableEvents {
 public:
  explicit ServiceNode(const Disk& disk) : LocalNode(disk) {
    table_replica.own.membership = membership_of("12345");
    range_table.attach(table_replica);
    set_table_leader(true);
    commit(AllocateIds{9});
    for (const NodeId id : nodes_of("12345")) {
      commit(RegisterNode{{.id = id, .name = "node"}});
    }
    for (const NodeId id : nodes_of("2345")) {
      const auto send = [this, id](NodeId, Buffer message) {
        range_table.events().on_service_message(id, std::move(message));
        return true;
      };
      others_.try_emplace(id, service::CallChannel{id, Incarnation(1), context.clock, context.loop, {}, send});
    }
    cluster.set_serving(true);
  }

  /// The calls of one of the five nodes. The responses of other nodes arrive at once.
  service::MemberCalls& calls_of(NodeId id) { return id == context.self ? range_table.calls() : others_.at(id); }

  /// Applies a command of another node to `range_table`.
  void commit(const RangeTableCommand& command) {
    const Buffer entry = group::encode_command({}, encode_range_table_command(command).view());
    table_replica.append(consensus::EntryKind::command, entry).apply();
  }
  void list(std::vector<Descriptor> listed) { commit(ReportDescriptors{std::move(listed)}); }
  void set_table_leader(bool has_one) {
    consensus::CoreStatus& status = table_replica.own;
    const auto before = std::exchange(status.role, has_one ? consensus::Role::leader : consensus::Role::follower);
    status.term = status.term.next();
    status.leader = NodeId(has_one ? 1 : 0);
    range_table.events().on_role_changed({before, status.role, status.term, status.leader, "test"});
  }

  /// Lets time pass in steps of a quarter of the election timeout. Timers fire only at the end of a step.
  void pass(Duration time = 1s) {
    for (; time > Duration(); time -= 250ms) {
      process.loop.stand_still(250ms);
      receive_heartbeats();
      process.loop.pass({});
      for (const auto& [to, bytes] : std::exchange(table_replica.sent, {})) {
        if (others_.contains(to)) {
          calls_of(to).on_message(context.self, bytes);
        }
      }
      if (table_commits) {
        table_replica.apply();
      }
    }
  }

  std::set<std::uint64_t> led;       ///< the ranges that node 4 leads
  std::set<std::uint64_t> merging;   ///< those of them that are in a merge
  std::set<std::uint64_t> starting;  ///< the nodes that do not serve yet
  bool table_commits = true;

  RangeTableService range_table{context, server->group_context_of({.id = range_table_group(KeySpaceKind::raw)}), *this};
  StubReplica table_replica{range_table.state_machine(), record_store()};
  ClusterView cluster{context, range_table, ranges};

 private:
  void receive_heartbeats() {
    for (std::uint64_t from = 2; from <= 5; ++from) {
      NodeHeartbeat heartbeat{.sequence = ++heartbeats_, .is_resync = true, .is_serving = !starting.contains(from)};
      if (from == 4) {
        for (const std::uint64_t id : led) {
          heartbeat.ranges.push_back({.range = RangeId(id), .term = Term(1), .is_merging = merging.contains(id)});
        }
      }
      cluster.on_node_heartbeat(NodeId(from), heartbeat);
    }
  }

  // RangeTableEvents
  void on_entry_changed(RangeId) override {}
  void on_range_table_changed() override {}
  void on_message(NodeId, Message) override {}

  std::map<NodeId, service::MemberCalls> others_;
  std::uint64_t heartbeats_ = 0;
};

}  // namespace quorate::ranges::service_test
