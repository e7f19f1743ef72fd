#include "net/threads/messages.h"

namespace quorate::threads {
namespace {

constexpr std::size_t kMaxCopiedBytes = 2048;

}  // namespace

Payload Commands::add_payload(std::span<const Buffer> chunks) {
  std::size_t size = 0;
  for (const Buffer& chunk : chunks) {
    size += chunk.size();
  }
  if (size > kMaxCopiedBytes) {
    parts.insert(parts.end(), chunks.begin(), chunks.end());
    return {.size = size, .first = parts.size() - chunks.size(), .parts = chunks.size()};
  }
  for (const Buffer& chunk : chunks) {
    bytes.append(chunk.view());
  }
  return {.size = size, .first = bytes.size() - size};
}

std::span<const Buffer> Commands::chunks_of(const Payload& payload, Buffer& copy) const {
  if (payload.parts != 0) {
    return std::span(parts).subspan(payload.first, payload.parts);
  }
  // Not a slice: a client that does not read would then keep the whole batch alive.
  copy = Buffer::copy_of(ByteView(bytes).substr(payload.first, payload.size));
  return {&copy, 1};
}

}  // namespace quorate::threads
