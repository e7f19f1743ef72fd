#include "backup/object_store.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "codec/quoted.h"

namespace quorate::backup {
namespace {

Status check_object_name(const std::string& name) {
  if (name.empty() || name.ends_with('/') || !std::ranges::all_of(split(name, '/'), is_plain_name)) {
    return fail(ErrorCode::invalid, codec::quoted(name) + " is not a name inside the repository");
  }
  return {};
}

}  // namespace

bool is_plain_name(std::string_view name) {
  constexpr std::size_t kMaxBytes = 255;
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '-' ||
           c == '_';
  };
  return !name.empty() && name.size() <= kMaxBytes && name != "." && name != ".." &&
         std::ranges::all_of(name, is_plain);
}

Status ObjectStore::put(const std::string& name, ByteView bytes) {
  QUORATE_TRY(check_object_name(name));
  return put_object(name, bytes);
}

Result<std::string> ObjectStore::get(const std::string& name) {
  QUORATE_TRY(check_object_name(name));
  return get_object(name);
}

ObjectStore::NextObject ObjectStore::read_in_order(std::vector<std::string> names) {
  for (const std::string& name : names) {
    if (const Status checked = check_object_name(name); !checked) {
      return [error = checked.error()]() -> Result<std::string> { return std::unexpected(error); };
    }
  }
  return read_objects(std::move(names));
}

ObjectStore::NextObject ObjectStore::read_objects(std::vector<std::string> names) {
  return [this, all = std::move(names), at = std::size_t{0}]() mutable { return get_object(all[at++]); };
}

Result<std::vector<std::string>> ObjectStore::list(const std::string& folder) {
  QUORATE_TRY(check_object_name(folder));
  Result<std::vector<std::string>> names = list_folder(folder);
  if (names) {
    std::erase_if(*names, std::not_fn(is_plain_name));
  }
  return names;
}

Status ObjectStore::remove(const std::string& name) {
  QUORATE_TRY(check_object_name(name));
  return remove_object(name);
}

}  // namespace quorate::backup
