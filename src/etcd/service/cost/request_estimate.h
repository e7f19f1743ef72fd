#pragma once
// Estimates what a client's request will cost, for the admission (admission/admission.h).
//
// Pure functions. A request is its encoded message, and may be malformed.

#include "admission/request_cost.h"
#include "etcd/store/store.h"

namespace quorate::etcd {

struct RequestEstimate {
  Duration cost{};
  /// True if the request writes nothing, and its response may be large.
  bool is_scan = false;
  ByteView key{};  ///< the first key in the request
                   /// The work of a transaction, in the units of Cost::work.
  std::uint64_t work = 0;
  /// Set only if the response cannot wait for memory when it is built, like that of a write.
  std::uint64_t response_bytes = 0;
};

[[nodiscard]] RequestEstimate estimate_range(ByteView request, const store::Store& store);
[[nodiscard]] RequestEstimate estimate_put(ByteView request, const store::Store& store);
[[nodiscard]] RequestEstimate estimate_delete_range(ByteView request, const store::Store& store);
/// For writes with a small response.
[[nodiscard]] RequestEstimate estimate_write(ByteView request, const store::Store& store);
[[nodiscard]] RequestEstimate estimate_txn(ByteView request, const store::Store& store);
/// RequestEstimate::work of estimate_txn().
[[nodiscard]] std::uint64_t estimate_txn_work(ByteView request, const store::Store& store);
/// For requests that list leases or their keys.
[[nodiscard]] RequestEstimate estimate_list(ByteView request, const store::Store& store);
/// A role can have any number of permissions.
[[nodiscard]] RequestEstimate estimate_role_get(ByteView request, const store::Store& store);

}  // namespace quorate::etcd
