#pragma once
// The language of the scenarios in src/consensus/*/testdata. They run real cores of the protocol. A line that begins
// with "> " is a command. The following lines with an indent of two spaces are the expected events. All other lines are
// text for the reader.
//
// - nodes 3 [absent n3] [learner n3] [no-pre-vote] [no-check-quorum] [window M E] [per-message E] [manual]
//   [notice-delay MS] [quorums N M] [weight n1 G W]..: creates a group of n1, n2, n3. "weight" gives n1 the weight W in
//   voter group G. With [quiesce] the group may quiesce. With [defer] spare followers get their entries in batches.
// - node n3 no-pre-vote|at-once: n3 alone has no pre-vote, or campaigns at once. Use it before "start".
// - preload n1 term 2 [vote n2] log 1:x 2:y: fills n1's disk before "start". The protocol's hard state comes first,
//   then term:payload for each entry from index 1. The payload members=n1,n2 makes a configuration entry.
// - start [n1..], restart n1 [uncertain], crash n1 [keep K]
// - damage n1 keep P [forgets]: n1 is down; its disk loses the entries after P, and its term and vote
// - uninitialize n1 [keeps-members]: n1's replica is removed and added again, without its log, in the same incarnation
// - link: all live nodes learn that their links to each other work
// - fire n1 election|heartbeat|notice|retry, up n1 n2, down n1 n2 (n1 learns that the link to n2 works, or not)
// - suspect n1 n2: n1 learns that n2 is unusually silent
// - in protocols without a log: propose n1 k=x, read n1 k, damage n1 cell k, damage n1 all
// - propose n1 x y, propose-for n2 n1 x (a client of n2 waits), read n1 r, transfer n1 n2
// - manual n1, auto n1, persist n1 [K]: after "manual", n1's writes become durable only by "persist" (all, or K)
// - deliver n1->n2 [K], drop n1->n2 [K], repeat n1->n2, garble n1->n2, settle, quietly settle
// - overtake: delivers only urgent packets, until there are none; the others stay in the network, as on a slow link
// - extend n1->n2 [critical [members]]: adds an unknown field to the messages on that link, or to their memberships
// - claim n1->n2 n3: the packets on that link claim to come from n3
// - hold n1->n2 NAME, release NAME: removes the packets from that link, and puts them back later
// - cut n1 n2, cut-one n1->n2, heal, dropped n1 n2 F L (SendDropped)
// - snapshot n1 P: n1's log may be discarded up to P
// - offer n1->n2 P, receive n1->n2 P: n2 is offered, or has received, n1's snapshot up to index P
// - sent n1->n2 P, not-sent n1->n2 P: n1 learns whether that snapshot was sent
// - reconfigure n1 n1,n2 [learners n3]: n1 is asked for that membership
// - status [n1..], network, timers on|off
//
// "quietly" before a command: its events are not printed. Owned by the caller.

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "simulator/scenarios/cluster.h"

namespace quorate::scenarios {

class Transcript {
 public:
  explicit Transcript(const consensus::Protocol& protocol) : cluster_(std::make_unique<Cluster>(protocol)) {}

  /// Runs a command and returns its events. An unknown command is added to problems().
  std::vector<NodeEvent> run(const std::string& command);
  /// Ends the scenario: collects the cluster's violations and trace points.
  void end();

  [[nodiscard]] const Cluster& cluster() const { return *cluster_; }
  /// For callers that continue after the scenario. The command "nodes" replaces the cluster.
  [[nodiscard]] Cluster& cluster() { return *cluster_; }
  /// The errors so far: unknown commands and invariant violations.
  [[nodiscard]] const std::vector<std::string>& problems() const { return problems_; }
  /// Names of the trace points that were reached.
  [[nodiscard]] const std::set<std::string_view>& trace_points() const { return trace_points_; }

 private:
  using Tokens = std::vector<std::string>;

  bool do_command(const Tokens& tokens);
  bool do_incarnation(const std::string& verb, const Tokens& tokens);
  bool do_input(const std::string& verb, const Tokens& tokens);
  bool do_network(const std::string& verb, const Tokens& tokens);
  bool do_inspect(const std::string& verb, const Tokens& tokens);
  void make_nodes(const Tokens& tokens);
  void make_odd_node(const Tokens& tokens);
  bool preload(const Tokens& tokens);
  void do_snapshot(const std::string& verb, const Tokens& tokens);
  std::vector<Packet> take(const std::string& link, std::uint64_t count = 0);
  void deliver(std::vector<Packet> packets);
  void add_output(std::string line);

  Cluster::Options options_;
  std::unique_ptr<Cluster> cluster_;
  std::map<std::string, std::vector<Packet>> held_;
  std::vector<std::string> output_;  ///< output of the current command, if it is one that prints, such as "status"
  std::set<std::string_view> trace_points_;
  std::vector<std::string> problems_;
};

/// True if the command begins with "quietly", which suppresses its output.
[[nodiscard]] bool is_quiet(std::string_view command);
/// True if a transcript shows the event. It omits message arrivals, and the start and end of incarnations.
[[nodiscard]] bool is_transcribed(const NodeEvent& event);

struct Replay {
  std::string text;  ///< the scenario, with the actual events in place of the expected ones
  std::vector<std::string> problems;
  std::set<std::string_view> trace_points;
};
/// Plays a whole scenario.
[[nodiscard]] Replay replay(const consensus::Protocol& protocol, const std::string& text);

}  // namespace quorate::scenarios
