#include "backup/restore/period.h"

#include <algorithm>
#include <optional>
#include <ranges>

#include "base/utc_text.h"

namespace quorate::backup {
namespace {

auto restorable_windows(const Catalog& catalog, const std::string& service) {
  return catalog.windows | std::views::filter([&service](const Window& one) {
           return one.part.service == service && one.is_restorable();
         });
}

bool is_uncovered_time(const Catalog& catalog, const std::string& service, const Target& target) {
  return target.time_ms && std::ranges::none_of(restorable_windows(catalog, service),
                                                [&target](const Window& one) { return one.covers(*target.time_ms); });
}

std::optional<RestorePoint> first_point_after(const Catalog& catalog, const std::string& service,
                                              std::int64_t time_ms) {
  for (const Window& window : restorable_windows(catalog, service)) {
    if (window.part.time_ms > time_ms) {
      return RestorePoint::start_of(window);
    }
  }
  return std::nullopt;
}

std::optional<RestorePoint> last_point_before(const Catalog& catalog, const std::string& service,
                                              std::int64_t time_ms) {
  std::optional<RestorePoint> last;
  for (const Window& window : restorable_windows(catalog, service)) {
    if (window.end_ms < time_ms && (!last || window.end_ms >= last->time_ms)) {
      last = RestorePoint::end_of(window);
    }
  }
  return last;
}

Result<Period> period_between(const Result<RestorePoint>& first, const Result<RestorePoint>& last) {
  QUORATE_TRY(first);
  QUORATE_TRY(last);
  if (last->time_ms < first->time_ms) {
    return fail(ErrorCode::invalid, "--until is before --since");
  }
  return Period{*first, *last};
}

}  // namespace

Result<Period> find_period(ObjectStore& store, const Catalog& catalog, const std::string& service, const Target& since,
                           const Target& until) {
  const Result<RestorePoint> first = find_point(store, catalog, service, since);
  QUORATE_TRY(first);
  return period_between(first, find_point(store, catalog, service, until));
}

Result<Period> find_period_within(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                  const Target& since, const Target& until) {
  std::optional<RestorePoint> first;
  std::optional<RestorePoint> last;
  if (is_uncovered_time(catalog, service, since)) {
    first = first_point_after(catalog, service, *since.time_ms);
  }
  if (is_uncovered_time(catalog, service, until)) {
    last = last_point_before(catalog, service, *until.time_ms);
  }
  const bool is_inside_gap = first && last && *since.time_ms <= *until.time_ms && last->time_ms < first->time_ms;
  if (is_inside_gap) {
    return fail(ErrorCode::not_found, "no backup has " + service + " between " + precise_utc_text(last->time_ms) +
                                          " and " + precise_utc_text(first->time_ms));
  }
  return period_between(first ? *first : find_point(store, catalog, service, since),
                        last ? *last : find_point(store, catalog, service, until));
}

}  // namespace quorate::backup
