#pragma once
// Limits the connections of all client ports by the node's file descriptors and client memory.
//
// An operator cannot be recognized before it has connected. So there are a few spare slots beyond the limit, which any
// new connection may take over. A source is one host on one port.
// Invariants:
//   1. A connection that was admitted within the limit is never displaced.
//   2. A connection keeps a spare slot for kMinStay, unless its source has more slots than the new connection's.
// Owned by the daemon, on the loop. It outlives the listeners, and reads no clock.

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/time.h"

namespace quorate::admission {

/// Client and peer ports accept connections only below these descriptor numbers. The rest is for storage.
struct DescriptorCeilings {
  int clients = 0;
  int peers = 0;
};
[[nodiscard]] DescriptorCeilings descriptor_ceilings(int descriptor_limit);

class ConnectionLimit {
 public:
  static constexpr Duration kMinStay = std::chrono::seconds(1);

  struct Source {
    const void* port = nullptr;
    std::string host;
    friend bool operator==(const Source&, const Source&) = default;
  };

  /// Counts one connection, from admit() until it is destroyed or displaced.
  class Slot {
   public:
    /// `on_displaced` must close the connection by the end of the loop iteration.
    explicit Slot(Callback<> on_displaced) : on_displaced_(on_displaced) {}
    ~Slot() { release(); }
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

   private:
    friend class ConnectionLimit;
    void release();

    const Callback<> on_displaced_;
    ConnectionLimit* limit_ = nullptr;
  };

  /// `has_memory` returns true if the client memory has room for another connection from a host. The empty one stands
  /// for any.
  explicit ConnectionLimit(std::function<bool(std::string_view)> has_memory);

  /// `open_descriptors` includes those of the connections.
  void update(int descriptor_limit, std::size_t open_descriptors, std::size_t client_memory_bytes);
  /// Returns false if a new connection must be refused. Otherwise call admit() next. May displace another connection.
  [[nodiscard]] bool make_room(const Source& source, Instant now);
  void admit(Slot& slot);

  [[nodiscard]] std::size_t connections() const { return connections_; }
  /// The limit that the descriptors set, without the spare slots.
  [[nodiscard]] std::size_t max_connections() const { return max_connections_; }

 private:
  struct Spare {
    Slot* slot = nullptr;  ///< null between make_room() and admit()
    Source source;
    Instant since;
  };

  /// Null if no connection has to give way.
  [[nodiscard]] Slot* choose_displaced(const Source& source, Instant now) const;

  const std::function<bool(std::string_view)> has_memory_;
  std::size_t connections_ = 0;
  std::size_t max_connections_ = 1;
  std::size_t max_spares_ = 1;
  std::vector<Spare> spares_;  ///< oldest first
};

}  // namespace quorate::admission
