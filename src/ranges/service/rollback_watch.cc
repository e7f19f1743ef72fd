#include "ranges/service/rollback_watch.h"

#include <algorithm>

namespace quorate::ranges {
namespace {

constexpr int kElectionTimeoutsForAllHeartbeats = 10;

/// A quarantine with a detail follows a difference of the stored data, not a fork.
bool knows_of_fork(const group::HistoryStatus& history) {
  return std::ranges::any_of(history.diverged_peers, [](const auto& peer) {
    return peer.second.code == peer::RefusalCode::forked || peer.second.divergence.detail.empty();
  });
}

}  // namespace

void RollbackWatch::tick() {
  if (context_.options.kind != KeySpaceKind::transactional) {
    return;
  }
  const group::HistoryStatus history = context_.node.host().history();
  const bool is_forked = knows_of_fork(history);
  if (history.provers.empty() && !is_forked && !must_note_) {
    waits_until_.reset();
    is_harmless_ = is_noted_ = false;
    return;
  }
  if (!is_noted_ && !must_note_) {
    const std::optional<bool> is_harmless = is_forked ? false : is_rollback_harmless();
    is_harmless_ = is_harmless == true;
    must_note_ = is_harmless == false;
  }
  if (must_note_) {
    range_table_.propose(NoteRollback{context_.self}, service::ResponseCallback::to<&RollbackWatch::on_noted>(this));
  }
}

bool RollbackWatch::has_judged_rollback() const {
  return context_.options.kind != KeySpaceKind::transactional || is_harmless_ || is_noted_ ||
         context_.node.host().history().provers.empty();
}

std::optional<bool> RollbackWatch::is_rollback_harmless() {
  const auto is_no_minority = [this](const auto& range) {
    return range.second.descriptor.has_voter(context_.self) && range.second.descriptor.voters.size() < 3;
  };
  if (std::ranges::any_of(range_table_.table().ranges, is_no_minority)) {
    return false;
  }
  bool have_all_told = true;
  for (const NodeView& node : cluster_.nodes()) {
    const std::optional<bool> has_kept_running =
        node.id == context_.self ? true : cluster_.has_outlived_this_node(node.id);
    if (has_kept_running == false) {
      return false;
    }
    have_all_told = have_all_told && has_kept_running.has_value();
  }
  waits_until_ = waits_until_.value_or(context_.now() + kElectionTimeoutsForAllHeartbeats * context_.election_timeout);
  return have_all_told || context_.now() >= *waits_until_ ? std::optional(have_all_told) : std::nullopt;
}

void RollbackWatch::on_noted(std::uint64_t, const service::Response& response) {
  if (response.outcome == service::Outcome::ok && must_note_) {
    context_.trace("ranges.rollback_noted", RangeId());
    must_note_ = false;
    is_noted_ = true;
  }
}

}  // namespace quorate::ranges
