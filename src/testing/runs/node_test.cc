// node::Node without any product, on simulated hosts. The node owns the membership itself.

#include "node/node.h"

#include <deque>
#include <map>

#include <gtest/gtest.h>

#include "base/text.h"
#include "consensus/protocols/each_protocol_for_test.h"
#include "env/memory/record_store.h"
#include "node/member_group.h"
#include "service/request_engine.h"
#include "testing/runs/run.h"
#include "testing/world/network.h"
#include "testing/world/node_directory.h"
#include "testing/world/node_env.h"

namespace quorate::sim {
namespace {

using ChangeKind = service::MemberChange::Kind;
constexpr GroupId kFirstSum(1'000'000);
constexpr GroupId kSecondSum(1'000'001);

/// A service and its state machine. Its only record holds the applied index and the sum.
class Sum final : public service::ReplicatedService, private service::ServiceState, private group::StateMachine {
 public:
  explicit Sum(const service::GroupContext& at)
      : records_(at.records),
        context_(at.config, at.group, at.self, at.incarnation, at.clock, at.loop, at.traces, *this) {}

  group::StateMachine& state_machine() override { return *this; }
  group::GroupEvents& events() override { return engine_; }
  void attach(group::Replica& replica) override { engine_.attach(replica); }
  Ticket propose(Buffer command, Instant deadline, service::ResponseCallback to) {
    return engine_.write(1, std::move(command), deadline, to);
  }
  Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) override {
    return engine_.change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  std::size_t pending() const override { return engine_.pending(); }
  void shut_down() override { engine_.shut_down(); }

 private:
  using Sums = std::map<LogIndex, std::uint64_t>;  ///< the sum at each applied index

  static Sums decode(ByteView record) {
    const std::vector<std::string_view> tokens = split(record, ' ');
    return {{LogIndex(*parse_number(tokens[0])), *parse_number(tokens[1])}};
  }
  Buffer key() const {
    return Buffer::adopt(std::string(group::RecordSpace{context_.group, generation_}.first().view()) + "sum");
  }

  std::optional<Version> first_version_of(std::uint8_t, ByteView) const override { return 0; }

  Result<LogIndex> recover(Generation generation) override {
    generation_ = generation;
    sums_ = decode(records_.get_blocking(key().view())->value_or(Buffer::copy_of("0 0")).view());
    return applied();
  }
  group::WorkStatus apply(const EntryId& id, const Buffer& bytes, group::Work& work, Callback<>) override {
    const group::Command command = *group::decode_command(bytes.view());
    work.spend(1);
    skip(id.index);
    sums_[id.index] += *parse_number(command.request);
    if (service::Request* request = engine_.on_applied(command.header.request)) {
      engine_.complete(*request, {.body = Buffer::adopt(std::to_string(sums_[id.index]))});
    }
    return group::WorkStatus::done;
  }
  void skip(LogIndex index) override { sums_.emplace(index, sums_.rbegin()->second); }
  LogIndex applied() const override { return sums_.rbegin()->first; }
  LogIndex collect(LogIndex durable, env::RecordBatch& batch) override {
    batch.put(key(), Buffer::adopt(std::to_string(durable.value()) + " " + std::to_string(sums_.at(durable))));
    return durable;
  }
  void begin_restore(Generation generation) override { restored_generation_ = generation; }
  Status restore(ByteView, ByteView record) override {
    restored_ = decode(record);
    return {};
  }
  Result<LogIndex> finish_restore() override { return restored_.begin()->first; }
  void adopt_restored() override {
    generation_ = restored_generation_;
    sums_ = restored_;
    engine_.on_state_replaced();
  }
  void abandon_restore() override {}
  void hash_into(Hasher& hasher) const override { hasher.add(sums_.rbegin()->second); }

  env::RecordStore& records_;
  service::EngineContext context_;
  service::RequestEngine engine_{context_};
  Generation generation_, restored_generation_;
  Sums sums_, restored_;
};

/// A service with one Sum per group.
struct Sums final : node::Service {
  explicit Sums(node::Node& its_node) : node(its_node) {}
  [[nodiscard]] std::string name() const override { return "sums"; }
  [[nodiscard]] Status open() override { return add(kFirstSum); }
  [[nodiscard]] health::ServiceReport health() const override { return {}; }
  [[nodiscard]] bool has_pending_requests() const override { return false; }
  void shut_down() override {}

  Status add(GroupId group) {
    sums[group] = std::make_unique<Sum>(node.group_context_of({.id = group}));
    return node.start_following_group(*this, {.id = group}, *sums[group]);
  }
  void on_removed(std::uint64_t group) { sums.erase(GroupId(group)); }

  node::Node& node;
  std::map<GroupId, std::unique_ptr<Sum>> sums;
};

class NodeWithoutProduct : public testing::TestWithParam<const consensus::Protocol*>, public TraceSink {
 protected:
  struct Process final : node::NodeEvents {
    Process(NodeWithoutProduct& test, Owner whose, NodeDirectory& directory)
        : owner(whose),
          env(test.queue_, owner, test.random_.split("process"), clock),
          transport(test.network_.transport(owner)),
          records(*directory.records, env, env, env) {}
    void on_notice(const node::Notice& /*notice*/) override {}
    void on_failed(const Error& reason) override { failure = reason.text; }
    void on_removed(std::string_view /*reason*/) override { is_removed = true; }

    const Owner owner;
    ClockBehaviour clock;
    NodeEnv env;
    std::unique_ptr<env::Transport> transport;
    env::MemoryRecordStore records;
    std::unique_ptr<node::Node> node;
    Sums* sums = nullptr;
    std::string failure;
    bool is_removed = false;
  };
  struct Server {
    NodeDirectory directory;
    std::unique_ptr<Process> process{};
    Version version = kNewestVersion;
  };

  NodeWithoutProduct() {
    for (std::uint32_t index = 0; index <= 4; ++index) {
      servers_.push_back({NodeDirectory(queue_, random_.split("disk"))});
    }
  }
  void trace(const TraceEvent& /*event*/) override {}

  static std::string urls_of(std::uint32_t index) { return "http://" + Network::address_of(index); }
  Process& at(std::uint32_t index) { return *servers_[index].process; }
  service::ClusterMembers& members_at(std::uint32_t index) { return at(index).node->member_sync().members(); }

  /// Servers 1 to 3 are the initial members.
  Status start(std::uint32_t index) {
    Server& server = servers_[index];
    NodeDirectory& directory = server.directory;
    directory.incarnation = directory.incarnation.next();
    const Owner owner{index, ++processes_};
    directory.disk->set_owner(owner);
    server.process = std::make_unique<Process>(*this, owner, directory);
    Process& process = *server.process;
    node::NodeOptions options{.identity = {.cluster = ClusterId(7), .self = NodeId(index), .bootstrapped = index <= 3},
                              .published = {"n" + std::to_string(index), {"http://clients"}},
                              .cores = GetParam()->cores,
                              .host = host_config_of(settings_, 1),
                              .core = settings_.core,
                              .service = static_cast<const service::ServiceConfig&>(settings_.service)};
    for (std::uint32_t member = 1; member <= std::max(index, 3U); ++member) {
      options.identity.members.push_back({NodeId(member), "", {urls_of(member)}});
    }
    options.core.version = options.service.version = options.host.mesh.version = server.version;
    options.service.steady_link_after = settings_.core.election_timeout;
    options.host.log_tail_entries = 2;  // so a new member gets snapshots
    options.host.mesh.instance = {directory.incarnation, directory.data_dir_id, process.env.next()};
    options.host.mesh.listen_addresses = {Network::address_of(index)};
    process.node =
        std::make_unique<node::Node>(std::move(options),
                                     group::Environment{process.env, process.env, process.env, *directory.disk,
                                                        *process.transport, process.records, *this},
                                     process);
    std::vector<std::unique_ptr<node::Service>> services;
    process.sums = static_cast<Sums*>(services.emplace_back(std::make_unique<Sums>(*process.node)).get());
    QUORATE_TRY(process.node->open(std::move(services)));
    return process.node->start();
  }
  void crash(std::uint32_t index) {
    servers_[index].process.reset();
    servers_[index].directory.disk->on_process_crash();
    servers_[index].directory.records->crash(0);
    network_.on_process_crash(index);
  }
  void start_and_wait(std::initializer_list<std::uint32_t> indexes) {
    for (const std::uint32_t index : indexes) {
      ASSERT_TRUE(start(index));
    }
    for (const std::uint32_t index : indexes) {
      ASSERT_TRUE(run_until([&] { return at(index).node->is_ready(); })) << index << at(index).failure;
    }
    settle();
  }

  bool run_until(const std::function<bool()>& done, int election_timeouts = 100) {
    const Instant until = queue_.now() + election_timeouts * settings_.core.election_timeout;
    while (!done() && !queue_.empty() && queue_.next_at() <= until) {
      const Event event = queue_.pop();
      const Process* const process =
          event.owner.node < servers_.size() ? servers_[event.owner.node].process.get() : nullptr;
      if (event.owner.node == 0 || event.owner.incarnation == kAnyIncarnation ||
          (process != nullptr && process->owner.incarnation == event.owner.incarnation)) {
        event.action();
      }
    }
    return done();
  }
  void settle() {
    run_until([] { return false; }, 10);
  }

  /// Makes a request, and returns its response.
  service::Response await(const std::function<void(service::ResponseCallback)>& invoke) {
    response_.reset();
    invoke(service::ResponseCallback::to<&NodeWithoutProduct::on_response>(this));
    run_until([this] { return response_.has_value(); });
    return response_.value_or(service::Response{.outcome = service::Outcome::timed_out});
  }
  void on_response(std::uint64_t, const service::Response& response) { response_ = response; }
  std::string add(std::uint32_t index, const char* number, GroupId group = kFirstSum) {
    Sum& sum = *at(index).sums->sums.at(group);
    return std::string(await([&](auto to) { sum.propose(Buffer::copy_of(number), Instant::max(), to); }).body.view());
  }
  service::Outcome change(std::uint32_t index, ChangeKind kind, std::uint32_t member) {
    const service::MemberChange wanted{
        .kind = kind, .node = NodeId(member), .urls = kind == ChangeKind::add ? urls_of(member) : ""};
    return await([&](auto to) { members_at(index).change(wanted, Instant::max(), to); }).outcome;
  }
  Version version_at(std::uint32_t index) { return at(index).node->host().replica(kFirstSum).cluster_version(); }

  const NodeSettings settings_ = default_settings(1, GetParam()->cores).nodes;
  Random random_{1};
  EventQueue queue_;
  Network network_{queue_, random_.split("network")};
  std::deque<Server> servers_;
  std::uint32_t processes_ = 0;
  std::optional<service::Response> response_;
};
INSTANTIATE_TEST_SUITE_P(All, NodeWithoutProduct, protocols::each_ordered(), protocols::name_of_case);

TEST_P(NodeWithoutProduct, AFourthMemberJoinsAndAFounderLeavesForGood) {
  start_and_wait({1, 2, 3});
  EXPECT_EQ(add(1, "5"), "5");
  EXPECT_EQ(add(2, "5"), "10");
  settle();
  ASSERT_EQ(change(2, ChangeKind::add, 4), service::Outcome::ok);
  start_and_wait({4});
  EXPECT_TRUE(at(4).node->host().status(kFirstSum).membership.is_voter(NodeId(4)));
  EXPECT_EQ(add(4, "1"), "11");
  EXPECT_EQ(at(4).node->name_of(NodeId(1)), "n1");
  EXPECT_EQ(members_at(1).published().at(NodeId(4)).client_urls, std::vector<std::string>{"http://clients"});

  ASSERT_EQ(change(4, ChangeKind::remove, 1), service::Outcome::ok);
  ASSERT_TRUE(run_until([&] { return at(1).is_removed; }));
  settle();
  for (const std::uint32_t index : {1U, 2U, 3U, 4U}) {
    crash(index);
  }
  start_and_wait({3, 4});  // they know each other only from their data
  EXPECT_EQ(add(3, "1"), "12");
  EXPECT_EQ(members_at(4).all_ids().size(), 4U);
  EXPECT_EQ(members_at(4).published().size(), 3U);
  const Status started = start(1);
  EXPECT_TRUE(started ? run_until([&] { return at(1).is_removed; }) : started.error().code == ErrorCode::foreign);
}

TEST_P(NodeWithoutProduct, TheClustersVersionRisesWithTheLastMemberAndStays) {
  servers_[3].version = kNewestVersion - 1;
  start_and_wait({1, 2, 3});
  EXPECT_EQ(version_at(1), kNewestVersion - 1);
  crash(3);
  servers_[3].version = kNewestVersion;
  start_and_wait({3});
  EXPECT_EQ(version_at(1), kNewestVersion);
  crash(3);
  servers_[3].version = kNewestVersion - 1;
  static_cast<void>(start(3));
  EXPECT_TRUE(at(3).failure.contains("start this node with that program")) << at(3).failure;
}

TEST_P(NodeWithoutProduct, AServiceStartsAndRemovesAGroupWhileTheNodeRuns) {
  start_and_wait({1, 2, 3});
  for (const std::uint32_t index : {1U, 2U, 3U}) {
    ASSERT_TRUE(at(index).sums->add(kSecondSum));
  }
  settle();
  EXPECT_EQ(add(1, "7", kSecondSum), "7");
  ASSERT_EQ(change(1, ChangeKind::remove, 3), service::Outcome::ok);
  EXPECT_TRUE(run_until([&] { return at(1).node->host().status(kSecondSum).membership.voters.size() == 2; }));

  EXPECT_FALSE(at(1).node->remove_group(node::MemberGroup::kGroup, {}));
  Sums& sums = *at(1).sums;
  ASSERT_TRUE(at(1).node->remove_group(kSecondSum, Callback<>::to<&Sums::on_removed>(&sums, kSecondSum.value())));
  EXPECT_EQ(at(1).node->groups_of(sums), std::vector{kFirstSum});
  ASSERT_TRUE(run_until([&] { return sums.sums.size() == 1; }));
  settle();
  EXPECT_EQ(add(1, "1"), "1");
  crash(1);
  start_and_wait({1});
  EXPECT_TRUE(at(1).node->host().absent_groups().empty());
}

TEST_P(NodeWithoutProduct, ItsHealthNamesTheServiceWithoutALeader) {
  start_and_wait({1, 2, 3});
  crash(2);
  crash(3);
  settle();
  const health::NodeReport report = at(1).node->health().report();
  ASSERT_EQ(report.services.size(), 2U);
  EXPECT_EQ(report.services[0].name + " " + report.services[1].name, "members sums");
  EXPECT_TRUE(report.services[1].leader.is_none());
  EXPECT_EQ(std::ranges::count(report.peers, false, &health::PeerReport::is_linked), 2);
}

}  // namespace
}  // namespace quorate::sim
