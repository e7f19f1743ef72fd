#include "library/service/open_views.h"

#include <algorithm>
#include <utility>

namespace quorate::library {
namespace {

constexpr int kLingerElectionTimeouts = 10;
constexpr int kViewChecksPerElectionTimeout = 10;

}  // namespace

OpenViews::OpenViews(const service::GroupContext& context, const GroupConfig& config, StateSource& source)
    : clock_(context.clock),
      config_(config),
      election_timeout_(context.config.election_timeout),
      source_(source),
      timer_(context.loop, Callback<>::to<&OpenViews::on_timer>(this)) {}

void OpenViews::on_saved(std::shared_ptr<const SavedState> state, bool is_copy) {
  state_bytes_ = state->size_bytes;
  if (state->view && *state->view != nullptr) {
    views_.push_back({.state = std::move(state), .is_copy = is_copy, .used = clock_.now()});
    timer_.arm_no_later_than(clock_.now() + election_timeout_ / kViewChecksPerElectionTimeout);
  }
}

std::shared_ptr<const SavedState> OpenViews::find(LogIndex min_index) const {
  if (views_.empty()) {
    return nullptr;
  }
  const std::shared_ptr<const SavedState>& newest = views_.back().state;
  return newest->name.index >= min_index && !(*newest->view)->is_closed() ? newest : nullptr;
}

void OpenViews::keep_for_retry(const SavedState& state) {
  for (View& view : views_) {
    if (view.state.get() == &state && view.is_copy) {
      view.linger = kLingerElectionTimeouts * election_timeout_;
    }
  }
}

void OpenViews::close_all(const std::string& reason) {
  for (const View& view : std::exchange(views_, {})) {
    source_.close_view(*view.state->view, reason);
  }
  timer_.cancel();
}

std::string OpenViews::reason_to_close(const View& view) const {
  if (view.state.use_count() == 1 && clock_.now() - view.used >= view.linger) {
    return "it is no longer needed";
  }
  if (view.is_copy) {
    return "";
  }
  const std::uint64_t frozen_bytes = view.state->size_bytes;
  const std::uint64_t growth = state_bytes_ - std::min(state_bytes_, frozen_bytes);
  const std::string fact = "the files have grown by " + std::to_string(growth) + " bytes since they were frozen, ";
  if (source_.missing_disk_bytes(growth, 0) != 0) {
    return fact + "and the disk has reached its reserve; enlarge it, or try again with fewer writes";
  }
  if (const std::uint64_t limit = std::max(frozen_bytes, kSavesOfGrowth * config_.save_after_bytes); growth > limit) {
    return fact + "and the limit is " + std::to_string(limit) + "; try again with fewer writes";
  }
  return "";
}

/// Checking use_count() is safe, because only the loop creates a first reference besides this one.
void OpenViews::on_timer(std::uint64_t /*unused*/) {
  for (View& view : std::exchange(views_, {})) {
    if (view.state.use_count() > 1) {
      view.used = clock_.now();
    }
    if (std::string reason = reason_to_close(view); reason.empty()) {
      views_.push_back(std::move(view));
    } else {
      source_.close_view(*view.state->view, std::move(reason));
    }
  }
  if (!views_.empty()) {
    timer_.arm(clock_.now() + election_timeout_ / kViewChecksPerElectionTimeout);
  }
}

}  // namespace quorate::library
