#include "admission/port/connection_limit.h"

#include <algorithm>
#include <utility>

namespace quorate::admission {

DescriptorCeilings descriptor_ceilings(int descriptor_limit) {
  const int reserved = std::clamp(1024, descriptor_limit / 8, descriptor_limit / 4);
  return {.clients = descriptor_limit - reserved, .peers = descriptor_limit - reserved / 2};
}

void ConnectionLimit::Slot::release() {
  if (ConnectionLimit* const limit = std::exchange(limit_, nullptr)) {
    --limit->connections_;
    std::erase_if(limit->spares_, [this](const Spare& spare) { return spare.slot == this; });
  }
}

ConnectionLimit::ConnectionLimit(std::function<bool(std::string_view)> has_memory)
    : has_memory_(std::move(has_memory)) {}

void ConnectionLimit::update(int descriptor_limit, std::size_t open_descriptors, std::size_t client_memory_bytes) {
  const auto ceiling = static_cast<std::size_t>(descriptor_ceilings(descriptor_limit).clients);
  max_spares_ = std::clamp<std::size_t>(std::min(ceiling / 32, client_memory_bytes >> 20), 8, 64);
  const std::size_t others = open_descriptors - std::min(open_descriptors, connections_);
  // A connection must be accepted before it can displace another, and storage may open further files.
  const std::size_t unavailable = others + max_spares_ + std::max(max_spares_, ceiling / 64);
  max_connections_ = std::max(ceiling, unavailable + 1) - unavailable;
}

bool ConnectionLimit::make_room(const Source& source, Instant now) {
  if (connections_ < max_connections_ && has_memory_(source.host)) {
    if (has_memory_({})) {  // otherwise only this host has room, and the others must not get new spare slots
      spares_.clear();
    }
    return true;
  }
  if (spares_.size() >= max_spares_) {
    Slot* const displaced = choose_displaced(source, now);
    if (displaced == nullptr) {
      return false;
    }
    displaced->release();
    displaced->on_displaced_();
  }
  spares_.push_back({.source = source, .since = now});
  return true;
}

void ConnectionLimit::admit(Slot& slot) {
  slot.limit_ = this;
  ++connections_;
  if (!spares_.empty() && spares_.back().slot == nullptr) {
    spares_.back().slot = &slot;
  }
}

ConnectionLimit::Slot* ConnectionLimit::choose_displaced(const Source& source, Instant now) const {
  const auto slots_of = [this](const Source& one) { return std::ranges::count(spares_, one, &Spare::source); };
  // The oldest connection of the source that has the most slots.
  const Spare* chosen = nullptr;
  std::ptrdiff_t max_slots = 0;
  for (const Spare& spare : spares_) {
    if (chosen != nullptr && chosen->source == spare.source) {
      continue;
    }
    if (const std::ptrdiff_t slots = slots_of(spare.source); slots > max_slots) {
      chosen = &spare;
      max_slots = slots;
    }
  }
  const bool has_unfair_share = max_slots > slots_of(source) + 1;
  return chosen != nullptr && (has_unfair_share || now - chosen->since >= kMinStay) ? chosen->slot : nullptr;
}

}  // namespace quorate::admission
