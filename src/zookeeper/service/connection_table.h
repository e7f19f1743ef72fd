#pragma once
// The connections of this node's clients, by number and by session.
//
// Invariants:
//   1. Connection numbers are never reused. A call for a closed connection does nothing.
//   2. A closed connection is destroyed at the end of the loop iteration, so it can safely close itself.
// Owned by the service, on the loop.

#include <cstdint>
#include <map>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "service/engine/engine_context.h"
#include "zookeeper/service/client_connection.h"
#include "zookeeper/service/read_only_connection.h"

namespace quorate::zookeeper {

class ConnectionTable {
 public:
  explicit ConnectionTable(service::EngineContext& context) : context_(context) {}

  [[nodiscard]] std::uint64_t new_number() { return ++last_number_; }
  ZnodeConnection& add(std::uint64_t number, std::unique_ptr<ClientConnection> connection);
  ZnodeConnection& add(std::uint64_t number, std::unique_ptr<ReadOnlyConnection> connection) {
    return *(read_only_[number] = std::move(connection));
  }
  void set_session(std::uint64_t number, std::int64_t session) { sessions_[session] = number; }
  /// Removes a connection that has closed. It is destroyed at the end of the loop iteration.
  void release(std::uint64_t number);
  void end_read_only();
  void end_all(DisconnectReason reason);
  /// Closes the connections that have waited for their session for at least `min_time`.
  void end_connecting(Duration min_time);

  [[nodiscard]] ClientConnection* find(std::uint64_t number) const {
    const auto found = connections_.find(number);
    return found == connections_.end() ? nullptr : found->second.get();
  }
  [[nodiscard]] ClientConnection* find_session(std::int64_t session) const {
    const auto found = sessions_.find(session);
    return found == sessions_.end() ? nullptr : find(found->second);
  }
  /// The number of connections with an open session.
  [[nodiscard]] std::size_t sessions() const { return sessions_.size(); }
  /// The number of pending requests.
  [[nodiscard]] std::size_t pending() const { return pending_; }
  void on_request_queued() { ++pending_; }
  void on_request_done() { --pending_; }

  /// Returns a callback to `Method` of the connection `number`. The callback does nothing if that connection has
  /// closed.
  template <auto Method, class... Args>
  [[nodiscard]] Callback<Args...> callback(std::uint64_t number) {
    return Callback<Args...>::template to<&ConnectionTable::call<Method, Args...>>(this, number);
  }
  /// Empties `waiting`, and calls the method of each connection in it.
  void wake(std::vector<std::uint64_t>& waiting, void (ClientConnection::*method)()) const;

  /// Defers the connection's complete_connect() until the ConfigNode calls complete_deferred_connects().
  void defer_connect(std::uint64_t number) { deferred_connects_.push_back(number); }
  void complete_deferred_connects(std::uint64_t) { wake(deferred_connects_, &ClientConnection::complete_connect); }

 private:
  template <auto Method, class... Args>
  void call(std::uint64_t number, Args... args) {
    if (ClientConnection* const connection = find(number)) {
      (connection->*Method)(args...);
    }
  }
  void end_each(std::vector<std::uint64_t> numbers, DisconnectReason reason);
  void destroy_released(std::uint64_t);

  service::EngineContext& context_;
  std::uint64_t last_number_ = 0;
  std::size_t pending_ = 0;  ///< of all connections, including those in `released_`
  std::unordered_map<std::uint64_t, std::unique_ptr<ClientConnection>> connections_;
  std::map<std::uint64_t, std::unique_ptr<ReadOnlyConnection>> read_only_;
  std::unordered_map<std::int64_t, std::uint64_t> sessions_;
  std::vector<std::uint64_t> deferred_connects_;
  std::vector<std::unique_ptr<ZnodeConnection>> released_;
};

}  // namespace quorate::zookeeper
