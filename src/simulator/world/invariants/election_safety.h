#pragma once
// I-10 Election safety: a group has at most one leader in a term (Ongaro and Ousterhout 2014, figure 3). This applies
// to every protocol, because in each of them a term or ballot has only one proposer.

#include <map>

#include "simulator/world/invariants/invariant.h"

namespace quorate::sim {

class ElectionSafety : public Invariant {
 public:
  [[nodiscard]] std::string_view id() const override { return "I-10"; }

  [[nodiscard]] std::string on_role(std::uint64_t node, GroupId group, const consensus::RoleChanged& change) override {
    if (change.to != consensus::Role::leader) {
      return {};
    }
    const auto [known, is_new] = leaders_.try_emplace({group, change.term}, node);
    if (is_new || known->second == node) {
      return {};
    }
    return "two leaders of group " + std::to_string(group.value()) + " in term " + std::to_string(change.term.value()) +
           ": nodes " + std::to_string(known->second) + " and " + std::to_string(node);
  }

 private:
  std::map<std::pair<GroupId, Term>, std::uint64_t> leaders_;
};

}  // namespace quorate::sim
