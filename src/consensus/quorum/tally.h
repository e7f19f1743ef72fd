#pragma once
// Counts the responses to one request for votes, pre-votes or promises.
//
// Invariants: 1. only a node's first vote counts, not a repeated or changed one.
//             2. only voters decide.
// A value, owned by the core that sent the request; cleared before the next one.

#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "consensus/quorum/quorum.h"

namespace quorate::quorum {

class Tally {
 public:
  void clear() { votes_.clear(); }

  /// Records a vote. Returns false, and changes nothing, if this node has already voted.
  bool record(NodeId node, bool granted);

  [[nodiscard]] Vote vote_of(NodeId node) const;
  [[nodiscard]] Outcome outcome(const Voters& voters) const;
  /// True if every voter, old and new, has granted its vote.
  [[nodiscard]] bool is_unanimous(const Voters& voters) const;

  struct Entry {
    NodeId node;
    bool granted = false;
  };
  void hash_into(Hasher& hasher) const;
  /// The recorded votes, sorted by node.
  [[nodiscard]] const std::vector<Entry>& entries() const { return votes_; }

 private:
  std::vector<Entry> votes_;  ///< sorted by node
};

}  // namespace quorate::quorum
