#include "backup/audit.h"

#include <algorithm>
#include <set>

#include "base/utc_text.h"

namespace quorate::backup {
namespace {

constexpr const char* kReadBackMarker = "-verified";
constexpr const char* kFailedMarker = "-failed";

Status set_marker(ObjectStore& store, const Part& part, const char* marker, bool is_set) {
  const std::string name = "data/" + part.backup + "/" + part.service + marker;
  return is_set ? store.put(name, {}) : store.remove(name);
}

/// Lists the data of each backup only once.
class Listings {
 public:
  explicit Listings(ObjectStore& store) : store_(store) {}

  /// A marker counts by its name, so it cannot be unreadable.
  bool has(const Part& part, const std::string& suffix) {
    const Names& names = names_in(part.backup);
    return names && std::ranges::binary_search(*names, part.service + suffix);
  }

  Status check_chunks(const Part& part) {
    QUORATE_TRY(names_in(part.backup));
    for (std::uint64_t chunk = 0; chunk < part.chunks; ++chunk) {
      if (const std::string suffix = "-" + std::to_string(chunk); !has(part, suffix)) {
        return fail(ErrorCode::not_found, "data/" + part.backup + "/" + part.service + suffix + " is missing");
      }
    }
    return {};
  }

 private:
  using Names = Result<std::vector<std::string>>;

  const Names& names_in(const std::string& backup) {
    const auto [at, is_new] = names_.try_emplace(backup);
    if (is_new) {
      at->second = store_.list("data/" + backup);
      if (at->second) {
        std::ranges::sort(*at->second);
      }
    }
    return at->second;
  }

  ObjectStore& store_;
  std::map<std::string, Names> names_;
};

Status check_with_parent(ObjectStore& store, const Catalog& catalog, Listings& listings, const Part& part) {
  QUORATE_TRY(listings.check_chunks(part));
  if (part.parent.empty()) {
    return {};
  }
  const Window* const known = catalog.find(part.parent, part.service);
  const Result<Part> parent = known != nullptr ? known->part : read_part(store, part.parent, part.service);
  if (!parent) {
    return std::unexpected(parent.error().with_context("it needs the full backup " + part.parent));
  }
  if (listings.has(*parent, kFailedMarker)) {
    return fail(ErrorCode::corrupt, "it needs the full backup " + part.parent + ", on which `verify` has failed");
  }
  return listings.check_chunks(*parent);
}

Status read_records(ObjectStore& store, const Part& part) {
  PartReader in(store, part);
  do {
    QUORATE_TRY(in.next());
  } while (in.has_record);
  return {};
}

}  // namespace

void check_snapshots(ObjectStore& store, Catalog& catalog, std::int64_t since_ms) {
  Listings listings(store);
  std::set<std::string> deleted;
  for (Window& window : catalog.windows) {
    const Part& part = window.part;
    if (part.time_ms < since_ms) {
      continue;
    }
    if (const Status complete = check_with_parent(store, catalog, listings, part); !complete) {
      window.damage = complete.error();
    }
    window.was_read_back = listings.has(part, kReadBackMarker);
    window.has_failed_verify = listings.has(part, kFailedMarker);
    const bool lacks_objects = window.damage || window.is_broken();
    if (lacks_objects && is_deleted(store, part.backup)) {
      deleted.insert(part.backup);
    }
  }
  std::erase_if(catalog.windows, [&](const Window& one) { return deleted.contains(one.part.backup); });
}

bool is_restorable(ObjectStore& store, const Part& part) {
  Catalog own{.windows = {{part}}};
  check_snapshots(store, own);
  return std::ranges::any_of(own.windows, &Window::is_restorable);
}

bool is_deleted(ObjectStore& store, const std::string& backup) {
  const Result<std::string> manifest = store.get("manifests/" + backup);
  return !manifest && manifest.error().code == ErrorCode::not_found;
}

Status read_back(ObjectStore& store, const Part& part) {
  if (!part.parent.empty()) {
    const Result<Part> parent = read_part(store, part.parent, part.service);
    QUORATE_TRY(parent);
    QUORATE_TRY(read_records(store, *parent));
  }
  return read_records(store, part);
}

Status record_read_back(ObjectStore& store, const Part& part, bool is_intact) {
  return set_marker(store, part, kReadBackMarker, is_intact);
}

Status record_verdict(ObjectStore& store, const Part& part, bool is_intact) {
  return set_marker(store, part, kFailedMarker, !is_intact);
}

std::string gap_text(const std::string& service, std::int64_t from_ms, std::int64_t to_ms, std::string_view reason) {
  return service + " from " + precise_utc_text(from_ms) + " to " + precise_utc_text(to_ms) + ": " + std::string(reason);
}

std::vector<std::string> find_gaps(const Catalog& catalog, std::int64_t since_ms) {
  std::vector<std::string> gaps;
  std::map<std::pair<std::string, std::string>, std::int64_t> ends;  // by timeline and service
  for (const Window& window : catalog.windows) {
    const Part& part = window.part;
    if (!window.is_restorable()) {
      gaps.push_back("backup " + part.backup + " cannot restore " + part.service + ": " +
                     (window.damage ? window.damage->text : "`verify` has failed"));
    }
    if (!part.has_archived_log()) {
      continue;
    }
    const auto add = [&](std::int64_t from_ms, std::int64_t to_ms, const char* reason) {
      if (std::max(from_ms, since_ms) < to_ms) {
        gaps.push_back(gap_text(part.service, from_ms, to_ms, reason));
      }
    };
    std::int64_t& end_ms = ends.try_emplace({part.timeline, part.service}, part.time_ms).first->second;
    add(end_ms, part.time_ms, "no backup has the log");
    add(window.end_ms, window.lost_until_ms, "an object is missing");
    end_ms = std::max({end_ms, window.end_ms, window.lost_until_ms});
  }
  return gaps;
}

}  // namespace quorate::backup
