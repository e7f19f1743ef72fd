#include "group/replica/state_views.h"

#include <algorithm>

namespace quorate::group {

std::vector<std::shared_ptr<StateView>> StateViews::live() {
  std::erase_if(views_, [](const auto& view) { return view.expired(); });
  return {views_.begin(), views_.end()};
}

void StateViews::on_applied(LogIndex applied, StateMachine& state_machine) {
  for (const auto& weak : views_) {
    const std::shared_ptr<StateView> view = weak.lock();
    if (view == nullptr || view->stage != StateView::Stage::awaits_entry || view->index > applied) {
      continue;
    }
    if (view->index < applied || state_machine.is_applying() || !state_machine.is_comparable()) {
      view->advance(StateView::Stage::lost);
    } else {
      state_machine.open_view(view);
      view->advance(view->name_of ? StateView::Stage::awaits_records : StateView::Stage::awaits_digest);
    }
  }
}

LogIndex StateViews::limit_collection(LogIndex limit) {
  for (const auto& view : live()) {
    if (view->stage == StateView::Stage::awaits_records) {
      limit = std::min(limit, view->index);
    }
  }
  return limit;
}

void StateViews::on_written(LogIndex written, const RecordSpace& space, env::RecordStore& store) {
  for (const auto& view : live()) {
    if (view->stage == StateView::Stage::awaits_records && view->index <= written) {
      view->records = store.scan(space.first().view(), space.end_key().view());
      view->advance(view->index == written ? StateView::Stage::ready : StateView::Stage::lost);
    }
  }
}

void StateViews::lose_all() {
  for (const auto& view : live()) {
    view->advance(StateView::Stage::lost);
  }
}

}  // namespace quorate::group
