#pragma once
// A Node that is opened but not started. It has the id 1 and the
// name "1". The test sets the members, and the status of the one group that follows them.

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "env/memory/record_store.h"
#include "group/fakes_for_test.h"
#include "node/node.h"
#include "service/cluster_members_for_test.h"
#include "simulator/fakes/cluster_for_test.h"

namespace quorate::node {

class ScriptedNode : private NodeEvents {
 public:
  static constexpr GroupId kFollowingGroup{2};

  void open() {
    options.identity.cluster = ClusterId(7);
    options.identity.self = NodeId(1);
    options.identity.members = {{NodeId(1), "1", {"http://n1:1"}}};
    options.published.name = "1";
    options.cores = protocols::find("raft")->cores;
    options.cores.make = [this](const auto&, auto) { return std::make_unique<group::FakeCore>(core_); };
    options.host.mesh.instance = {.incarnation = Incarnation(1), .start = 1};
    options.host.log.segment_bytes = 16U << 10;
    auto& [loop, transport, entropy, files] = process_;
    node_.emplace(options, group::Environment{loop, loop, entropy, files, transport, store_, traces_},
                  static_cast<NodeEvents&>(*this));
    std::vector<std::unique_ptr<Service>> services;
    services.push_back(std::make_unique<Groups>(*this));
    EXPECT_TRUE(node_->open(std::move(services)));
  }
  [[nodiscard]] Node& server() { return *node_; }
  [[nodiscard]] consensus::CoreStatus& following_group() { return core_.status; }
  void pass(Duration time) {
    process_.loop.pass(time);
    while (process_.files.complete_one()) {
    }
  }

  NodeOptions options;  ///< read by open()
  service::ScriptedMembers members;
  int notices = 0;

 private:
  struct Groups final : Service, service::ReplicatedService {
    explicit Groups(ScriptedNode& scripted) : owner(scripted) {}
    Status open() override {
      QUORATE_TRY(owner.server().start_group(*this, {.id = kFirstGroup, .members = &owner.members}, machine, listener));
      return owner.server().start_following_group(*this, {.id = kFollowingGroup}, *this);
    }
    std::string name() const override { return "scripted"; }
    bool owns_membership() const override { return true; }
    health::ServiceReport health() const override { return {}; }
    bool has_pending_requests() const override { return false; }
    group::StateMachine& state_machine() override { return machine; }
    group::GroupEvents& events() override { return listener; }
    void attach(group::Replica&) override {}
    Ticket change_members(service::MemberChange, Instant, service::ResponseCallback) override { return 1; }
    void abandon(Ticket) override {}
    std::size_t pending() const override { return 0; }
    void shut_down() override {}

    ScriptedNode& owner;
    group::Events ignored;
    group::FakeStateMachine machine{ignored};
    group::FakeService listener{ignored};
  };

  void on_notice(const Notice&) override { ++notices; }
  void on_failed(const Error& reason) override { ADD_FAILURE() << reason.text; }
  void on_removed(std::string_view reason) override { ADD_FAILURE() << reason; }

  group::FakeCore::Script core_;
  fakes::MemoryNetwork network_;
  fakes::TestDisk disk_;
  fakes::TestTraces traces_;
  fakes::TestProcess process_{network_, 1, disk_, /*seed=*/1};
  env::MemoryRecords records_;
  env::MemoryRecordStore store_{records_, process_.loop, process_.loop, process_.entropy};
  std::optional<Node> node_;
};

}  // namespace quorate::node
