#include "backup/log_replay.h"

#include <algorithm>
#include <utility>

#include "backup/replay.h"

namespace quorate::backup {

Status replay_log(ObjectStore& store, const Window& window, group::OfflineState& state, const LogReplay& replay) {
  LogPoint position = replay.after;
  const auto is_done = [&] { return position.index >= replay.last || replay.is_done(); };
  std::vector<Segment> segments;
  std::vector<std::string> names;
  for (const Segment& segment : window.segments) {
    if (segment.last >= position.index && segment.after < std::min(segment.last, replay.last)) {
      segments.push_back(segment);
      names.push_back(segment.name(window.part));
    }
  }
  const ObjectStore::NextObject next_object = store.read_in_order(std::move(names));
  for (const Segment& segment : segments) {
    if (is_done()) {
      break;
    }
    Result<std::string> object = next_object();
    QUORATE_TRY(object);
    const Buffer bytes = Buffer::adopt(std::move(*object));
    const Result<std::vector<Entry>> entries = decode_segment(window.part, segment, bytes.view());
    QUORATE_TRY(entries);
    for (auto entry = entries->begin(); entry != entries->end() && !is_done(); ++entry) {
      if (entry->position.index == position.index.next()) {
        position = entry->position;
        if (const Status applied = replay.apply(*entry, bytes); !applied) {
          const std::string index = std::to_string(position.index.value());
          return std::unexpected(applied.error().with_context(segment.name(window.part) + ": entry " + index));
        }
      } else if (entry->position.index >= position.index && !entry->position.matches(position)) {
        return fail(ErrorCode::foreign, segment.name(window.part) + " belongs to another history");
      }
    }
    QUORATE_TRY(write_records(state));
  }
  return {};
}

Status apply_observed(group::OfflineState& state, EntryId id, const Buffer& command,
                      std::function<void(ByteView key)> on_change) {
  std::swap(state.on_change, on_change);
  Status applied = apply_entry(state, id, consensus::EntryKind::command, command);
  std::swap(state.on_change, on_change);
  return applied;
}

}  // namespace quorate::backup
