#include "env/posix/system_error.h"

#include <cerrno>
#include <string>
#include <system_error>

#include "env/read_errors.h"

namespace quorate::posix {
namespace {

ErrorCode code_of(int number) {
  switch (number) {
    case ENOSPC:
    case EDQUOT: return ErrorCode::no_space;
    case ENOENT: return ErrorCode::not_found;
    case EEXIST: return ErrorCode::already_exists;
    default: return ErrorCode::io;
  }
}

}  // namespace

Error system_error(std::string_view what, int number) {
  return {code_of(number), "cannot " + std::string(what) + ": " + std::generic_category().message(number)};
}

Error read_error(std::string_view path, int number) {
  return {env::code_of_failed_read(number), system_error("read '" + std::string(path) + "'", number).text};
}

}  // namespace quorate::posix
