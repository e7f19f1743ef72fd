#pragma once
// Bounds on what may happen in the explored histories. Every schedule within the bounds is tried.
//
// Messages have no limit: a message may arrive at any later moment, any number of times, or never. So losses,
// duplicates and every order are included. `quorate sim explore --bounds NAME` selects one of the named bounds.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "consensus/contract/protocol.h"

namespace quorate::explore {

/// The maximum size of an explored cluster.
inline constexpr std::size_t kMaxNodes = 5;

/// How often each event may still happen. Part of every state. Each number is at most 15.
struct Budget {
  std::uint8_t elections = 0;  ///< election timeouts; in a protocol without a log, any proposer timeout
  std::uint8_t proposals = 0;  ///< commands proposed to a leader; in a protocol without a log, to any node
  /// Crashes, each followed by a restart; the disk may keep any legal part of the unsynced writes.
  std::uint8_t crashes = 0;
  std::uint8_t heartbeats = 0;  ///< regular heartbeats and commit notifications of a leader
  std::uint8_t reads = 0;       ///< reads given to a leader
  std::uint8_t reconfigurations = 0;

  [[nodiscard]] std::uint32_t packed() const;
  [[nodiscard]] static Budget unpacked(std::uint32_t bits);
};

struct Bounds {
  std::string_view name;
  std::size_t nodes = 3;  ///< the number of nodes, named n1, n2, ...; all start as voters
  /// The search starts from a state in which n1 is the leader, all nodes know it, and n1 has been asked to change the
  /// membership to targets[0]. That change is only in the log of n1.
  bool begins_with_change = false;
  /// The cores may quiesce. They are told at startup that all links are up.
  bool may_quiesce = false;
  /// If true, the crash action instead models a replica that is removed from its node and added again. It keeps its
  /// incarnation, term and vote, but loses its log.
  bool returns_uninitialized = false;
  Budget budget;
  std::size_t campaigners = kMaxNodes;  ///< only the first `campaigners` nodes have election timeouts
  std::size_t crashing = 0;             ///< the only node that may crash, 1 is the first; 0: any may
  std::size_t entries_per_message = 16;
  /// The memberships that a reconfiguration request may ask a leader to change to.
  std::vector<consensus::Membership> targets;
  /// The limit on the number of states. A search that needs more stops and is reported as unfinished.
  std::uint64_t max_states = 0;
  /// The state limit of the initial breadth-first search. A counterexample found in that phase is already a shortest
  /// one.
  std::uint64_t bfs_states = 200'000;
  /// Enables the reductions, which skip schedules that other schedules cover (README.md). Disable them only to check
  /// that the results are the same.
  bool reduced = true;
};

/// The protocol and bounds that a search explores. `protocol` also describes messages for counterexamples, tells which
/// messages a node would ignore, and defines the order of terms and nodes.
struct Model {
  consensus::Protocol protocol;
  Bounds bounds;

  /// The number of nodes that campaign, counted from n1. If a protocol compares node ids, only the order of the
  /// candidates matters. For example, with two elections, candidates n1 and n3 behave like n1 and n2.
  [[nodiscard]] std::size_t campaigners() const;
};

/// Looks up the named bounds, and returns none if this protocol has no bounds of that name. Protocols with and without
/// a log have different bounds. For a protocol that accepts each log slot separately, `medium` is reduced to one
/// proposal. Its log still gets three entries: the leader's no-op, the membership change and that proposal.
[[nodiscard]] std::optional<Bounds> bounds_named(std::string_view name, const consensus::CoreFactory& protocol);
/// Lists the names of the bounds for help and error messages, as in "small, medium or reads".
[[nodiscard]] std::string names_of_bounds(bool keeps_log);

}  // namespace quorate::explore
