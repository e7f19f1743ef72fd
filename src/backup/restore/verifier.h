#pragma once
// Verifies backups by restoring them. Where a log passes a later snapshot, both must give the same state.
//
// Blocking. Owned by the command.

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "backup/catalog.h"
#include "backup/service.h"

namespace quorate::backup {

class Verifier {
 public:
  Verifier(ObjectStore& store, const Catalog& catalog) : store_(store), catalog_(catalog) {}

  /// Restores one of the catalog's windows into the empty `records`, and describes its last state. Pass the newest
  /// window first.
  [[nodiscard]] Result<std::string> verify(const Window& window, const Service& service, env::RecordStore& records);

 private:
  struct Snapshot {
    const Part* part;
    std::uint64_t hash;
  };

  ObjectStore& store_;
  const Catalog& catalog_;
  std::map<std::pair<std::string, std::string>, std::map<LogIndex, Snapshot>> snapshots_;  ///< by timeline and service
};

}  // namespace quorate::backup
