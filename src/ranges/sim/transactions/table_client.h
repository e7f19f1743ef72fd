#pragma once
// A client that treats an interval of keys like a table of TiDB: it restores the keys, destroys some, and reads them.
//
// Other transactions scan these keys and resolve their locks, but never write them. Destroying a key also destroys the
// outcomes of its transactions, so each transaction here writes one key and commits only in one phase. It starts on
// construction.

#include <cstddef>
#include <optional>
#include <string>

#include "ranges/sim/transactions/session.h"
#include "ranges/sim/transactions/snapshot_reader.h"

namespace quorate::ranges::simulated {

class TableClient final : public Session {
 public:
  TableClient(ClientContext& side, Instant end, const Table& table);

 private:
  /// Restores the keys from this index on. The timestamp of the first one is above `floor`.
  void restore(std::size_t index, Timestamp floor);
  /// Erases the interval range by range, as UnsafeDestroyRange does.
  void destroy(const std::string& from, const std::string& to);
  void destroy_any_interval();
  void read();

  const Table& table_;
  std::optional<SnapshotReader> reader_;
};

}  // namespace quorate::ranges::simulated
