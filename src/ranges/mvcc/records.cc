#include "ranges/mvcc/records.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "codec/varint.h"
#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges::mvcc {
namespace {

void append_numbers(std::string& out, std::initializer_list<std::uint64_t> numbers) {
  for (const std::uint64_t number : numbers) {
    codec::append_varint(out, number);
  }
}

void append_version(std::string& out, const Version& version) {
  append_numbers(out, {version.start_ts, version.commit_ts, version.value.size});
  out.append(version.value.bytes);
}

/// Parses a record field by field. After a malformed field, all further fields are zero.
class RecordParts {
 public:
  explicit RecordParts(ByteView record) : rest_(record) {}

  [[nodiscard]] bool is_at_end() const { return rest_.empty(); }
  /// Returns the decoded value `whole` if the record was valid and is fully consumed; otherwise nullopt.
  template <class Whole>
  [[nodiscard]] std::optional<Whole> result(Whole whole) const {
    return is_valid_ && is_at_end() ? std::optional(std::move(whole)) : std::nullopt;
  }

  std::uint64_t number(std::uint64_t max = UINT64_MAX) {
    std::uint64_t value = 0;
    const std::size_t size = codec::read_varint(rest_, value);
    bytes(size == 0 || value > max ? UINT64_MAX : size);
    return is_valid_ ? value : 0;
  }
  ByteView bytes(std::uint64_t size) {
    is_valid_ = is_valid_ && size <= rest_.size();
    const ByteView front = rest_.substr(0, is_valid_ ? static_cast<std::size_t>(size) : 0);
    rest_.remove_prefix(front.size());
    return front;
  }
  Value value() {
    Value found{number()};
    found.bytes = bytes(found.is_large() ? 0 : found.size);
    return found;
  }
  Version version() { return {number(), number(), value()}; }

 private:
  ByteView rest_;
  bool is_valid_ = true;
};

}  // namespace

// ---- keys ---------------------------------------------------------------------------------------------------

std::string encode_record_key(const RecordKey& key) {
  std::string bytes;
  bytes.reserve(key.encoded.size() + 1 + sizeof key.ts);
  bytes.append(key.encoded);
  if (key.kind != RecordKind::head) {
    bytes.push_back(static_cast<char>(key.kind));
  }
  for (int shift = 56; key.kind > RecordKind::lock && shift >= 0; shift -= 8) {
    bytes.push_back(static_cast<char>(key.ts >> shift));
  }
  return bytes;
}

std::optional<RecordKey> decode_record_key(ByteView bytes) {
  RecordKey key{bytes.substr(0, encoded_key_size(bytes))};
  const ByteView suffix = bytes.substr(key.encoded.size());
  if (!suffix.empty()) {
    key.kind = static_cast<RecordKind>(suffix.front());
    for (const char byte : suffix.substr(1)) {
      key.ts = key.ts << 8 | static_cast<unsigned char>(byte);
    }
  }
  std::size_t size = 1 + sizeof key.ts;
  if (key.kind == RecordKind::head) {
    size = 0;
  } else if (key.kind == RecordKind::lock) {
    size = 1;
  }
  const bool is_valid = !key.encoded.empty() && key.kind <= RecordKind::value && suffix.size() == size;
  return is_valid ? std::optional(key) : std::nullopt;
}

// ---- values -------------------------------------------------------------------------------------------------

Lock Head::lock_on(ByteView key) const {
  Lock whole = *lock;
  whole.key = Buffer::copy_of(key);
  whole.primary = Buffer::copy_of(primary);
  return whole;
}

std::string encode_head(const Head& head) {
  std::string out;
  out.reserve(14 * codec::kMaxVarintBytes + head.present.value.bytes.size() + head.primary.size() +
              head.pending.bytes.size());
  append_version(out, head.present);
  // Most keys have only one version, in which case all four numbers are zero and take one byte each.
  append_numbers(out, {head.last.start_ts ^ head.present.start_ts, head.last.commit_ts ^ head.present.commit_ts,
                       head.replaced_ts, head.decided_ts});
  if (const std::optional<Lock>& lock = head.lock) {
    append_numbers(out, {std::to_underlying(lock->kind), lock->start_ts, lock->ttl_ms, lock->txn_size,
                         lock->for_update_ts, lock->min_commit_ts, head.primary.size()});
    out.append(head.primary);
    codec::append_varint(out, head.pending.size);
    out.append(head.pending.bytes);
  }
  if (head.lock && head.lock->is_async_commit) {
    codec::append_varint(out, head.secondaries.size());
    for (const ByteView key : head.secondaries) {
      codec::append_varint(out, key.size());
      out.append(key);
    }
  }
  return out;
}

std::optional<Head> decode_head(ByteView record) {
  RecordParts parts(record);
  Head head{.present = parts.version()};
  head.last = {parts.number() ^ head.present.start_ts, parts.number() ^ head.present.commit_ts};
  head.replaced_ts = parts.number();
  head.decided_ts = parts.number();
  if (!parts.is_at_end()) {
    head.lock = Lock{.kind = static_cast<Lock::Kind>(parts.number(std::to_underlying(Lock::Kind::pessimistic))),
                     .start_ts = parts.number(),
                     .ttl_ms = parts.number(),
                     .txn_size = parts.number(),
                     .for_update_ts = parts.number(),
                     .min_commit_ts = parts.number()};
    head.primary = parts.bytes(parts.number());
    head.pending = parts.value();
    head.lock->is_async_commit = !parts.is_at_end();
    head.secondaries.resize(parts.is_at_end() ? 0 : static_cast<std::size_t>(parts.number(record.size())));
    for (ByteView& key : head.secondaries) {
      key = parts.bytes(parts.number());
    }
  }
  return parts.result(std::move(head));
}

std::string encode_version(const Version& version) {
  std::string out;
  out.reserve(3 * codec::kMaxVarintBytes + version.value.bytes.size());
  append_version(out, version);
  return out;
}

std::optional<Version> decode_version(ByteView record) {
  RecordParts parts(record);
  const Version version = parts.version();
  return parts.result(version);
}

std::string encode_timestamp(Timestamp ts) {
  std::string out;
  codec::append_varint(out, ts);
  return out;
}

std::optional<Timestamp> decode_timestamp(ByteView record) {
  RecordParts parts(record);
  const Timestamp ts = parts.number();
  return parts.result(ts);
}

// ---- garbage ------------------------------------------------------------------------------------------------

Timestamp garbage_from(const Head& head) {
  return head.lock || head.exists() ? 0 : std::max(head.last.commit_ts, head.decided_ts) + 1;
}

Timestamp garbage_from(const Outcome& outcome) { return std::max(outcome.start_ts, outcome.commit_ts) + 1; }

bool classify_record(ByteView key, ByteView record, RemoveGarbage& step) {
  const auto is_garbage = [&](Timestamp from) {
    if (from == 0 || from > step.safe_point) {
      step.oldest_kept = earlier_of(step.oldest_kept, from);
      return false;
    }
    step.records.push_back(Buffer::copy_of(key));
    step.bytes += key.size() + record.size();
    return true;
  };
  const std::optional<RecordKey> parsed = decode_record_key(key);
  if (parsed && parsed->kind == RecordKind::head) {
    const std::optional<Head> head = decode_head(record);
    is_garbage(head ? garbage_from(*head) : 0);
    return head.has_value();
  }
  if (parsed && parsed->kind == RecordKind::outcome) {
    const std::optional<Timestamp> commit_ts = decode_timestamp(record);
    is_garbage(commit_ts ? garbage_from(Outcome{parsed->ts, *commit_ts}) : 0);
    return commit_ts.has_value();
  }
  if (parsed && parsed->kind == RecordKind::version) {
    const std::optional<Version> version = decode_version(record);
    if (version && is_garbage(parsed->ts) && version->value.is_large()) {
      step.records.push_back(Buffer::adopt(encode_record_key({parsed->encoded, RecordKind::value, version->start_ts})));
      step.bytes += key.size() + version->value.size;
    }
    return version.has_value();
  }
  return parsed.has_value();
}

}  // namespace quorate::ranges::mvcc
