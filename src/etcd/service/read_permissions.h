#pragma once
// A pending read as it is stored in the request table, and the permission check for it.
//
// Invariant: permissions are checked against the state that serves the read, on every attempt. So a read never returns
// data that was written after its user lost permission to see it.
// Pure functions, on the loop.

#include <cstdint>

#include "base/bytes.h"
#include "etcd/auth/caller.h"
#include "etcd/store/store.h"
#include "service/request_table.h"

namespace quorate::etcd {

enum class ReadKind : std::uint8_t {
  range,
  txn,
  hash_kv,
  lease_list,
  alarm_list,
  auth,        ///< the request is one auth::Operation byte, followed by an auth::Request
  lease_keys,  ///< the request is a LeaseTimeToLiveResponse, to which the keys are added
};

struct ReadRequest {
  ReadKind kind = ReadKind::range;
  ByteView bytes;  ///< the client's message
  auth::Caller caller;
};

/// A read as it is stored in the request table: an operation byte, and the request with its caller. An anonymous caller
/// is not encoded.
struct StoredRead {
  std::uint8_t operation = 0;
  Buffer bytes;
};
[[nodiscard]] StoredRead stored(ReadKind kind, Buffer request, const auth::Caller& caller);
[[nodiscard]] ReadRequest read_of(const service::Request& request);

/// Returns `none` if the caller currently has permission for this read.
[[nodiscard]] store::Failure check_read(const store::Store& store, const ReadRequest& read);

}  // namespace quorate::etcd
