#pragma once
// The watch checker of a simulated ZooKeeper client. It uses all kinds of watches on a few nodes that all clients
// change, and sets them again after a reconnection, as ZooKeeper's clients do.
//
// A node has two parts: its data (including whether it exists), and its children. While a watch covers a part, the
// client knows its version exactly, because each event advances the version by one. The next read therefore reveals any
// event that was lost, duplicated, or delivered after the data.
//
//   read: data version 3 | event: data changed | read: data version 4      correct
//   read: data version 3 | read: data version 4                            the event was lost, or is late
//
// ZooKeeper does not guarantee that persistent watches get the changes made during a reconnection.
//
// Owned by the client.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "simulator/world/random.h"
#include "zookeeper/service/connection_interface.h"
#include "zookeeper/tree/stat.h"

namespace quorate::sim {

class ZnodeWatcher {
 public:
  /// Returns a random request: a read or, unless `only_reads`, possibly a watch operation or a write. The caller must
  /// pass its response to on_response().
  [[nodiscard]] std::pair<zookeeper::tree::Operation, std::string> next_request(Random& random, bool only_reads);

  // These return a description of the violation, or an empty string.
  [[nodiscard]] std::string on_response(const zookeeper::ZnodeResponse& response);
  [[nodiscard]] std::string on_event(const zookeeper::ZnodeEvent& event);

  /// Call it after reconnecting. Returns the setWatches2 request to send. `since`: the last zxid that the client saw.
  [[nodiscard]] std::string reconnect(std::int64_t since);
  /// Forgets all watches. Call it when the client's session has ended.
  void forget() { nodes_.clear(); }

 private:
  struct Version {
    std::int64_t zxid = 0;  ///< 0: the znode does not exist
    std::int32_t number = 0;
    friend bool operator==(const Version&, const Version&) = default;
  };
  enum class Knowledge : std::uint8_t {
    nothing,
    exact,
    outdated,  ///< an event has reported a change
  };
  struct WatchedPart {
    Version seen;
    Knowledge knowledge = Knowledge::nothing;
    bool has_watch = false;  ///< a standard watch, which fires only once
  };
  struct Node {
    WatchedPart data;
    WatchedPart children;
    bool is_persistent = false;
    bool is_recursive = false;
  };
  using Part = WatchedPart Node::*;
  struct Request {
    zookeeper::tree::Operation operation{};
    std::string path;
    bool watches = false;
    std::int32_t kind = 0;  ///< the kind of the watch to add or remove
  };

  [[nodiscard]] bool covers(std::string_view path, Part part) const;
  [[nodiscard]] std::string on_read(const Request& request, const std::optional<zookeeper::tree::Stat>& stat);
  [[nodiscard]] std::string on_removed(const Request& request, bool was_there);
  /// Applies a watch event to the client's model of the node. Returns false if the event contradicts that model.
  [[nodiscard]] bool on_change(const std::string& path, Part part, const zookeeper::ZnodeEvent& event);
  /// Like on_change(), for an event that the client missed while disconnected and got through setWatches2.
  [[nodiscard]] static bool on_missed(Node& node, zookeeper::tree::EventType type);

  std::map<std::string, Node, std::less<>> nodes_;
  std::deque<Request> requested_;
};

}  // namespace quorate::sim
