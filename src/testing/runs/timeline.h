#pragma once
// Draws a run with one lane per node: messages, disk writes, changes of role with their reasons, answers to clients,
// and faults.
//
// Invariants: 1. a run is the same with and without a timeline.
// 2. lines are printed at once, so that a failed assertion loses no output.
// A lane shows the node's role in the first group of the run. Owned by the run.

#include <deque>
#include <functional>
#include <map>
#include <string>

#include "testing/scenarios/describe.h"
#include "testing/scenarios/lanes.h"
#include "testing/sim/history.h"
#include "testing/world/schedule.h"
#include "testing/world/watched_core.h"

namespace quorate::sim {

/// Provided by the caller: functions that describe the protocol's data, and a function that receives the lines.
struct Scenario {
  /// An empty text means a routine message, which is not printed.
  std::function<std::string(ByteView message)> describe_message;
  scenarios::StateWords describe_state;
  scenarios::CellWords describe_cell;
  scenarios::Lanes::Print print;
};

class Timeline {
 public:
  Timeline(const Scenario& scenario, std::uint32_t nodes, std::uint32_t groups);

  /// Sets the time of what follows.
  void set_time(Instant now);
  void on_core_start(const ReplicaName& replica, const consensus::PersistedState& state);
  void on_core_effect(const ReplicaName& replica, const consensus::Effect& effect);
  void on_core_chosen(const ReplicaName& replica, const consensus::Chosen& chosen);
  void on_core_receive(const ReplicaName& replica, const consensus::Receive& receive);
  void on_core_durable(const ReplicaName& replica, WriteSeq write_seq);
  void on_events(const ReplicaName& replica, std::int64_t revision, std::span<const kv::Event> events);
  void on_fault(Fault fault, std::uint32_t node);
  void on_process_ended(std::uint32_t node);
  void on_operation(GroupId group, const Operation& operation);
  void say(const std::string& text);
  /// Prints the durable content of every disk.
  void tell_disks();

 private:
  /// The content of a replica's disk: the terms of its log, and its small state.
  struct Kept {
    Buffer state;
    EntryId base;
    std::map<LogIndex, Term> log;
    void apply(const consensus::Persist& write);
  };
  [[nodiscard]] std::string kept_words(const ReplicaName& replica);
  [[nodiscard]] std::string group_words(GroupId group) const;
  void tell(scenarios::NodeEvent::Kind kind, const ReplicaName& replica, std::string text, NodeId other = {});

  Scenario scenario_;
  std::uint32_t groups_;
  scenarios::Lanes lanes_;
  std::string when_;
  std::map<ReplicaName, std::deque<consensus::Persist>> writes_;  ///< the writes that are not durable yet
  std::map<ReplicaName, Kept> kept_;
};

}  // namespace quorate::sim
