#pragma once
// An example ZooKeeper client. It registers its address in an ephemeral znode, and acquires a lock on request.
//
// The lock is one ephemeral znode with the holder's name. If the znode exists, the client watches it, and retries when
// it is deleted. After a lost connection the client resumes its session on the next server.
// Owned by the LockPlay.

#include <cstdint>
#include <string>
#include <string_view>

#include "simulator/sim/cluster.h"
#include "zookeeper/service/connection_interface.h"

namespace quorate::play {

inline constexpr std::uint32_t kLockServers = 3;
inline constexpr std::string_view kLockPath = "/locks/resource_1";
inline constexpr std::string_view kConfigPath = "/config/database_url";

class LockClient final : private zookeeper::ZnodeClient {
 public:
  /// `number` is the client's number, starting at 1. The client first connects to the server with the same number.
  LockClient(sim::Cluster& cluster, std::uint32_t number);

  /// Performs the action "lock", "unlock" or "kill". Returns false if the action is impossible in the current state.
  [[nodiscard]] bool act(std::string_view verb);
  /// Must be called before the process of `server` ends. If the client uses that server, it moves to the next one.
  void on_server_ends(std::uint32_t server);

  /// The client's name: "A" for the first client, "B" for the second, and so on.
  [[nodiscard]] std::string name() const { return {static_cast<char>('A' + number_ - 1)}; }
  [[nodiscard]] std::string own_path() const { return "/services/payment/instance_" + std::to_string(number_); }
  /// The client's state as a JSON object.
  [[nodiscard]] std::string describe() const;

 private:
  enum class State : std::uint8_t { idle, asks, waits, holds, releases, dead };
  /// The purpose of a request, which is sent as its xid. `look` marks a read of the lock znode.
  enum class Purpose : std::uint8_t { other, look };

  void keep_connected(std::uint64_t);
  void announce();
  void look_at_lock();
  void send_look(std::uint64_t);
  void send_request(zookeeper::tree::Operation operation, std::string body, Purpose purpose = Purpose::other);

  // Implementation of zookeeper::ZnodeClient.
  void on_connected(const zookeeper::ZnodeSession& session) override;
  void on_response(const zookeeper::ZnodeResponse& response) override;
  [[nodiscard]] bool accepts_responses() const override { return true; }
  void on_event(const zookeeper::ZnodeEvent& /*event*/) override { look_at_lock(); }
  void on_closed(zookeeper::DisconnectReason reason) override;

  sim::Cluster& cluster_;
  const std::uint32_t number_;
  std::uint32_t server_;
  State state_ = State::idle;
  zookeeper::ZnodeSession session_;
  std::int64_t zxid_ = 0;
  zookeeper::ZnodeConnection* connection_ = nullptr;
  bool is_connected_ = false;
  /// A read of the lock znode is in flight. Only one is allowed, because two could each trigger a delete of the lock.
  bool is_looking_ = false;
};

}  // namespace quorate::play
