#include "register/store/register.h"

#include "base/assert.h"

namespace quorate::write_once {

std::optional<Buffer> Register::find(ByteView key) const {
  const auto found = values_.find(key);
  return found == values_.end() ? std::nullopt : std::optional(found->second);
}

void Register::decide(const Buffer& key, const Buffer& value) {
  const auto [known, is_new] = values_.try_emplace(std::string(key.view()), value);
  QUORATE_ASSERT(is_new || known->second == value,
                 "a key is decided once: a member has lost a promise without detecting it", key.size(), value.size());
  observer_.on_decided(key, value);
}

}  // namespace quorate::write_once
