#pragma once
// Applies transactions as ZooKeeper logs them and sends them between its servers.
//
// Such a transaction describes the resulting change, not the client's request, so nothing is validated.
//
// Invariants:
//   1. The tree may already reflect this transaction and later ones, because ZooKeeper's snapshots are fuzzy. After the
//      last transaction, the tree equals ZooKeeper's (DataTree.processTxn).
//   2. Changes are recorded in Tree::changes(), as for client requests.
// Pure functions.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::tree {

struct Transaction {
  static constexpr std::int32_t kCreateSession = -10;

  std::int64_t session = 0;
  std::int32_t cxid = 0;  ///< the client's request id
  std::int64_t zxid = 0;
  std::int64_t time_ms = 0;
  std::int32_t type = 0;  ///< an Operation, or kCreateSession
  ByteView body;          ///< points into the decoded bytes
};

/// ZooKeeper's digest of the whole tree after a transaction.
struct LoggedDigest {
  std::int32_t version = 0;
  std::int64_t value = 0;
};

/// Decodes a transaction; nullopt if the input is malformed.
[[nodiscard]] std::optional<Transaction> decode_transaction(ByteView bytes);

/// Applies one transaction to the tree. The caller must track sessions: see opened_timeout_ms(). Returns false if the
/// transaction is malformed, or has a type that ZooKeeper 3.9 does not define. The tree is then unusable. `digest` is
/// set if the transaction carries a digest.
[[nodiscard]] bool replay(Tree& tree, const Transaction& transaction, std::optional<LoggedDigest>& digest);

/// The timeout in the body of a kCreateSession.
[[nodiscard]] std::int32_t opened_timeout_ms(const Transaction& transaction);

}  // namespace quorate::zookeeper::tree
