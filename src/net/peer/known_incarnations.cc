#include "net/peer/known_incarnations.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "codec/added_fields.h"
#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::peer {
namespace {

constexpr std::string_view kFileMagic = "quorlife";
constexpr std::uint32_t kVersion = 1;
// In this file version, added fields (codec/added_fields.h) precede the checksum. Only future releases write it.
constexpr std::uint32_t kVersionWithAddedFields = 2;
constexpr std::size_t kCopyBytes = std::size_t{16} << 10;
constexpr std::size_t kHeadBytes = 24;
constexpr std::size_t kNodeBytes = 32;
static_assert(kHeadBytes + KnownIncarnations::kMaxNodes * kNodeBytes + sizeof(std::uint32_t) <= kCopyBytes);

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
  bool is_damaged = false;
  bool is_unwritten = false;
  std::optional<std::uint64_t> sequences[2];
  for (std::uint64_t copy = 0; copy < 2; ++copy) {
    const Result<std::string> bytes = file_->read(copy * kCopyBytes, kCopyBytes);
    QUORATE_TRY(bytes);
    Result<Contents> kept = decode(*bytes);
    if (!kept && kept.error().code == ErrorCode::newer_format) {
      return std::unexpected(kept.error());
    }
    if (!kept) {
      (was_never_written(*bytes) ? is_unwritten : is_damaged) = true;
      continue;
    }
    sequences[copy] = kept->sequence;
    if (!newest || kept->sequence > newest->sequence) {
      newest = std::move(*kept);
    }
  }
  if (!newest && is_damaged && !is_unwritten) {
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

bool KnownIncarnations::record(NodeId node, const ProcessInstance& instance) {
  const ProcessInstance* known = find(node);
  if (known == nullptr || *known != instance) {
    QUORATE_ASSERT(known != nullptr || contents_.instances.size() < kMaxNodes, "a cluster has fewer members", node);
    contents_.instances[node] = instance;
    if (file_ != nullptr) {
      waiting_.push_back(node);
    }
  }
  const bool waits = std::ranges::count(waiting_, node) + std::ranges::count(in_write_, node) > 0;
  if (waits && in_write_.empty()) {
    write();
  }
  return !waits;
}

void KnownIncarnations::forget(NodeId node) { contents_.instances.erase(node); }

void KnownIncarnations::write() {
  in_write_ = std::exchange(waiting_, {});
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
  codec::Reader fields(version == kVersionWithAddedFields ? reader.sized_bytes() : ByteView());
  const std::size_t summed = reader.offset();
  if (!is_ours || (version != kVersion && version != kVersionWithAddedFields) ||
      reader.u32() != codec::crc32c(copy.substr(0, summed)) || !reader.ok()) {
    return fail(ErrorCode::corrupt, "a copy is damaged");
  }
  codec::UnknownField unknown;
  if (!codec::skip_added_fields(fields, &unknown)) {
    return unknown.is_present() ? fail(ErrorCode::newer_format, "a newer program wrote it: there is " + unknown.text())
                                : fail(ErrorCode::corrupt, "a copy has unreadable fields");
  }
  return kept;
}

}  // namespace quorate::peer
