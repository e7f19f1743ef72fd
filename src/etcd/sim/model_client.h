#pragma once
// A client that sends random requests with all options: ranges, puts, nested transactions, and queries of its lease.
// At the end of the run, each response is compared with RequestModel, byte for byte.
//
// It reads the keys of all clients, but writes only its own, "m1" to "m9". Its lease outlives the run.
// Owned by the run.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "etcd/sim/client.h"
#include "etcd/sim/key_versions.h"
#include "etcd/sim/stream_reader.h"

namespace quorate::sim {

class ModelClient {
 public:
  ModelClient(const ClientSettings& settings, Cluster& cluster, Random random, GroupId group, const History& history)
      : settings_(settings), cluster_(cluster), random_(random), group_(group), history_(history) {}

  void start() { send_next(0); }
  void stop_starting() { stopping_ = true; }
  [[nodiscard]] bool is_idle() const { return !current_; }
  void on_process_ended(std::uint32_t node);
  /// Returns the first wrong response, or an empty string.
  [[nodiscard]] std::string check() const;

 private:
  enum class Kind : std::uint8_t { range, put, txn, lease_grant, time_to_live, lease_keys };
  struct Call {
    Kind kind = Kind::range;
    std::uint32_t node = 0;
    Buffer request{};
    std::int64_t min_revision = 0;         ///< linearizability forbids a response at an earlier revision
    std::int64_t oldest_read = INT64_MAX;  ///< the oldest revision that one of its ranges names
    service::Response response{};
  };

  void send_next(std::uint64_t);
  void on_response(std::uint64_t number, const service::Response& response);
  void finish();
  [[nodiscard]] bool is_legal(const Call& call, const KeyVersions& versions) const;
  template <class Request>
  [[nodiscard]] bool matches_model(const Call& call, const KeyVersions& versions) const;

  [[nodiscard]] std::int64_t draw(std::uint64_t min, std::uint64_t max);
  [[nodiscard]] std::int64_t draw_revision();
  [[nodiscard]] std::string draw_key();
  [[nodiscard]] Buffer draw_range(bool is_serializable);
  [[nodiscard]] Buffer draw_put(std::int64_t key);
  [[nodiscard]] std::string draw_compare();
  /// These write only the keys from number `free_key` on, and advance it. So no key is written twice.
  [[nodiscard]] std::string draw_op(std::int64_t& free_key, int depth);
  [[nodiscard]] std::string draw_txn(std::int64_t& free_key, int depth);

  const ClientSettings& settings_;
  Cluster& cluster_;
  Random random_;
  const GroupId group_;
  const History& history_;
  StreamReader reader_{cluster_};
  std::optional<Call> current_;
  std::vector<Call> answered_;
  std::uint64_t sequence_ = 0;  ///< number of the current call; responses with another number are stale
  std::int64_t revision_ = 1;   ///< the greatest revision in a response
  bool has_lease_ = false;
  bool stopping_ = false;
};

}  // namespace quorate::sim
