#pragma once
// A requested membership change, as frontends and services pass it on.
//
// Layout, in this order:
// - layout version (1 byte, value 1), kind (1 byte)
// - varints `node` and `max_learners`
// - varint length and `urls`
// - varint count and varint ids of the voters, ascending; for `follow` also of the learners
// - for `replace`: varint `replaced`; for `demote`: varint `successor`
// - the fields that later versions added (codec/added_fields.h); field 1 is `caller`, and field 2 is `expected`
//   (consensus/contract/membership_codec.h)
// Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/added_fields.h"
#include "consensus/contract/entry.h"

namespace quorate::service {

struct MemberChange {
  enum class Kind : std::uint8_t {
    add = 1,          ///< `node` at `urls` becomes a learner, and a voter as soon as it has caught up
    add_learner = 2,  ///< `node` stays a learner until it is promoted
    remove = 3,
    update = 4,   ///< `node` has new `urls`
    promote = 5,  ///< a learner becomes a voter
    set = 6,      ///< exactly `voters` vote; other voters leave, learners stay
    /// Moves the membership toward that of another group (`voters` and `learners`), as far as is safe now.
    /// The response is `ok` even if nothing can change yet: repeat the request until the memberships are equal.
    follow = 7,
    /// `replaced` has lost its data and leaves. In the same step `node` at `urls` is added in its place, with or
    /// without a vote as before.
    replace = 8,
    /// `node` loses its vote and stays a learner. If there is a `successor`, that learner gets a vote in the same step.
    demote = 9,
  };

  Kind kind = Kind::add;
  /// The member to change; unused for `set` and `follow`. When adding a member, none lets the service choose the id.
  NodeId node;
  std::uint32_t max_learners = 0;  ///< when adding a learner: the maximum number of learners; 0: no limit
  std::string urls;                ///< comma-separated
  std::vector<NodeId> voters;      ///< only for `set` and `follow`, ascending
  std::vector<NodeId> learners;    ///< only for `follow`, ascending
  /// The requesting client, for ServiceState::check_caller(). Empty for a node, or for a client that is already
  /// authorized.
  std::string caller{};
  NodeId replaced{};   ///< only for `replace`
  NodeId successor{};  ///< only for `demote`; may be none
  /// Only for `follow`: nothing changes unless the group still has this membership.
  std::optional<consensus::Membership> expected{};

  [[nodiscard]] bool adds_member() const {
    return kind == Kind::add || kind == Kind::add_learner || kind == Kind::replace;
  }

  friend bool operator==(const MemberChange&, const MemberChange&) = default;
};

[[nodiscard]] Buffer encode_member_change(const MemberChange& change);
/// Returns nullopt if the bytes do not follow the layout, could not have come from encode_member_change(), or have a
/// critical field that this binary does not know; in the last case, `unknown` identifies the field.
[[nodiscard]] std::optional<MemberChange> decode_member_change(ByteView bytes, codec::UnknownField* unknown = nullptr);

/// The body of a successful response: the id of the changed member. The id is none for changes of the kinds `set` and
/// `follow`.
[[nodiscard]] Buffer encode_member_response(NodeId node);
[[nodiscard]] NodeId read_member_response(ByteView body);

}  // namespace quorate::service
