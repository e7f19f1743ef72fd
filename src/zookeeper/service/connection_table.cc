#include "zookeeper/service/connection_table.h"

#include <algorithm>
#include <utility>

namespace quorate::zookeeper {

/// ZooKeeper serves all reads locally, so every connection counts as a local reader as soon as it is added.
ZnodeConnection& ConnectionTable::add(std::uint64_t number, std::unique_ptr<ClientConnection> connection) {
  ClientConnection& added = *(connections_[number] = std::move(connection));
  context_.set_local_readers(connections_.size());
  return added;
}

void ConnectionTable::release(std::uint64_t number) {
  if (released_.empty()) {
    context_.loop.defer(Callback<>::to<&ConnectionTable::destroy_released>(this));
  }
  auto found = connections_.extract(number);
  if (found.empty()) {
    released_.push_back(std::move(read_only_.extract(number).mapped()));
    return;
  }
  if (const auto session = sessions_.find(found.mapped()->session());
      session != sessions_.end() && session->second == number) {
    sessions_.erase(session);
  }
  released_.push_back(std::move(found.mapped()));
  context_.set_local_readers(connections_.size());
}

void ConnectionTable::end_read_only() {
  while (!read_only_.empty()) {
    read_only_.begin()->second->end(DisconnectReason::unavailable);
  }
}

void ConnectionTable::end_all(DisconnectReason reason) {
  end_read_only();
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, connection] : connections_) {
    numbers.push_back(number);
  }
  end_each(std::move(numbers), reason);
}

void ConnectionTable::end_connecting(Duration min_time) {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, connection] : connections_) {
    if (connection->is_connecting_for(min_time)) {
      numbers.push_back(number);
    }
  }
  end_each(std::move(numbers), DisconnectReason::unavailable);
}

void ConnectionTable::end_each(std::vector<std::uint64_t> numbers, DisconnectReason reason) {
  std::ranges::sort(numbers);  // a deterministic order, independent of the hash table
  for (const std::uint64_t number : numbers) {
    call<&ClientConnection::end>(number, reason);
  }
}

void ConnectionTable::destroy_released(std::uint64_t) {
  for (const std::unique_ptr<ZnodeConnection>& connection : released_) {
    pending_ -= connection->pending();
  }
  released_.clear();
}

void ConnectionTable::wake(std::vector<std::uint64_t>& waiting, void (ClientConnection::*method)()) const {
  for (const std::uint64_t number : std::exchange(waiting, {})) {
    if (ClientConnection* const connection = find(number)) {
      (connection->*method)();
    }
  }
}

}  // namespace quorate::zookeeper
