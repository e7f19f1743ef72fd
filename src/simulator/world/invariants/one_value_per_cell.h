#pragma once
// I-40 A cell has one decided value (Lamport 2001, 2.1: "only a single value is chosen"). For protocols without a log.

#include <map>
#include <string>
#include <utility>

#include "simulator/world/invariants/invariant.h"

namespace quorate::sim {

class OneValuePerCell : public Invariant {
 public:
  [[nodiscard]] std::string_view id() const override { return "I-40"; }

  [[nodiscard]] std::string on_chosen(const ReplicaId& replica, const consensus::Chosen& chosen,
                                      const consensus::Core& /*core*/) override {
    const auto [known, is_new] =
        decided_.try_emplace({replica.group, std::string(chosen.cell.view())}, std::string(chosen.value.view()));
    if (is_new || known->second == chosen.value.view()) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) + " takes " +
           known->first.second + " for " + std::string(chosen.value.view()) + ", which was decided as " + known->second;
  }

 private:
  std::map<std::pair<GroupId, std::string>, std::string> decided_;
};

}  // namespace quorate::sim
