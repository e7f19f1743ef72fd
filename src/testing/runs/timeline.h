#pragma once
// Prints a run as a sequence diagram with one lane per node: messages, disk writes, role changes with their reasons,
// responses to clients, and faults.
//
// Invariants:
//   1. A run is the same with and without a timeline.
//   2. Lines are printed immediately, so that a failed assertion loses no output.
// A lane shows the node's role in the first group of the run. Owned by the run.

#include <deque>
#include <functional>
#include <map>
#include <string>

#include "testing/scenarios/describe.h"
#include "testing/scenarios/sequence_diagram.h"
#include "testing/sim/history.h"
#include "testing/world/observed_core.h"
#include "testing/world/schedule.h"

namespace quorate::sim {

/// Provided by the caller: functions that describe the protocol's data, and a function that receives the lines.
struct TimelinePrinter {
  /// Describes a protocol message. Returns an empty string for a routine message, which is not printed.
  std::function<std::string(ByteView message)> describe_message;
  scenarios::StateFormatter describe_state;
  scenarios::CellFormatter describe_cell;
  scenarios::SequenceDiagram::Print print;
};

class Timeline {
 public:
  Timeline(const TimelinePrinter& scenario, std::uint32_t nodes, std::uint32_t groups);

  /// Sets the timestamp of the following lines.
  void set_time(Instant now);
  void on_core_start(const ReplicaId& replica, const consensus::PersistedState& state);
  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect);
  void on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen);
  void on_core_receive(const ReplicaId& replica, const consensus::Receive& receive);
  void on_core_durable(const ReplicaId& replica, WriteSeq write_seq);
  void on_events(const ReplicaId& replica, std::int64_t revision, std::span<const etcd::store::Event> events);
  void on_fault(Fault fault, std::uint32_t node);
  void on_process_ended(std::uint32_t node);
  void on_operation(GroupId group, const Operation& operation);
  void say(const std::string& text);
  /// Prints the durable content of every disk.
  void print_disks();

 private:
  /// The content of a replica's disk: the terms of its log, and its hard state.
  struct Kept {
    Buffer state;
    EntryId base;
    std::map<LogIndex, Term> log;
    void apply(const consensus::Persist& write);
  };
  [[nodiscard]] std::string format_disk(const ReplicaId& replica);
  [[nodiscard]] std::string format_group(GroupId group) const;
  void log_event(scenarios::NodeEvent::Kind kind, const ReplicaId& replica, std::string text, NodeId other = {});

  TimelinePrinter scenario_;
  std::uint32_t groups_;
  scenarios::SequenceDiagram diagram_;
  std::string when_;
  std::map<ReplicaId, std::deque<consensus::Persist>> writes_;  ///< the writes that are not durable yet
  std::map<ReplicaId, Kept> kept_;
};

}  // namespace quorate::sim
