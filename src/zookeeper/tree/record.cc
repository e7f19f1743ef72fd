#include "zookeeper/tree/record.h"

#include <algorithm>
#include <array>
#include <utility>

#include "codec/added_fields.h"
#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/varint.h"
#include "codec/writer.h"

namespace quorate::zookeeper::tree {
namespace {

constexpr std::uint8_t kFormat = 1;
constexpr std::uint8_t kFormatWithAddedFields = 2;

enum Flags : std::uint8_t { kHasData = 1, kHasAcl = 2, kHasOwner = 4, kHasAclKey = 8, kKnownFlags = 15 };

// The key of an ACL's record is a number that the replica chooses, followed by acl_checksum().
constexpr std::size_t kAclNumberBytes = 8;
constexpr std::size_t kAclKeyBytes = 12;

std::string acl_checksum(ByteView list) {
  codec::Writer out;
  out.u32(codec::crc32c(list));
  return out.take();
}

/// `added` is the value of added field 1, which is omitted if it is 0. `second` is field 2, unless it is empty.
codec::Writer begin(std::uint64_t added = 0, ByteView second = {}) {
  codec::Writer out;
  if (added == 0 && second.empty()) {
    out.u8(kFormat);
    return out;
  }
  codec::Writer fields;
  if (added != 0) {
    codec::Writer value;
    value.varint(added);
    codec::write_added_field(fields, 1, value.view());
  }
  if (!second.empty()) {
    codec::write_added_field(fields, 2, second);
  }
  out.u8(kFormatWithAddedFields);
  out.sized_bytes(fields.view());
  return out;
}

std::optional<ByteView> added_field(ByteView record, std::uint64_t number) {
  codec::Reader in(record);
  codec::Reader fields(in.u8() == kFormatWithAddedFields ? in.sized_bytes() : ByteView());
  return codec::AddedFields().find(fields, number);
}

/// Returns the number that was passed to begin().
std::uint64_t added_number(ByteView record) {
  const std::optional<ByteView> value = added_field(record, 1);
  return value ? codec::Reader(*value).varint() : 0;
}

bool knows_format(codec::Reader& in, codec::UnknownField* unknown) {
  const std::uint8_t format = in.u8();
  return format == kFormat || (format == kFormatWithAddedFields && codec::skip_sized_added_fields(in, unknown));
}

void write_signed(codec::Writer& out, std::int64_t value) { out.varint(codec::zigzag(value)); }
std::int64_t read_signed(codec::Reader& in) { return codec::unzigzag(in.varint()); }

// The next two functions use wrapping arithmetic, because an imported node may have arbitrary values.
void write_difference(codec::Writer& out, std::int64_t value, std::int64_t base) {
  write_signed(out, static_cast<std::int64_t>(static_cast<std::uint64_t>(value) - static_cast<std::uint64_t>(base)));
}
std::int64_t read_difference(codec::Reader& in, std::int64_t base) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(base) + static_cast<std::uint64_t>(read_signed(in)));
}

}  // namespace

Buffer record_key(const Buffer& space, RecordKind kind, ByteView name) {
  const char kind_byte = std::to_underlying(kind);
  const std::array<ByteView, 3> parts{space.view(), ByteView(&kind_byte, 1), name};
  return Buffer::concat(parts);
}

std::string session_key(std::int64_t id) {
  std::string key;
  for (int shift = 56; shift >= 0; shift -= 8) {
    key.push_back(static_cast<char>(static_cast<std::uint64_t>(id) >> shift));
  }
  return key;
}

std::optional<std::int64_t> session_of(ByteView key) {
  std::uint64_t id = 0;
  for (const char byte : key) {
    id = id << 8 | static_cast<unsigned char>(byte);
  }
  return key.size() == sizeof id ? std::optional(static_cast<std::int64_t>(id)) : std::nullopt;
}

std::string encode(const StateRecord& state) {
  codec::Writer ending;
  if (state.ending) {
    write_signed(ending, state.ending->session);
    write_signed(ending, state.ending->zxid);
  }
  codec::Writer out = begin(state.fence.value(), ending.view());
  out.u64(state.index.value());
  out.u64(static_cast<std::uint64_t>(state.zxid));
  return out.take();
}

std::string encode(const NodeImage& image, const AclTable& acl) {
  codec::Writer out = begin();
  const std::string& acl_key = acl.record_of(image.acl);
  const bool has_acl = image.acl != kOpenAcl && acl_key.empty();
  out.u8(static_cast<std::uint8_t>((image.data ? kHasData : 0) | (has_acl ? kHasAcl : 0) |
                                   (acl_key.empty() ? 0 : kHasAclKey) | (image.owner != 0 ? kHasOwner : 0)));
  write_signed(out, image.czxid);
  write_difference(out, image.mzxid, image.czxid);
  write_signed(out, image.ctime_ms);
  write_difference(out, image.mtime_ms, image.ctime_ms);
  write_signed(out, image.version);
  write_signed(out, image.aversion);
  if (has_acl) {
    out.sized_bytes(encode_acl(acl.list(image.acl)));
  }
  out.bytes(acl_key);
  if (image.owner != 0) {
    out.u64(static_cast<std::uint64_t>(image.owner));
  }
  out.bytes(image.data ? ByteView(*image.data) : ByteView());
  return out.take();
}

std::string encode(const ChildrenImage& children) {
  codec::Writer out = begin();
  write_signed(out, children.zxid);
  out.varint(children.created);
  return out.take();
}

std::string encode(const Session& session) {
  codec::Writer out = begin(session.idle_ms);
  out.varint(session.connect_index);
  out.varint(session.sequence);
  out.u32(static_cast<std::uint32_t>(session.timeout_ms));
  out.bytes({session.password.data(), session.password.size()});
  return out.take();
}

std::string add_acl_record(AclId id, AclTable& acl) {
  const std::string list = encode_acl(acl.list(id));
  const auto last = static_cast<std::uint64_t>(session_of(acl.last_record().substr(0, kAclNumberBytes)).value_or(0));
  acl.set_record(id, session_key(static_cast<std::int64_t>(last + 1)) + acl_checksum(list));
  return begin().take() + list;
}

std::string comparable_node(ByteView bytes) {
  constexpr int kNumbersBeforeAcl = 6;
  codec::Reader in(bytes);
  const bool is_known = knows_format(in, nullptr);
  const std::uint8_t flags = in.u8();
  codec::Writer out;
  out.u8(static_cast<std::uint8_t>(flags & ~(kHasAcl | kHasAclKey)));
  for (int i = 0; i < kNumbersBeforeAcl; ++i) {
    out.varint(in.varint());
  }
  if ((flags & kHasAclKey) != 0) {
    static_cast<void>(in.bytes(kAclNumberBytes));  // the checksum follows
  } else {
    out.bytes(acl_checksum((flags & kHasAcl) != 0 ? in.sized_bytes() : ByteView()));
  }
  out.bytes(in.rest());
  return is_known && in.ok() ? out.take() : std::string(bytes);
}

std::int64_t mtime_ms_of(ByteView bytes) {
  codec::Reader in(bytes);
  const bool is_known = knows_format(in, nullptr);
  static_cast<void>(in.u8());      // the flags
  static_cast<void>(in.varint());  // czxid
  static_cast<void>(in.varint());  // mzxid
  const std::int64_t ctime_ms = read_signed(in);
  const std::int64_t mtime_ms = read_difference(in, ctime_ms);
  return is_known && in.ok() ? mtime_ms : 0;
}

bool decode_acl_record(ByteView key, ByteView bytes, AclTable& acl, codec::UnknownField* unknown) {
  codec::Reader in(bytes);
  const bool is_known = knows_format(in, unknown);
  const ByteView list_bytes = in.rest();
  const std::optional<Acl> list = decode_acl(list_bytes);
  if (!is_known || !list) {
    return false;
  }
  if (key.size() != kAclKeyBytes || !key.ends_with(acl_checksum(list_bytes))) {
    return false;
  }
  const AclId id = acl.use(*list);
  acl.set_record(id, key);
  acl.release(id);  // its nodes follow before the next sweep
  return true;
}

bool decode(ByteView bytes, StateRecord& state, codec::UnknownField* unknown) {
  codec::Reader in(bytes);
  const bool is_known = knows_format(in, unknown);
  state.fence = Term(added_number(bytes));
  if (const std::optional<ByteView> field = added_field(bytes, 2)) {
    codec::Reader ending(*field);
    state.ending = SessionEnd{read_signed(ending), read_signed(ending)};
    if (!ending.finished() || !Tree::is_session(state.ending->session)) {
      return false;
    }
  }
  state.index = LogIndex(in.u64());
  state.zxid = static_cast<std::int64_t>(in.u64());
  return is_known && in.finished();
}

bool decode(ByteView bytes, NodeImage& image, AclTable& acl, codec::UnknownField* unknown) {
  codec::Reader in(bytes);
  const bool is_known = knows_format(in, unknown);
  const std::uint8_t flags = in.u8();
  image.czxid = read_signed(in);
  image.mzxid = read_difference(in, image.czxid);
  image.ctime_ms = read_signed(in);
  image.mtime_ms = read_difference(in, image.ctime_ms);
  image.version = static_cast<std::int32_t>(read_signed(in));
  image.aversion = static_cast<std::int32_t>(read_signed(in));
  const ByteView list_bytes = (flags & kHasAcl) != 0 ? in.sized_bytes() : ByteView();
  const ByteView acl_key = (flags & kHasAclKey) != 0 ? in.bytes(kAclKeyBytes) : ByteView();
  image.owner = (flags & kHasOwner) != 0 ? static_cast<std::int64_t>(in.u64()) : 0;
  const ByteView data = in.rest();
  if (!is_known || !in.ok() || (flags & ~kKnownFlags) != 0) {
    return false;
  }
  image.data = (flags & kHasData) != 0 ? std::optional(std::string(data)) : std::nullopt;
  if (list_bytes.empty()) {
    const std::optional<AclId> id = acl_key.empty() ? kOpenAcl : acl.find_record(acl_key);
    if (id) {
      image.acl = *id;
      acl.use_again(*id);
    }
    return id.has_value();
  }
  const std::optional<Acl> list = decode_acl(list_bytes);
  if (list) {
    image.acl = acl.use(*list);
  }
  return list.has_value();
}

bool decode(ByteView bytes, ChildrenImage& children, codec::UnknownField* unknown) {
  codec::Reader in(bytes);
  const bool is_known = knows_format(in, unknown);
  children.zxid = read_signed(in);
  children.created = static_cast<std::uint32_t>(in.varint());
  return is_known && in.finished();
}

bool decode(ByteView bytes, Session& session, codec::UnknownField* unknown) {
  codec::Reader in(bytes);
  const bool is_known = knows_format(in, unknown);
  session.idle_ms = added_number(bytes);
  session.connect_index = in.varint();
  session.sequence = in.varint();
  session.timeout_ms = static_cast<std::int32_t>(in.u32());
  const ByteView password = in.bytes(kPasswordBytes);
  std::ranges::copy(password, session.password.begin());
  return is_known && in.finished();
}

}  // namespace quorate::zookeeper::tree
