#pragma once
// The record store of a running member: RocksDB in the data directory, or memory. A damaged store is set aside, so that
// the next one starts empty and gets a snapshot from the other members.
//
// Owned by the daemon, on the loop. It must outlive the node.

#include <cstddef>
#include <functional>
#include <memory>

#include "consensus/contract/protocol.h"
#include "env/entropy.h"
#include "env/memory/record_store.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/process/node_resources.h"

namespace quorate::server {

class MemberRecords {
 public:
  /// The arguments must outlive this object.
  MemberRecords(const ServerOptions& options, NodeResources& resources, env::Entropy& entropy)
      : options_(options), resources_(resources), entropy_(entropy) {}

  /// `on_failed` is called on the loop if the store cannot continue.
  [[nodiscard]] Status open(const consensus::Protocol& protocol, std::function<void(const Error&)> on_failed);
  /// Valid between a successful open() and close().
  [[nodiscard]] env::RecordStore& store() const { return *records_; }
  void close() { records_.reset(); }

  /// True if open() or a later read has found damage.
  [[nodiscard]] bool is_damaged() const { return is_damaged_; }
  /// Renames the directory of the store, which must be closed.
  [[nodiscard]] Status set_aside(const Error& reason, EventLog& log);
  /// The number of damaged stores in the data directory.
  [[nodiscard]] Result<std::size_t> count_set_aside() const;

 private:
  const ServerOptions& options_;
  NodeResources& resources_;
  env::Entropy& entropy_;
  env::MemoryRecords memory_records_;
  std::unique_ptr<env::RecordStore> records_;
  bool is_damaged_ = false;
};

}  // namespace quorate::server
