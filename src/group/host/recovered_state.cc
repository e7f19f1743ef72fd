#include "group/host/recovered_state.h"

#include <string>

#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

constexpr std::string_view kRemedy =
    " Other members still have the data: keep a copy of this node's data directory, and restore it from a backup "
    "made "
    "while the node was stopped. Starting it as it is could lose acknowledged writes.";

std::string number(LogIndex index) { return std::to_string(index.value()); }

std::unexpected<Error> damaged(GroupId group, const std::string& what) {
  return fail(ErrorCode::corrupt, "group " + std::to_string(group.value()) + ": " + what + std::string(kRemedy));
}

/// The error for data written by a newer Quorate version. This is not corruption: that version can still read the data.
std::unexpected<Error> newer(GroupId group, const std::string& membership, const codec::UnknownField& unknown) {
  return fail(ErrorCode::newer_format,
              "group " + std::to_string(group.value()) + ": " + membership + " has " + unknown.text(),
              "restart with the newer binary");
}

Status check_meets(GroupId group, LogIndex discarded, LogIndex last, LogIndex applied) {
  if (applied < discarded) {
    return fail(ErrorCode::corrupt, "group " + std::to_string(group.value()) + ": the log begins after index " +
                                        number(discarded) + ", but the record store ends at index " + number(applied) +
                                        ": the entries between are missing, so the record store was damaged or "
                                        "replaced by an older one");
  }
  if (applied > last) {
    return damaged(group, "the record store contains index " + number(applied) + ", but the log ends at index " +
                              number(last) +
                              ": the log has lost entries that it had confirmed, or belongs to "
                              "another state of this node.");
  }
  return {};
}

}  // namespace

Result<consensus::PersistedState> make_persisted_state(GroupId group, const wal::RecoveredGroup* recovered,
                                                       LogIndex applied, bool uncertain_tail) {
  consensus::PersistedState state;
  state.applied = applied;
  state.uncertain_tail = uncertain_tail;
  if (recovered == nullptr) {
    QUORATE_TRY(check_meets(group, LogIndex(), LogIndex(), applied));
    return state;
  }
  state.state = recovered->state;
  state.discarded = recovered->discarded;
  state.cells = recovered->cells;
  codec::UnknownField unknown;
  if (!recovered->discarded_blob.empty()) {
    std::optional<consensus::Membership> membership =
        consensus::decode_membership(recovered->discarded_blob.view(), &unknown);
    if (unknown.is_present()) {
      return newer(group, "the membership at the beginning of the log", unknown);
    }
    if (!membership.has_value()) {
      return damaged(group, "the membership stored at the beginning of the log is damaged.");
    }
    state.membership = std::move(*membership);
  }
  LogIndex last = recovered->discarded.index;
  state.log.reserve(recovered->entries.size());
  for (const wal::LogEntry& entry : recovered->entries) {
    if (entry.id.index <= last || entry.kind > static_cast<std::uint8_t>(consensus::EntryKind::configuration)) {
      return damaged(group, "the log entry at index " + number(entry.id.index) +
                                " is out of order or of an "
                                "unknown kind.");
    }
    last = entry.id.index;
    const auto kind = static_cast<consensus::EntryKind>(entry.kind);
    const bool is_membership = kind == consensus::EntryKind::configuration;
    if (is_membership && !consensus::decode_configuration(entry.payload.view(), &unknown) && unknown.is_present()) {
      return newer(group, "the membership at index " + number(last), unknown);
    }
    state.log.push_back({entry.id, kind, is_membership ? entry.payload : Buffer()});
  }
  QUORATE_TRY(check_meets(group, recovered->discarded.index, last, applied));
  return state;
}

}  // namespace quorate::group
