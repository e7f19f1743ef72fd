#include "base/result.h"

namespace quorate {

Error Error::with_context(const std::string& context) const {
  const std::string prefix = context + ": ";
  return {code, prefix + text, context_bytes + static_cast<std::uint32_t>(prefix.size()), advice_bytes};
}

Error Error::with_advice(const std::string& advice) const {
  const std::string suffix = advice.empty() ? "" : "; " + advice;
  return {code, without_advice() + suffix, context_bytes, static_cast<std::uint32_t>(suffix.size())};
}

std::string Error::without_advice() const { return text.substr(0, text.size() - advice_bytes); }

std::string Error::cause() const { return without_advice().erase(0, context_bytes); }

}  // namespace quorate
