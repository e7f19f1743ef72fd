#pragma once
// The clients of a raw key space. They send every kind of request, using routes that are often stale.
//
// Their mode changes every few election timeouts: they fill a part of the keys, empty it, make a few keys hot, or
// pause. So ranges split, merge, move and quiesce without admin commands. One client takes backups, range by range.
// Owned by the run.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ranges/sim/key_space_clients.h"
#include "ranges/sim/range_observer.h"
#include "ranges/sim/routes.h"

namespace quorate::ranges::simulated {

inline constexpr std::uint64_t kKeys = 80;
/// The key with this number, such as "k07". Key 0 is the empty key. The number must be below kKeys.
[[nodiscard]] std::string key_of(std::uint64_t number);

class Clients final : public KeySpaceClients {
 public:
  Clients(RangeObserver& ranges, sim::Random random);

  void start(Duration time) override;
  void on_process_ended(const Server& server) override;
  [[nodiscard]] std::string any_open_request() const override;
  void begin_backup() override;
  void continue_backup() override;
  [[nodiscard]] bool has_backup() const override { return has_backup_; }

 private:
  enum class Mode : std::uint8_t { mixed, filling, emptying, hot, idle };
  struct Open {
    Checker::Call call = 0;
    Request request;
    NodeId server;
    std::optional<std::size_t> client{};  ///< the client that sent the request; unset for a backup request
    Ticket ticket = 0;
    std::vector<Pair> pages{};
  };

  void change_mode(std::uint64_t);
  void act(std::uint64_t);
  [[nodiscard]] Operation draw_operation(std::uint64_t key, const Descriptor& range);
  [[nodiscard]] Operation draw_read(std::uint64_t key, const Descriptor& range);
  [[nodiscard]] std::vector<Buffer> draw_keys(std::uint64_t first, const Descriptor& range);
  [[nodiscard]] Buffer draw_end(std::uint64_t key);
  [[nodiscard]] Pair draw_pair(Buffer key);
  void send(Open open, bool is_routed);
  void on_reply(std::uint64_t number, const Reply& reply);
  void learn(const Open& open, const Reply& reply);
  void on_page(Open open, const Reply& reply);

  RangeObserver& ranges_;
  Cluster& cluster_ = ranges_.cluster();
  sim::Random random_;
  Instant end_;
  Mode mode_ = Mode::filling;
  std::uint64_t first_key_ = 0;  ///< with `key_count_`, the keys that the current mode uses
  std::uint64_t key_count_ = kKeys;
  Routes routes_{cluster_, KeySpaceKind::raw, random_};
  std::map<std::string, Buffer> seen_;  ///< the last known values, for compare-and-swap
  std::map<std::uint64_t, Open> open_;
  std::uint64_t numbers_ = 0;  ///< makes each request and each value unique
  bool is_sending_ = false;
  std::string backup_from_;
  bool has_backup_ = false;
};

}  // namespace quorate::ranges::simulated
