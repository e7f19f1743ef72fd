#include "etcd/service/shared_event.h"

#include <string>

#include "base/assert.h"
#include "codec/varint.h"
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

Buffer encode(const store::Event& event, const store::Event* previous) {
  constexpr std::size_t kHeads = 16;
  std::string out;
  out.reserve(wire::key_value_size(key_value(event)) +
              (previous == nullptr ? 0 : wire::key_value_size(key_value(*previous))) + kHeads);
  if (event.type == store::Event::Type::erase) {
    out.push_back(kTypeTag);
    out.push_back(1);
  }
  append_key_value(out, kKvTag, key_value(event));
  if (previous != nullptr) {
    append_key_value(out, kPreviousTag, key_value(*previous));
  }
  return Buffer::adopt(std::move(out));
}

}  // namespace

const Buffer& SharedEvent::plain() {
  if (plain_.empty()) {
    plain_ = encode(event_, nullptr);
  }
  return plain_;
}

bool SharedEvent::fetch_previous(store::Store& store, Callback<> ready) {
  if (is_fetched_) {
    return true;
  }
  if (event_.previous_revision != 0) {
    const env::Lookup found = store.record_at(event_.previous_revision, event_.previous_sub, previous_, ready);
    if (found.state == env::Lookup::State::pending) {
      return false;
    }
    has_previous_ = found.state == env::Lookup::State::value && previous_.type == store::Event::Type::put;
  }
  is_fetched_ = true;
  return true;
}

const Buffer& SharedEvent::with_previous() {
  QUORATE_ASSERT(is_fetched_, "the version before is fetched first", event_.mod_revision);
  if (!has_previous_) {
    return plain();
  }
  if (with_previous_.empty()) {
    with_previous_ = encode(event_, &previous_);
  }
  return with_previous_;
}

}  // namespace quorate::etcd
