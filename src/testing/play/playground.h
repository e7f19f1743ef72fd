#pragma once
// A small cluster that a person plays with: real cores in virtual time, and actions such as "crash n1" at any step.
//
// A run has two phases. First the scenario (src/consensus/*/testdata) is played in small steps. Free play begins after
// it, or at the first action. Then virtual time orders the events: messages travel, disks sync, and timers expire. A
// run from a seed has only free play.
//
// Invariants: 1. equal beginnings and equal actions at equal steps give equal runs.
// 2. an action is exactly one step, even if it is impossible. So the step numbers in a page's URL stay valid.
// 3. an action of a person can never break an assertion: it is checked before the cluster sees it.
// Owned by the caller.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/embedded_text.h"
#include "base/time.h"
#include "testing/scenarios/random_schedule.h"
#include "testing/scenarios/transcript.h"

namespace quorate::play {

/// The result of a step.
struct Step {
  std::string cause;    ///< a command of testing/scenarios/transcript.h, or a person's action: "fire n1 election"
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
  Duration due{};  ///< when it arrives, if nothing happens to it
  /// A client's write that `from` forwards to its leader `to`. Empty for a message of the protocol.
  std::string payload{};
};

class Playground : private scenarios::Law {
 public:
  /// `nodes`: 1 to kMaxNodes.
  Playground(const consensus::Protocol& protocol, std::uint64_t seed, std::uint64_t nodes);
  /// The scenario must be one of the protocol's own.
  Playground(const consensus::Protocol& protocol, const EmbeddedText& scenario);
  Playground(const Playground&) = delete;
  Playground& operator=(const Playground&) = delete;

  static constexpr std::uint64_t kMaxNodes = 9;

  /// Carries out the next event. False if the scenario is over, and nothing happens without an action.
  bool step();
  /// Carries out a person's action:
  /// - crash N, restart N, power N (a power loss: unsynced writes are lost)
  /// - hang N (N's disk hangs; a second "hang" ends that), expire N (N's election timer)
  /// - cut A B, slow A B, heal A B, drop ID (a message), write N TEXT, read N
  /// - go (takes over from a scenario), add (a new member), remove N (permanently)
  /// - adversary (switches it on or off; see held_messages)
  /// Members change as in a real cluster: the leader is asked for one change after the other. A new member gets the log
  /// first, and votes when it has caught up. A removed one stops when the change is committed.
  void act(const std::string& action);

  [[nodiscard]] const Step& last_step() const { return step_; }
  [[nodiscard]] const scenarios::Cluster& cluster() const { return transcript_.cluster(); }
  /// All messages that are under way, by id.
  [[nodiscard]] const std::map<std::uint64_t, Flight>& flights() const { return flights_; }
  using Links = std::set<std::pair<NodeId, NodeId>>;
  [[nodiscard]] const Links& slow_links() const { return slow_; }
  [[nodiscard]] bool hangs(NodeId node) const { return hanging_.contains(node); }
  /// True if the node was a member, and will never be one again.
  [[nodiscard]] bool is_removed(NodeId node) const { return removed_.contains(node); }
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
  struct Event {
    enum class Kind : std::uint8_t { timer, sync, link_lost, snapshot, members };
    Kind kind = Kind::timer;
    Duration at{};
    NodeId node;
    NodeId other{};                                               ///< link_lost: the other end
    std::size_t writes = 0;                                       ///< sync: the number of writes
    consensus::TimerKind timer = consensus::TimerKind::election;  ///< timer: its kind
    Duration min{};                                               ///< timer: its delay is between min and max
    Duration max{};
    Duration set{};  ///< timer: when it was set
  };

  /// The next thing to do for a member that a person adds or removes.
  struct MemberChange {
    NodeId leader;
    NodeId node;
    /// The membership to ask the leader for; none: the removal is committed.
    std::optional<consensus::Membership> target;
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
  [[nodiscard]] std::set<std::uint64_t> held_messages() const;
  void arrive(std::uint64_t id);
  void carry_out(const Event& event);
  void schedule_work();
  void start(NodeId node);
  void stop(NodeId node, bool loses_power);
  void connect(NodeId one, NodeId other);
  void lose_messages(NodeId one, NodeId other);
  void write(NodeId node, const std::string& text);
  [[nodiscard]] bool do_action(const std::vector<std::string>& words);
  [[nodiscard]] bool do_node_action(const std::string& verb, NodeId node);
  [[nodiscard]] bool do_link_action(const std::string& verb, NodeId one, NodeId other);
  [[nodiscard]] bool drop(std::uint64_t id);
  [[nodiscard]] bool add_member();
  [[nodiscard]] bool remove_member(NodeId node);
  [[nodiscard]] NodeId present_leader() const;
  [[nodiscard]] std::optional<MemberChange> next_member_change() const;
  void change_members();

  void begin_step(std::string cause);
  void end_step();
  void say(NodeId node, std::string text);
  void note_flights();
  [[nodiscard]] Duration draw(Duration min, Duration max);
  [[nodiscard]] Duration travel_time(NodeId from, NodeId to);
  [[nodiscard]] bool exists(NodeId node) const;

  scenarios::Transcript transcript_;
  scenarios::Dice dice_;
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
  std::uint64_t first_id_ = 0;  ///< added to message ids, because each new cluster of a scenario counts from 1
  std::map<std::pair<NodeId, NodeId>, Duration> last_due_;  ///< messages of one link arrive in order
  Links slow_;
  std::set<NodeId> hanging_;
  bool has_adversary_ = false;
  std::uint64_t forwards_ = 0;
  std::set<NodeId> joining_;
  std::set<NodeId> leaving_;
  std::set<NodeId> removed_;
};

}  // namespace quorate::play
