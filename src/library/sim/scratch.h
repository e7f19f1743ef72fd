#pragma once
// A real directory that is removed with this object. In memory if possible, because on-disk state machines sync often.

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

#include "quorate/state_machine.h"

namespace quorate::library::simulated {

class Scratch {
 public:
  Scratch() {
    for (const v1::Path& parent : {v1::Path("/dev/shm"), std::filesystem::temp_directory_path()}) {
      if (std::string name = parent / "quorate-simulate-XXXXXX"; mkdtemp(name.data()) != nullptr) {
        path = name;
        return;
      }
    }
    throw std::system_error(errno, std::generic_category(), "cannot make a temporary directory");
  }
  ~Scratch() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;

  v1::Path path;
};

}  // namespace quorate::library::simulated
