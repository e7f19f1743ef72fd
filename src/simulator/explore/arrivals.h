#pragma once
// Finds the messages to a replica that would have an effect if they arrived now. Most messages would have none. Many
// states have the same replica and messages, so the result is cached.
//
// Owned by a search.

#include <cstdint>
#include <span>
#include <vector>

#include "simulator/explore/inbox_table.h"
#include "simulator/explore/step_table.h"

namespace quorate::explore {

class ArrivalTable {
 public:
  ArrivalTable(StepTable& steps, const InboxTable& inbox) : steps_(steps), inbox_(inbox) {}

  struct Arrival {
    std::uint32_t packet = 0;
    std::uint32_t row = 0;  ///< the StepTable row of the step that delivers this packet
  };
  /// Returns the messages in `inbox` whose delivery would change `replica` or make it respond. Valid until the next
  /// call.
  [[nodiscard]] std::span<const Arrival> of(std::uint32_t replica, std::uint32_t inbox);

 private:
  struct List {
    std::uint32_t first = 0;
    std::uint32_t count = 0;
  };

  StepTable& steps_;
  const InboxTable& inbox_;
  NumberMap list_by_pair_;  ///< maps a (replica, inbox) pair to an index in lists_
  std::vector<List> lists_;
  std::vector<Arrival> arrivals_;
};

}  // namespace quorate::explore
