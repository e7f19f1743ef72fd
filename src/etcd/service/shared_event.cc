#include "etcd/service/shared_event.h"

#include <string>

#include "base/assert.h"
#include "codec/varint.h"
#include "etcd/service/watch_interface.h"
#include "etcd/store/records/record.h"
#include "etcd/wire/reply.h"

namespace quorate::etcd {
namespace {

constexpr char kTypeTag = 1 << 3;
constexpr char kKvTag = 2 << 3 | 2;
constexpr char kPreviousTag = 3 << 3 | 2;

wire::KeyValue key_value(const store::Event& event) {
  if (event.type == store::Event::Type::erase) {
    return {.key = event.key.view(), .mod_revision = event.mod_revision};
  }
  return {.key = event.key.view(),
          .create_revision = event.create_revision,
          .mod_revision = event.mod_revision,
          .version = event.version,
          .value = event.value.view(),
          .lease = event.lease};
}

void append_key_value(std::string& out, char tag, const wire::KeyValue& kv) {
  const std::size_t size = wire::key_value_size(kv);
  out.push_back(tag);
  codec::append_varint(out, size);
  const std::size_t at = out.size();
  out.resize(at + size);
  wire::write_key_value(out.data() + at, kv);
}

std::size_t size_of_event(const store::Event& event, std::size_t previous_size) {
  const std::size_t type_size = event.type == store::Event::Type::erase ? 2 : 0;
  return type_size + field_size_of(wire::key_value_size(key_value(event))) +
         (previous_size == 0 ? 0 : field_size_of(previous_size));
}

/// `previous` is an encoded KeyValue, or empty.
Buffer encode(const store::Event& event, ByteView previous) {
  std::string out;
  out.reserve(size_of_event(event, previous.size()));
  if (event.type == store::Event::Type::erase) {
    out.push_back(kTypeTag);
    out.push_back(1);
  }
  append_key_value(out, kKvTag, key_value(event));
  if (!previous.empty()) {
    out.push_back(kPreviousTag);
    codec::append_varint(out, previous.size());
    out.append(previous);
  }
  return Buffer::adopt(std::move(out));
}

}  // namespace

std::size_t SharedEvent::encoded_size(bool prev_kv) const {
  const bool has_previous = prev_kv && event_.previous_revision != 0;
  return size_of_event(event_, has_previous ? store::pair_size_of(event_.previous_bytes) : 0);
}

const Buffer& SharedEvent::plain() {
  if (plain_.empty()) {
    plain_ = encode(event_, {});
  }
  return plain_;
}

bool SharedEvent::fetch_previous(store::Store& store, std::int64_t compacted, Callback<> ready) {
  if (is_fetched_) {
    return true;
  }
  if (event_.previous_revision != 0) {
    const env::Lookup found = store.record_at({event_.previous_revision, event_.previous_sub}, compacted, ready);
    if (found.state == env::Lookup::State::pending) {
      return false;
    }
    if (found.state == env::Lookup::State::value) {
      with_previous_ = encode(event_, found.value.view());
    }
  }
  is_fetched_ = true;
  return true;
}

const Buffer& SharedEvent::with_previous() {
  QUORATE_ASSERT(is_fetched_, "the version before is fetched first", event_.mod_revision);
  return with_previous_.empty() ? plain() : with_previous_;
}

}  // namespace quorate::etcd
