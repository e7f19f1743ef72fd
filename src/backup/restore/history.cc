#include "backup/restore/history.h"

#include <algorithm>

#include "backup/log_replay.h"
#include "backup/restore/comparison.h"

namespace quorate::backup {
namespace {

/// The event for a change whose log entry is missing.
KeyEvent event_in_gap(const Change& change) {
  if (!change.after) {
    return {.kind = KeyEvent::Kind::deleted, .key = change.key};
  }
  const bool has_own_version = !change.before || change.before->version != change.after->version;  // not for an ACL
  return {.kind = change.before ? KeyEvent::Kind::changed : KeyEvent::Kind::created,
          .key = change.key,
          .value = change.after->value,
          .version = has_own_version ? change.after->version : 0};
}

}  // namespace

Status History::begin_at(const RestorePoint& first) { return load(first); }

Status History::report_existing() {
  return compare_states(*past_->state, nullptr, request_.scope, [this](const Change& one) {
    request_.on_event({.kind = KeyEvent::Kind::existed,
                       .key = one.key,
                       .value = one.before->value,
                       .version = one.before->version,
                       .time_ms = reached_ms_});
    return Status();
  });
}

Status History::advance_to(const RestorePoint& last) {
  for (const Window& window : catalog_.windows) {
    if (&window == last.window) {
      break;
    }
    if (window.part.service == request_.service.name && window.end_ms >= reached_ms_) {
      QUORATE_TRY(pass_through(window, last.window->part));
    }
  }
  const Result<bool> continues = has_position(*last.window);
  QUORATE_TRY(continues);
  if (!*continues) {
    QUORATE_TRY(cross_gap_to(*last.window));
  }
  return follow_log(last);
}

Status History::pass_through(const Window& window, const Part& goal) {
  const Result<bool> continues = has_position(window);
  QUORATE_TRY(continues);
  if (!*continues) {
    // After a rollback of the disks, a later snapshot can have a lower index.
    const bool is_ahead =
        window.part.position.index > position_.index || window.part.time_ms > reached_ms_ + kClockSkewMs;
    if (!is_ahead || !window.is_restorable() || window.part.lacks_quorum) {
      return {};
    }
    QUORATE_TRY(cross_gap_to(window));
  }
  // Likewise, a log that ended before the goal's snapshot can have higher indexes.
  const bool ends_before_goal = window.end_ms + kClockSkewMs < goal.time_ms;
  const LogIndex end = ends_before_goal ? window.end() : std::min(window.end(), goal.position.index);
  return follow_log({&window, end, std::min(window.end_ms, goal.time_ms)});
}

Result<bool> History::has_position(const Window& window) {
  if (position_.index <= window.part.position.index) {
    return position_.matches(window.part.position);
  }
  const auto segment = std::ranges::find_if(window.segments, [this](const Segment& one) {
    return one.after < position_.index && position_.index <= one.last;
  });
  if (segment == window.segments.end()) {
    return false;
  }
  Buffer bytes;
  const Result<std::vector<Entry>> entries = read_segment(store_, window.part, *segment, bytes);
  if (!entries) {
    return with_advice(entries.error(), catalog_, {&window, position_.index, reached_ms_}, segment->after);
  }
  return std::ranges::any_of(*entries, [this](const Entry& one) { return one.position.matches(position_); });
}

Status History::follow_log(const RestorePoint& end) {
  const Status replayed =
      replay_log(store_, *end.window, *past_->state,
                 {.after = position_, .last = end.index, .apply = std::bind_front(&History::apply, this)});
  if (!replayed) {
    return with_advice(replayed.error(), catalog_, end, position_.index);
  }
  reached_ms_ = std::max(reached_ms_, end.time_ms);
  return {};
}

Status History::apply(const Entry& entry, const Buffer& segment) {
  group::OfflineState& state = *past_->state;
  const EntryId id{entry.position.index, entry.position.term};
  if (entry.kind != consensus::EntryKind::command) {
    QUORATE_TRY(apply_entry(state, id, entry.kind, Buffer::copy_of(entry.payload)));
  } else {
    const Result<std::string> author = state.author_of(entry.payload);
    QUORATE_TRY(author);
    const ReportEvent report = [&](KeyEvent event) {
      event.time_ms = time_of(entry);
      event.user = *author;
      request_.on_event(event);
    };
    QUORATE_TRY(request_.trace(state, id, segment.slice_of(entry.payload), request_.scope, report));
  }
  position_ = entry.position;
  return {};
}

Status History::cross_gap_to(const Window& window) {
  request_.on_gap(std::min(reached_ms_, window.part.time_ms), window.part.time_ms);
  const std::unique_ptr<PastState> before = std::move(past_);
  QUORATE_TRY(load(RestorePoint::start_of(window)));
  const auto report = [this](const Change& change) {
    request_.on_event(event_in_gap(change));
    return Status();
  };
  QUORATE_TRY(compare_states(*before->state, past_->state.get(), request_.scope, report));
  env::RecordBatch batch;
  batch.erase_range(before->state->space.first(), before->state->space.end_key());
  return records_.write(std::move(batch));
}

Status History::load(const RestorePoint& point) {
  past_ = std::make_unique<PastState>(store_, request_.service, GroupId(++groups_), records_);
  QUORATE_TRY(past_->go_to(catalog_, point));
  position_ = past_->replay.position();
  reached_ms_ = point.time_ms;
  return {};
}

}  // namespace quorate::backup
