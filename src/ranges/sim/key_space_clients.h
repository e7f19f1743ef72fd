#pragma once
// The clients of one key space, as seen by the phases of a run. Owned by the run.

#include <string>

#include "ranges/sim/key_space_service.h"

namespace quorate::ranges::simulated {

class KeySpaceClients {
 public:
  virtual ~KeySpaceClients() = default;

  /// Runs the clients for `time` from now.
  virtual void start(Duration time) = 0;
  virtual void on_process_ended(const Server& server) = 0;
  /// Describes a pending request; empty if there is none.
  [[nodiscard]] virtual std::string any_open_request() const = 0;
  /// Called repeatedly after the last fault. Describes anything that the clients left behind, such as locks, and that
  /// the cluster has not removed yet; empty if there is nothing.
  [[nodiscard]] virtual std::string clean_up() { return {}; }
  /// Begins a new backup, discarding any unfinished one. Call it while no request is in progress.
  virtual void begin_backup() = 0;
  /// Continues the backup, unless a request for it is in progress.
  virtual void continue_backup() = 0;
  [[nodiscard]] virtual bool has_backup() const = 0;
};

}  // namespace quorate::ranges::simulated
