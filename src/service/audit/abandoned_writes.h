#pragma once
// The writes that may be in a log, but that no client waits for any more. The audit log keeps them until this member
// applies them, so a client cannot blur its record by disconnecting or by setting a short deadline.
//
// Invariants:
//   1. Each write is either taken, or passed to the callback once: after about kMaxWait, or earlier to bound memory.
//   2. The request engine does not know this table, so it proposes nothing that it would otherwise have dropped.
// Owned by a product's auditor, on the loop.

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "base/ids.h"
#include "env/clock.h"
#include "env/timer.h"

namespace quorate::service {

template <class Write>
class AbandonedWrites {
 public:
  static constexpr Duration kMaxWait = std::chrono::seconds(1);
  static constexpr std::size_t kMaxBytes = 16U << 20;

  /// `on_unknown` gets the writes whose outcome this member has not learned. They may still be applied.
  AbandonedWrites(const env::Clock& clock, env::Loop& loop, std::function<void(Ticket, Write)> on_unknown)
      : clock_(clock),
        on_unknown_(std::move(on_unknown)),
        timer_(loop, Callback<>::to<&AbandonedWrites::on_timer>(this)) {}

  /// The writes of a batch share a ticket. `request_bytes`: the memory that `write` holds.
  void add(Ticket ticket, Write write, std::size_t request_bytes) {
    constexpr std::size_t kEntryBytes = 512;
    const Instant until = clock_.now() + kMaxWait;
    bytes_ += entries_.emplace(ticket, Entry{std::move(write), kEntryBytes + request_bytes, until})->second.bytes;
    timer_.arm_no_later_than(until);
    while (bytes_ > kMaxBytes) {
      give_up(entries_.begin());
    }
  }

  [[nodiscard]] const Write* find(Ticket ticket) const {
    const auto found = entries_.find(ticket);
    return found == entries_.end() ? nullptr : &found->second.write;
  }

  /// Removes one write with this ticket, if there is any.
  std::optional<Write> take(Ticket ticket) {
    const auto found = entries_.find(ticket);
    return found == entries_.end() ? std::nullopt : std::optional(remove(found));
  }

  /// Call it when this member stops.
  void give_up_all() {
    while (!entries_.empty()) {
      give_up(entries_.begin());
    }
  }

 private:
  struct Entry {
    Write write;
    std::size_t bytes = 0;
    Instant until;
  };
  using Iterator = typename std::multimap<Ticket, Entry>::iterator;

  Write remove(Iterator entry) {
    bytes_ -= entry->second.bytes;
    return std::move(entries_.extract(entry).mapped().write);
  }

  void give_up(Iterator entry) {
    const Ticket ticket = entry->first;
    on_unknown_(ticket, remove(entry));
  }

  void on_timer(std::uint64_t) {
    for (auto next = entries_.begin(); next != entries_.end();) {
      if (const auto entry = next++; entry->second.until <= clock_.now()) {
        give_up(entry);
      }
    }
    if (!entries_.empty()) {
      timer_.arm(clock_.now() + kMaxWait / 4);
    }
  }

  const env::Clock& clock_;
  const std::function<void(Ticket, Write)> on_unknown_;
  std::multimap<Ticket, Entry> entries_;
  std::size_t bytes_ = 0;
  env::Timer timer_;
};

}  // namespace quorate::service
