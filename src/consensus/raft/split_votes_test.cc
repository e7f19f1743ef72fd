// Measures how often split votes happen and how they are resolved, over many elections after the loss of a leader, in
// virtual time. The timeouts are drawn from 150 to 300 ms as in the paper (5.2, 9.3), or are all equal.
//
// Without pre-vote, as in the paper: with it, the later candidate withdraws without using a term.

#include <array>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/contract/executor.h"
#include "consensus/raft/raft.h"

namespace quorate::raft {
namespace {

using consensus::TimerKind;
using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr std::uint64_t kNodes = 5;
constexpr Duration kMinHop = microseconds(500);
constexpr Duration kMaxHop = milliseconds(5);
constexpr Duration kSync = milliseconds(1);

/// SplitMix64: the same numbers on every platform.
class Random {
 public:
  explicit Random(std::uint64_t seed) : state_(seed) {}
  Duration between(Duration low, Duration high) {
    return low + Duration(static_cast<Duration::rep>(next() % static_cast<std::uint64_t>((high - low).count() + 1)));
  }

 private:
  std::uint64_t next() {
    std::uint64_t x = (state_ += 0x9E3779B97F4A7C15ULL);
    x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9ULL;
    x = (x ^ (x >> 27)) * 0x94D049BB133111EBULL;
    return x ^ (x >> 31);
  }
  std::uint64_t state_;
};

/// A group in virtual time: message delays of 0.5 to 5 ms, syncs of 1 ms, no message loss except to dead nodes.
class Group {
 public:
  explicit Group(std::uint64_t seed) : random_(seed) {
    consensus::CoreConfig config;
    config.election_timeout = milliseconds(150);
    config.heartbeat_interval = milliseconds(15);
    config.pre_vote = false;
    for (std::uint64_t id = 1; id <= kNodes; ++id) {
      config.initial_membership.voters.emplace_back(id);
    }
    for (std::uint64_t id = 1; id <= kNodes; ++id) {
      config.self = NodeId(id);
      nodes_[id - 1].core = make_raft(config, {});
    }
  }
  /// A copy of the group at the same moment, with other random numbers.
  Group(const Group& other, std::uint64_t seed, bool random_timeouts)
      : random_(seed), random_timeouts_(random_timeouts), now_(other.now_), events_(other.events_) {
    for (std::size_t i = 0; i < kNodes; ++i) {
      nodes_[i] = Node{other.nodes_[i].core == nullptr ? nullptr : other.nodes_[i].core->clone(),
                       other.nodes_[i].executor, other.nodes_[i].timers};
    }
  }

  void start() {
    for (std::uint64_t id = 1; id <= kNodes; ++id) {
      process_effect(id);
    }
  }
  /// The leader sends a last heartbeat, from which the others count their timeouts, and stops.
  void lose_leader() {
    for (std::uint64_t id = 1; id <= kNodes; ++id) {
      if (nodes_[id - 1].core->status().role == consensus::Role::leader) {
        step(id, consensus::TimerFired{TimerKind::heartbeat});
        nodes_[id - 1].core = nullptr;
        return;
      }
    }
  }

  /// The term of the first leader above `term`, if one is elected within `limit`.
  std::optional<Term> run_until_led(Term term, Duration limit) {
    const Instant end = now_ + limit;
    while (!events_.empty() && events_.begin()->first <= end) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      handle(event.mapped());
      if (led_ && *led_ > term) {
        return led_;
      }
    }
    return std::nullopt;
  }
  void run_for(Duration time) { (void)run_until_led(Term(UINT64_MAX), time); }
  [[nodiscard]] Instant now() const { return now_; }

 private:
  struct Event {
    enum class Kind : std::uint8_t { timer, message, durable } kind = Kind::timer;
    std::uint64_t node = 0;
    TimerKind timer = TimerKind::election;
    std::uint64_t arming = 0;
    NodeId from;
    Buffer message;
    WriteSeq write_seq;
  };
  struct Node {
    std::unique_ptr<consensus::Core> core;
    consensus::Executor executor;
    std::array<std::uint64_t, 3> timers{};  ///< the latest timer of each kind; older ones do not fire
  };

  void handle(const Event& event) {
    Node& node = nodes_[event.node - 1];
    if (node.core == nullptr) {
      return;
    }
    switch (event.kind) {
      case Event::Kind::timer:
        if (event.arming == node.timers[static_cast<std::size_t>(event.timer)]) {
          step(event.node, consensus::TimerFired{event.timer});
        }
        break;
      case Event::Kind::message:
        // A leader's entries do not matter here: the first election ends the run.
        step(event.node, consensus::Receive{event.from, event.message.view(), {}});
        break;
      case Event::Kind::durable: {
        std::vector<consensus::Effect> ready;
        node.executor.confirm(event.write_seq, ready);
        carry_out_all(event.node, ready);
        step(event.node, consensus::Persisted{event.write_seq});
        break;
      }
    }
  }

  void step(std::uint64_t id, const consensus::Input& input) {
    nodes_[id - 1].core->step(now_, input);
    process_effect(id);
  }
  void process_effect(std::uint64_t id) {
    std::vector<consensus::Effect> effects;
    std::vector<consensus::Effect> ready;
    nodes_[id - 1].core->take_effects(effects);
    nodes_[id - 1].executor.admit(effects, ready);
    carry_out_all(id, ready);
  }
  void carry_out_all(std::uint64_t id, const std::vector<consensus::Effect>& ready) {
    for (const consensus::Effect& effect : ready) {
      if (const auto* write = std::get_if<consensus::Persist>(&effect)) {
        at(kSync, {.kind = Event::Kind::durable, .node = id, .write_seq = write->write_seq});
      } else if (const auto* send = std::get_if<consensus::Send>(&effect)) {
        at(random_.between(kMinHop, kMaxHop),
           {.kind = Event::Kind::message, .node = send->to.value(), .from = NodeId(id), .message = send->message});
      } else if (const auto* timer = std::get_if<consensus::SetTimer>(&effect)) {
        const std::uint64_t arming = ++nodes_[id - 1].timers[static_cast<std::size_t>(timer->kind)];
        at(random_timeouts_ ? random_.between(timer->min, timer->max) : timer->max,
           {.kind = Event::Kind::timer, .node = id, .timer = timer->kind, .arming = arming});
      } else if (const auto* role = std::get_if<consensus::RoleChanged>(&effect)) {
        led_ = role->to == consensus::Role::leader ? role->term : led_;
      }
    }
  }
  void at(Duration delay, Event event) { events_.emplace(now_ + delay, std::move(event)); }

  Random random_;
  bool random_timeouts_ = true;
  Instant now_{};
  std::multimap<Instant, Event> events_;
  std::array<Node, kNodes> nodes_;
  std::optional<Term> led_;
};

constexpr std::uint64_t kUndecided = 0;

/// A histogram of elections by the number of terms they took; 0: undecided after a virtual minute.
using TermsUsed = std::map<std::uint64_t, int>;

/// Five nodes lose their leader: the same state is replayed many times with different seeds.
TermsUsed elect(int elections, bool random_timeouts) {
  Group group(1);
  group.start();
  const std::optional<Term> term = group.run_until_led(Term(), std::chrono::seconds(10));
  group.run_for(milliseconds(100));
  TermsUsed used;
  for (int i = 0; i < elections; ++i) {
    Group again(group, static_cast<std::uint64_t>(i), random_timeouts);
    again.lose_leader();
    const std::optional<Term> next = again.run_until_led(*term, std::chrono::seconds(60));
    ++used[next ? next->value() - term->value() : kUndecided];
  }
  return used;
}

TEST(split_votes, are_rare_with_random_timeouts_and_end_soon) {
  constexpr int kElections = 100'000;
  const TermsUsed used = elect(kElections, true);
  const double split = 100.0 * (kElections - used.at(1)) / kElections;
  std::printf("time-outs of 150 to 300 ms: %d elections, %.2f %% with a split vote, at most %d terms\n", kElections,
              split, static_cast<int>(used.rbegin()->first));
  EXPECT_LT(split, 10);
  EXPECT_FALSE(used.contains(kUndecided));
  EXPECT_LT(used.rbegin()->first, 10U);
}

TEST(split_votes, never_end_with_equal_timeouts) {
  constexpr int kElections = 50;
  const TermsUsed used = elect(kElections, false);
  const int undecided = used.contains(kUndecided) ? used.at(kUndecided) : 0;
  std::printf("time-outs all of 300 ms: %d of %d elections undecided after a minute\n", undecided, kElections);
  EXPECT_GT(undecided, kElections / 2);
}

}  // namespace
}  // namespace quorate::raft
