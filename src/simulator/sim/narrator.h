#pragma once
// Prints a run, one line per event. simulator/runs/diagram_narrator.h has a subclass that draws a sequence diagram
// instead.
//
// Invariants:
//   1. A run is the same with and without a narrator.
//   2. Lines are printed immediately, so that a failed assertion loses no output.
// Owned by the cluster.

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "simulator/world/event_queue.h"
#include "simulator/world/observed_core.h"
#include "simulator/world/schedule.h"

namespace quorate::sim {

using Print = std::function<void(std::string_view line)>;

class Narrator : public CoreObserver {
 public:
  Narrator(const EventQueue& queue, Print print) : queue_(queue), print_(std::move(print)) {}

  virtual void say(const std::string& text);
  /// Like say(), for a line that a diagram omits, such as a node's own log message.
  virtual void say_detail(const std::string& text) { say(text); }
  /// Like say(), for something that a replica does.
  virtual void say_of(const ReplicaId& replica, const std::string& text);
  /// `host` is 0 if the fault has no single victim.
  virtual void on_fault(Fault fault, std::uint32_t host);
  virtual void on_process_ended(NodeId /*member*/) {}
  virtual void on_run_ended() {}

  /// Prints role changes, except those of ranges, which have their own names.
  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core& core) override;

 protected:
  const EventQueue& queue_;

 private:
  const Print print_;
};

}  // namespace quorate::sim
