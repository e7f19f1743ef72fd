#pragma once
// A service's response to a frontend.

#include <cstdint>
#include <memory>
#include <type_traits>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/ids.h"
#include "base/time.h"
#include "group/state_machine/streamed_reply.h"

namespace quorate::service {

/// The status of a response. A frontend maps it to the codes and texts of its own protocol. The numeric values are sent
/// between nodes and must never change.
enum class Outcome : std::uint8_t {
  ok = 0,
  failed = 1,          ///< refused by the state machine or by validation; see Response::failure
  no_leader = 2,       ///< nothing was proposed
  leader_changed = 3,  ///< the leader changed during a read
  timed_out = 4,       ///< a write may or may not take effect
  /// Like timed_out, probably due to a leader change: the request began just before this node was elected.
  timed_out_leader_lost = 5,
  timed_out_connection = 6,  ///< like timed_out; no connection to the leader
  too_many_requests = 7,
  request_too_large = 8,
  no_space = 9,             ///< the service's quota is used up, or the disks are full
  corrupt = 10,             ///< a member's state differs from the others', so the service is read-only
  not_leader = 11,          ///< only the leader can transfer leadership
  bad_transferee = 12,      ///< the transfer's target has no vote
  timed_out_transfer = 13,  ///< the transfer may still happen
  stopped = 14,
  bad_member_change = 15,  ///< the change cannot be decoded
  member_not_found = 16,
  peer_url_exists = 17,     ///< another member already uses the peer URL
  too_many_members = 18,    ///< the change would exceed consensus::kMaxMembers
  too_many_learners = 19,   ///< the change would exceed MemberChange::max_learners
  not_enough_started = 20,  ///< the members that have started would not be a quorum after the change
  unhealthy_cluster = 21,   ///< too many members are unreachable: the change might stop the group
  not_a_learner = 22,
  learner_not_ready = 23,   ///< the learner has not caught up
  quorums_do_not_fit = 24,  ///< ServiceConfig::quorum_sizes do not fit this number of voters
  waits_for_leader =
      25,  ///< this member has not caught up since its start (service/serving/serving_state.h), and there is no leader
  catching_up = 26,       ///< this member has a leader, but still fetches or applies committed entries
  member_is_needed = 27,  ///< a service still needs the member to be removed; Response::body says why
};
inline constexpr Outcome kLastOutcome = Outcome::member_is_needed;

/// The reason for Outcome::failed: a value of a service-specific enum, in which 0 means none.
class FailureCode {
 public:
  constexpr FailureCode() = default;
  template <class Enum>
    requires std::is_enum_v<Enum>
  constexpr FailureCode(Enum failure) : value_(static_cast<std::uint8_t>(failure)) {}  // NOLINT(*-explicit-*)

  template <class Enum>
  [[nodiscard]] constexpr Enum as() const {
    return static_cast<Enum>(value_);
  }
  template <class Enum>
    requires std::is_enum_v<Enum>
  friend constexpr bool operator==(FailureCode code, Enum failure) {
    return code.as<Enum>() == failure;
  }

 private:
  std::uint8_t value_ = 0;
};

struct Response {
  Outcome outcome = Outcome::ok;
  FailureCode failure;
  std::int64_t revision = 0;  ///< the revision of the state that served the request, if the service has revisions
  Term term;                  ///< for the response header
  Buffer body;                ///< the encoded response, without its header
  Duration took{};            ///< time since the request arrived; the clock is read once per loop iteration
  bool is_read = false;       ///< the request was a read, so nothing went through the log
  /// Whether a write's command may be in a log, now or later. If true after a timeout or a shutdown, the write's
  /// outcome is unknown. If false, a failed write can safely be retried. Meaningless for other requests.
  bool may_be_appended = false;
  /// Only for a large response: produces the response in chunks, and `body` is empty.
  std::shared_ptr<group::StreamedReply> streamed_reply;
  std::uint64_t work = 0;  ///< what the state machine has done for this request, as Cost::work

  [[nodiscard]] std::uint64_t size_bytes() const { return streamed_reply ? streamed_reply->size_bytes() : body.size(); }
};

/// Completion callback.
using ResponseCallback = Callback<const Response&>;

}  // namespace quorate::service
