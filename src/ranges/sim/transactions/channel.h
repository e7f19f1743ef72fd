#pragma once
// The connection between transactional clients and the servers. It delays requests and responses, and loses responses.
//
// Invariants:
//   1. The client of each call is notified once, in a separate event, of the response or of its loss.
//   2. A request whose client has given up may still arrive, much later. Its response is checked too.
// Owned by the clients.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "ranges/sim/routes.h"
#include "ranges/sim/transactions/history_recorder.h"

namespace quorate::ranges::simulated {

using Action = std::function<void()>;

/// Where a request goes.
struct Via {
  bool is_routed = false;            ///< to any server, which forwards it (KeySpace::route())
  ReadFrom from = ReadFrom::leader;  ///< for a get or a scan
  NodeId replica{};                  ///< the server for a replica read or a stale read; none: any voter
};

class Channel {
 public:
  using OnReply = std::function<void(NodeId server, const Reply&)>;
  /// Gets nullopt if the call failed or its response was lost.
  using OnTimestamp = std::function<void(std::optional<Timestamp>)>;

  /// The arguments must outlive the channel.
  Channel(Cluster& cluster, sim::Random& random, TransactionChecker& checker, HistoryRecorder& recorder)
      : cluster_(cluster), random_(random), checker_(checker), recorder_(recorder) {}

  void after(Duration delay, Action action);

  // ---- calls to a server's Transactions object.
  /// By default, sends the request to the route's leader, or to any server if that leader is unknown or down. A lost
  /// response gives ReplyCode::unknown.
  void submit(const Route& route, mvcc::Operation operation, Via via, OnReply then);
  /// Asks a server for its safe timestamp, without any delay. The server is none if all are down or paused.
  [[nodiscard]] std::pair<NodeId, Timestamp> safe_timestamp();
  /// A timestamp request usually goes to the range table's leader. The other calls go to any server.
  /// The timestamp is above `floor`, even if that is in the future.
  void timestamp(OnTimestamp then, Timestamp floor = 0);
  void set_service_safe_point(std::string name, Timestamp at, Duration ttl, OnTimestamp then);
  void raise_safe_point(Timestamp safe_point, OnTimestamp then);
  void raise_txn_safe_point(Timestamp txn_safe_point, OnTimestamp then);
  void resolve(std::vector<mvcc::Lock> locks, Action then);

  void on_process_ended(const Server& server);
  /// Describes a pending call; empty if there is none.
  [[nodiscard]] std::string any_open_call() const;
  /// From now on no request is late, and no client gives up.
  void heal() { is_healed_ = true; }

 private:
  /// std::monostate means that the response was lost.
  using Response = std::variant<std::monostate, Reply, Result<Timestamp>, Result<bool>>;
  using OnResponse = std::function<void(const Response&)>;
  struct Call {
    NodeId server{};
    std::string text{};
    /// Makes the call on the server. The last two arguments are the call's deadline and its number.
    std::function<Ticket(Transactions&, Instant, std::uint64_t)> send{};
    OnResponse then{};  ///< null once the client has given up
    std::function<void(const HistoryRecorder::Before&, const Response&)> check_response{};
    HistoryRecorder::Before before{};
    Ticket ticket = 0;  ///< 0 until the request has arrived at the server
  };

  [[nodiscard]] NodeId any_server();
  [[nodiscard]] NodeId timestamp_server();
  [[nodiscard]] Duration up_to(Duration max);
  [[nodiscard]] static OnResponse with_timestamp(OnTimestamp then);
  template <class Value>
  [[nodiscard]] Callback<const Value&> callback_for(std::uint64_t number) {
    return Callback<const Value&>::template to<&Channel::on_value<Value>>(this, number);
  }
  template <class Value>
  void on_value(std::uint64_t number, const Value& value) {
    on_response(number, Response(std::in_place_type<Value>, value));
  }
  void begin(Call call);
  void arrive(std::uint64_t number);
  void give_up(std::uint64_t number);
  void on_response(std::uint64_t number, Response response);
  void notify_client(Call& call, Response response);
  void carry_out(std::uint64_t number);

  Cluster& cluster_;
  sim::Random& random_;
  TransactionChecker& checker_;
  HistoryRecorder& recorder_;
  /// The percentage of timestamp calls that go to a random server instead of the range table's leader. It is 0 in most
  /// runs, so that the other servers never see the latest timestamps, a case that needs testing.
  const std::uint64_t percent_forwarded_ = random_.chance(2, 3) ? 0 : 50;
  std::map<std::uint64_t, Action> actions_;
  std::map<std::uint64_t, Call> calls_;
  std::uint64_t actions_made_ = 0;
  std::uint64_t calls_made_ = 0;
  bool is_sending_ = false;
  bool is_healed_ = false;
};

}  // namespace quorate::ranges::simulated
