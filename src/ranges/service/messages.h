#pragma once
// The messages and calls between the key spaces of two nodes. They use the service channel of the range table's group.
// Any message may be lost, delayed or duplicated. Layout: docs/internals/formats/ranges.md.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/version.h"
#include "ranges/placement/placement.h"
#include "ranges/service/policy/newest_copy.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

/// State that a range's leader knows and the range table does not store.
struct RangeHeartbeat {
  RangeId range{};
  Term term{};  ///< none: the sender no longer leads the range
  std::uint64_t size_bytes = 0;
  std::uint32_t load = 0;
  bool is_cold = false;
  bool is_merging = false;
  bool has_committed = false;         ///< the range has committed an entry since its creation
  std::vector<NodeId> pending{};      ///< the voters that are not caught up; see RangeView::pending
  std::vector<NodeId> next_voters{};  ///< see RangeView::next_voters
  LogIndex listed_index{};            ///< Descriptor::members_index in the sender's range table
  std::uint32_t sustained_load = 0;   ///< see RangeView
  std::string hot_key{};              ///< see RangeView
  friend bool operator==(const RangeHeartbeat&, const RangeHeartbeat&) = default;
};

/// Each node sends this heartbeat to all other nodes after a change, and once per election timeout.
struct NodeHeartbeat {
  Incarnation incarnation{};
  std::uint64_t sequence = 0;  ///< heartbeat number, counted separately for each receiver
  bool is_resync = false;      ///< starts a full list of the ranges that the sender leads; may span several heartbeats
  bool is_serving = false;     ///< false while the sender starts or stops
  bool has_uninitialized_replicas = false;
  std::vector<RangeHeartbeat> ranges{};
  std::optional<std::vector<Step>> steps{};  ///< from the range table's leader: all steps in progress
  Term membership_term{};                    ///< the sender's term in the membership group
  bool is_sound = false;                     ///< the sender knows of no unrepaired rollback of its disk
  /// The first incarnation of the receiver that the sender's process has seen serving, while both were sound.
  Incarnation first_seen{};
  std::vector<RangeId> set_aside{};  ///< see NodeView::set_aside
};
/// The sender has missed one of the receiver's heartbeats, and asks it to report again all the ranges that it leads.
struct ResyncRequest {};
/// Sent by the range table's leader to tell a range's leader to execute a placement step.
struct ExecuteStep {
  Step step{};
};
/// Asks the range table's leader to run a step that an operator has requested.
struct AdoptStep {
  Step step{};
};
/// An opaque message between the key space extensions on two nodes (key_space_extension.h).
struct ExtensionMessage {
  Buffer bytes{};
};
using Message = std::variant<NodeHeartbeat, ResyncRequest, ExecuteStep, AdoptStep, ExtensionMessage>;

/// True for a key space message or a call; false for a message of the request engine, which uses the same channel.
[[nodiscard]] bool is_key_space_message(ByteView bytes);
[[nodiscard]] Buffer encode_key_space_message(const Message& message);
/// Decodes a message; nullopt if it is malformed or of an unknown kind.
[[nodiscard]] std::optional<Message> decode_key_space_message(const Buffer& bytes);

// ---- calls (service/calls/member_calls.h)

/// A request for a range that the receiver may lead.
struct RouteCall {
  static constexpr std::uint32_t kId = 3;
  static constexpr Version kFirstVersion = 6;
  using Request = Buffer;   ///< an encoded ranges::Request
  using Response = Buffer;  ///< an encoded Reply
  static constexpr auto kRequestFields = [](auto& field, auto& request) { field(3, request); };
  static constexpr auto kResponseFields = [](auto& field, auto& reply) { field(3, reply); };
};

/// For unsafe recovery: asks a node for its local copies of the keys in [start, end), whose range has lost its
/// majority. The node responds only once its list of copies is complete.
struct CopiesCall {
  static constexpr std::uint32_t kId = 4;
  static constexpr Version kFirstVersion = 6;
  struct Request {
    std::string start{};
    std::string end{};
  };
  using Response = std::vector<Copy>;
  static constexpr auto kRequestFields = [](auto& field, auto& request) {
    field(3, request.start);
    field(5, request.end);
  };
  static constexpr auto kResponseFields = [](auto& field, auto& copies) {
    field.nested(3, copies, encode_copies, decode_copies);
  };
};

/// Asks the leader of a range which entries it has committed. The caller wants to erase a replica.
struct ProofCall {
  static constexpr std::uint32_t kId = 5;
  static constexpr Version kFirstVersion = 6;
  using Request = RangeId;
  using Response = std::string;  ///< an encoded node::HeldHistory
  static constexpr auto kRequestFields = [](auto& field, auto& range) { field(2, range); };
  static constexpr auto kResponseFields = [](auto& field, auto& history) { field(4, history); };
};

/// A range's leader asks the membership group's leader for the members, before it changes the range's voters.
struct MembersCall {
  static constexpr std::uint32_t kId = 6;
  static constexpr Version kFirstVersion = 6;
  struct Request {
    std::uint64_t heartbeat = 0;  ///< the NodeHeartbeat::sequence that has announced the change
    RangeId range{};
  };
  struct Response {
    Term term{};  ///< in which the sender leads the membership group
    std::vector<NodeId> members{};
  };
  static constexpr auto kRequestFields = [](auto& field, auto& request) {
    field(2, request.heartbeat);
    field(3, request.range);
  };
  static constexpr auto kResponseFields = [](auto& field, auto& response) {
    field(5, response.term);
    field(6, response.members);
  };
};

}  // namespace quorate::ranges
