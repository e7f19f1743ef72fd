#pragma once
// The operator call `usage/SERVICE`. One call scans one page of the keys. Its response has all that the next call
// needs, so a member keeps nothing between calls, and any member can continue.
//
// Value types. Layout: proto/quorate/operator/usage.proto.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "usage/tally.h"

namespace quorate::usage {

[[nodiscard]] inline std::string call_of(std::string_view service) { return "usage/" + std::string(service); }

/// Where a scan continues. Only the service's Source interprets it. The default is the start.
struct ScanPosition {
  std::string key{};
  std::uint64_t version = 0;
  friend bool operator==(const ScanPosition&, const ScanPosition&) = default;
};

struct Request {
  std::string prefix{};
  ScanPosition position{};
  TallyState tally{};
  bool accepts_follower = false;  ///< the member reads its own replica of a range, even if it is not the leader
};

/// How far the figures of a scan can be trusted.
struct Coverage {
  std::uint64_t recent_seconds = kRecentSeconds;  ///< the period of Size::recent_bytes
  bool is_recent_estimated = false;
  bool is_restricted = false;  ///< only the keys that the caller may read are counted
};

struct Page {
  std::vector<Row> rows{};  ///< no other page has any of them
  ScanPosition position{};
  TallyState tally{};
  bool is_last = false;
  NodeId next_member{};  ///< leads the range at `position`; none if this member continues
  Coverage coverage{};
};

[[nodiscard]] std::string encode(const Request& request);
[[nodiscard]] std::string encode(const Page& page);
/// These two return nullopt if the bytes are malformed.
[[nodiscard]] std::optional<Request> decode_request(ByteView bytes);
[[nodiscard]] std::optional<Page> decode_page(ByteView bytes);

}  // namespace quorate::usage
