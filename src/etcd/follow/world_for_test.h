#pragma once
// For the tests of this folder: an etcd, a standby and a log whose state the test sets.
//
// At first both clusters are healthy and equal, and the learner has joined. The fake standby does not repeat the
// follower's checks as the real one does, so each of these checks can be tested alone.

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <utility>

#include <gtest/gtest.h>

#include "base/text.h"
#include "codec/field_writer.h"
#include "etcd/follow/membership.h"
#include "simulator/fakes/files.h"

namespace quorate::etcd::follow::test {

using Action = store::StandbyCommand::Action;
using Phase = store::StandbyState::Phase;
using Process = Etcd::Process;
using UrlServer = StandbyCluster::ClientUrl::Server;

inline constexpr std::uint64_t kLearner = 7;
inline constexpr const char* kLearnerUrl = "http://follower";
inline constexpr store::Alarm kNoSpace{1, wire::AlarmRequest::no_space};

/// An entry of etcd's log that raises the fence.
inline EtcdEntry fence_entry(std::uint64_t index) {
  const wire::AlarmRequest alarm{wire::AlarmRequest::activate, kLearner, wire::AlarmRequest::corrupt};
  return {.index = index, .data = codec::FieldWriter().bytes(10, wire::encode_request(alarm).view()).take()};
}

inline std::vector<EtcdEntry> entries_between(std::uint64_t first, std::uint64_t last, const std::string& data = "") {
  std::vector<EtcdEntry> entries;
  for (std::uint64_t index = first; index <= last; ++index) {
    entries.push_back({.index = index, .data = data});
  }
  return entries;
}

/// `expected` is "ok", or the beginning of "retry: TEXT" for a temporary failure, or of "error: TEXT" for another.
template <class Value>
::testing::AssertionResult has_outcome(const Result<Value>& result, std::string_view expected) {
  std::string outcome;
  if (result) {
    outcome = "ok";
  } else {
    outcome = (is_temporary(result.error()) ? "retry: " : "error: ") + result.error().text;
  }
  return ::testing::AssertionResult(outcome.starts_with(expected)) << outcome;
}

template <class Interface>
class FakeCluster : public Interface {
 public:
  Result<ComparedData::Hash> hash(std::int64_t) override {
    QUORATE_TRY(call("hash"));
    return hash_kv;
  }
  Result<std::vector<ComparedData::Key>> read_keys(const std::string& from, std::int64_t) override {
    std::vector<ComparedData::Key> page;
    for (auto key = keys.lower_bound(from); key != keys.end() && page.size() < 2; ++key) {
      page.push_back({key->first, key->second});
    }
    return page;
  }
  Result<std::set<std::string>> list_leases_and_users() override {
    QUORATE_TRY(call("list_leases"));
    return leases;
  }

  /// Runs `event` at the start of the `nth` call with this name from now on.
  void before(const std::string& name, int nth, std::function<void()> event) {
    events_[{name, calls[name] + nth}] = std::move(event);
  }
  /// Returns the changes that the follower has made since the last call.
  std::string take_changes() { return quorate::join(std::exchange(changes_, {}), ", "); }

  ComparedData::Hash hash_kv;
  std::map<std::string, std::string> keys = {{"a", "1"}, {"c", "1"}, {"e", "1"}};
  std::set<std::string> leases = {"lease 1"};
  bool is_down = false;
  std::map<std::string, ErrorCode> failures;  ///< by the name of the call
  std::map<std::string, int> calls;

 protected:
  Status call(const std::string& name) {
    if (const auto event = events_.find({name, ++calls[name]}); event != events_.end()) {
      event->second();
    }
    if (is_down) {
      return fail(ErrorCode::io, "down");
    }
    return failures.contains(name) ? fail(failures[name], name + " failed") : Status();
  }

  std::vector<std::string> changes_;

 private:
  std::map<std::pair<std::string, int>, std::function<void()>> events_;
};

class FakeEtcd final : public FakeCluster<Etcd> {
 public:
  Result<EtcdStatus> status() override {
    QUORATE_TRY(call_with_quorum("status"));
    return state;
  }
  Result<EtcdSetup> setup() override {
    QUORATE_TRY(call_with_quorum("setup"));
    return config;
  }
  Result<LocalStatus> local_status() override {
    QUORATE_TRY(call("local_status"));
    const bool is_fenced = std::ranges::count(active_alarms, fence_of(kLearner)) != 0;
    return LocalStatus{member_list, connected_, leader, state.term, state.commit, state.revision, is_fenced};
  }
  void use_next_member() override { connected_ = connected_ % 3 + 1; }
  Status send(const Member& to, const RaftMessage& message) override {
    changes_.push_back("depose " + to.name);
    leader = message.term > state.term ? 0 : leader;
    return {};
  }
  Result<std::vector<Member>> members() override {
    QUORATE_TRY(call("members"));
    return member_list;
  }
  Status add_member(const std::string& peer_url, bool is_learner) override {
    QUORATE_TRY(call_with_quorum("add_member"));
    changes_.emplace_back(is_learner ? "add learner" : "add voter");
    member_list.push_back({is_learner ? kLearner : 9, "", {peer_url}, is_learner});
    return {};
  }
  Status remove_member(std::uint64_t id) override {
    QUORATE_TRY(call_with_quorum("remove_member"));
    changes_.push_back("remove " + std::to_string(id));
    erase_member(id);
    return {};
  }
  Result<std::vector<store::Alarm>> alarms() override {
    QUORATE_TRY(call_with_quorum("alarms"));
    return active_alarms;
  }
  Status set_alarm(store::Alarm alarm, bool is_active) override {
    QUORATE_TRY(call_with_quorum("set_alarm"));
    changes_.emplace_back(is_active ? "raise alarm" : "disarm alarm");
    std::erase(active_alarms, alarm);
    if (is_active) {
      active_alarms.push_back(alarm);
    }
    return {};
  }
  Process probe(const std::string& peer_url) override {
    const Process usual = is_down ? Process::stopped : Process::running;
    return processes.contains(peer_url) ? processes[peer_url] : usual;
  }

  void erase_member(std::uint64_t id) {
    std::erase_if(member_list, [id](const Member& member) { return member.id == id; });
  }

  EtcdStatus state{.revision = 5, .commit = 10, .cluster = 1, .version = "3.6.9", .database_bytes = 100, .term = 2};
  EtcdSetup config{.version = "3.6.9"};
  std::vector<Member> member_list = {
      {1, "a", {"http://a"}}, {2, "b", {"http://b"}}, {3, "c", {"http://c"}}, {kLearner, "", {kLearnerUrl}, true}};
  std::uint64_t leader = 1;
  std::vector<store::Alarm> active_alarms;
  std::map<std::string, Process> processes;  ///< by peer URL; overrides `is_down`

 private:
  Status call_with_quorum(const std::string& name) {
    QUORATE_TRY(call(name));
    return leader == 0 ? fail(ErrorCode::busy, "no leader") : Status();
  }

  std::uint64_t connected_ = 1;
};

class FakeStandby final : public FakeCluster<StandbyCluster> {
 public:
  FakeStandby() {
    member.name = "q";
    member.advertised_urls = member.listen_urls = {"http://q:2379"};
    member.client_urls = {{"http://q:2379"}};
    member.data_bytes = member.free_bytes = 100;
    other_member = member;
  }

  Result<std::vector<Member>> members(bool) override {
    QUORATE_TRY(call("members"));
    return std::vector{member, other_member};
  }
  Status write_through(const std::string& client_url) override { return call(client_url); }
  Result<StandbyStatus> write(std::span<const store::StandbyCommand> commands) override {
    QUORATE_TRY(call("write"));
    for (const store::StandbyCommand& command : commands) {
      constexpr std::array kNames = {"", "apply", "alarms", "heartbeat", "compared", "verify", "end", "abandon"};
      const std::string name = kNames[std::to_underlying(command.action)];
      QUORATE_TRY(call(name));
      changes_.push_back(command.index == 0 ? name : name + " " + std::to_string(command.index));
      last_command = command;
      last_command.payload = last_payload_ = command.payload;
      if (state.phase == Phase::following && !refuses_commands) {
        apply(command);
      }
    }
    return state;
  }
  void pause() override { EXPECT_TRUE(call("pause")); }

  StandbyStatus state{{.phase = Phase::following, .learner = kLearner, .index = 10}, /*revision=*/5};
  Member member;
  Member other_member;
  bool refuses_commands = false;
  store::StandbyCommand last_command;

 private:
  void apply(const store::StandbyCommand& command) {
    switch (command.action) {
      case Action::alarms: state.alarms = command.alarms; [[fallthrough]];
      case Action::apply: EXPECT_EQ(std::exchange(state.index, command.index), command.previous); break;
      case Action::heartbeat: break;
      case Action::compared: state.difference = command.payload; break;
      case Action::verify: state.is_verified = command.revision == state.revision; break;
      case Action::end: state.phase = Phase::ended; break;
      case Action::abandon: state.phase = Phase::abandoned; break;
    }
  }

  std::string last_payload_;
};

struct FakeLog final : EtcdLog {
  LogStatus status() override { return state; }
  Result<std::vector<EtcdEntry>> read(std::uint64_t after) override {
    return std::vector(std::ranges::upper_bound(entries, after, {}, &EtcdEntry::index), entries.end());
  }
  Status release(std::uint64_t index) override {
    state.base_index = index;
    return {};
  }

  LogStatus state{.last_index = 10, .etcd_commit = 10};
  std::vector<EtcdEntry> entries;
};

struct World {
  void save() { EXPECT_TRUE(save_state(files, state)); }
  FollowerState saved() { return load_state(files).value(); }
  /// Makes the next change of a file fail.
  void fill_disk() { files.failure = {files.calls + 1, ErrorCode::no_space, /*only_allocations=*/true}; }

  FakeEtcd etcd;
  FakeStandby standby;
  FakeLog log;
  fakes::TestDisk disk;
  fakes::TestFiles files{disk};
  FollowerState state{.cluster = 1, .peer_url = kLearnerUrl, .learner = kLearner, .seed_index = 4};  ///< for save()
};

/// A row of a table.
struct Case {
  const char* description;
  void (*prepare)(World&);
  const char* expected;
  const char* etcd_changes = "";
};

inline void unchanged(World&) {}

}  // namespace quorate::etcd::follow::test
