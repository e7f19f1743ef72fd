#pragma once
// A small interactive cluster: real cores in virtual time, and actions such as "crash n1" at any step.
//
// A run has two phases. First the scenario (src/consensus/*/testdata) is played in small steps. Free play begins after
// it, or at the first action. Then virtual time orders the events: messages travel, disks sync, and timers expire. A
// run from a seed has only free play.
//
// Invariants:
//   1. Runs are deterministic: the same start and the same actions at the same steps give the same run.
//   2. An action is exactly one step, even if it is impossible. So the step numbers in a page's URL stay valid.
//   3. A user action can never fail an assertion, because it is validated before the cluster sees it.
// Owned by the caller.

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/embedded_text.h"
#include "base/time.h"
#include "simulator/play/member_changes.h"
#include "simulator/play/timing.h"
#include "simulator/scenarios/random_schedule.h"
#include "simulator/scenarios/transcript.h"

namespace quorate::play {

/// The result of a step.
struct Step {
  std::string cause;    ///< a command of simulator/scenarios/transcript.h, or a user action: "fire n1 election"
  std::string comment;  ///< the scenario's text before this step
  Duration at{};        ///< virtual time
  std::vector<scenarios::NodeEvent> node_events;
};

/// A message between two nodes.
struct Flight {
  NodeId from;
  NodeId to;
  std::string text;
  Duration sent{};
  Duration due{};  ///< its arrival time, unless it is lost or held back
  /// A client's writes that `from` forwards to its leader `to`. Empty for a message of the protocol.
  std::vector<std::string> commands{};
};

class Playground : private scenarios::InvariantChecker {
 public:
  /// Starts a free-play cluster with `nodes` nodes, from 1 to kMaxNodes.
  Playground(const consensus::Protocol& protocol, std::uint64_t seed, std::uint64_t nodes);
  /// Starts by playing `scenario`, which must have been written for this protocol.
  Playground(const consensus::Protocol& protocol, const EmbeddedText& scenario);
  Playground(const Playground&) = delete;
  Playground& operator=(const Playground&) = delete;

  static constexpr std::uint64_t kMaxNodes = 9;

  /// Runs the next event. False if the scenario is over, and nothing happens without an action.
  bool step();
  /// Performs a user action:
  /// - crash N, restart N, power N (a power loss: unsynced writes are lost)
  /// - hang N (N's disk hangs; a second "hang" ends that), expire N (N's election timer)
  /// - cut A B, slow A B, heal A B, drop ID (a message)
  /// - read N, write N TEXT.. (one batch), queue N TEXT.. (each when the leader N has committed the one before)
  /// - compact N (a snapshot replaces the committed part of N's log)
  /// - add [COUNT] (new members, in one change), remove N (permanently): see member_changes.h
  /// - go (takes over from a scenario), wait MICROSECONDS (until that virtual time), steady (see timing.h)
  /// - two switches: adversary (see adversary.h), serial (a node delays sending entries by the time of its own disk
  ///   sync)
  void act(const std::string& action);

  [[nodiscard]] const Step& last_step() const { return step_; }
  [[nodiscard]] const scenarios::Cluster& cluster() const { return transcript_.cluster(); }
  /// All messages in flight, by id.
  [[nodiscard]] const std::map<std::uint64_t, Flight>& flights() const { return flights_; }
  using Links = std::set<std::pair<NodeId, NodeId>>;
  [[nodiscard]] const Links& slow_links() const { return slow_; }
  [[nodiscard]] bool hangs(NodeId node) const { return hanging_.contains(node); }
  /// True if the node was a member, and will never be one again.
  [[nodiscard]] bool is_removed(NodeId node) const { return members_.is_removed(node); }
  [[nodiscard]] bool can_change_members() const;
  /// False while a scenario decides what happens next.
  [[nodiscard]] bool is_free() const { return is_free_; }

  /// The election timer of a node: when it was set and when it expires. Zeros if there is none.
  struct Timer {
    Duration set{};
    Duration due{};
  };
  [[nodiscard]] Timer election_timer(NodeId node) const;

 private:
  static constexpr Duration kSilenceLimit = std::chrono::seconds(1);  ///< the same as in peer::MeshConfig
  /// Ids of forwarded writes begin here, after those of the cluster's messages.
  static constexpr std::uint64_t kForwardIds = std::uint64_t{1} << 40;

  struct Event {
    enum class Kind : std::uint8_t { timer, sync, link_lost, snapshot, members, queued_write };
    Kind kind = Kind::timer;
    Duration at{};
    NodeId node;
    /// For link_lost: the peer at the other end of the link.
    NodeId other{};
    /// For sync: the number of writes that become durable.
    std::size_t writes = 0;
    consensus::TimerKind timer = consensus::TimerKind::election;  ///< for timer: the kind of timer
    Duration min{};                                               ///< for timer: the delay is drawn between min and max
    Duration max{};
    Duration set{};  ///< for a timer event: when the timer was armed
  };

  std::string check(const scenarios::Cluster& cluster, NodeId node, const consensus::Effect& effect) override;
  [[nodiscard]] scenarios::Cluster& own_cluster() { return transcript_.cluster(); }

  // ---- the scenario
  bool step_scenario();
  void expand(std::string command);

  // ---- free play
  void become_free();
  bool step_free();
  void start_all();
  void arrive(std::uint64_t id);
  void handle_event(const Event& event);
  void schedule_work();
  void start(NodeId node);
  void stop(NodeId node, bool loses_power);
  void connect(NodeId one, NodeId other);
  void lose_messages(NodeId one, NodeId other);

  // ---- user actions
  [[nodiscard]] bool do_action(const std::vector<std::string>& tokens);
  [[nodiscard]] bool do_plain_action(const std::string& verb);
  [[nodiscard]] bool do_client_action(const std::string& verb, NodeId node, const std::vector<std::string>& commands);
  [[nodiscard]] bool do_node_action(const std::string& verb, NodeId node);
  [[nodiscard]] bool do_link_action(const std::string& verb, NodeId one, NodeId other);
  [[nodiscard]] bool drop(std::uint64_t id);
  void write(NodeId node, std::vector<std::string> commands);
  [[nodiscard]] bool compact(NodeId node);
  [[nodiscard]] bool add_members(std::uint64_t count);

  // ---- every step
  void begin_step(std::string cause);
  void end_step();
  void say(NodeId node, std::string text);
  void note_flights();
  [[nodiscard]] Duration departure_of(const scenarios::Packet& packet) const;
  [[nodiscard]] Duration draw(Duration min, Duration max);
  [[nodiscard]] Duration travel_time(NodeId from, NodeId to);
  [[nodiscard]] bool exists(NodeId node) const;

  scenarios::Transcript transcript_;
  scenarios::Random random_;
  std::deque<std::string> script_;    ///< remaining lines of the scenario
  std::deque<std::string> commands_;  ///< the current command, split into small steps
  bool settles_ = false;              ///< the current command is "settle"
  bool is_free_ = false;
  bool has_started_ = false;
  Duration now_{};
  Step step_;
  std::string comment_;  ///< the scenario's text before the next step
  std::vector<Event> events_;
  std::map<std::uint64_t, Flight> flights_;
  /// Offset that keeps message ids unique: a scenario may replace its cluster, and each cluster numbers its messages
  /// from 1.
  std::uint64_t first_id_ = 0;
  /// Latest arrival time per link, to keep its messages in order.
  std::map<std::pair<NodeId, NodeId>, Duration> last_due_;
  Links slow_;
  std::set<NodeId> hanging_;
  Timing timing_ = kRandomTiming;
  bool has_adversary_ = false;
  bool is_serial_ = false;
  std::uint64_t forwards_ = 0;
  std::map<NodeId, std::deque<std::string>> queued_;  ///< queued writes; only for live nodes
  MemberChanges members_;
};

}  // namespace quorate::play
