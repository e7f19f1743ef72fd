#include "group/message.h"

#include "base/assert.h"
#include "codec/reader.h"
#include "codec/varint.h"

namespace quorate::group {
namespace {

using consensus::Entry;
using consensus::EntryKind;
using wal::LogEntry;

constexpr std::size_t kMinEntryBytes = 2;  // kind and size of an empty payload
constexpr std::uint64_t kLineageOfMessageField = 1;
constexpr std::uint64_t kOmittedRequestsField = 2;
constexpr std::size_t kSharedPayloadBytes = 4U << 10;
constexpr std::uint8_t kLastKind = static_cast<std::uint8_t>(EntryKind::configuration);

void append_term_runs(std::span<const LogEntry> entries, std::string& out) {
  for (std::size_t first = 0; first < entries.size();) {
    std::size_t after = first + 1;
    while (after < entries.size() && entries[after].id.term == entries[first].id.term) {
      ++after;
    }
    codec::append_varint(out, after - first);
    codec::append_varint(out, entries[first].id.term.value());
    first = after;
  }
}

/// Reads the first index and the run-length encoded terms, and gives every entry its id.
bool read_ids(codec::Reader& reader, std::uint64_t count, GroupMessage& out) {
  const std::uint64_t first = reader.varint();
  if (!reader.ok() || first == 0 || first + count < first) {
    return false;
  }
  while (out.entries.size() < count) {
    const std::uint64_t run = reader.varint();
    const Term term(reader.varint());
    const bool has_bad_length = run == 0 || run > count - out.entries.size();
    if (!reader.ok() || term.is_none() || has_bad_length) {
      return false;
    }
    for (std::uint64_t i = 0; i < run; ++i) {
      out.entries.push_back(Entry{.id = {LogIndex(first + out.entries.size()), term}});
    }
  }
  return true;
}

/// Reads the kind and payload size of each entry in `out`, and then the payloads. Returns false if they are malformed.
bool read_payloads(codec::Reader& reader, const Buffer& message, GroupMessage& out) {
  codec::Reader sizes = reader;
  std::uint64_t total = 0;
  for (Entry& entry : out.entries) {
    const std::uint8_t kind = reader.u8();
    const std::uint64_t size = reader.varint();
    if (!reader.ok() || kind > kLastKind || size > message.size()) {
      return false;
    }
    entry.kind = static_cast<EntryKind>(kind);
    total += size;
    if (total > message.size()) {
      return false;  // checked after each addition, so that the sum cannot overflow
    }
  }
  const ByteView bytes = reader.bytes(total);
  if (!reader.ok()) {
    return false;
  }
  // The log keeps its entries for long, and counts only their bytes. A few bytes must not keep a receive block alive.
  const Buffer payloads = total < kSharedPayloadBytes ? Buffer::copy_of(bytes) : message.slice_of(bytes);
  codec::Reader in(payloads.view());
  for (Entry& entry : out.entries) {
    (void)sizes.u8();
    entry.payload = payloads.slice_of(in.bytes(sizes.varint()));
  }
  return true;
}

}  // namespace

void encode_message(ByteView core_bytes, std::span<const LogEntry> entries, std::string& scratch,
                    std::vector<Buffer>& parts, ByteView lineage, ByteView omitted) {
  scratch.clear();
  codec::append_varint(scratch, core_bytes.size());
  scratch.append(core_bytes);
  codec::append_varint(scratch, entries.size());
  if (!entries.empty()) {
    codec::append_varint(scratch, entries.front().id.index.value());
    append_term_runs(entries, scratch);
    for (std::size_t i = 0; i < entries.size(); ++i) {
      QUORATE_ASSERT(entries[i].id.index.value() == entries.front().id.index.value() + i,
                     "attached indexes have no gaps", entries.front().id.index, i, entries[i].id.index);
      scratch.push_back(static_cast<char>(entries[i].kind));
      codec::append_varint(scratch, entries[i].payload.size());
    }
  }
  parts.push_back(Buffer::copy_of(scratch));
  for (const LogEntry& entry : entries) {
    if (!entry.payload.empty()) {
      parts.push_back(entry.payload);
    }
  }
  codec::Writer fields;
  if (!lineage.empty()) {
    codec::write_added_field(fields, kLineageOfMessageField, lineage);
  }
  if (!omitted.empty()) {
    codec::write_critical_field(fields, kOmittedRequestsField, kFirstVersionWithOmittedRequests, omitted);
  }
  if (fields.size() > 0) {
    parts.push_back(fields.take_buffer());
  }
}

bool decode_message(const Buffer& message, GroupMessage& out, codec::UnknownField* unknown) {
  out.entries.clear();
  codec::Reader reader(message.view());
  out.core_bytes = reader.sized_bytes();
  const std::uint64_t count = reader.varint();
  if (!reader.ok() || count > reader.remaining() / kMinEntryBytes) {
    return false;  // checked before any memory is reserved for the entries
  }
  out.entries.reserve(static_cast<std::size_t>(count));
  if (count != 0 && !(read_ids(reader, count, out) && read_payloads(reader, message, out))) {
    return false;
  }
  codec::AddedFields fields;
  out.lineage = fields.find(reader, kLineageOfMessageField).value_or(ByteView());
  out.omitted = fields.find(reader, kOmittedRequestsField).value_or(ByteView());
  const bool is_readable = fields.finish(reader);
  if (unknown != nullptr && fields.unknown().is_present()) {
    *unknown = fields.unknown();
  }
  return is_readable;
}

}  // namespace quorate::group
