#pragma once
// Every version of every key in a changelog, for checkers that need the state at arbitrary revisions.

#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>

#include "etcd/sim/history.h"

namespace quorate::sim {

class KeyVersions {
 public:
  using State = std::map<std::string, KeyValue, std::less<>>;

  /// `history` must outlive this object.
  explicit KeyVersions(const History& history) {
    for (const auto& [revision, changes] : history.changelog) {
      for (const Change& change : changes) {
        versions_[change.key][revision] = &change;
      }
    }
  }

  /// The pair that a read at `revision` sees; none if the key does not exist then.
  [[nodiscard]] std::optional<KeyValue> find(const std::string& key, std::int64_t revision) const {
    const auto versions = versions_.find(key);
    if (versions == versions_.end() || versions->second.begin()->first > revision) {
      return std::nullopt;
    }
    const auto& [written, change] = *std::prev(versions->second.upper_bound(revision));
    if (change->is_erase) {
      return std::nullopt;
    }
    return KeyValue{key, change->value, change->create_revision, written, change->version, change->lease};
  }

  [[nodiscard]] State state_at(std::int64_t revision) const {
    State state;
    for (const auto& [key, versions] : versions_) {
      if (std::optional<KeyValue> kv = find(key, revision)) {
        state.emplace(key, std::move(*kv));
      }
    }
    return state;
  }

 private:
  std::map<std::string, std::map<std::int64_t, const Change*>> versions_;
};

}  // namespace quorate::sim
