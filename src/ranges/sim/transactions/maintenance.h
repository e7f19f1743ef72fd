#pragma once
// Client sessions that cover the whole key space: backups and GC. Each starts on construction.

#include <string>

#include "ranges/sim/transactions/session.h"

namespace quorate::ranges::simulated {

/// Reads all keys at one timestamp, under a service safe point. The servers resolve the locks that it encounters.
class ClientBackup final : public Session {
 public:
  /// The backup's service safe point gets a short TTL if `faults` allows this client to crash. Otherwise the safe point
  /// lasts until the backup releases it.
  ClientBackup(ClientContext& side, Instant end, ClientFaults faults);

  [[nodiscard]] bool is_complete() const { return is_complete_; }
  /// True if this service safe point does not expire during the run.
  [[nodiscard]] static bool is_lasting(const std::string& service_safe_point) {
    return service_safe_point.starts_with("lasting");
  }

 private:
  void set_service_safe_point();
  void read_page(const std::string& from);
  void release();

  const std::string name_;
  Timestamp ts_ = 0;
  bool is_complete_ = false;
};

/// A simulated client that advances the GC safe point. It often resolves the older locks first, as client-go does.
/// Like its newer versions, it may raise the transaction safe point before that.
class ClientGc final : public Session {
 public:
  /// If `is_last`, this is the final GC of the run: no client faults are injected, the servers resolve all locks, and
  /// all old versions are removed.
  ClientGc(ClientContext& side, Instant end, bool is_last);

 private:
  void raise_txn_safe_point();
  void resolve_from(const std::string& from);
  void raise();
  void request_future_safe_point(Timestamp now);

  Timestamp safe_point_ = 0;
};

}  // namespace quorate::ranges::simulated
