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
  } else if (word == "wchs") {
    form = Form::watch_counts;
  }
  return form.transform([](Form one) { return Listing{.form = one}; });
}

bool Listing::collect(const ZnodeService& service) {
  ZnodeListSlice slice =
      form == Form::ephemerals_by_session ? service.list_ephemerals(cursor) : service.list_watches(cursor);
  if (slice.is_first) {
    *this = {.form = form, .is_json = is_json, .cursor = cursor};
  }
  std::ranges::sort(slice.entries, {}, [](const auto& entry) { return std::tie(entry.path, entry.session); });
  const std::string* last_path = nullptr;
  for (const ZnodePathReport& entry : slice.entries) {
    const bool is_new_path = last_path == nullptr || *last_path != entry.path;
    last_path = &entry.path;
    paths += is_new_path ? 1 : 0;
    std::string& lines = by_session[entry.session];
    if (form == Form::watches_by_path && is_json) {
      if (is_new_path) {
        by_path.append(by_path.empty() ? "" : ",").append(json::text(entry.path)).append(":[");
      } else {
        by_path.back() = ',';
      }
      by_path.append(std::to_string(entry.session)).append("]");
    } else if (form == Form::watches_by_path) {
      by_path += (is_new_path ? entry.path + "\n\t" : "\t") + in_hex(entry.session) + "\n";
    } else if (form != Form::watch_counts && is_json) {
      lines.append(lines.empty() ? "" : ",").append(json::text(entry.path));
    } else if (form != Form::watch_counts) {
      lines.append("\t").append(entry.path).append("\n");
    }
  }
  entries += slice.entries.size();
  return slice.is_last;
}

}  // namespace quorate::zookeeper
