#pragma once
// The messages between a backup command and a member. Format: docs/internals/formats/backup.md. Value types.

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "codec/field_list.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/entry.h"
#include "node/health/backup_status.h"

namespace quorate::backup {

/// The name of a service's operator call.
[[nodiscard]] inline std::string call_of(const std::string& service) { return "backup/" + service; }

/// Identifies an entry and the history before it, even after a rollback of disks (group/lineage/lineage.h).
struct LogPoint {
  LogIndex index{};
  Term term{};
  std::uint32_t leadership = 0;  ///< the checksum of the entry's run in the lineage; 0: unknown

  [[nodiscard]] bool matches(const LogPoint& other) const {
    return index == other.index && term == other.term &&
           (leadership == other.leadership || leadership == 0 || other.leadership == 0);
  }
};

struct Entry {
  LogPoint position{};
  consensus::EntryKind kind{};
  ByteView payload{};

  void write(codec::Writer& out) const {
    out.varint(position.index.value());
    out.varint(position.term.value());
    out.u32(position.leadership);
    out.u8(static_cast<std::uint8_t>(kind));
    out.sized_bytes(payload);
  }
  [[nodiscard]] static Entry read(codec::Reader& in) {
    return {{LogIndex(in.varint()), Term(in.varint()), in.u32()},
            static_cast<consensus::EntryKind>(in.u8()),
            in.sized_bytes()};
  }
};

struct Request {
  enum class Kind : std::uint8_t {
    head,        ///< the position that includes all writes which were acknowledged before Response::time_ms
    local_head,  ///< the member's applied position; needs no quorum
    open,        ///< pins the records for `backup`; no command in them is later than Response::time_ms
    page,        ///< the page with this `number` of the pinned records
    log,         ///< the applied entries after `position`
    report,      ///< the archive has the log up to `position`, and can restore `service` to `time_ms`
  };

  Kind kind = Kind::head;
  /// The backup's id. After `head`, `log` and `report`, the member retains the log for this backup.
  std::string backup{};
  LogPoint position{};
  std::uint64_t number = 0;
  std::string service{};
  std::int64_t time_ms = 0;
  std::int64_t max_age_ms = 0;
  std::string login{};           ///< NAME:PASSWORD, for a service with its own users
  std::uint32_t repository = 0;  ///< see group::BackupProgress
  /// If set in a `report`, then `failures` replace the earlier ones of this command, and expire after `max_age_ms`.
  std::string reporter{};
  std::vector<health::BackupFailure> failures{};
};
inline constexpr auto kRequestFields = [](auto& field, auto& one) {
  field.in_order(one.kind, one.backup, one.position.index, one.position.term, one.position.leadership, one.number,
                 one.service, one.time_ms, one.max_age_ms, one.login, one.reporter);
  field(12, one.failures, [](auto& inner, auto& failure) { inner.in_order(failure.task, failure.reason); });
  field(15, one.repository);
};

struct Response {
  std::string timeline{};
  LogPoint position{};
  std::int64_t time_ms = 0;
  bool is_last = false;  ///< no page follows
  std::string bytes{};   ///< entries, or sized keys and values
};
inline constexpr auto kResponseFields = [](auto& field, auto& one) {
  field.in_order(one.timeline, one.position.index, one.position.term, one.position.leadership, one.time_ms, one.is_last,
                 one.bytes);
};

}  // namespace quorate::backup
