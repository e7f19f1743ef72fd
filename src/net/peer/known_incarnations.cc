#include "net/peer/known_incarnations.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "codec/added_fields.h"
#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::peer {
namespace {

constexpr std::string_view kFileMagic = "quorlife";
constexpr std::uint32_t kVersion = 2;
constexpr std::uint64_t kDisksField = 1;
constexpr std::uint64_t kBackupHoldsField = 2;
constexpr std::uint64_t kForksField = 3;
constexpr std::size_t kMaxForksBytes = DiskState::kMaxForks * 28;
constexpr std::size_t kMaxBackupHoldsBytes = 80;  // eight repositories for each of two groups
constexpr std::uint64_t kVersionWithDisks = 4;
constexpr std::size_t kFramingBytes = 32;  // for the sizes and the numbers of the added fields, and the checksum
constexpr std::uint8_t kMayLackGroups = 1;
constexpr std::uint8_t kHasUniqueIncarnations = 2;
constexpr std::uint8_t kIsQuarantined = 4;
constexpr std::size_t kMaxOwnBytes = 5500;  // of a DiskState without the members' URLs, the holds and the forks
constexpr std::size_t kCopyBytes = std::size_t{16} << 10;
constexpr std::size_t kHeadBytes = 24;
constexpr std::size_t kNodeBytes = 32;
static_assert(kHeadBytes + KnownIncarnations::kMaxNodes * kNodeBytes + kMaxOwnBytes + kMaxBackupHoldsBytes +
                  kMaxForksBytes + kFramingBytes <=
              kCopyBytes);

bool was_never_written(ByteView copy) {
  return std::ranges::all_of(copy, [](char byte) { return byte == '\0'; });
}

}  // namespace

Result<std::unique_ptr<KnownIncarnations>> KnownIncarnations::open(env::FileSystem& files, std::string_view path) {
  auto instances = std::make_unique<KnownIncarnations>();
  Result<std::unique_ptr<env::File>> file = files.open(path, env::OpenMode::existing);
  if (file) {
    instances->file_ = std::move(*file);
    const Status read = instances->read();
    if (!read) {
      return fail(
          read.error().code,
          "'" + std::string(path) + "', which lists the known incarnations of the other members: " + read.error().text);
    }
    return instances;
  }
  if (file.error().code != ErrorCode::not_found) {
    return std::unexpected(file.error());
  }
  file = files.open(path, env::OpenMode::create_new);
  QUORATE_TRY(file);
  instances->file_ = std::move(*file);
  QUORATE_TRY(instances->write_both_copies());
  QUORATE_TRY(files.sync_directory(""));
  return instances;
}

/// Loads the newer of the file's two copies. If one copy is incomplete or damaged, it is rewritten from the other.
Status KnownIncarnations::read() {
  std::optional<Contents> newest;
  bool is_unwritten = false;
  std::optional<std::uint64_t> sequences[2];
  for (std::uint64_t copy = 0; copy < 2; ++copy) {
    const Result<std::string> bytes = file_->read(copy * kCopyBytes, kCopyBytes);
    if (!bytes && bytes.error().code == ErrorCode::corrupt) {
      continue;
    }
    QUORATE_TRY(bytes);
    Result<Contents> kept = decode(*bytes);
    if (!kept && kept.error().code == ErrorCode::newer_format) {
      return std::unexpected(kept.error());
    }
    if (!kept) {
      is_unwritten |= was_never_written(*bytes);
      continue;
    }
    sequences[copy] = kept->sequence;
    if (!newest || kept->sequence > newest->sequence) {
      newest = std::move(*kept);
    }
  }
  if (!newest && !is_unwritten) {
    return fail(ErrorCode::corrupt,
                "both copies are damaged. If no other member's data directory was lost or restored from a copy, "
                "remove the file and start again; if one was, replace this member with a new one");
  }
  if (newest) {
    contents_ = std::move(*newest);
  }
  return sequences[0] && sequences[0] == sequences[1] ? Status{} : write_both_copies();
}

Status KnownIncarnations::write_both_copies() {
  std::string bytes = encode(contents_);
  bytes.resize(kCopyBytes, '\0');
  for (std::uint64_t copy = 0; copy < 2; ++copy) {
    QUORATE_TRY(file_->write(copy * kCopyBytes, bytes));
    QUORATE_TRY(file_->sync());
  }
  return {};
}

const ProcessInstance* KnownIncarnations::find(NodeId node) const {
  const auto found = contents_.instances.find(node);
  return found == contents_.instances.end() ? nullptr : &found->second;
}

bool KnownIncarnations::record(NodeId node, const ProcessInstance& instance, std::optional<DiskProgress> progress) {
  const ProcessInstance* known = find(node);
  if (known == nullptr || *known != instance) {
    QUORATE_ASSERT(known != nullptr || contents_.instances.size() < kMaxNodes, "a cluster has fewer members", node);
    contents_.instances[node] = instance;
    if (progress) {
      std::vector<SeenStart>& seen = contents_.seen[node];
      seen.resize(std::min(seen.size(), kMaxSeenStarts - 1));
      seen.push_back({instance.incarnation, instance.start, *progress});
    } else {
      contents_.seen.erase(node);
    }
    save(node);
  }
  return std::ranges::count(waiting_, node) + std::ranges::count(in_write_, node) == 0;
}

std::vector<SeenStart> KnownIncarnations::seen_starts(NodeId node) const {
  const auto found = contents_.seen.find(node);
  return found == contents_.seen.end() ? std::vector<SeenStart>() : found->second;
}

void KnownIncarnations::note_progress(NodeId node, DiskProgress progress) {
  if (const ProcessInstance* instance = find(node)) {
    const std::vector<SeenStart> latest{{instance->incarnation, instance->start, progress}};
    has_unsaved_progress_ |= std::exchange(contents_.seen[node], latest) != latest;
  }
}

void KnownIncarnations::save(NodeId waiting) {
  if (file_ != nullptr) {
    waiting_.push_back(waiting);
    if (in_write_.empty()) {
      write();
    }
  }
}

void KnownIncarnations::save_progress() {
  if (has_unsaved_progress_ && in_write_.empty()) {
    save(NodeId());
  }
}

Status KnownIncarnations::save_now() {
  QUORATE_ASSERT(in_write_.empty(), "one write runs at a time");
  ++contents_.sequence;
  return write_both_copies();
}

void KnownIncarnations::forget(NodeId node) {
  contents_.instances.erase(node);
  contents_.seen.erase(node);
}

void KnownIncarnations::write() {
  in_write_ = std::exchange(waiting_, {});
  has_unsaved_progress_ = false;
  ++contents_.sequence;
  written_ = encode(contents_);
  written_view_ = written_;
  write_copy(0);
}

void KnownIncarnations::write_copy(std::uint64_t copy) {
  file_->write_durably(copy * kCopyBytes, {&written_view_, 1},
                       Callback<Status>::to<&KnownIncarnations::on_written>(this, copy));
}

void KnownIncarnations::on_written(std::uint64_t copy, Status status) {
  if (!status) {
    failed_({status.error().code, "the incarnations of the other members cannot be stored: " + status.error().text});
    return;
  }
  if (copy == 0) {
    write_copy(1);
    return;
  }
  const std::vector<NodeId> recorded = std::exchange(in_write_, {});
  if (!waiting_.empty()) {
    write();
  }
  for (const NodeId node : recorded) {
    recorded_(node);
  }
}

/// The members' URLs and the seen starts are left out as far as they exceed `max_bytes`.
std::string KnownIncarnations::encode_disks(const Contents& kept, std::size_t max_bytes) {
  const DiskState& own = kept.own;
  codec::Writer writer;
  writer.u8((own.may_lack_groups ? kMayLackGroups : 0) | (own.has_unique_incarnations ? kHasUniqueIncarnations : 0) |
            (own.quarantine ? kIsQuarantined : 0));
  own.ancestry.write(writer);
  writer.varint(own.provers.size());
  for (const NodeId prover : own.provers) {
    writer.u64(prover.value());
  }
  if (own.quarantine) {
    write_divergence(writer, *own.quarantine);
  }
  writer.sized_bytes(writer.size() + own.member_urls.size() <= max_bytes ? own.member_urls : "");
  for (const auto& [node, starts] : kept.seen) {
    codec::Writer one;
    one.u64(node.value());
    write_seen_starts(one, starts);
    writer.bytes(writer.size() + one.size() <= max_bytes ? one.view() : ByteView());
  }
  return writer.take();
}

bool KnownIncarnations::decode_disks(ByteView bytes, Contents& kept) {
  DiskState& own = kept.own;
  codec::Reader reader(bytes);
  const std::uint8_t flags = reader.u8();
  own.may_lack_groups = (flags & kMayLackGroups) != 0;
  own.has_unique_incarnations = (flags & kHasUniqueIncarnations) != 0;
  own.ancestry = DiskAncestry::read(reader);
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    own.provers.emplace_back(reader.u64());
  }
  if ((flags & kIsQuarantined) != 0) {
    own.quarantine = read_divergence(reader);
  }
  own.member_urls = reader.sized_bytes();
  while (!reader.at_end()) {
    const NodeId node(reader.u64());
    kept.seen[node] = read_seen_starts(reader);
  }
  return reader.ok();
}

std::string KnownIncarnations::encode(const Contents& kept) {
  codec::Writer writer;
  writer.bytes(kFileMagic);
  writer.u32(kVersion);
  writer.u32(static_cast<std::uint32_t>(kept.instances.size()));
  writer.u64(kept.sequence);
  for (const auto& [node, instance] : kept.instances) {
    writer.u64(node.value());
    writer.u64(instance.incarnation.value());
    writer.u64(instance.data_dir_id);
    writer.u64(instance.start);
  }
  const ByteView holds = ByteView(kept.own.backup_holds).substr(0, kMaxBackupHoldsBytes);
  codec::Writer forks;
  for (const auto& [node, fork] : kept.own.forks | std::views::take(DiskState::kMaxForks)) {
    forks.u64(node.value());
    forks.varint(fork.group.value());
    forks.varint(fork.index.value());
  }
  const std::string disks =
      encode_disks(kept, kCopyBytes - writer.size() - holds.size() - forks.size() - kFramingBytes);
  codec::Writer fields;
  if (kept.own.quarantine || !kept.own.provers.empty()) {  // an older program would vote with this disk
    codec::write_critical_field(fields, kDisksField, kVersionWithDisks, disks);
  } else {
    codec::write_added_field(fields, kDisksField, disks);
  }
  if (!holds.empty()) {
    codec::write_added_field(fields, kBackupHoldsField, holds);
  }
  if (!kept.own.forks.empty()) {
    codec::write_added_field(fields, kForksField, forks.view());
  }
  writer.sized_bytes(fields.view());
  writer.u32(codec::crc32c(writer.view()));
  return writer.take();
}

Result<KnownIncarnations::Contents> KnownIncarnations::decode(ByteView copy) {
  codec::Reader reader(copy);
  const bool is_ours = reader.bytes(kFileMagic.size()) == kFileMagic;
  const std::uint32_t version = reader.u32();
  const std::uint32_t count = reader.u32();
  Contents kept{.sequence = reader.u64(), .instances = {}};
  for (std::uint32_t i = 0; i < count && reader.ok(); ++i) {
    const NodeId node(reader.u64());
    ProcessInstance& instance = kept.instances[node];
    instance.incarnation = Incarnation(reader.u64());
    instance.data_dir_id = reader.u64();
    instance.start = reader.u64();
  }
  codec::Reader fields(reader.sized_bytes());
  const std::size_t summed = reader.offset();
  const bool has_other_format = !is_ours || version != kVersion;
  if (has_other_format || reader.u32() != codec::crc32c(copy.substr(0, summed)) || !reader.ok()) {
    return fail(ErrorCode::corrupt, "a copy is damaged");
  }
  codec::AddedFields added;
  const std::optional<ByteView> disks = added.find(fields, kDisksField);
  kept.own.backup_holds = added.find(fields, kBackupHoldsField).value_or(ByteView());
  codec::Reader forks(added.find(fields, kForksField).value_or(ByteView()));
  while (forks.ok() && !forks.at_end()) {
    const NodeId node(forks.u64());
    kept.own.forks.emplace_back(node, Divergence{GroupId(forks.varint()), LogIndex(forks.varint())});
  }
  if (!added.finish(fields) || !forks.ok() || (disks && !decode_disks(*disks, kept))) {
    const codec::UnknownField& unknown = added.unknown();
    return unknown.is_present() ? fail(ErrorCode::newer_format, "a newer program wrote it: there is " + unknown.text())
                                : fail(ErrorCode::corrupt, "a copy has unreadable fields");
  }
  return kept;
}

}  // namespace quorate::peer
