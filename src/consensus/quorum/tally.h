#pragma once
// The voters' answers to one request: a vote, a pre-vote, a promise.
//
// Invariants: 1. only a node's first answer counts, not a repeated or changed one. 2. only voters decide.
// A value, owned by the core that sent the request; cleared before the next one.

#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "consensus/quorum/quorum.h"

namespace quorate::quorum {

class Tally {
 public:
  void clear() { votes_.clear(); }

  /// Adds an answer. False: this node had answered already, and nothing changed.
  bool record(NodeId node, bool granted);

  [[nodiscard]] Vote vote_of(NodeId node) const;
  [[nodiscard]] Outcome outcome(const Voters& voters) const;
  /// True if every voter of both halves has granted.
  [[nodiscard]] bool is_unanimous(const Voters& voters) const;

  struct Entry {
    NodeId node;
    bool granted = false;
  };
  void hash_into(Hasher& hasher) const;
  /// Sorted by node.
  [[nodiscard]] const std::vector<Entry>& entries() const { return votes_; }

 private:
  std::vector<Entry> votes_;  ///< sorted by node
};

}  // namespace quorate::quorum
