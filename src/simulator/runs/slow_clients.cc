#include "simulator/runs/slow_clients.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "base/size_text.h"
#include "node/memory_plan.h"
#include "service/service_config.h"
#include "simulator/runs/slow_connection.h"

namespace quorate::sim {
namespace {

/// The daemon divides the pool this often.
constexpr Duration kPoolInterval = std::chrono::milliseconds(100);
constexpr Duration kMinFloodTime = std::chrono::seconds(10);
constexpr Duration kMaxFloodTime = std::chrono::minutes(30);
constexpr std::size_t kMaxMessageBytes = 1536U << 10;
/// The accounts of requests and of responses each admit one message of any size while they are below their share.
constexpr std::size_t kOvershootBytes = 2 * kMaxMessageBytes;
constexpr std::size_t kWatchBatchBytes = 64U << 10;
/// Of the data, and of the watches, in each kPoolInterval.
constexpr std::size_t kMaxGrowthBytes = 2U << 20;

class SlowClients {
 public:
  explicit SlowClients(Random random) : random_(random) {
    const service::ServiceConfig service{.max_pending_bytes = static_cast<std::size_t>(plan_.request_bytes)};
    memory_.set_max_write_bytes(service.max_forwarded_bytes());
    divide_pool();
  }

  [[nodiscard]] std::string run() {
    connect();
    fill_pool();
    flood();
    disconnect();
    return violation_;
  }

 private:
  using Account = admission::MemoryAccounts::Account;
  using Operation = SlowConnection::Operation;

  /// The modest client is the first.
  void connect() {
    add({.remote = "modest:1",
         .operation = draw_operation(),
         .message_bytes = 100'000,
         .requests = 5,
         .bytes_per_second = 100U << 20});
    const std::uint64_t hosts = random_.between(1, 8);
    const std::uint64_t stalled_tenths = random_.between(0, 10);
    for (std::uint64_t port = random_.between(50, 300); port > 0; --port) {
      const std::size_t message_bytes = kMaxMessageBytes >> (random_.chance(3, 4) ? 0 : random_.between(1, 8));
      // The slowest ones take a minute for a message. Of those that take seconds, some just keep the minimum rate.
      const std::size_t rate = message_bytes * 4 >> random_.between(0, 8);
      add({.remote = "host" + std::to_string(port % hosts) + ":" + std::to_string(port),
           .operation = draw_operation(),
           .message_bytes = message_bytes,
           .requests = random_.between(1, 4),
           .bytes_per_second = random_.chance(stalled_tenths, 10) ? 0 : rate});
    }
  }

  [[nodiscard]] Operation draw_operation() { return static_cast<Operation>(random_.between(0, 2)); }

  void add(SlowConnection::Behaviour behaviour) {
    behaviour.service_time = std::chrono::milliseconds(random_.between(1, 50));
    connections_.emplace_back(std::move(behaviour), env_, memory_, admission_);
  }

  /// Data and watches take their memory in either order, and often all that they can get.
  void fill_pool() {
    for (std::uint64_t steps = random_.between(0, 3); steps > 0; --steps) {
      const std::uint64_t bytes = random_.between(0, plan_.pool_bytes());
      if (random_.chance(1, 2)) {
        add_data(bytes);
      } else {
        add_watches(bytes);
      }
      divide_pool();
    }
  }

  void add_data(std::uint64_t bytes) {
    data_bytes_ = std::max(data_bytes_, std::min(data_bytes_ + bytes, plan_.max_data_bytes - lent_bytes_));
  }

  void add_watches(std::uint64_t bytes) {
    for (std::uint64_t batches = bytes / kWatchBatchBytes; batches > 0; --batches) {
      connections_[random_.between(1, connections_.size() - 1)].add_watches(kWatchBatchBytes);
    }
  }

  /// Does what server::ResourceMonitor does.
  void divide_pool() {
    const node::PoolShares shares = node::divide_pool(plan_, {.data_bytes = data_bytes_,
                                                              .client_bytes = memory_.bytes(),
                                                              .kept_bytes = memory_.bytes(Account::kept),
                                                              .client_limit_bytes = memory_.limit_bytes()});
    memory_.set_limit_bytes(static_cast<std::size_t>(shares.client_limit_bytes));
    lent_bytes_ = shares.lent_bytes;
  }

  /// Lasts until only the stalled clients have requests left. They never leave by themselves.
  void flood() {
    const auto is_over = [](const SlowConnection& one) { return one.is_stalled() || one.has_ended(); };
    const std::uint64_t growth_bytes = random_.chance(1, 2) ? random_.between(0, kMaxGrowthBytes) : 0;
    for (Duration time{}; violation_.empty() && (time < kMinFloodTime || !std::ranges::all_of(connections_, is_over));
         time += kPoolInterval) {
      for (SlowConnection& one : connections_) {
        one.transfer(kPoolInterval);
        if (time % std::chrono::seconds(1) == Duration()) {
          one.sample_progress();
        }
      }
      run_until(queue_.now() + kPoolInterval);
      check_memory();
      grow(growth_bytes);
      if (time > kMaxFloodTime) {
        fail("CM-3: a request of a client that reads does not end");
      }
    }
    if (connections_.front().is_cut_off()) {
      fail("CM-4: a modest client that reads at once was disconnected");
    }
  }

  void grow(std::uint64_t bytes) {
    const std::uint64_t before = data_bytes_ + sum(&SlowConnection::kept_bytes);
    add_data(bytes);
    add_watches(bytes);
    grown_bytes_ += std::max(data_bytes_ + sum(&SlowConnection::kept_bytes), before) - before;
    divide_pool();
  }

  void run_until(Instant end) {
    while (!queue_.empty() && queue_.next_at() <= end) {
      queue_.pop().action();
    }
    queue_.advance_to(end);
  }

  [[nodiscard]] std::uint64_t sum(std::size_t (SlowConnection::*bytes)() const) const {
    std::uint64_t total = 0;
    for (const SlowConnection& one : connections_) {
      total += (one.*bytes)();
    }
    return total;
  }

  void check_memory() {
    const std::uint64_t kept_bytes = sum(&SlowConnection::kept_bytes);
    const std::uint64_t message_bytes = sum(&SlowConnection::message_bytes);
    const std::uint64_t total_bytes = data_bytes_ + kept_bytes + message_bytes;
    // Watches that came before the data keep room for their requests, and a part of that comes from the reserve.
    const std::uint64_t borrowed_bytes = plan_.pool_bytes() / 6;
    if (total_bytes > plan_.pool_bytes() + borrowed_bytes + grown_bytes_ + kOvershootBytes) {
      fail("CM-1: data and clients hold " + size_text(total_bytes) + " of a pool of " + size_text(plan_.pool_bytes()));
    }
    const std::uint64_t limit_bytes = memory_.limit_bytes();
    max_free_bytes_ = std::max(max_free_bytes_, limit_bytes - std::min(limit_bytes, kept_bytes));
    if (message_bytes > max_free_bytes_ + kOvershootBytes) {
      fail("CM-2: requests and responses hold " + size_text(message_bytes) + " of " + size_text(max_free_bytes_));
    }
  }

  void disconnect() {
    connections_.clear();
    if (admission_.waiting() + memory_.waiter_count() + memory_.bytes() + memory_.bytes(Account::writes) != 0) {
      fail("CM-3: the admission holds " + size_text(memory_.bytes()) + " or a request after all clients have left");
    }
  }

  void fail(const std::string& violation) {
    if (violation_.empty()) {
      violation_ = violation + ", with a memory limit of " + size_text(plan_.limit_bytes);
    }
  }

  Random random_;
  const node::MemoryPlan plan_ = node::plan_memory(node::kMinPlannedBytes << random_.between(0, 2));
  EventQueue queue_;
  const ClockBehaviour clock_{};
  NodeEnv env_{queue_, {}, random_.split("node"), clock_};
  admission::MemoryAccounts memory_{static_cast<std::size_t>(plan_.min_client_bytes), env_, env_,
                                    [](std::string_view, std::size_t) {}};
  admission::Admission admission_{env_, env_, &memory_};
  std::deque<SlowConnection> connections_;
  std::uint64_t data_bytes_ = 0;
  std::uint64_t lent_bytes_ = 0;
  std::uint64_t grown_bytes_ = 0;     ///< what data and watches have gained during the flood
  std::uint64_t max_free_bytes_ = 0;  ///< the most that the clients' limit has left for requests and responses
  std::string violation_;
};

}  // namespace

std::string run_slow_clients(Random random) { return SlowClients(random).run(); }

}  // namespace quorate::sim
