#include "usage/tally.h"

#include <algorithm>

namespace quorate::usage {
namespace {

/// A shorter word before a number is more likely the start of a random id.
constexpr std::size_t kMinWordBytes = 3;

bool is_decimal_digit(char byte) { return byte >= '0' && byte <= '9'; }

/// The prefixes of `key` with a length in (`above`, `max`] select the same keys. Returns the length of the one that a
/// person would name: it ends with a separator, or else with a word, as in "job-" or in "user" of "user17". 0 if there
/// is none.
std::size_t natural_length(ByteView key, std::size_t above, std::size_t max) {
  std::size_t segment = max;
  while (segment > 0 && !is_separator(key[segment - 1])) {
    --segment;
  }
  if (segment > std::max<std::size_t>(above, 1)) {  // "/" says nothing
    return segment;
  }
  std::size_t word = 0;
  for (std::size_t end = segment + 1; end <= max && !is_decimal_digit(key[end - 1]); ++end) {
    const bool ends_with_mark = ByteView("-_.").contains(key[end - 1]);
    const bool precedes_number = end - segment >= kMinWordBytes && end < key.size() && is_decimal_digit(key[end]);
    if (end > above && (ends_with_mark || precedes_number)) {
      word = end;
    }
  }
  return word;
}

}  // namespace

bool TallyState::is_valid() const {
  return key.size() <= kMaxNameBytes && (forks.empty() || forks.back().length <= key.size()) &&
         std::ranges::adjacent_find(forks, std::ranges::greater_equal(), &Fork::length) == forks.end();
}

void Tally::add(ByteView key, const Size& size) {
  key = key.substr(0, kMaxNameBytes);
  if (key != state_.key) {
    close_beyond(static_cast<std::size_t>(std::ranges::mismatch(key, state_.key).in1 - key.begin()));
    state_.key = key;
  }
  state_.of_key += size;
  state_.total += size;
}

void Tally::close_beyond(std::size_t length) {
  const ByteView key = state_.key;
  std::vector<TallyState::Fork>& forks = state_.forks;
  Size closed = std::exchange(state_.of_key, {});
  if (ranking_.admits(closed)) {
    ranking_.add({.name = state_.key, .is_key = key.size() < kMaxNameBytes, .size = closed});
  }
  while (!forks.empty() && forks.back().length > length) {
    const std::size_t longest = forks.back().length;
    closed += forks.back().size;
    forks.pop_back();
    if (ranking_.admits(closed)) {
      const std::size_t above = std::max<std::size_t>({length, common_bytes_, forks.empty() ? 0 : forks.back().length});
      if (const std::size_t named = natural_length(key, above, longest); named != 0) {
        ranking_.add({.name = std::string(key.substr(0, named)), .size = closed});
      }
    }
  }
  if (forks.empty() || forks.back().length < length) {
    forks.push_back({.length = static_cast<std::uint32_t>(length)});
  }
  forks.back().size += closed;
}

}  // namespace quorate::usage
