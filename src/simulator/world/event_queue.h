#pragma once
// Virtual time: a queue of events, ordered by time and then by insertion. Nothing happens between events.
//
// An event belongs to one incarnation of a node, to any incarnation (a message from the network), or to the simulator
// itself (node 0). Events of an ended incarnation are skipped, as a dead process gets no completions. Events of a
// paused node wait. Owned by the simulated cluster.

#include <cstdint>
#include <queue>
#include <vector>

#include "base/callback.h"
#include "base/time.h"

namespace quorate::sim {

/// Marks events that survive the end of an incarnation.
inline constexpr std::uint32_t kAnyIncarnation = 0;

/// The owner of an event: a node's number (1...) and its incarnation. Node 0 is the simulator itself.
struct Owner {
  std::uint32_t node = 0;
  std::uint32_t incarnation = 0;
};

struct Event {
  Instant at;
  std::uint64_t number = 0;
  Owner owner;
  Callback<> action;
};

class EventQueue {
 public:
  [[nodiscard]] Instant now() const { return now_; }

  /// Schedules `action` and returns the event's number. If `at` is past, it runs after the events that are already due.
  std::uint64_t schedule(Instant at, Owner owner, Callback<> action) {
    heap_.push(Event{at < now_ ? now_ : at, ++scheduled_, owner, action});
    return scheduled_;
  }

  [[nodiscard]] bool empty() const { return heap_.empty(); }
  [[nodiscard]] Instant next_at() const { return heap_.top().at; }

  /// Removes the next event, and moves time to it.
  Event pop() {
    Event event = heap_.top();
    heap_.pop();
    advance_to(event.at);
    ++happened_;
    return event;
  }
  /// Advances time to `at`. Events that are due before that happen late, in their order.
  void advance_to(Instant at) {
    if (at > now_) {
      now_ = at;
    }
  }
  /// Moves the wall clocks of all nodes forward. Their monotonic clocks and timers are not affected.
  void advance_wall_clocks(Duration time) { wall_clock_lead_ += time; }
  /// The sum of all such moves.
  [[nodiscard]] Duration wall_clock_lead() const { return wall_clock_lead_; }
  [[nodiscard]] std::uint64_t happened() const { return happened_; }

 private:
  struct Later {
    bool operator()(const Event& a, const Event& b) const { return a.at != b.at ? a.at > b.at : a.number > b.number; }
  };
  std::priority_queue<Event, std::vector<Event>, Later> heap_;
  Instant now_{};
  Duration wall_clock_lead_{};
  std::uint64_t scheduled_ = 0;
  std::uint64_t happened_ = 0;
};

}  // namespace quorate::sim
