#include "etcd/store/records/version_record.h"

#include <array>
#include <limits>
#include <string>

#include "codec/added_fields.h"
#include "codec/field_list.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::etcd::store {
namespace {

/// The field of etcdserverpb.Member that carries the running version. Its number is far above any that etcd is likely
/// to add.
constexpr std::uint32_t kVersionOfMember = 1000;

constexpr auto kVersionRaiseFields = [](auto& field, auto& raise) {
  field.in_order(raise.version, raise.members);
  field.require([&] { return raise.version != 0 && !raise.members.empty(); });
};

}  // namespace

Buffer with_version(Buffer member, quorate::Version version) {
  if (version == 0) {
    return member;
  }
  const std::string bytes = codec::FieldWriter().number(kVersionOfMember, version).take();
  const std::array<ByteView, 2> parts = {member.view(), bytes};
  return Buffer::concat(parts);
}

quorate::Version published_version(ByteView member) {
  quorate::Version version = 0;
  (void)codec::read_fields<kVersionOfMember>(member, version);
  return version;
}

Buffer encode_version_raise(const VersionRaise& raise) { return codec::encode_to_buffer(raise, kVersionRaiseFields); }

std::optional<VersionRaise> read_version_raise(ByteView request) {
  return codec::decode_message<VersionRaise>(request, kVersionRaiseFields);
}

Buffer encode_version_record(const VersionRecord& record) {
  codec::Writer out;
  out.varint(record.version);
  return out.take_buffer();
}

std::optional<VersionRecord> read_version_record(ByteView value, quorate::Version runs_as) {
  codec::Reader in(value);
  const std::uint64_t version = in.varint();
  if (!in.ok() || version == 0 || version > std::numeric_limits<quorate::Version>::max()) {
    return std::nullopt;
  }
  VersionRecord record{.version = static_cast<quorate::Version>(version)};
  if (version > runs_as) {
    return record;  // skip the added fields: the caller rejects a record of a newer version anyway
  }
  codec::AddedFields fields;
  return fields.finish(in) ? std::optional(record) : std::nullopt;
}

}  // namespace quorate::etcd::store
