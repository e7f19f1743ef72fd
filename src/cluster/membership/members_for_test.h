#pragma once
// For the tests of this folder: a node's view of its cluster, as the test sets it. Requests are only recorded.

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/discovery/other_server_for_test.h"
#include "cluster/discovery/server_list.h"
#include "cluster/membership/member_sync.h"
#include "net/peer/fake_network_for_test.h"
#include "service/cluster_members_for_test.h"
#include "simulator/fakes/scripted_cluster_for_test.h"

namespace quorate::cluster {

inline std::vector<NodeId> node_ids(std::initializer_list<std::uint64_t> numbers) {
  return {numbers.begin(), numbers.end()};
}

/// The service and the replica of a group that follows the cluster's membership.
struct FakeFollower final : service::ReplicatedService, fakes::ScriptedReplica<fakes::ScriptedCluster<FakeFollower>> {
  using ScriptedReplica::ScriptedReplica;

  Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) override {
    return requests.change(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { requests.abandon(ticket); }
  group::StateMachine& state_machine() override { QUORATE_UNREACHABLE("the group does not run", id); }
  group::GroupEvents& events() override { QUORATE_UNREACHABLE("the group does not run", id); }
  group::WorkStatus apply(const EntryId&, const Buffer&, Callback<>) override { return group::WorkStatus::done; }
  void attach(group::Replica&) override {}
  std::size_t pending() const override { return 0; }
  void shut_down() override {}

  service::ScriptedMembers requests;  ///< holds the requested changes
};

/// This node is "a", and leads the voters a, b and c (ids 1 to 3). All have started, are connected and are listed.
struct ThreeMembers {
  static constexpr Duration kElectionTimeout = std::chrono::seconds(1);

  ThreeMembers() {
    members.own = {.role = consensus::Role::leader, .leader = NodeId(1), .last = LogIndex(5)};
    for (const std::string name : {"a", "b", "c"}) {
      const NodeId node(list.size() + 1);
      list.push_back({name, url_of(name)});
      members.own.membership.voters.push_back(node);
      members.addresses.push_back({node, url_of(name)});
      members.names[node].name = name;
    }
    sync.set_members(members);
  }

  static std::string url_of(const std::string& host) { return "http://" + host + ":1"; }
  /// Adds the following group, and returns its status.
  consensus::CoreStatus& add_follower() {
    sync.add({GroupId(2), "follower", follower, follower});
    return follower.own;
  }
  /// Starts a server on `host`, and returns its response to queries.
  group::MembersReply& serve(const std::string& host) {
    OtherServer& server = servers[host];
    network.listeners[host + ":1"] = &server;
    return server.response = {.cluster = ClusterId(7), .configuration = {members.own.membership, members.addresses}};
  }
  void step_down() { members.own.role = consensus::Role::follower; }
  void run(int election_timeouts) { network.run(election_timeouts * kElectionTimeout); }

  peer::FakeLoop loop;
  peer::FakeNetwork network{loop};
  std::map<std::string, OtherServer> servers;
  std::vector<node::Severity> notices;
  node::NodeContext context{NodeId(1), kElectionTimeout, loop, loop,
                            [this](const node::Notice& notice) { notices.push_back(notice.severity); }};
  ServerList list;
  service::ScriptedMembers members;
  fakes::ScriptedCluster<FakeFollower> group_of_follower;
  FakeFollower follower{group_of_follower, NodeId(1)};
  MemberSync sync{context};
};

}  // namespace quorate::cluster
