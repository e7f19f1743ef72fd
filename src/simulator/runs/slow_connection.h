#pragma once
// A client and the server's end of its connection, for slow_clients.h. The client pipelines requests of one size over a
// link of a fixed speed. The socket and the service are models. Everything that decides is the server's own.
//
// The connection works on one request at a time, and counts its memory as server::ClientConnection does.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "admission/admission.h"
#include "admission/memory/memory_accounts.h"
#include "admission/memory/progress_meter.h"
#include "admission/memory_waiter.h"
#include "simulator/world/node_env.h"

namespace quorate::sim {

class SlowConnection final : private admission::MemoryAccounts::Holder {
 public:
  enum class Operation : std::uint8_t {
    write,
    sized_read,    ///< the size of its response is known before its admission
    unsized_read,  ///< it learns that size when it runs
  };
  struct Behaviour {
    std::string remote;
    Operation operation{};
    std::size_t message_bytes = 0;  ///< of a write's request, or a read's response
    std::uint64_t requests = 0;
    std::size_t bytes_per_second = 0;  ///< 0: the client reads nothing, and completes no write
    Duration service_time{};
  };

  SlowConnection(Behaviour behaviour, NodeEnv& env, admission::MemoryAccounts& memory, admission::Admission& admission);

  /// Adds watches, unless the server refuses them.
  void add_watches(std::size_t bytes);
  /// Moves the bytes that the link carries in `time`, and begins the next request.
  void transfer(Duration time);
  /// Call it once a second.
  void sample_progress();

  [[nodiscard]] bool is_stalled() const { return behaviour_.bytes_per_second == 0; }
  [[nodiscard]] bool is_cut_off() const { return stage_ == Stage::cut_off; }
  /// True if the client has all its responses, or has lost its connection.
  [[nodiscard]] bool has_ended() const;
  /// The memory of requests and responses. It does not rely on the accounts.
  [[nodiscard]] std::size_t message_bytes() const { return request_bytes_ + unsent_bytes_; }
  [[nodiscard]] std::size_t kept_bytes() const override { return watch_bytes_; }
  [[nodiscard]] std::string_view remote() const override { return behaviour_.remote; }

 private:
  using Account = admission::MemoryAccounts::Account;
  enum class Stage : std::uint8_t { idle, reserving, receiving, in_progress, cut_off };

  void begin_request();
  void reserve(std::uint64_t);
  void ask_admission();
  void on_admitted(std::uint64_t, admission::Admission::Grant grant);
  void respond(std::uint64_t);
  void count_memory();
  /// The bytes that only the client can free.
  [[nodiscard]] std::size_t backlog_bytes() const;

  [[nodiscard]] std::size_t response_bytes() const override { return unsent_bytes_; }
  [[nodiscard]] std::size_t stalled_bytes() const override;
  void cut_off() override;

  const Behaviour behaviour_;
  NodeEnv& env_;
  admission::MemoryAccounts& memory_;
  admission::Admission& admission_;

  Stage stage_ = Stage::idle;
  std::uint64_t begun_requests_ = 0;
  std::size_t watch_bytes_ = 0;
  std::size_t request_bytes_ = 0;  ///< the buffer of the current write
  std::size_t missing_bytes_ = 0;  ///< the part of it that has not arrived
  std::size_t unsent_bytes_ = 0;
  std::uint64_t transferred_bytes_ = 0;
  admission::ProgressMeter progress_;

  admission::MemoryAccounts::Charge kept_{&memory_, Account::kept};
  admission::MemoryAccounts::Charge reserved_{&memory_, Account::reserved};
  admission::MemoryAccounts::Charge responses_{&memory_, Account::responses};
  admission::MemoryAccounts::Waiter reservation_;
  admission::Admission::Waiter waiter_;
  admission::Admission::Grant grant_;
  std::optional<admission::MemoryWaiter> response_room_;  ///< empty once the connection is cut off
  env::Timer service_timer_{env_, Callback<>::to<&SlowConnection::respond>(this)};
};

}  // namespace quorate::sim
