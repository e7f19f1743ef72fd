#pragma once
// For tests of invariants: a core that only has a status.

#include <memory>
#include <vector>

#include "consensus/contract/core.h"

namespace quorate::sim {

inline constexpr GroupId kGroup(1);

class StubCore final : public consensus::Core {
 public:
  StubCore() = default;
  StubCore(consensus::Role role, Term term) {
    says.role = role;
    says.term = term;
    says.membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
  }
  void step(Instant, const consensus::Input&) override {}
  void take_effects(std::vector<consensus::Effect>&) override {}
  [[nodiscard]] consensus::CoreStatus status() const override { return says; }
  [[nodiscard]] std::unique_ptr<Core> clone() const override { return nullptr; }
  void hash_into(Hasher&) const override {}

  consensus::CoreStatus says;
};

}  // namespace quorate::sim
