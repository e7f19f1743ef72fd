#pragma once
// Prints a run as a sequence diagram with one lane per node: messages, disk writes, role changes with their reasons,
// responses to clients, and faults.
// A lane shows the node's role in one group. Owned by the cluster.

#include <deque>
#include <functional>
#include <map>
#include <string>

#include "simulator/scenarios/describe.h"
#include "simulator/scenarios/sequence_diagram.h"
#include "simulator/sim/narrator.h"

namespace quorate::sim {

/// Provided by the caller: functions that describe the protocol's data, and a function that receives the lines.
struct RunPrinter {
  /// Describes a protocol message. Returns an empty string for a routine message, which is not printed.
  std::function<std::string(ByteView message)> describe_message;
  scenarios::StateFormatter describe_state;
  scenarios::CellFormatter describe_cell;
  scenarios::SequenceDiagram::Print print;
};

class DiagramNarrator final : public Narrator {
 public:
  /// The lanes are those of the members 1 to `nodes`, and show their roles in `lane_group`. `groups` is the number of
  /// groups if their ids are 1 to `groups`, and 0 otherwise. Each line names its group, unless there is only one.
  DiagramNarrator(const EventQueue& queue, const RunPrinter& scenario, std::uint32_t nodes, GroupId lane_group,
                  std::uint32_t groups);

  void say(const std::string& text) override;
  void say_detail(const std::string& /*text*/) override {}
  void say_of(const ReplicaId& replica, const std::string& text) override;
  void on_fault(Fault fault, std::uint32_t host) override;
  void on_process_ended(NodeId member) override;
  /// Prints the durable content of every disk.
  void on_run_ended() override;

  void on_core_start(const ReplicaId& replica, const consensus::CoreConfig& config,
                     const consensus::PersistedState& state) override;
  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core& core) override;
  void on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen, const consensus::Core& core) override;
  void on_core_receive(const ReplicaId& replica, const consensus::Receive& receive) override;
  void on_core_durable(const ReplicaId& replica, WriteSeq write_seq) override;

 private:
  /// The content of a replica's disk: the terms of its log, and its hard state.
  struct Kept {
    Buffer state;
    EntryId base;
    std::map<LogIndex, Term> log;
    bool is_running = true;
    void apply(const consensus::Persist& write);
  };
  [[nodiscard]] std::string format_disk(const ReplicaId& replica);
  [[nodiscard]] std::string format_group(GroupId group) const;
  void log_event(scenarios::NodeEvent::Kind kind, const ReplicaId& replica, std::string text, NodeId other = {});

  RunPrinter scenario_;
  const GroupId lane_group_;
  const bool has_one_group_;
  scenarios::SequenceDiagram diagram_;
  std::map<ReplicaId, std::deque<consensus::Persist>> writes_;  ///< the writes that are not durable yet
  std::map<ReplicaId, Kept> kept_;
};

}  // namespace quorate::sim
