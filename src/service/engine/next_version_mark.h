#pragma once
// For upgrade tests: as soon as the cluster reaches the next format version, each leader proposes one dummy command
// that only that version understands (base/version.h).
//
// Owned by a group's service, on the loop.

#include <utility>

#include "base/version.h"
#include "service/engine/engine_context.h"
#include "service/engine/request_engine.h"

namespace quorate::service {

class NextVersionMark {
 public:
  /// `kind` is the kind of the dummy command to propose, which only the next version knows.
  NextVersionMark(EngineContext& context, RequestEngine& engine, std::uint8_t kind)
      : context_(context), engine_(engine), kind_(kind) {}

  /// Proposes the test command, at most once per term. Call when this node has become the leader, and when the
  /// cluster's version may have risen.
  void maybe_propose() {
    if (!context_.leadership.is_leader() || context_.replica->version() < kNextVersion) {
      return;
    }
    const bool may_use = context_.replica->cluster_version() >= kNextVersion;
    const Term term = context_.leadership.term();
    if (may_use && std::exchange(marked_in_, term) != term) {
      engine_.write_internal(kind_, Buffer(), ResponseCallback());
    }
  }

 private:
  EngineContext& context_;
  RequestEngine& engine_;
  const std::uint8_t kind_;
  Term marked_in_;  ///< the last term in which this node proposed the next-version command
};

}  // namespace quorate::service
