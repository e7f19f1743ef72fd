#include "consensus/raft/core.h"

#include <utility>

namespace quorate::raft {

using namespace consensus;  // NOLINT(google-build-using-namespace): these files use the contract's names throughout

RaftCore::RaftCore(const CoreConfig& config, PersistedState&& state) : ReplicatedLogCore(config, state) {
  begin(state);
}

std::unique_ptr<Core> RaftCore::clone() const { return std::make_unique<RaftCore>(*this); }

}  // namespace quorate::raft
