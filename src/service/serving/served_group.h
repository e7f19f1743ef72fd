#pragma once
// A group's service, as its node's ServingMonitor sees it.
//
// Implemented by the request engine, which is listed in ServiceConfig::served_groups while it runs. On the loop.

#include <map>
#include <optional>

#include "base/ids.h"
#include "service/serving/serving_state.h"

namespace quorate::service {

class ServedGroup {
 public:
  virtual ~ServedGroup() = default;

  [[nodiscard]] virtual const ServingState& serving() const = 0;
  /// See ServiceState::poll_visible_index().
  [[nodiscard]] virtual std::optional<LogIndex> poll_visible_index() = 0;
  /// Advances the serving state, and sends the clients away if it says so.
  virtual void on_tick(const ServingFacts& facts) = 0;
};

struct ServedGroups {
  std::map<GroupId, ServedGroup*> by_id;
};

}  // namespace quorate::service
