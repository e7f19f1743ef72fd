#include "ranges/sim/recovery_check.h"

#include <algorithm>
#include <variant>

#include "ranges/sim/clients.h"
#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

std::span<const Pair> pairs_put_by(const Operation& operation) {
  if (const auto* swap = std::get_if<CompareAndSwap>(&operation)) {
    return {&swap->pair, 1};
  }
  const auto* put = std::get_if<Put>(&operation);
  return put == nullptr ? std::span<const Pair>() : put->pairs;
}

bool may_change(const Operation& operation, const Buffer& key) {
  if (const auto* erase = std::get_if<Erase>(&operation)) {
    return std::ranges::count(erase->keys, key) > 0;
  }
  if (const auto* erase = std::get_if<EraseRange>(&operation)) {
    return key.view() >= erase->from.view() && (erase->to.empty() || key.view() < erase->to.view());
  }
  return std::ranges::count(pairs_put_by(operation), key, &Pair::key) > 0;
}

}  // namespace

std::string RecoveryCheck::check(const Descriptor& replacement, std::span<const Pair> pairs, const KeyHistory& keys,
                                 Clocks clocks) const {
  for (std::uint64_t number = 0; number < kKeys; ++number) {
    const Buffer key = Buffer::adopt(key_of(number));
    if (!replacement.contains(key.view()) ||
        std::ranges::any_of(uncertain_, [&](const Logged& one) { return may_change(one.request.operation, key); })) {
      continue;
    }
    Moment newest = 0;
    for (const Kept& copy : copies_) {
      newest = copy.range.contains(key.view()) ? std::max(newest, copy.at) : newest;
    }
    const auto own = std::ranges::find(pairs, key, &Pair::key);
    const std::span<const Pair> found(own, own == pairs.end() ? 0 : 1);
    Moment at = newest;
    while (at <= keys.now() && !keys.fits(at, clocks, {&key, 1}, found)) {
      ++at;
    }
    if (at > keys.now()) {
      return "RG-7: " + text_of(replacement) + " begins with " + text_of(found) + " for " +
             bound_text(std::string(key.view())) + ", but a survivor had " +
             keys.describe(newest, key.view(), std::string(key.view()) + '\0');
    }
  }
  return {};
}

void RecoveryCheck::put_uncertain(const Descriptor& replacement, KeyHistory& keys) const {
  for (const Logged& one : uncertain_) {
    for (const Pair& pair : pairs_put_by(one.request.operation)) {
      if (replacement.contains(pair.key.view())) {
        keys.put(pair, one.time);
      }
    }
  }
}

}  // namespace quorate::ranges::simulated
