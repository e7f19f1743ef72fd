#pragma once
// A list of all watches or ephemeral nodes, for a four-letter word or the admin server. It is collected in slices, so
// that other work can run in between. An entry that is added or removed meanwhile may or may not be listed, as in
// ZooKeeper's `dump`.
//
// A value type. Entries are sorted only if they fit in one slice.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

struct Listing {
  enum class Form : std::uint8_t { ephemerals_by_session, watches_by_session, watches_by_path };

  /// Returns nothing if the word needs no listing.
  [[nodiscard]] static std::optional<Listing> for_word(std::string_view word);
  /// Collects the next slice of entries. Returns true when the listing is complete.
  [[nodiscard]] bool collect(const ZnodeService& service);

  Form form = Form::ephemerals_by_session;
  bool is_json = false;
  ZnodeListCursor cursor{};
  /// The output grouped by session id: its paths, as lines "\tpath" or as the items of a JSON array.
  std::map<std::int64_t, std::string> by_session{};
  /// The output grouped by path: as text, each path followed by "\tsession" lines; as JSON, the fields of an object.
  std::string by_path{};
};

}  // namespace quorate::zookeeper
