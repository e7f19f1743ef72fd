#pragma once
// The work of clients on the whole key space: backups, and the steps of the safe point. Each begins at once.

#include <string>

#include "ranges/sim/transactions/session.h"

namespace quorate::ranges::simulated {

/// Reads all keys at one timestamp, under a hold. The servers resolve the locks that it meets.
class ClientBackup final : public Session {
 public:
  /// One that may crash has a hold that expires soon. The hold of any other lasts until it is released.
  ClientBackup(ClientContext& side, Instant end, ClientFaults faults);

  [[nodiscard]] bool is_complete() const { return is_complete_; }
  /// True if this hold does not expire during the run.
  [[nodiscard]] static bool is_lasting(const std::string& service_safe_point) { return service_safe_point.starts_with("lasting"); }

 private:
  void set_service_safe_point();
  void read_page(const std::string& from);
  void release();

  const std::string name_;
  Timestamp ts_ = 0;
  bool is_complete_ = false;
};

/// Raises the safe point. Often it resolves the older locks first, as client-go does.
class ClientGc final : public Session {
 public:
  /// The last one of a run has no mishaps. It leaves all locks to the servers, and keeps no old version.
  ClientGc(ClientContext& side, Instant end, bool is_last);

 private:
  void resolve_from(const std::string& from);
  void raise();

  Timestamp safe_point_ = 0;
};

}  // namespace quorate::ranges::simulated
