#pragma once
// The client's codec in a simulation: encodes requests as etcd's clients do, and decodes the responses. It is
// independent of the server's codec, so that a bug there cannot cancel itself out.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace quorate::sim {

[[nodiscard]] Buffer put_request(std::string_view key, std::string_view value, std::int64_t lease = 0);
[[nodiscard]] Buffer range_request(std::string_view key, std::string_view end, std::int64_t revision,
                                   bool serializable);
[[nodiscard]] Buffer delete_request(std::string_view key, std::string_view end, bool with_previous);
/// Encodes this transaction: if mod_revision(key) == expected, then put(key, value), and also put(other, value) unless
/// `other` is empty; else range(key).
[[nodiscard]] Buffer compare_and_put_request(std::string_view key, std::int64_t expected, std::string_view value,
                                             std::string_view other);
[[nodiscard]] Buffer compact_request(std::int64_t revision);
[[nodiscard]] Buffer lease_grant_request(std::int64_t id, std::int64_t ttl_seconds);
/// Encodes a LeaseRevokeRequest or a LeaseKeepAliveRequest; both contain only the lease id.
[[nodiscard]] Buffer lease_id_request(std::int64_t id);

/// A decoded mvccpb.KeyValue.
struct KeyValue {
  std::string key;
  std::string value;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  std::int64_t lease = 0;
  friend bool operator==(const KeyValue&, const KeyValue&) = default;
};

/// The response fields that the history records, for all response types. Absent fields keep their defaults.
struct ResponseFields {
  bool well_formed = true;
  std::vector<KeyValue> kvs;  ///< from a RangeResponse; also a delete's previous values
  std::int64_t count = 0;     ///< from a RangeResponse
  std::int64_t deleted = 0;   ///< from a DeleteRangeResponse
  bool succeeded = false;     ///< from a TxnResponse
  std::int64_t id = 0;        ///< the lease id, from a lease response
  std::int64_t ttl = 0;       ///< the time to live, from a lease response
};

[[nodiscard]] ResponseFields read_range_response(std::string_view body);
[[nodiscard]] ResponseFields read_delete_response(std::string_view body);
/// Decodes the response to a compare_and_put_request. If the comparison failed, `kvs` holds the result of the range.
[[nodiscard]] ResponseFields read_txn_response(std::string_view body);
[[nodiscard]] ResponseFields read_lease_response(std::string_view body);
/// Returns the prev_kv of an mvccpb.Event.
[[nodiscard]] std::optional<KeyValue> read_previous_of_event(std::string_view event);

}  // namespace quorate::sim
