#include "node/archive/retention.h"

#include <algorithm>
#include <ranges>
#include <tuple>

namespace quorate::archive {
namespace {

constexpr std::int64_t kAbandonedAfterMs = 24 * 3'600'000;

std::string marker_of(const Part& part, const char* name) {
  return "data/" + part.backup + "/" + part.service + "-" + name;
}

Status set_marker(ObjectStore& store, const std::string& marker, bool is_set) {
  return is_set ? store.put(marker, {}) : store.remove(marker);
}

Status read_back(ObjectStore& store, const Part& part) {
  PartReader in(store, part);
  do {
    QUORATE_TRY(in.next());
  } while (in.has_record);
  return {};
}

Status verify_part(ObjectStore& store, const Part& part) {
  if (!part.parent.empty()) {
    const Result<Part> parent = read_part(store, part.parent, part.service);
    QUORATE_TRY(parent);
    QUORATE_TRY(read_back(store, *parent));
  }
  return read_back(store, part);
}

Result<std::set<std::string>> abandoned_backups(ObjectStore& store, std::int64_t now_ms) {
  const Result<std::vector<std::string>> complete = store.list("manifests");
  QUORATE_TRY(complete);
  std::set<std::string> abandoned;
  for (const char* folder : {"data", "log"}) {
    const Result<std::vector<std::string>> backups = store.list(folder);
    QUORATE_TRY(backups);
    for (const std::string& backup : *backups) {
      if (is_backup_id(backup) && backup < backup_id(now_ms - kAbandonedAfterMs, 0) &&
          std::ranges::count(*complete, backup) == 0) {
        abandoned.insert(backup);
      }
    }
  }
  return abandoned;
}

}  // namespace

Result<std::set<std::string>> expired_backups(ObjectStore& store, const Catalog& catalog, const Retention& keep,
                                              std::int64_t now_ms) {
  QUORATE_TRY(catalog.check_access());  // an unread manifest may name a parent
  std::map<std::tuple<std::string, std::string, bool>, std::vector<const Part*>> series;
  std::set<std::string> kept{keep.taken ? keep.taken->backup : ""};
  for (const Window& window : std::views::reverse(catalog.windows)) {
    const Part& part = window.part;
    if (keep.taken && keep.taken->is_continuous != part.is_continuous) {
      kept.insert(part.backup);
      continue;
    }
    std::vector<const Part*>& counted = series[{part.timeline, part.service, part.is_continuous}];
    if (!counted.empty() && part.position.index > counted.back()->position.index) {
      counted.clear();
    }
    if (counted.size() >= keep.count &&
        (counted.empty() || keep.period_ms == 0 || counted.back()->time_ms <= now_ms - keep.period_ms)) {
      continue;
    }
    kept.insert(part.backup);
    const Status intact =
        !counted.empty() && store.get(marker_of(part, "verified")) ? Status() : verify_part(store, part);
    QUORATE_TRY(intact || is_damage(intact.error()) ? Status() : intact);
    if (!keep.is_dry_run) {  // the marker only saves work, and the repository may be full
      static_cast<void>(set_marker(store, marker_of(part, "verified"), intact.has_value()));
    }
    if (intact && !part.lacks_quorum && !store.get(marker_of(part, "failed"))) {
      counted.push_back(&part);
    }
  }
  for (const Window& window : catalog.windows) {
    if (kept.contains(window.part.backup)) {
      kept.insert(window.part.parent);
    }
  }
  Result<std::set<std::string>> expired = abandoned_backups(store, now_ms);
  for (const Window& window : catalog.windows) {
    if (expired && !kept.contains(window.part.backup)) {
      expired->insert(window.part.backup);
    }
  }
  return expired;
}

Status record_verdict(ObjectStore& store, const Part& part, bool is_intact) {
  return set_marker(store, marker_of(part, "failed"), !is_intact);
}

}  // namespace quorate::archive
