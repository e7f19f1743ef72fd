#include "etcd/files/backup/etcd_wal.h"

#include <algorithm>
#include <utility>

#include "codec/crc32c.h"
#include "codec/field_list.h"
#include "codec/proto_fields.h"

namespace quorate::etcd::backup {
namespace {

constexpr std::size_t kLengthBytes = 8;
/// A disk writes whole sectors, so a torn write leaves all-zero sectors.
constexpr std::size_t kSectorBytes = 512;

// The types of walpb.Record
constexpr std::int64_t kIdsRecord = 1;
constexpr std::int64_t kEntryRecord = 2;
constexpr std::int64_t kStateRecord = 3;
constexpr std::int64_t kChecksumRecord = 4;
constexpr std::int64_t kSnapshotRecord = 5;

// The fields of raftpb.HardState, walpb.Snapshot, etcdserverpb.Metadata and raftpb.ConfChange
constexpr std::uint32_t kStateTermField = 1;
constexpr std::uint32_t kStateCommitField = 3;
constexpr std::uint32_t kSnapshotIndexField = 1;
constexpr std::uint32_t kSnapshotTermField = 2;
constexpr std::uint32_t kMemberIdField = 1;
constexpr std::uint32_t kClusterIdField = 2;
constexpr std::uint32_t kChangeTypeField = 2;
constexpr std::uint32_t kChangeNodeField = 3;

/// Returns a varint field of a protobuf message, or 0 if the field is absent.
std::uint64_t number_in(ByteView message, std::uint32_t field) {
  std::uint64_t number = 0;
  for (codec::FieldReader fields(message); fields.next();) {
    number = fields.is_varint(field) ? fields.value() : number;
  }
  return number;
}

/// Returns a bytes field of a protobuf message, or an empty view if the field is absent.
ByteView bytes_in(ByteView message, std::uint32_t field) {
  ByteView bytes;
  for (codec::FieldReader fields(message); fields.next();) {
    bytes = fields.is_bytes(field) ? fields.bytes() : bytes;
  }
  return bytes;
}

std::uint64_t read_length(ByteView bytes) {
  std::uint64_t length = 0;
  for (std::size_t i = kLengthBytes; i > 0; --i) {
    length = length << 8 | static_cast<unsigned char>(bytes[i - 1]);
  }
  return length;
}

/// True if a sector of the record is all zeros, which indicates a torn write.
bool has_empty_sector(ByteView file, std::size_t offset, std::size_t size) {
  const std::size_t end = std::min(file.size(), offset + size);
  while (offset < end) {
    const std::size_t sector_end = std::min(end, (offset / kSectorBytes + 1) * kSectorBytes);
    const ByteView sector = file.substr(offset, sector_end - offset);
    if (sector.find_first_not_of('\0') == ByteView::npos) {
      return true;
    }
    offset = sector_end;
  }
  return false;
}

std::unexpected<Error> damaged_log(const std::string& what) { return fail(ErrorCode::corrupt, "etcd's log: " + what); }

/// A walpb.Record.
struct WalRecord {
  std::int64_t type = 0;
  std::uint32_t checksum = 0;
  ByteView data;
};
constexpr auto kWalRecordFields = [](auto& field, auto& record) {
  field.in_order(record.type, record.checksum, record.data);
};
/// A raftpb.Entry. Both of its types other than 0 change the members.
constexpr auto kRaftEntryFields = [](auto& field, auto& entry) {
  field.in_order(entry.changes_members, entry.term, entry.index, entry.data);
};
/// A raftpb.ConfState. Its lists 3 and 4 are the outgoing voters of a joint configuration.
constexpr auto kConfStateFields = [](auto& field, auto& members) {
  field.in_order(members.voters, members.learners, members.voters, members.voters);
};

EtcdMembers parse_conf_state(ByteView state) {
  EtcdMembers members;
  (void)codec::decode_into(state, members, kConfStateFields);
  return members;
}

}  // namespace

Status EtcdWal::add_file(ByteView bytes, bool is_last) {
  std::size_t offset = 0;
  while (offset + kLengthBytes <= bytes.size()) {
    const std::uint64_t field = read_length(bytes.substr(offset, kLengthBytes));
    if (field == 0) {
      break;  // the rest of the file is preallocated and unused
    }
    // The top byte holds the number of padding bytes before the next record.
    const std::uint64_t size = field & 0x00FF'FFFF'FFFF'FFFFU;
    const std::uint64_t padding = (field >> 63U) != 0 ? (field >> 56U) & 7U : 0;
    const std::size_t begin = offset + kLengthBytes;
    if (size + padding > bytes.size() - begin) {
      if (is_last) {
        break;
      }
      return damaged_log("a record at offset " + std::to_string(offset) + " is longer than its file");
    }
    const auto length = static_cast<std::size_t>(size);
    if (const Status added = add_record(bytes.substr(begin, length)); !added) {
      if (is_last && has_empty_sector(bytes, begin, length)) {
        break;
      }
      return damaged_log(added.error().text + " at offset " + std::to_string(offset));
    }
    offset = begin + length + static_cast<std::size_t>(padding);
  }
  return {};
}

Status EtcdWal::add_record(ByteView record) {
  WalRecord decoded;
  const bool is_readable = codec::decode_into(record, decoded, kWalRecordFields);
  const auto [type, checksum, data] = decoded;
  if (!is_readable) {
    return fail(ErrorCode::corrupt, "a record is not readable");
  }
  if (type == kChecksumRecord) {  // each file begins with the running checksum of the previous files
    checksum_ = checksum;
    return {};
  }
  const std::uint32_t expected = codec::crc32c(data, checksum_);
  if (checksum != expected) {
    return fail(ErrorCode::corrupt, "a record has a wrong checksum");
  }
  checksum_ = expected;
  switch (type) {
    case kEntryRecord: return add_entry(data);
    case kStateRecord:
      current_term_ = number_in(data, kStateTermField);
      commit_ = number_in(data, kStateCommitField);
      break;
    case kSnapshotRecord:
      snapshot_index_ = number_in(data, kSnapshotIndexField);
      snapshot_term_ = number_in(data, kSnapshotTermField);
      snapshot_members_ = bytes_in(data, 3);
      began_with_restore_ = began_with_restore_ || snapshot_term_ == 1;
      break;
    case kIdsRecord:
      member_id_ = number_in(data, kMemberIdField);
      cluster_id_ = number_in(data, kClusterIdField);
      break;
    default: break;
  }
  return {};
}

bool EtcdWal::is_only_restored() const {
  return current_term_ == 1 && !entries_.empty() && snapshot_index_ == last_index_ &&
         std::ranges::all_of(entries_, &EtcdEntry::changes_members);
}

std::optional<EtcdMembers> EtcdWal::members(ByteView snapshot_file) const {
  constexpr std::uint64_t kAddVoter = 0;  // also promotes a learner
  constexpr std::uint64_t kRemoveMember = 1;
  constexpr std::uint64_t kAddLearner = 3;
  const ByteView state =
      snapshot_members_.empty() ? bytes_in(bytes_in(bytes_in(snapshot_file, 2), 2), 1) : ByteView(snapshot_members_);
  EtcdMembers members = parse_conf_state(state);
  if (members.voters.empty() && snapshot_index_ != 0) {
    return std::nullopt;
  }
  for (const auto& [index, change] : member_changes_) {
    if (index <= snapshot_index_) {
      continue;
    }
    const std::uint64_t type = number_in(change, kChangeTypeField);
    const std::uint64_t id = number_in(change, kChangeNodeField);
    if (type == kAddVoter) {
      members.voters.insert(id);
      members.learners.erase(id);
    } else if (type == kAddLearner && !members.voters.contains(id)) {
      members.learners.insert(id);
    } else if (type == kRemoveMember && index <= commit_) {
      members.voters.erase(id);
      members.learners.erase(id);
    }
  }
  return members;
}

// The keys of clients are under /1 in the v2 store. etcd keeps its members under /0.
void EtcdWal::track_v2_request(const EtcdEntry& entry) {
  constexpr std::uint32_t kMethodField = 2;  // of etcdserverpb.Request
  constexpr std::uint32_t kPathField = 3;
  ByteView method;
  ByteView path;
  const bool is_client_key =
      codec::read_fields<kMethodField, kPathField>(entry.data, method, path) && path.starts_with("/1/");
  if (is_client_key && (method == "PUT" || method == "POST")) {
    last_v2_write_ = entry.index;
  }
}

bool EtcdWal::has_v2_keys(ByteView snapshot_file) const {
  return last_v2_write_ > (snapshot_file.empty() ? 0 : snapshot_index_) || snapshot_file.contains(R"("Path":"/1/)");
}

Status EtcdWal::add_entry(ByteView message) {
  EtcdEntry entry;
  if (!codec::decode_into(message, entry, kRaftEntryFields)) {
    return fail(ErrorCode::corrupt, "an entry is not readable");
  }
  member_changes_.erase(member_changes_.lower_bound(entry.index), member_changes_.end());
  if (entry.changes_members) {
    member_changes_[entry.index] = entry.data;
  } else {
    track_v2_request(entry);
  }
  if (entry.index <= applied_) {
    entries_.clear();
    last_index_ = applied_;
    last_term_ = entry.term;
    return {};
  }
  const std::uint64_t position = entry.index - applied_ - 1;
  if (position > entries_.size()) {
    return fail(ErrorCode::corrupt, "entry " + std::to_string(applied_ + entries_.size() + 1) + " is missing");
  }
  entries_.resize(static_cast<std::size_t>(position));
  last_term_ = entry.term;
  last_index_ = entry.index;
  entries_.push_back(std::move(entry));
  return {};
}

}  // namespace quorate::etcd::backup
