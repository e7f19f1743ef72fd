#pragma once
// The test cluster (simulator/fakes/cluster_for_test.h) with members of the library, and group 1. A test can also
// block each worker of a member.

#include <chrono>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "library/service/member/member.h"
#include "library/state/record_file.h"
#include "simulator/fakes/cluster_for_test.h"

namespace quorate::library {

struct MemberProcess final : fakes::TestProcess, MemberOwner, Workers {
  using TestProcess::TestProcess;
  Workers& workers_of(v1::GroupNumber) override { return *this; }
  void on_log(v1::Severity, std::string line, node::Notice::Topic) override { log.push_back(std::move(line)); }
  void on_leader(v1::GroupNumber, std::string) override { ++leader_changes; }
  void on_ended() override { EXPECT_TRUE(may_end) << member->status().stopped->text; }
  void post(Worker worker, Job job) override { workers[worker].push_back(std::move(job)); }

  bool run_jobs() {
    bool any = false;
    for (auto& [worker, jobs] : workers) {
      for (; !jobs.empty() && !held.contains(worker); any = true) {
        Job job = std::move(jobs.front());
        jobs.pop_front();
        job();
      }
    }
    return any;
  }

  std::unique_ptr<RecordFile> records;
  std::map<Worker, std::deque<Job>> workers;
  std::set<Worker> held;
  std::size_t leader_changes = 0;
  std::vector<std::string> log;
  bool may_end = false;
  std::unique_ptr<Member> member;
  GroupService* group = nullptr;
};

class TestMembers : public testing::Test, public fakes::TestCluster<fakes::TestNode<MemberProcess>> {
 protected:
  template <class T>
  struct Awaited {
    [[nodiscard]] Done<T> done() {
      return [into = result](v1::Result<T> one) {
        EXPECT_FALSE(into->has_value()) << "a call has one result";
        into->emplace(std::move(one));
      };
    }
    std::shared_ptr<std::optional<v1::Result<T>>> result = std::make_shared<std::optional<v1::Result<T>>>();
  };

  explicit TestMembers(std::uint64_t size = std::size(kNumbers)) : TestCluster(size) {}
  ~TestMembers() override {
    nodes.clear();
    std::filesystem::remove_all(root);
  }

  [[nodiscard]] v1::Options options_of(std::uint64_t number) const {
    v1::Options options{.name = std::to_string(number),
                        .directory = root / std::to_string(number),
                        .timeout = std::chrono::seconds(2),
                        .election_timeout = std::chrono::milliseconds(100),
                        .save_after_bytes = 1000};
    options.protocol = protocol;
    for (std::uint64_t member = 1; member <= nodes.size(); ++member) {
      options.members.push_back({std::to_string(member), std::string("n").append(std::to_string(member)) + ":1"});
    }
    return options;
  }
  [[nodiscard]] MemberConfig config_of(std::uint64_t number) {
    const v1::Options options = options_of(number);
    ++starts;  // with equal ids of its starts, a member would take its disk for rolled back
    MemberConfig config =
        member_config(options, initial_member_identity(options), {.incarnation = Incarnation(starts), .start = starts});
    config.group.files.syncs_real_files = false;
    config.group.files.block_bytes = 64;
    config.group.max_queued_bytes = 500;
    config.group.max_waiting_bytes = max_waiting_bytes;
    config.group.commit_interval = std::chrono::milliseconds(50);
    group::HostConfig& host = config.node.host;
    host.log = {.segment_bytes = 64U << 10};
    host.engine_flush_interval = std::chrono::milliseconds(200);
    host.log_tail_entries = 2;
    host.log_retention = {};
    host.snapshots = {
        .chunk_bytes = 100, .repeat_after = std::chrono::milliseconds(50), .stall_timeout = std::chrono::seconds(1)};
    configure(number, config);
    return config;
  }

  /// Replaces the node's process by one that runs nothing yet.
  MemberProcess& begin_process(std::uint64_t number) {
    kill(number);
    nodes[number - 1].process = std::make_unique<MemberProcess>(network, number, nodes[number - 1].disk, starts);
    return process(number);
  }
  /// Kills the member, if it runs, and starts it with a state machine of this type.
  void start(std::uint64_t number, v1::detail::StateMachineType type) {
    MemberProcess& one = begin_process(number);
    one.records = *RecordFile::open(one.files, one.loop, one.loop, one.entropy);
    one.member = std::make_unique<Member>(
        config_of(number),
        group::Environment{one.loop, one.loop, one.entropy, one.files, one.network, *one.records, traces}, one);
    const Status started = one.member->start();
    ASSERT_TRUE(started) << started.error().text;
    one.member->groups().open_group(1, std::move(type), [](v1::Result<void>) {});
    one.member->groups().with_group(1, 0,
                                    [&one](v1::Result<GroupService*> group) { one.group = group ? *group : nullptr; });
  }
  void start_all(const v1::detail::StateMachineType& type) {
    for (std::uint64_t number = 1; number <= nodes.size(); ++number) {
      start(number, type);
    }
    run_until([this] { return leader() != 0; });
  }
  void kill(std::uint64_t number) { nodes[number - 1].process.reset(); }

  void run(int milliseconds) { TestCluster::run(std::chrono::milliseconds(milliseconds)); }
  void run_until(const std::function<bool()>& done) {
    if (!TestCluster::run_until(done)) {
      throw std::runtime_error("it did not happen");
    }
  }
  template <class T>
  v1::Result<T> await(const Awaited<T>& call) {
    run_until([&call] { return call.result->has_value(); });
    return **call.result;
  }

  [[nodiscard]] GroupService& group(std::uint64_t number) {
    run_until([&] { return process(number).group != nullptr; });
    return *process(number).group;
  }
  [[nodiscard]] v1::GroupStatus status(std::uint64_t number) { return process(number).member->status_of(1); }
  /// 0: none.
  [[nodiscard]] std::uint64_t leader() {
    for (std::uint64_t number = 1; number <= nodes.size(); ++number) {
      if (is_reachable(number) && status(number).is_leader) {
        return number;
      }
    }
    return 0;
  }
  [[nodiscard]] static std::uint64_t after(std::uint64_t number) { return number % 3 + 1; }

  Awaited<std::string> begin(std::uint64_t number, std::string_view command, std::optional<v1::Once> once = {}) {
    Awaited<std::string> call;
    group(number).submit(command, once, 0, call.done());
    return call;
  }
  v1::Result<std::string> submit(std::uint64_t number, std::string_view command, std::optional<v1::Once> once = {}) {
    return await(begin(number, command, once));
  }
  std::uint64_t open_session(std::uint64_t number) {
    Awaited<std::uint64_t> call;
    group(number).open_session(call.done());
    return await(call).value();
  }

  static constexpr std::uint64_t kNumbers[] = {1, 2, 3};
  const std::filesystem::path root = testing::TempDir() + "quorate_members_" + std::to_string(std::random_device()());
  v1::Protocol protocol = v1::Protocol::raft;
  std::size_t max_waiting_bytes = GroupConfig().max_waiting_bytes;
  std::function<void(std::uint64_t number, MemberConfig&)> configure = [](std::uint64_t, MemberConfig&) {};
  std::uint64_t starts = 0;
};

}  // namespace quorate::library
