#pragma once
// Estimates what a client's request will cost, for the fair queues (service/clients/client_scheduler.h).
//
// Pure functions. A request is its encoded message, and may be malformed.

#include "etcd/store/store.h"
#include "service/clients/client_scheduler.h"

namespace quorate::etcd {

struct RequestEstimate {
  Duration cost{};
  bool is_scan = false;    ///< it writes nothing, and its response may be large
  ByteView key{};          ///< the first key in the request
  std::uint64_t work = 0;  ///< of a transaction, as Cost::work
};

[[nodiscard]] RequestEstimate estimate_range(ByteView request, const store::Store& store);
/// For Put and DeleteRange, and for small requests without a key.
[[nodiscard]] RequestEstimate estimate_write(ByteView request, const store::Store& store);
[[nodiscard]] RequestEstimate estimate_txn(ByteView request, const store::Store& store);
/// For requests that list leases or their keys.
[[nodiscard]] RequestEstimate estimate_list(ByteView request, const store::Store& store);

}  // namespace quorate::etcd
