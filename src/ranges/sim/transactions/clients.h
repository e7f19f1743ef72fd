#pragma once
// The clients of a transactional key space. They begin transactions, a few at once, and now and then a backup or a GC
// run.
//
// Their mix changes every few election timeouts: many keys or a few hot ones, puts or erasures, optimistic or
// pessimistic. Owned by the run.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "ranges/sim/key_space_clients.h"
#include "ranges/sim/transactions/maintenance.h"
#include "ranges/sim/transactions/transaction.h"

namespace quorate::ranges::simulated {

class TransactionClients final : public KeySpaceClients {
 public:
  TransactionClients(RangeObserver& ranges, sim::Random random);

  void start(Duration time) override;
  void on_process_ended(const Server& server) override { side_.channel.on_process_ended(server); }
  [[nodiscard]] std::string any_open_request() const override;
  /// Releases the service safe points. If the safe point does not advance automatically (retention 0), also takes a
  /// backup and raises the safe point. In the end, no locks and no old versions may be left.
  [[nodiscard]] std::string clean_up() override;
  void begin_backup() override { backup_ = nullptr; }
  void continue_backup() override;
  [[nodiscard]] bool has_backup() const override { return backup_ != nullptr && backup_->is_complete(); }

 private:
  void change_mix(std::uint64_t);
  void act(std::uint64_t);
  template <class Kind, class Argument>
  Kind& begin(Instant end, const Argument& argument) {
    return static_cast<Kind&>(*sessions_.emplace_back(std::make_unique<Kind>(side_, end, argument)));
  }
  [[nodiscard]] std::string release_service_safe_points();
  [[nodiscard]] std::string leftovers() const;

  ClientContext side_;
  Instant end_;
  TransactionMix mix_;
  const bool has_tables_ = side_.random.chance(1, 3);  ///< this run restores and destroys tables
  std::vector<std::unique_ptr<Session>> sessions_;
  const ClientBackup* backup_ = nullptr;  ///< the backup taken after the last fault; points into `sessions_`
  bool has_raised_safe_point_ = false;    ///< clean_up() has started the final GC
};

}  // namespace quorate::ranges::simulated
