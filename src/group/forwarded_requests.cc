#include "group/forwarded_requests.h"

#include <array>
#include <utility>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "group/state_machine/command.h"

namespace quorate::group {
namespace {

/// Far more than a leader attaches to one message. Without a limit, a short message could name one request many times.
constexpr std::size_t kMaxRestoredBytes = 16U << 20;

}  // namespace

std::string omit_forwarded_requests(NodeId receiver, std::span<wal::LogEntry> entries) {
  codec::Writer omitted;
  for (std::size_t position = 0; position < entries.size(); ++position) {
    Buffer& payload = entries[position].payload;
    if (payload.size() < kMinOmittedBytes ||
        entries[position].kind != std::to_underlying(consensus::EntryKind::command)) {
      continue;
    }
    const Result<Command> command = decode_command(payload.view());
    if (command && command->header.request.origin == receiver && command->request.size() >= kMinOmittedBytes) {
      omitted.varint(position);
      omitted.u32(codec::crc32c(payload.view()));
      payload = payload.slice(0, payload.size() - command->request.size());
    }
  }
  return std::string(omitted.view());
}

std::optional<std::size_t> restore_forwarded_requests(GroupMessage& message, const GroupEvents& service) {
  std::size_t added_bytes = 0;
  for (codec::Reader omitted(message.omitted); !omitted.at_end();) {
    const std::uint64_t position = omitted.varint();
    const std::uint32_t checksum = omitted.u32();
    if (!omitted.ok() || position >= message.entries.size() || added_bytes > kMaxRestoredBytes) {
      return std::nullopt;
    }
    Buffer& payload = message.entries[static_cast<std::size_t>(position)].payload;
    const Result<Command> header = decode_command(payload.view());
    if (!header || !header->request.empty()) {
      return std::nullopt;
    }
    const ByteView request = service.pending_request(header->header.request);
    payload = Buffer::concat(std::array{payload.view(), request});
    if (codec::crc32c(payload.view()) != checksum) {
      return std::nullopt;
    }
    added_bytes += request.size();
  }
  return added_bytes;
}

}  // namespace quorate::group
