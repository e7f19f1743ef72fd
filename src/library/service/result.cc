#include "quorate/result.h"

#include <stdexcept>

namespace quorate::v1::detail {

void throw_error(const Error& error) { throw std::runtime_error(error.text); }

}  // namespace quorate::v1::detail
