#include "injected_bug.h"

#ifdef QUORATE_BUG_NAMES
#include "tests/model/injected_bugs/active_bug.h"
#endif

namespace quorate {

Status activate_injected_bug(const std::string& name) {
  if (name.empty()) {
    return {};
  }
  const std::string flag = "--inject-bug=" + name;
#ifdef QUORATE_BUG_NAMES
  if (name.contains(',') || !std::string_view("," QUORATE_BUG_NAMES ",").contains("," + name + ",")) {
    return fail(ErrorCode::not_found, flag + ": no such bug; they are listed in tests/model/injected_bugs");
  }
  injected_bugs::active = name;
  return {};
#else
  return fail(ErrorCode::not_found, flag + ": this binary has no injected bugs; build the preset `injected-bugs`");
#endif
}

}  // namespace quorate
