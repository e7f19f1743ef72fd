// The public interface, with real threads, sockets and files. It is also the test for ThreadSanitizer.

#include "quorate/node.h"

#include <algorithm>
#include <atomic>
#include <coroutine>
#include <cstdlib>
#include <fstream>
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include <gtest/gtest.h>
#include <pthread.h>
#include <unistd.h>

#include "net/tls/certificates_for_test.h"

namespace quorate::v1 {
namespace {

using namespace std::chrono_literals;

struct Counter {
  std::string apply(Step /*step*/, std::string_view add) {
    return std::to_string(value += std::stol(std::string(add)));
  }
  void save(std::ostream& out) const { out << value; }
  void load(std::istream& in) { in >> value; }
  long value = 0;
};

struct UpgradedCounter : Counter {
  static constexpr std::uint32_t version = 2;
};

struct FrozenCounter : Counter {
  static std::string check(std::string_view /*add*/) { return detail::is_library_thread() ? "wrong thread" : ""; }
  [[nodiscard]] std::function<void(std::ostream&)> freeze() const {
    return [frozen = value](std::ostream& out) { out << frozen; };
  }
};

/// It is not safe against crashes, and these tests have none.
struct CounterOnDisk {
  explicit CounterOnDisk(const Path& directory) : file(directory / "counter") {
    std::ifstream(file) >> last >> counter.value;
  }
  static std::string check(std::string_view add) { return std::stol(std::string(add)) < 0 ? "negative" : ""; }
  std::string apply(Step step, std::string_view add) { return counter.apply(step, add); }
  void commit(std::uint64_t index) { std::ofstream(file) << (last = index) << ' ' << counter.value; }
  [[nodiscard]] std::uint64_t committed() const { return last; }
  void copy_to(const Path& directory) const { std::filesystem::copy_file(file, directory / "counter"); }

  Path file;
  std::uint64_t last = 0;
  Counter counter;
};

struct PooledOnDisk : CounterOnDisk {
  using CounterOnDisk::CounterOnDisk;
  static constexpr bool own_thread = false;
};

std::string thread_name() {
  char name[16] = {};
  ::pthread_getname_np(::pthread_self(), name, sizeof name);
  return name;
}

long value_in(const Counter& counter) { return counter.value; }

template <class T>
std::optional<ErrorCode> code_of(const Result<T>& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

/// The limit only keeps a broken test from hanging.
bool eventually(const std::function<bool()>& is_so) {
  for (int look = 0; look < 6000 && !is_so(); ++look) {
    std::this_thread::sleep_for(10ms);
  }
  return is_so();
}

/// A busy host causes elections, so every call may have to be retried.
template <class Call>
auto patiently(Call call) {
  auto result = call().get();
  for (int attempt = 0;
       attempt < 100 && (code_of(result) == ErrorCode::not_done || code_of(result) == ErrorCode::unknown); ++attempt) {
    std::this_thread::sleep_for(20ms);
    result = call().get();
  }
  return std::move(result).value();
}

struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::abort(); }
  };
};

Detached add_ones(Group<Counter> group, Once once, std::uint64_t count, std::promise<void> ended) {
  while (once.number <= count) {
    Pending<std::string> pending = group.submit("1", once);
    const Result<std::string> reply = co_await pending;
    once.number += reply ? 1U : 0U;
  }
  ended.set_value();
}

class NodeThreads : public testing::Test {
 protected:
  NodeThreads() { EXPECT_NE(::mkdtemp(root_.data()), nullptr); }
  ~NodeThreads() override {
    nodes_.clear();
    std::filesystem::remove_all(root_);
  }

  /// Each test process has its own loopback address, so it needs no search for free ports.
  static Member member(const std::string& name) {
    const auto pid = static_cast<unsigned>(::getpid());
    return {name, "127." + std::to_string(1 + (pid >> 16)) + "." + std::to_string(pid >> 8 & 255) + "." +
                      std::to_string(pid & 255) + ":" + std::to_string(7000 + name[0])};
  }
  Options options_of(const std::string& name) {
    Options options = common_;
    options.name = name;
    options.directory = root_ + "/" + name;
    options.on_log = [this, name](Severity /*severity*/, std::string_view line) {
      const std::lock_guard lock(mutex_);
      log_ += name + ": " + std::string(line) + "\n";
    };
    options.on_leader = [this](GroupNumber /*group*/, std::string_view leader) {
      const std::lock_guard lock(mutex_);
      leaders_.emplace(leader);
    };
    return options;
  }
  Node& open(const Options& options) {
    return nodes_.insert_or_assign(options.name, Node::open(options).value()).first->second;
  }
  Node& join(const std::string& name, const std::string& running) {
    Options options = options_of(name);
    options.members = {member(name), member(running)};
    options.join = true;
    Node& node = open(options);
    EXPECT_TRUE(eventually([&] { return node.status().is_ready; }));
    return node;
  }
  std::vector<Group<Counter>> open_all() {
    std::vector<Group<Counter>> groups;
    for (const Member& one : common_.members) {
      groups.push_back(open(options_of(one.name)).group<Counter>(1).value());
    }
    return groups;
  }
  template <class M>
  static std::string add_once(const Group<M>& group, const std::string& number) {
    const Once once{patiently([&] { return group.open_session(); }), 1};
    return patiently([&] { return group.submit(number, once); });
  }
  static long value_of(const Group<Counter>& group) {
    return patiently([&] { return group.read(value_in); });
  }
  void TearDown() override {
    const std::lock_guard lock(mutex_);
    EXPECT_FALSE(HasFailure()) << log_;
  }

  std::string root_ = std::filesystem::temp_directory_path() / "quorate-node-XXXXXX";
  Options common_{
      .members = {member("a"), member("b"), member("c")}, .election_timeout = 300ms, .save_after_bytes = 2000};
  std::mutex mutex_;
  std::string log_;
  std::set<std::string> leaders_;
  std::map<std::string, Node> nodes_;
};

TEST_F(NodeThreads, ACopyOfARunningMemberStopsAndStaysStopped) {
  common_.election_timeout = 1000ms;  // a member that is silent for this long is considered down
  EXPECT_EQ(add_once(open_all().front(), "1"), "1");
  nodes_.erase("c");
  Options copy = options_of("c");
  copy.directory = root_ + "/copy";
  copy.listen = member("z").address;
  std::filesystem::copy(root_ + "/c", copy.directory, std::filesystem::copy_options::recursive);
  const Group<Counter> original = open(options_of("c")).group<Counter>(1).value();
  for (const auto& [name, node] : nodes_) {
    ASSERT_TRUE(eventually([&node] { return std::ranges::all_of(node.status().members, &MemberStatus::is_linked); }));
  }
  {
    const Node clone = Node::open(copy).value();
    EXPECT_TRUE(eventually([this] {
      const std::lock_guard lock(mutex_);
      return log_.contains("c: this node is stopping why=\"duplicate member ID or cloned data directory");
    }));
  }
  const Result<Node> again = Node::open(copy);
  ASSERT_FALSE(again);
  EXPECT_TRUE(again.error().text.contains("an earlier start was refused")) << again.error().text;
  EXPECT_EQ(add_once(original, "1"), "2");
}

class NodeThreadsOfEachProtocol : public NodeThreads, public testing::WithParamInterface<Protocol> {};
INSTANTIATE_TEST_SUITE_P(All, NodeThreadsOfEachProtocol,
                         testing::Values(Protocol::raft, Protocol::multi_paxos, Protocol::zab));

TEST_P(NodeThreadsOfEachProtocol, AStateMachineWithAChangedValueIsFound) {
  struct FaultyCounter : Counter {
    explicit FaultyCounter(bool faulty) : is_faulty(faulty) {}
    std::string apply(Step step, std::string_view add) {
      return Counter::apply(step, is_faulty && add == "13" ? "14" : add);
    }
    [[nodiscard]] std::uint64_t replica_digest() const { return static_cast<std::uint64_t>(value); }
    bool is_faulty;
  };
  common_.protocol = GetParam();
  common_.compare_interval = 10ms;
  std::vector<Group<FaultyCounter>> groups;
  for (const Member& one : common_.members) {
    groups.push_back(open(options_of(one.name)).group<FaultyCounter>(1, one.name == "c").value());
  }
  const auto is_zero = [this](const std::string& name) {
    return nodes_.at("a").metrics().contains("\nquorate_replica_" + name + "_total 0\n");
  };
  add_once(groups.front(), "1");
  EXPECT_TRUE(eventually([&] { return !is_zero("comparisons"); }));
  EXPECT_TRUE(is_zero("mismatches"));
  add_once(groups.front(), "13");
  EXPECT_TRUE(eventually([this] {
    const std::lock_guard lock(mutex_);
    return log_.contains("c differs from ") && log_.contains(" in the digest of the state machine");
  }));
  EXPECT_TRUE(eventually([&] { return !is_zero("mismatches"); }));
}

TEST_P(NodeThreadsOfEachProtocol, EveryCallWorksFromSeveralThreadsAndTheStateSurvives) {
  constexpr std::uint64_t kEach = 30;
  common_.protocol = GetParam();
  common_.apply_on_loop = GetParam() == Protocol::zab;
  std::vector<Group<Counter>> groups = open_all();
  const auto client = [&](const Group<Counter>& group, const Group<Counter>& other, const Node& node) {
    const std::uint64_t session = patiently([&] { return group.open_session(); });
    for (Once once{session, 1}; once.number <= kEach; ++once.number) {
      const std::string reply = patiently([&] { return group.submit("1", once); });
      EXPECT_EQ(patiently([&] { return other.submit("1", once); }), reply);
      EXPECT_GE(value_of(other), std::stol(reply));
      EXPECT_GE(patiently([&] { return group.read_local(value_in); }), std::stol(reply));
      EXPECT_EQ(node.status().members.size(), 3U);
      EXPECT_TRUE(node.metrics().contains("quorate_group_applied_index{group=\"1\"} "));
    }
    std::promise<void> ended;
    std::future<void> end = ended.get_future();
    add_ones(group, {session, kEach + 1}, 2 * kEach, std::move(ended));
    end.get();
    patiently([&] { return other.close_session(session); });
  };
  {
    std::vector<std::jthread> clients;
    for (std::size_t i = 0; i < 6; ++i) {
      clients.emplace_back(client, groups[i % 3], groups[(i + 1) % 3],
                           std::cref(nodes_.at(common_.members[i % 3].name)));
    }
    patiently([&] { return groups[0].transfer_leadership("b"); });
  }
  EXPECT_EQ(code_of(groups[0].transfer_leadership("nobody").get()), ErrorCode::refused);
  EXPECT_EQ(code_of(nodes_.at("a").group<Counter>(1)), ErrorCode::refused);
  EXPECT_TRUE(eventually([&] {
    const std::lock_guard lock(mutex_);
    return leaders_.contains("b");
  }));
  patiently([&] { return groups[2].backup(root_ + "/backup"); });

  nodes_.clear();
  groups = open_all();
  EXPECT_EQ(add_once(groups[1], "1"), std::to_string(12 * kEach + 1));

  nodes_.clear();
  common_.members = {member("d"), member("e")};
  for (const Member& one : common_.members) {
    Node::restore(options_of(one.name), {{1, root_ + "/backup"}}).value();
  }
  groups = open_all();
  EXPECT_EQ(value_of(groups[0]), static_cast<long>(12 * kEach));
  patiently([&] { return nodes_.at("d").add_member(member("f")); });
  EXPECT_EQ(add_once(join("f", "e").group<Counter>(1).value(), "2"), std::to_string(12 * kEach + 2));
}

TEST_F(NodeThreads, CanStopEndsADowngradeAfterTheFirstStoppedStateMachine) {
  std::vector<Group<UpgradedCounter>> groups;
  for (const Member& one : common_.members) {
    groups.push_back(open(options_of(one.name)).group<UpgradedCounter>(1).value());
  }
  const Node& asked = nodes_.at("c");
  add_once(groups[2], "1");
  ASSERT_TRUE(eventually([&] { return nodes_.at("a").status().groups.at(0).version == 2; }));
  patiently([&] { return asked.can_stop("a"); });

  nodes_.erase("a");
  std::ignore = open(options_of("a")).group<Counter>(1);
  bool is_explained = false;
  for (int attempt = 0; attempt < 6000 && !is_explained; ++attempt, std::this_thread::sleep_for(10ms)) {
    const Result<void> checked = asked.can_stop("b").get();
    ASSERT_FALSE(checked);
    is_explained = checked.error().text.contains("a has a state machine that has stopped");
  }
  EXPECT_TRUE(is_explained);
  patiently([&] { return asked.can_stop("a"); });

  nodes_.erase("a");
  ASSERT_TRUE(open(options_of("a")).group<UpgradedCounter>(1));
  patiently([&] { return asked.can_stop("b"); });
}

TEST_F(NodeThreads, AllFoundersAreReplacedThoughOnlyOneHasOpenedTheGroup) {
  for (const Member& one : common_.members) {
    open(options_of(one.name));
  }
  EXPECT_EQ(add_once(nodes_.at("c").group<Counter>(1).value(), "5"), "5");
  for (const auto& [leaving, coming] : {std::pair("a", "d"), std::pair("b", "e"), std::pair("c", "f")}) {
    const Node& requested = nodes_.at(leaving == std::string("a") ? "b" : "d");
    const Member added = member(coming);
    patiently([&] { return requested.can_stop(leaving); });
    EXPECT_EQ(code_of(requested.can_stop("nobody").get()), ErrorCode::not_done);
    Pending<void> twice = nodes_.at(leaving).add_member(added);
    patiently([&] { return requested.add_member(added); });
    EXPECT_NE(code_of(twice.get()), ErrorCode::refused);
    join(coming, leaving);
    const std::string name = leaving;
    twice = nodes_.at(name).remove_member(name);
    patiently([&] { return requested.remove_member(name); });
    EXPECT_NE(code_of(twice.get()), ErrorCode::refused);
    EXPECT_TRUE(name != "a" || eventually([&] { return nodes_.at(name).status().stopped.has_value(); }));
    nodes_.erase(name);
  }
  EXPECT_EQ(code_of(nodes_.at("d").add_member({"e", "elsewhere:1"}).get()), ErrorCode::refused);
  EXPECT_EQ(add_once(nodes_.at("e").group<Counter>(1).value(), "1"), "6");
  EXPECT_EQ(add_once(nodes_.at("f").group<Counter>(2).value(), "7"), "7");
  EXPECT_EQ(value_of(nodes_.at("d").group<Counter>(2).value()), 7);

  nodes_.erase("f");
  std::filesystem::remove_all(root_ + "/f");
  Options emptied = options_of("f");
  emptied.members = {member("f"), member("d")};
  emptied.join = true;
  emptied.timeout = 1ms;
  EXPECT_TRUE(eventually([&] { return code_of(Node::open(emptied)) == ErrorCode::refused; }));
}

TEST_F(NodeThreads, EachCallInFlightEndsWhenTheNodeCloses) {
  for (const bool on_loop : {false, true}) {
    common_.apply_on_loop = on_loop;
    const std::vector<Group<Counter>> groups = open_all();
    const long before = value_of(groups[0]);
    std::atomic<long> begun = 0;
    std::atomic<long> ended = 0;
    std::atomic<long> applied = 0;
    std::atomic<long> perhaps = 0;
    std::atomic<bool> is_stopped = false;
    const auto flood = [&] {
      while (!is_stopped) {
        begun += 2;
        groups[0].read(value_in).then([&](const Result<long>& /*value*/) { ++ended; });
        groups[0].submit("1").then([&](const Result<std::string>& reply) {
          applied += reply ? 1 : 0;
          perhaps += code_of(reply) == ErrorCode::unknown ? 1 : 0;
          is_stopped = groups[0].status().stopped.has_value();
          ++ended;
        });
        while (begun > ended + 500) {
          std::this_thread::sleep_for(1ms);
        }
      }
    };
    {
      const std::jthread first(flood);
      const std::jthread second(flood);
      EXPECT_TRUE(eventually([&] { return applied > 1000; }));
      const std::jthread closer([&] { nodes_.at("a").close(); });
      nodes_.at("a").close();
    }
    nodes_.erase("a");
    EXPECT_EQ(ended, begun);
    EXPECT_EQ(code_of(groups[0].submit("1").get()), ErrorCode::stopped);
    const long added = value_of(groups[1]) - before;
    EXPECT_GE(added, applied);
    EXPECT_LE(added, applied + perhaps);
    nodes_.clear();
  }
}

TEST_F(NodeThreads, FrozenStatesAndStatesOnDiskReachANewMemberWhileCommandsGoOn) {
  common_.members = {member("a")};
  common_.save_after_bytes = 1;
  Node& first = open(options_of("a"));
  const Group<FrozenCounter> frozen = first.group<FrozenCounter>(1).value();
  const Group<CounterOnDisk> on_disk = first.group<CounterOnDisk>(2).value();
  EXPECT_EQ(on_disk.submit("-1").get().error().text, "negative");
  EXPECT_TRUE(on_disk.submit("no number").get().error().text.starts_with("check threw"));
  long sum = 0;
  std::jthread client([&](const std::stop_token& token) {
    while (!token.stop_requested()) {
      ++sum;
      EXPECT_EQ(add_once(frozen, "1"), add_once(on_disk, "1"));
    }
  });
  EXPECT_TRUE(eventually([&] { return on_disk.status().applied > 10; }));
  patiently([&] { return first.add_member(member("b")); });
  Node& second = join("b", "a");
  const Group<FrozenCounter> frozen_copy = second.group<FrozenCounter>(1).value();
  const Group<CounterOnDisk> on_disk_copy = second.group<CounterOnDisk>(2).value();
  patiently([&] { return on_disk_copy.backup(root_ + "/backup"); });
  client = {};
  EXPECT_EQ(add_once(frozen_copy, "0"), std::to_string(sum));
  EXPECT_EQ(add_once(on_disk_copy, "0"), std::to_string(sum));
}

TEST_F(NodeThreads, AFounderThatHasLostItsDirectoryBeginsNoSecondCluster) {
  common_.members = {member("a")};
  Node& first = open(options_of("a"));
  patiently([&] { return first.add_member(member("b")); });
  join("b", "a");
  nodes_.erase("a");
  std::filesystem::remove_all(root_ + "/a");
  const Node& alone = open(options_of("a"));
  EXPECT_TRUE(eventually([&] { return alone.status().stopped.has_value(); }));

  nodes_.erase("a");
  std::filesystem::remove_all(root_ + "/a");
  common_.members = {member("a"), member("b")};
  EXPECT_EQ(code_of(Node::open(options_of("a"))), ErrorCode::refused);
}

TEST_F(NodeThreads, ChangesOfOneMemberKeepTheirOrder) {
  common_.members = {member("a")};
  const Node& node = open(options_of("a"));
  patiently([&] { return node.add_member(member("b")); });
  Pending<void> removed = node.remove_member("b");
  EXPECT_TRUE(node.add_member(member("b")).get());
  EXPECT_TRUE(removed.get());
  EXPECT_EQ(node.status().members.size(), 2U);
}

TEST_F(NodeThreads, ACommandThatIsTooLargeDoesNotBlockItsSession) {
  common_.members = {member("a")};
  common_.apply_on_loop = true;
  common_.timeout = 60s;
  const Group<Counter> group = open_all().front();
  const std::uint64_t session = patiently([&] { return group.open_session(); });
  std::promise<void> blocked;
  std::promise<void> submitted;
  auto blocking = group.read([&](const Counter& counter) {  // delays the loop's refusal
    blocked.set_value();
    submitted.get_future().wait();
    return counter.value;
  });
  blocked.get_future().wait();
  Pending<std::string> large = group.submit(std::string(common_.max_command_bytes + 1, '1'), Once{session, 1});
  Pending<std::string> next = group.submit("1", Once{session, 2});
  submitted.set_value();
  EXPECT_TRUE(blocking.get());
  EXPECT_EQ(code_of(large.get()), ErrorCode::refused);
  EXPECT_TRUE(next.get());
}

/// The callbacks count without a lock, so ThreadSanitizer sees if two of one group overlap.
TEST_F(NodeThreads, TheCallsOfOneGroupNeverOverlapInThePool) {
  constexpr GroupNumber kGroups = 8;
  constexpr long kEach = 200;
  common_.members = {member("a")};
  common_.state_machine_threads = 3;
  common_.timeout = 60s;
  Node& node = open(options_of("a"));
  std::vector<Group<Counter>> groups;
  for (GroupNumber number = 1; number <= kGroups; ++number) {
    groups.push_back(node.group<Counter>(number).value());
  }
  std::vector<long> replies(kGroups);
  std::atomic<long> ended = 0;
  for (std::size_t i = 0; i < kGroups * kEach; ++i) {
    groups[i % kGroups].submit("1").then([&, &own = replies[i % kGroups]](const Result<std::string>& reply) {
      const long before = own;
      std::this_thread::yield();
      own = before + (reply ? 1 : 0);
      ++ended;
    });
  }
  EXPECT_TRUE(eventually([&] { return ended == kGroups * kEach; }));
  EXPECT_TRUE(node.close());
  EXPECT_EQ(replies, std::vector(kGroups, kEach));
}

TEST_F(NodeThreads, AStateMachineRunsOnTheThreadThatItAsksFor) {
  const auto thread_of = [](const auto& group) {
    return patiently([&] { return group.value().read([](const auto& /*state*/) { return thread_name(); }); });
  };
  common_.members = {member("a")};
  Node& node = open(options_of("a"));
  EXPECT_EQ(thread_of(node.group<Counter>(1)), "quorate-machine");
  EXPECT_EQ(thread_of(node.group<CounterOnDisk>(2)), "machine-2");
  EXPECT_EQ(thread_of(node.group<PooledOnDisk>(3)), "quorate-machine");
  nodes_.clear();
  common_.apply_on_loop = true;
  EXPECT_EQ(thread_of(open(options_of("a")).group<Counter>(1)), "quorate-loop");
}

TEST_F(NodeThreads, TwoFrozenStatesAreWrittenAtOnceAndBlockNoCommand) {
  struct SlowWriter : Counter {
    explicit SlowWriter(std::function<void(std::ostream&)> writer) : write(std::move(writer)) {}
    [[nodiscard]] std::function<void(std::ostream&)> freeze() const { return write; }
    std::function<void(std::ostream&)> write;
  };
  common_.members = {member("a")};
  common_.state_machine_threads = 1;
  common_.save_after_bytes = 1;
  std::promise<void> release;
  const auto writers = std::make_shared<std::atomic<GroupNumber>>(0);
  const auto write = [writers, released = release.get_future().share()](std::ostream& /*out*/) {
    ++*writers;
    released.wait();
  };
  Node& node = open(options_of("a"));
  for (const GroupNumber number : {1U, 2U}) {
    const Group<SlowWriter> group = node.group<SlowWriter>(number, write).value();
    EXPECT_EQ(add_once(group, "1"), "1");
    EXPECT_TRUE(eventually([&] { return *writers == number; }));
    EXPECT_EQ(add_once(group, "1"), "2");
  }
  release.set_value();
}

TEST_F(NodeThreads, WhileAGroupHangsGetTimesOutAndCallbacksWait) {
  common_.members = {member("a")};
  common_.timeout = 300ms;
  const Group<Counter> group = open_all().front();
  ASSERT_TRUE(eventually([&] { return static_cast<bool>(group.read(value_in).get()); }));
  std::atomic<bool> is_hanging = false;
  std::atomic<bool> was_called = false;
  std::promise<void> release;
  group.read(value_in).then([&](const Result<long>& /*value*/) {
    is_hanging = true;
    release.get_future().wait();
  });
  EXPECT_TRUE(eventually([&] { return is_hanging.load(); }));
  group.submit("1").then([&](const Result<std::string>& /*reply*/) { was_called = true; });
  EXPECT_FALSE(group.submit("1").get());
  EXPECT_FALSE(was_called);
  release.set_value();
  nodes_.clear();
  EXPECT_TRUE(was_called);
}

TEST_F(NodeThreads, GetFailsInACallbackButItsCommandIsApplied) {
  common_.members = {member("a")};
  common_.timeout = 60s;
  const Group<Counter> group = open_all().front();
  group.read(value_in).then([group](const Result<long>& /*value*/) {
    const Result<std::string> reply = group.submit("1").get();
    ASSERT_EQ(code_of(reply), ErrorCode::unknown);
    EXPECT_TRUE(reply.error().text.contains("cannot wait"));
  });
  EXPECT_TRUE(eventually([&] { return value_of(group) == 1; }));
}

TEST_F(NodeThreads, TheMetricsShowAStoppedGroup) {
  common_.members = {member("a")};
  common_.timeout = 60s;
  const Group<Counter> group = open_all().front();
  const Node& node = nodes_.at("a");
  EXPECT_TRUE(node.metrics().contains("quorate_group_stopped{group=\"1\"} 0\n"));
  EXPECT_FALSE(group.submit("no number").get());
  EXPECT_TRUE(node.metrics().contains("quorate_group_stopped{group=\"1\"} 1\n"));
  EXPECT_TRUE(node.metrics().contains("quorate_group_backlog_entries{group=\"1\"} "));
}

TEST_F(NodeThreads, ACallbackMayDestroyItsNode) {
  common_.members = {member("a")};
  Options options = options_of("a");
  options.on_log = nullptr;
  options.on_leader = nullptr;
  auto node = std::make_shared<Node>(Node::open(options).value());
  const Group<Counter> group = node->group<Counter>(1).value();
  std::promise<void> destroyed;
  group.read(value_in).then([&](const Result<long>& /*value*/) {
    EXPECT_EQ(code_of(node->group<Counter>(2)), ErrorCode::refused);
    node.reset();
    destroyed.set_value();
  });
  destroyed.get_future().get();
  EXPECT_TRUE(eventually([&] { return static_cast<bool>(Node::open(options)); }));
  EXPECT_TRUE(group.status().stopped);
}

TEST_F(NodeThreads, OnlyMembersWithACertificateAreLinked) {
  common_.bootstrap_with_majority = true;
  const tls::CertificateFolder files;
  const std::string address = member("a").address;
  files.issue("member", {.hosts = {address.substr(0, address.find(':'))}});
  const Node& plain = open(options_of("c"));
  common_.tls = Tls{files.path("member.pem"), files.path("member-key.pem"), files.path("ca.pem")};
  open(options_of("a"));
  EXPECT_EQ(add_once(open(options_of("b")).group<Counter>(1).value(), "3"), "3");
  EXPECT_EQ(std::ranges::count(plain.status().members, true, &MemberStatus::is_linked), 1);
}

TEST_F(NodeThreads, ACertificateForAnotherHostIsRefused) {
  common_.bootstrap_with_majority = true;
  const tls::CertificateFolder files;
  const std::string address = member("a").address;
  files.issue("member", {.hosts = {address.substr(0, address.find(':'))}});
  files.issue("other", {.hosts = {"127.0.0.1", "other.example"}});
  common_.tls = Tls{files.path("member.pem"), files.path("member-key.pem"), files.path("ca.pem")};
  open(options_of("a"));
  EXPECT_EQ(add_once(open(options_of("b")).group<Counter>(1).value(), "3"), "3");
  common_.tls = Tls{files.path("other.pem"), files.path("other-key.pem"), files.path("ca.pem")};
  const Node& stranger = open(options_of("c"));
  const std::string refusal = "c: peer rejected";
  EXPECT_TRUE(eventually([&] {
    const std::lock_guard lock(mutex_);
    return log_.contains(refusal) && log_.contains("is not valid for the member at " + member("c").address);
  }));
  EXPECT_EQ(std::ranges::count(stranger.status().members, true, &MemberStatus::is_linked), 1);
}

TEST_F(NodeThreads, ThePlanOfAClusterRecoveryNamesEachGroupAndChangesNothing) {
  EXPECT_EQ(code_of(Node::plan_cluster_recovery(options_of("a"))), ErrorCode::refused);
  std::vector<Group<Counter>> groups = open_all();
  patiently([&] { return groups[0].submit("0"); });
  patiently([&] { return nodes_.at("a").place_group(2, {{"b"}}); });
  EXPECT_EQ(code_of(Node::plan_cluster_recovery(options_of("a"))), ErrorCode::io) << "it is in use";
  nodes_.erase("c");
  patiently([&] { return nodes_.at("a").place_group(3, {{"b"}}); });  // needs the disk of a
  nodes_.clear();

  const Path copy = root_ + "/a/recovery-plan";
  std::filesystem::create_directories(copy / "identity");  // left by a crash
  const std::string plan = Node::plan_cluster_recovery(options_of("a")).value();
  EXPECT_TRUE(plan.contains("group 1 will continue") && plan.contains("group 2 will be deleted")) << plan;
  EXPECT_FALSE(std::filesystem::exists(copy));

  groups = open_all();
  patiently([&] { return groups[0].submit("0"); });
  EXPECT_EQ(nodes_.at("a").status().members.size(), 3U);
}

TEST_F(NodeThreads, AClusterRecoveryIsRefusedWhileAnotherMemberRuns) {
  common_.members = {member("a"), member("b")};
  EXPECT_EQ(add_once(open_all().front(), "5"), "5");
  nodes_.erase("a");
  Options patient = options_of("a");
  patient.election_timeout = 50s;  // the time that b has to respond
  EXPECT_EQ(code_of(Node::recover(patient)), ErrorCode::refused);

  nodes_.clear();
  std::filesystem::remove_all(root_ + "/b");
  common_.members = {member("b")};
  EXPECT_EQ(add_once(open_all().front(), "1"), "1");  // another cluster at the same address
  common_.members = {member("a"), member("b")};
  Options survivor = options_of("a");
  bool has_logged = false;
  survivor.on_log = [&has_logged](Severity /*severity*/, std::string_view /*line*/) { has_logged = true; };
  EXPECT_TRUE(Node::recover(survivor));
  EXPECT_TRUE(has_logged);
  EXPECT_EQ(value_of(open(options_of("a")).group<Counter>(1).value()), 5);
}

TEST_F(NodeThreads, ARestoredDirectoryHasTheStateOfItsBackup) {
  common_.members = {member("a")};
  const Group<Counter> group = open_all().front();
  EXPECT_EQ(add_once(group, "5"), "5");
  patiently([&] { return group.backup(root_ + "/backup"); });
  common_.members = {member("b")};
  ASSERT_TRUE(Node::restore(options_of("b"), {{1, root_ + "/backup"}}));
  EXPECT_EQ(value_of(open_all().front()), 5);
}

TEST_F(NodeThreads, AWrongOptionIsNamed) {
  const auto refusal = [&](const std::function<void(Options&)>& change) {
    Options options = options_of("a");
    change(options);
    const Result<Node> node = Node::open(options);
    return node ? "" : node.error().text;
  };
  EXPECT_TRUE(refusal([](Options& o) { o.name = "z"; }).contains("Options::name"));
  EXPECT_TRUE(refusal([](Options& o) { o.members[1].address = "host"; }).contains("Options::members[1].address"));
  EXPECT_TRUE(refusal([](Options& o) { o.election_timeout = 1ms; }).contains("from 50 to 50000 ms"));
  EXPECT_TRUE(refusal([](Options& o) { o.tls = Tls{"no", "such", "files"}; }).contains("Options::tls"));
  EXPECT_EQ(code_of(open(options_of("a")).group<Counter>(0)), ErrorCode::refused);
  EXPECT_TRUE(refusal([](Options& /*o*/) {}).contains("in use"));
  nodes_.clear();
  EXPECT_TRUE(refusal([](Options& o) { o.members.pop_back(); }).contains("was made for a new cluster"));
  EXPECT_TRUE(refusal([](Options& o) { o.name = "b"; }).contains("belongs to 'a'"));
  EXPECT_TRUE(refusal([](Options& o) { o.protocol = Protocol::zab; }).contains("Options::protocol"));
  EXPECT_TRUE(refusal([](Options& o) { o.max_cluster_version = "4"; }).contains("one of the releases 0.8"));
  EXPECT_TRUE(refusal([](Options& o) { o.max_cluster_version = "0.7"; }).contains("release that hold first"));
  EXPECT_EQ(code_of(Node::restore(options_of("a"), {{1, "backup"}})), ErrorCode::refused);
  EXPECT_EQ(code_of(Node::restore(options_of("b"), {{1, root_ + "/missing"}})), ErrorCode::io);
  EXPECT_TRUE(std::filesystem::is_empty(root_ + "/b"));
}

}  // namespace
}  // namespace quorate::v1
