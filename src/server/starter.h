#pragma once
// Starts a server's member: gathers the facts, and carries out the steps of cluster/start/start_decision.h. It decides
// nothing itself. Blocking; owned by serve_main().

#include <memory>
#include <span>
#include <string>

#include "cluster/start/start_decision.h"
#include "server/daemon.h"

namespace quorate::server {

class Starter {
 public:
  /// `options` must have passed complete_options(). All arguments outlive this object and its daemons.
  Starter(const ServerOptions& options, std::span<Product* const> products, EventLog& log, SystemdNotifier& systemd)
      : options_(options), products_(products), log_(log), systemd_(systemd) {}

  /// Returns a daemon that listens, and is ready to run. It may wait for other members without a time limit. An error
  /// says what failed, why, and what to do. Call it again for each restart within the process.
  [[nodiscard]] Result<std::unique_ptr<Daemon>> start();

 private:
  [[nodiscard]] Status gather();
  [[nodiscard]] Status prepare_products();
  [[nodiscard]] Status carry_out(const cluster::StartPlan& plan);
  [[nodiscard]] Status read_log(const cluster::Opening& opening);
  [[nodiscard]] Status ask_to_join();
  [[nodiscard]] Status check_order();
  void wait(const cluster::StartPlan& plan);

  const ServerOptions& options_;
  const std::span<Product* const> products_;
  EventLog& log_;
  SystemdNotifier& systemd_;
  bool are_products_prepared_ = false;

  // The state of one start.
  const consensus::Protocol* protocol_ = nullptr;
  cluster::StartFacts facts_;
  std::unique_ptr<Daemon> daemon_;  ///< open but not started, while `facts_` has the log's facts
  int waits_ = 0;
};

/// Says in one line what a start would do, or fails with its refusal. It changes nothing, takes no lock and asks no
/// peer, so it works beside the running member.
[[nodiscard]] Result<std::string> describe_start(const ServerOptions& options, std::span<Product* const> products);

}  // namespace quorate::server
