#pragma once
// The state of a core's links to other nodes. It is only a hint for elections and catch-up, and may be wrong.
//
// Invariants: 1. the links are sorted by node.
//             2. a node's incarnation never decreases.
// Owned by a core.

#include <vector>

#include "base/hash.h"
#include "consensus/contract/input.h"

namespace quorate::consensus {

class Links {
 public:
  /// Marks the link as up. Returns true if the node was known before and has restarted since.
  bool on_up(const PeerUp& input);
  /// Marks the link as down. Returns false, and changes nothing, if the input is about an earlier incarnation.
  bool on_down(const PeerDown& input);

  [[nodiscard]] bool is_up(NodeId node) const;
  /// True if the last input for this node was PeerDown. False if there was no input for it.
  [[nodiscard]] bool is_down(NodeId node) const;
  /// The nodes whose links are up, sorted.
  [[nodiscard]] std::vector<NodeId> up() const;

  void hash_into(Hasher& hasher) const;

 private:
  struct Link {
    NodeId node;
    Incarnation incarnation;
    bool is_up = false;
  };
  [[nodiscard]] Link& link_of(NodeId node);
  [[nodiscard]] const Link* find(NodeId node) const;

  std::vector<Link> links_;
};

}  // namespace quorate::consensus
