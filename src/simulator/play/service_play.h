#pragma once
// An interactive cluster of whole servers: the real node, log, links and service, in virtual time.
//
// There are too many events to show. A subclass therefore describes the visible state, the scene, and a step lasts
// until the scene changes. The invariants of playground.h hold here too. Owned by the caller.

#include <string>
#include <vector>

#include "simulator/sim/cluster.h"

namespace quorate::play {

class ServicePlay {
 public:
  virtual ~ServicePlay() = default;

  /// Runs until the scene changes. Returns false if nothing more happens without a user action.
  bool step();
  void act(const std::string& action);
  /// The last step as JSON: its time, its action if it had one, and the scene after it.
  [[nodiscard]] std::string describe(std::uint64_t number);

 protected:
  /// Adds stopped servers with the timeouts of a real server. The subclass adds its service, and starts them.
  ServicePlay(const consensus::CoreFactory& cores, std::uint32_t servers);

  /// The visible state as a JSON object.
  [[nodiscard]] virtual std::string scene() = 0;
  /// Performs a user action, or returns false if it is impossible. `tokens` has at least two elements.
  [[nodiscard]] virtual bool do_action(const std::vector<std::string>& tokens) = 0;
  /// Called before the user crashes this server.
  virtual void on_server_ends(const sim::Server& server) = 0;
  /// Performs the action "crash N" or "restart N". Returns false if `tokens` is neither, or if it is impossible.
  [[nodiscard]] bool crash_or_restart(const std::vector<std::string>& tokens);

  sim::RunResult result_;
  sim::Cluster cluster_;

 private:
  std::string action_;
  bool was_possible_ = true;
  Duration at_{};  ///< the time of the last step, relative to step 0
};

}  // namespace quorate::play
