#pragma once
// The simulated network: byte streams between nodes. Chunks are delayed. Faults can drop, duplicate or reorder them, or
// block them with a partition, which may be one-way.
//
// On a path that has a shape or a dropout, a stream behaves like TCP instead. Its chunks are cut into segments, which
// wait in the sender's kernel and in a router. A lost segment holds up all later ones until it is retransmitted.
//
// Invariants:
//   1. A chunk (one send() call) is dropped as a whole or not at all, unless its stream ends.
//   2. Without reordering a stream is FIFO. Segments are never reordered or duplicated.
//   3. When a process crashes, its peers see their streams reset; a power loss or partition is silent.
// Addresses are "nN:port" for node N. A node has one listener. It has an IP address only after move().
// Owned by the simulated cluster.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "env/transport.h"
#include "simulator/world/event_queue.h"
#include "simulator/world/random.h"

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

/// The properties of the path from one node to another. All streams on the path share its rate and its router.
struct PathShape {
  std::uint64_t bytes_per_second = 0;   ///< 0: unlimited
  Duration delay{};                     ///< one way
  Duration router_queue{};              ///< the time that a full queue adds. A sender keeps it full, as cubic does
  std::size_t kernel_bytes = 4U << 20;  ///< the send buffer of each stream; the rest counts in unsent_bytes()
  std::uint64_t stall_per_mille = 0;    ///< the share of segments that need a fast retransmit, which takes a round trip
  bool has_wrong_mtu = false;           ///< full-sized packets are lost, so a stream stalls at its first large chunk
  friend bool operator==(const PathShape&, const PathShape&) = default;
};

class Network {
 public:
  /// `min_rto` is TCP's shortest retransmission timeout.
  Network(EventQueue& queue, Random random, Duration min_rto) : queue_(queue), random_(random), min_rto_(min_rto) {}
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
  /// Sets the shape of one direction, until heal_all(). The default value removes it.
  void shape(std::uint32_t from, std::uint32_t to, const PathShape& shape) { paths_[{from, to}].shape = shape; }
  /// For `time`, all packets between the two nodes are lost, and TCP retransmits them. New connections wait too.
  void drop_out(std::uint32_t a, std::uint32_t b, Duration time);
  /// The bytes that have arrived at `node` in segments. Retransmissions do not count.
  [[nodiscard]] std::uint64_t segment_bytes_to(std::uint32_t node) const;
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

  struct Path {
    PathShape shape;
    Instant dropout_ends{};
    Instant busy_until{};  ///< when the router's queue will be empty
    std::uint64_t delivered_bytes = 0;
  };
  /// The segments of one side that have not arrived yet. After a loss all are sent again (go-back-N).
  struct SendQueue {
    std::deque<Buffer> segments;
    std::size_t in_flight = 0;      ///< this many of the first segments have left the sender
    std::size_t waiting_bytes = 0;  ///< the size of the others
    std::uint64_t attempt = 0;      ///< changes with each loss; segments of earlier attempts do not arrive
    std::uint32_t timeouts = 0;     ///< losses since the last segment arrived
    Instant resumes_at{};           ///< nothing leaves earlier, because of a loss or a full router
  };
  /// One side of a connection.
  struct Side {
    Owner owner;
    env::StreamEvents* events = nullptr;  ///< null until accepted, and once this side is closed or its process ends
    bool closed = false;                  ///< the user has closed this side, or the incarnation has ended
    /// Arrival time of the latest data sent to this side; keeps the stream in order.
    Instant last_arrival{};
    std::unique_ptr<SendQueue> queue;  ///< null while no segment is on its way
  };
  struct Link {
    Side sides[2];
    std::vector<Buffer> history[2];  ///< history[i]: some chunks already sent to side i, kept to be delivered again
  };
  struct Flight {
    enum class Kind : std::uint8_t { connect, opened, chunk, segment, drained, closed } kind = Kind::chunk;
    std::uint64_t link = 0;
    int to = 0;
    Buffer bytes{};
    env::CloseReason reason = env::CloseReason::remote;
    std::string address{};
    std::uint64_t attempt = 0;   ///< of a segment
    std::uint32_t timeouts = 0;  ///< how often a dropout has delayed any other flight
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
  // Segments, implemented in network_segments.cc.
  void enqueue(std::uint64_t link, int from, const Buffer& bytes);
  void transmit(std::uint64_t link, int from);
  void resume_at(std::uint64_t link, int from, Instant at);
  void resume(std::uint64_t link_and_side);
  void arrive_segment(const Flight& flight);
  /// Drops what the kernel has not accepted.
  void drop_unsent(Link& link, int from);
  [[nodiscard]] std::size_t unsent_bytes(const Link& link, int from) const;
  /// The path from this side to the other one; null unless it has a shape or a dropout.
  [[nodiscard]] const Path* find_path(const Link& link, int from) const;
  [[nodiscard]] Duration retransmission_timeout(const Path& path, std::uint32_t timeouts) const;
  /// Like draw_delay(), but includes the path's delay.
  [[nodiscard]] Duration draw_delay_to(std::uint64_t link, int to);

  [[nodiscard]] std::string ip_of(std::uint32_t node) const;
  [[nodiscard]] Duration draw_delay();
  [[nodiscard]] Link* find(std::uint64_t link);

  EventQueue& queue_;
  Random random_;
  const Duration min_rto_;
  std::map<std::uint64_t, Link> links_;
  std::map<std::uint64_t, Flight> flights_;
  std::map<std::uint32_t, Listener> listeners_;
  using Ways = std::set<std::pair<std::uint32_t, std::uint32_t>>;
  Ways blocked_;
  Ways blackholed_;
  std::map<std::pair<std::uint32_t, std::uint32_t>, Path> paths_;
  std::pair<std::uint32_t, Duration> delayed_;
  std::uint64_t next_link_ = 1;
  std::uint64_t next_flight_ = 1;
  std::uint64_t next_attempt_ = 1;
  std::map<std::uint32_t, Location> locations_;
  std::uint32_t moves_ = 0;
};

}  // namespace quorate::sim
