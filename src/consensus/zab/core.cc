#include "consensus/zab/core.h"

namespace quorate::zab {

using namespace consensus;  // NOLINT(google-build-using-namespace)

ZabCore::ZabCore(const CoreConfig& config, PersistedState&& state) : ReplicatedLogCore(config, state) { begin(state); }

std::unique_ptr<Core> ZabCore::clone() const { return std::make_unique<ZabCore>(*this); }

void ZabCore::hash_into(Hasher& hasher) const {
  ReplicatedLogCore::hash_into(hasher);
  hasher.add(role_ == Role::pre_candidate ? highest_epoch_ : Term());
  hasher.add(role_ == Role::pre_candidate && looks_again_ ? 1 : 0);
  if (role_ == Role::candidate) {
    for (const auto& [node, last] : histories_) {
      hasher.add(node);
      hasher.add(last.index);
      hasher.add(last.term);
    }
  }
}

}  // namespace quorate::zab
