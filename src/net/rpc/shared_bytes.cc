#include "net/rpc/shared_bytes.h"

namespace quorate::rpc {

SharedBytes::Reference SharedBytes::add(const Buffer& buffer) {
  if (buffer.size() < kMinBytes) {
    return nullptr;
  }
  const std::lock_guard lock(mutex_);
  Entry& entry = entries_.try_emplace(buffer.data(), Entry{.owner = this, .data = buffer.data()}).first->second;
  if (buffer.size() > entry.size) {
    bytes_ += buffer.size() - entry.size;
    entry.size = buffer.size();
  }
  ++entry.references;
  return Reference(&entry);
}

void SharedBytes::Release::operator()(Entry* entry) const {
  SharedBytes& owner = *entry->owner;
  const std::lock_guard lock(owner.mutex_);
  if (--entry->references == 0) {
    owner.bytes_ -= entry->size;
    owner.entries_.erase(owner.entries_.find(entry->data));
  }
}

}  // namespace quorate::rpc
