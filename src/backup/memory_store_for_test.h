#pragma once
// A repository in memory.

#include <functional>
#include <map>
#include <set>

#include "backup/object_store.h"

namespace quorate::backup {

class MemoryStore final : public ObjectStore {
 public:
  Status put_object(const std::string& name, ByteView bytes) override {
    QUORATE_TRY(fault());
    objects[name] = bytes;
    return fault();
  }
  Result<std::string> get_object(const std::string& name) override {
    QUORATE_TRY(check_access(name));
    return objects.contains(name) ? Result<std::string>(objects[name])
                                  : fail(ErrorCode::not_found, name + " is missing");
  }
  Result<std::vector<std::string>> list_folder(const std::string& folder) override {
    QUORATE_TRY(check_access(folder));
    std::set<std::string> names;
    for (const auto& [name, bytes] : objects) {
      if (name.starts_with(folder + "/")) {
        names.insert(name.substr(0, name.find('/', folder.size() + 1)).substr(folder.size() + 1));
      }
    }
    return std::vector(names.begin(), names.end());
  }
  Status remove_object(const std::string& name) override {
    if (undeletable.contains(name)) {
      return fail(ErrorCode::io, name + " cannot be deleted");
    }
    objects.erase(name);
    return {};
  }

  std::map<std::string, std::string> objects;
  std::function<Status()> fault = [] { return Status(); };  ///< called before and after each write
  std::set<std::string> unreadable;                         ///< objects and folders
  std::set<std::string> undeletable;

 private:
  Status check_access(const std::string& name) const {
    return unreadable.contains(name) ? fail(ErrorCode::io, name + " is unreadable") : Status();
  }
};

}  // namespace quorate::backup
