#pragma once
// The simulated network: byte streams between nodes. Chunks are delayed. Faults can drop, duplicate or reorder them, or
// block them with a partition, which may be one-way.
//
// Invariants:
//   1. A chunk (one send() call) arrives as a whole or not at all.
//   2. Without reordering a stream is FIFO.
//   3. When a process crashes, its peers see their streams reset; a power loss or partition is silent.
// Addresses are "nN:port" for node N. A node has one listener. It has an IP address only after move().
// Owned by the simulated cluster.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "env/transport.h"
#include "testing/world/event_queue.h"
#include "testing/world/random.h"

namespace quorate::sim {

struct NetworkCounters {
  std::uint64_t chunks = 0;
};

/// Faults of the network. The fault injector changes them during a run.
struct NetworkBehaviour {
  Duration delay_min = std::chrono::microseconds(100);
  Duration delay_max = std::chrono::microseconds(500);
  std::uint64_t loss_per_mille = 0;
  std::uint64_t duplicate_per_mille = 0;
  std::uint64_t reorder_per_mille = 0;  ///< a reordered chunk has ten times the delay, so later chunks may overtake it
  std::uint64_t replay_per_mille = 0;
  std::uint64_t corrupt_per_mille = 0;
};

class Network {
 public:
  Network(EventQueue& queue, Random random) : queue_(queue), random_(random) {}
  ~Network();

  /// The transport for one incarnation of a node.
  [[nodiscard]] std::unique_ptr<env::Transport> transport(Owner owner);
  [[nodiscard]] static std::string address_of(std::uint32_t node);

  /// Gives a stopped node a new IP address. For `lag`, or until update_names(), its name leads to an address at which
  /// nothing responds.
  void move(std::uint32_t node, Duration lag);
  void update_names();

  /// Drops all traffic from `from` to `to`. The other direction still works.
  void block(std::uint32_t from, std::uint32_t to);
  /// Like block(), but connections stay open, and new ones are accepted.
  void blackhole(std::uint32_t from, std::uint32_t to);
  /// All traffic from and to `node` takes `extra` longer, until heal_all().
  void delay(std::uint32_t node, Duration extra) { delayed_ = {node, extra}; }
  void heal_all();
  /// Removes all blocks to and from `node`.
  void heal(std::uint32_t node);
  [[nodiscard]] bool is_blocked(std::uint32_t from, std::uint32_t to) const;
  /// Resets every stream between the two nodes, on both sides.
  void reset_streams(std::uint32_t a, std::uint32_t b);

  void on_process_crash(std::uint32_t node);
  void on_power_loss(std::uint32_t node);

  NetworkBehaviour behaviour;
  NetworkCounters counters;

 private:
  friend class SimStream;
  friend class SimTransport;

  /// One side of a connection.
  struct Side {
    Owner owner;
    env::StreamEvents* events = nullptr;  ///< null until accepted, and once this side is closed or its process ends
    bool closed = false;                  ///< the user has closed this side, or the incarnation has ended
    /// Arrival time of the latest data sent to this side; keeps the stream in order.
    Instant last_arrival{};
  };
  struct Link {
    Side sides[2];
    std::vector<Buffer> history[2];  ///< history[i]: some chunks already sent to side i, kept to be delivered again
  };
  struct Flight {
    enum class Kind : std::uint8_t { connect, opened, chunk, closed } kind = Kind::chunk;
    std::uint64_t link = 0;
    int to = 0;
    Buffer bytes;
    env::CloseReason reason = env::CloseReason::remote;
    std::string address;
  };
  struct Location {
    std::string ip;
    Instant name_lags_until{};
  };
  struct Listener {
    Owner owner;
    env::AcceptEvents* events = nullptr;
  };

  /// If `ip` is empty, the name in `address` is looked up.
  std::uint64_t connect(Owner owner, std::string_view ip, std::string_view address, env::StreamEvents& events);
  void send(std::uint64_t link, int from, std::span<const Buffer> chunks);
  void close(std::uint64_t link, int side);
  void launch(Flight flight, Instant at);
  void arrive(std::uint64_t number);
  void arrive_connect(const Flight& flight);
  void deliver_chunk(std::uint64_t link, int to, Buffer bytes);
  void notify_closed(std::uint64_t link, int side, env::CloseReason reason);
  [[nodiscard]] std::string ip_of(std::uint32_t node) const;
  [[nodiscard]] Duration draw_delay();
  [[nodiscard]] Link* find(std::uint64_t link);

  EventQueue& queue_;
  Random random_;
  std::map<std::uint64_t, Link> links_;
  std::map<std::uint64_t, Flight> flights_;
  std::map<std::uint32_t, Listener> listeners_;
  using Ways = std::set<std::pair<std::uint32_t, std::uint32_t>>;
  Ways blocked_;
  Ways blackholed_;
  std::pair<std::uint32_t, Duration> delayed_;
  std::uint64_t next_link_ = 1;
  std::uint64_t next_flight_ = 1;
  std::map<std::uint32_t, Location> locations_;
  std::uint32_t moves_ = 0;
};

}  // namespace quorate::sim
