#pragma once
// A read of the key-value store as it waits in the request table, with the rights that it needs.
//
// Invariant: a read is checked against the state that answers it, each time it looks at the state. So it never shows
// data that was written after its user had lost the right to see it.
// Pure functions, on the loop.

#include <cstdint>

#include "base/bytes.h"
#include "etcd/auth/caller.h"
#include "etcd/store/store.h"
#include "service/requests.h"

namespace quorate::etcd {

enum class ReadKind : std::uint8_t {
  range,
  txn,
  hash_kv,
  lease_list,
  alarm_list,
  auth,        ///< one byte auth::Operation, then an auth::Request
  lease_keys,  ///< a LeaseTimeToLiveResponse without keys
};

struct ReadRequest {
  ReadKind kind = ReadKind::range;
  ByteView bytes;  ///< the client's message
  auth::Caller caller;
};

/// The two values that the request table keeps. An anonymous caller adds no bytes.
struct StoredRead {
  std::uint8_t operation = 0;
  Buffer bytes;
};
[[nodiscard]] StoredRead stored(ReadKind kind, Buffer request, const auth::Caller& caller);
/// The operation of a read that another node of the cluster has sent. Its bytes are the message alone.
[[nodiscard]] std::uint8_t operation_of_node(ReadKind kind);
[[nodiscard]] ReadRequest read_of(const service::Request& request);

/// `none` if the caller may read this now.
[[nodiscard]] store::Failure check_read(const store::Store& store, const ReadRequest& read);

}  // namespace quorate::etcd
