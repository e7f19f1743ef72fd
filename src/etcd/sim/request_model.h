#pragma once
// A naive model of etcd's Range, Put and Txn. It runs one request on the state at a given revision, and yields the
// response's bytes and the changes. The etcd quirks of `src/etcd/store/README.md` apply.
//
// A request must be valid, must write each key at most once, and may name only leases that exist.

#include <cstdint>
#include <string>

#include "etcd/sim/key_versions.h"
#include "etcd/wire/request.h"

namespace quorate::sim {

class RequestModel {
 public:
  RequestModel(const KeyVersions& versions, std::int64_t revision)
      : versions_(versions), revision_(revision), before_(versions.state_at(revision)), state_(before_) {}

  // Each returns the encoded response without its header. The result is meaningless if failure() is set.
  [[nodiscard]] std::string run(const etcd::wire::RangeRequest& request);
  [[nodiscard]] std::string run(const etcd::wire::PutRequest& request);
  [[nodiscard]] std::string run(const etcd::wire::DeleteRangeRequest& request);
  [[nodiscard]] std::string run(const etcd::wire::TxnRequest& request);

  [[nodiscard]] etcd::store::Failure failure() const { return failure_; }
  [[nodiscard]] const Changes& changes() const { return changes_; }

 private:
  [[nodiscard]] bool holds(const etcd::wire::CompareRequest& compare) const;
  void fail(etcd::store::Failure failure) { failure_ = failure_ == etcd::store::Failure::none ? failure : failure_; }

  const KeyVersions& versions_;
  const std::int64_t revision_;
  const KeyVersions::State before_;  ///< all comparisons see this state
  KeyVersions::State state_;
  Changes changes_;
  etcd::store::Failure failure_ = etcd::store::Failure::none;
};

}  // namespace quorate::sim
