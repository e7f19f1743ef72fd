#include "zookeeper/api/listing.h"

#include <algorithm>
#include <tuple>

#include "codec/json.h"
#include "zookeeper/api/number_format.h"

namespace quorate::zookeeper {

std::optional<Listing> Listing::for_word(std::string_view word) {
  std::optional<Form> form;
  if (word == "dump") {
    form = Form::ephemerals_by_session;
  } else if (word == "wchc") {
    form = Form::watches_by_session;
  } else if (word == "wchp") {
    form = Form::watches_by_path;
  }
  return form.transform([](Form one) { return Listing{.form = one}; });
}

bool Listing::collect(const ZnodeService& service) {
  ZnodeListSlice slice =
      form == Form::ephemerals_by_session ? service.list_ephemerals(cursor) : service.list_watches(cursor);
  if (slice.is_first) {
    *this = {.form = form, .is_json = is_json, .cursor = cursor};
  }
  if (slice.is_first && slice.is_last) {
    std::ranges::sort(slice.entries, {}, [](const auto& entry) { return std::tie(entry.path, entry.session); });
  }
  const std::string* last_path = nullptr;
  for (const ZnodePathReport& entry : slice.entries) {
    const bool is_new_path = last_path == nullptr || *last_path != entry.path;
    last_path = &entry.path;
    if (form == Form::watches_by_path && is_json) {
      if (is_new_path) {
        by_path.append(by_path.empty() ? "" : ",").append(json::text(entry.path)).append(":[");
      } else {
        by_path.back() = ',';
      }
      by_path.append(std::to_string(entry.session)).append("]");
    } else if (form == Form::watches_by_path) {
      if (is_new_path) {
        by_path.append(entry.path).append("\n");
      }
      by_path.append("\t").append(in_hex(entry.session)).append("\n");
    } else if (is_json) {
      std::string& lines = by_session[entry.session];
      lines.append(lines.empty() ? "" : ",").append(json::text(entry.path));
    } else {
      by_session[entry.session].append("\t").append(entry.path).append("\n");
    }
  }
  return slice.is_last;
}

}  // namespace quorate::zookeeper
