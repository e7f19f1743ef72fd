#pragma once
// All watches or ephemeral nodes, for a four-letter word or the admin server. They are collected in slices, and other
// work runs between two of them. An entry that is added or removed meanwhile may or may not be listed, as in
// ZooKeeper's `dump`.
//
// A value. Entries are sorted only within a slice.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

struct Listing {
  enum class Form : std::uint8_t { ephemerals_by_session, watches_by_session, watches_by_path, watch_counts };

  /// Returns nothing if the word needs no listing.
  [[nodiscard]] static std::optional<Listing> for_word(std::string_view word);
  /// Adds one slice. True if it was the last one.
  [[nodiscard]] bool collect(const ZnodeService& service);

  Form form = Form::watch_counts;
  bool is_json = false;
  ZnodeListCursor cursor{};
  /// Has an entry for every session. In the forms that list by session, the text has a line "\tpath" for each path, or
  /// the items of a JSON array.
  std::map<std::int64_t, std::string> by_session{};
  std::string by_path{};  ///< each path, then lines "\tsession"; or the fields of a JSON object
  std::size_t entries = 0;
  std::size_t paths = 0;
};

}  // namespace quorate::zookeeper
