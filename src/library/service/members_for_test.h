#pragma once
// Three members of the library in one thread, with group 1. Time is virtual. A test can kill a member, partition it,
// and block its disk and each of its workers; library/sim has all other faults.

#include <array>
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

#include <gtest/gtest.h>

#include "library/service/member.h"
#include "library/state/record_file.h"
#include "testing/fakes/files.h"
#include "testing/fakes/loop.h"
#include "testing/fakes/network.h"
#include "testing/fakes/traces.h"

namespace quorate::library {

class TestMembers : public testing::Test {
 protected:
  struct Process final : MemberOwner, Workers {
    Process(fakes::MemoryNetwork& all, std::uint64_t number, fakes::TestDisk& disk, std::uint64_t seed)
        : network(all, number), entropy(seed), files(disk) {}
    Workers& workers_of(v1::GroupNumber) override { return *this; }
    void on_log(v1::Severity, std::string) override {}
    void on_ended() override { ADD_FAILURE() << member->status().stopped->text; }
    void post(Worker worker, Job job) override { workers[worker].push_back(std::move(job)); }

    /// False if there was nothing to do.
    bool work() {
      bool any = !is_disk_hanging && files.complete_one();
      for (auto& [worker, jobs] : workers) {
        for (; !jobs.empty() && !held.contains(worker); any = true) {
          Job job = std::move(jobs.front());
          jobs.pop_front();
          job();
        }
      }
      loop.end_iteration();
      return any;
    }

    fakes::TestLoop loop;
    fakes::MemoryNetwork::Node network;
    fakes::TestEntropy entropy;
    fakes::TestFiles files;
    std::unique_ptr<RecordFile> records;
    std::map<Worker, std::deque<Job>> workers;
    std::set<Worker> held;
    bool is_disk_hanging = false;  ///< asynchronous calls, such as log writes, do not complete
    std::unique_ptr<Member> member;
    GroupService* group = nullptr;
  };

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

  ~TestMembers() override {
    processes = {};
    std::filesystem::remove_all(root);
  }

  [[nodiscard]] v1::Options options_of(std::uint64_t number) const {
    return {.name = std::to_string(number),
            .directory = root / std::to_string(number),
            .members = {{"1", "n1:1"}, {"2", "n2:1"}, {"3", "n3:1"}},
            .timeout = std::chrono::seconds(2),
            .election_timeout = std::chrono::milliseconds(100),
            .save_after_bytes = 1000};
  }
  [[nodiscard]] MemberConfig config_of(std::uint64_t number) {
    const v1::Options options = options_of(number);
    MemberConfig config = member_config(options, initial_member_identity(options), {Incarnation(++starts)});
    config.group.files.syncs_real_files = false;
    config.group.files.block_bytes = 64;
    config.group.max_queued_bytes = 500;
    config.group.max_waiting_bytes = max_waiting_bytes;
    config.group.commit_interval = std::chrono::milliseconds(50);
    group::HostConfig& host = config.node.host;
    host.log = {.segment_bytes = 64U << 10};
    host.engine_flush_interval = std::chrono::milliseconds(200);
    host.log_tail_entries = 2;
    host.away_after = {};
    host.snapshots = {
        .chunk_bytes = 100, .repeat_after = std::chrono::milliseconds(50), .stall_timeout = std::chrono::seconds(1)};
    return config;
  }

  /// Kills the member, if it runs, and starts it with a state machine of this type.
  void start(std::uint64_t number, v1::detail::StateMachineType type) {
    kill(number);
    processes[number] = std::make_unique<Process>(network, number, disks[number], starts);
    Process& one = *processes[number];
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
    for (const std::uint64_t number : kNumbers) {
      start(number, type);
    }
    run_until([this] { return leader() != 0; });
  }
  void kill(std::uint64_t number) { processes[number].reset(); }

  void run(int milliseconds) {
    for (; milliseconds > 0; --milliseconds) {
      for (const std::uint64_t number : kNumbers) {
        if (processes[number] != nullptr) {
          processes[number]->loop.pass(std::chrono::milliseconds(1));
        }
      }
      for (bool any = true; any;) {
        any = network.deliver();
        for (const std::uint64_t number : kNumbers) {
          any |= processes[number] != nullptr && processes[number]->work();
        }
      }
    }
  }
  void run_until(const std::function<bool()>& is_so) {
    for (int left = 10'000; !is_so(); --left) {
      if (left == 0) {
        throw std::runtime_error("it did not happen");
      }
      run(1);
    }
  }
  template <class T>
  v1::Result<T> await(const Awaited<T>& call) {
    run_until([&call] { return call.result->has_value(); });
    return **call.result;
  }

  [[nodiscard]] GroupService& group(std::uint64_t number) {
    run_until([&] { return processes[number]->group != nullptr; });
    return *processes[number]->group;
  }
  [[nodiscard]] v1::GroupStatus status(std::uint64_t number) { return processes[number]->member->status_of(1); }
  /// 0: none.
  [[nodiscard]] std::uint64_t leader() {
    for (const std::uint64_t number : kNumbers) {
      if (processes[number] != nullptr && !network.cut.contains(number) && status(number).is_leader) {
        return number;
      }
    }
    return 0;
  }
  [[nodiscard]] static std::uint64_t after(std::uint64_t number) { return number % 3 + 1; }

  Awaited<std::string> begin(std::uint64_t number, std::string_view command, std::optional<v1::Once> once = {}) {
    Awaited<std::string> call;
    group(number).submit(command, once, call.done());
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
  const std::filesystem::path root = testing::TempDir() + "quorate_" +
                                     testing::UnitTest::GetInstance()->current_test_info()->name() +
                                     std::to_string(std::random_device()());
  fakes::MemoryNetwork network;
  fakes::TestTraces traces;
  std::array<fakes::TestDisk, 4> disks;
  std::array<std::unique_ptr<Process>, 4> processes;
  std::size_t max_waiting_bytes = GroupConfig().max_waiting_bytes;
  std::uint64_t starts = 0;
};

}  // namespace quorate::library
