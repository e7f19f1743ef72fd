// quorate-fuzz: all fuzz targets in one program. libFuzzer provides main(), and ignores flags with two dashes.
//
//   quorate-fuzz                                       lists the targets
//   quorate-fuzz --target=NAME --seeds=FOLDER FOLDER   writes the target's seeds to the folder, and fuzzes from there
//   quorate-fuzz --target=NAME FILE                    runs one input

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <map>
#include <span>

#include <gtest/gtest.h>

#include "target.h"

namespace quorate::fuzz {
namespace {

constexpr ByteView kSeparator = "\xFA\x7C\xFA";

std::map<std::string_view, const Target*>& targets() {
  static std::map<std::string_view, const Target*> all;
  return all;
}

const Target* chosen = nullptr;

struct TemporaryDirectory {
  TemporaryDirectory() {
    const bool is_made = ::mkdtemp(path.data()) != nullptr;
    QUORATE_ASSERT(is_made, "a temporary directory is made");
  }
  ~TemporaryDirectory() { std::filesystem::remove_all(path); }
  std::string path = std::filesystem::temp_directory_path() / "quorate-fuzz-XXXXXX";
};

std::string_view flag(std::span<char*> arguments, std::string_view prefix) {
  for (const std::string_view argument : arguments) {
    if (argument.starts_with(prefix)) {
      return argument.substr(prefix.size());
    }
  }
  return {};
}

void initialize(std::span<char*> arguments) {
  const std::string_view name = flag(arguments, "--target=");
  if (!targets().contains(name)) {
    for (const auto& [known, target] : targets()) {
      std::cout << known << std::endl;
    }
    std::exit(name.empty() ? 0 : 2);
  }
  chosen = targets().at(name);
  GTEST_FLAG_SET(throw_on_failure, true);
  if (const std::filesystem::path folder = flag(arguments, "--seeds="); !folder.empty()) {
    std::filesystem::create_directories(folder);
    for (int number = 0; const std::string& seed : chosen->seeds()) {
      std::ofstream(folder / ("seed-" + std::to_string(++number))) << seed;
    }
  }
}

}  // namespace

Target::Target(std::string_view the_name, Seeds (*the_seeds)(), void (*the_run)(ByteView))
    : name(the_name), seeds(the_seeds), run(the_run) {
  targets()[name] = this;
}

std::vector<Buffer> split(ByteView input) {
  std::vector<Buffer> parts;
  while (!input.empty()) {
    const ByteView part = input.substr(0, input.find(kSeparator));
    if (!part.empty()) {
      parts.push_back(Buffer::copy_of(part));
    }
    input.remove_prefix(std::min(input.size(), part.size() + kSeparator.size()));
  }
  return parts;
}

std::string join(std::initializer_list<std::string> parts) {
  std::string input;
  for (const std::string& part : parts) {
    input.append(input.empty() ? ByteView() : kSeparator).append(part);
  }
  return input;
}

std::string write_file(std::string_view name, ByteView content) {
  static const TemporaryDirectory directory;
  const std::string path = directory.path + "/" + std::string(name);
  std::ofstream(path) << content;
  return path;
}

std::string empty_directory() {
  static const TemporaryDirectory directory;
  std::filesystem::remove_all(directory.path + "/empty");
  std::filesystem::create_directory(directory.path + "/empty");
  return directory.path + "/empty";
}

std::string read_file(const std::string& path) {
  std::ifstream file(path);
  QUORATE_ASSERT(file.is_open(), "the file exists; start the program at the top of the tree");
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string text(const std::vector<Buffer>& parts) {
  std::string bytes;
  for (const Buffer& part : parts) {
    bytes += part.view();
  }
  return bytes;
}

std::string tagged(unsigned tag, ByteView bytes) { return static_cast<char>(tag) + text(bytes); }

}  // namespace quorate::fuzz

extern "C" int LLVMFuzzerInitialize(int* count, char*** arguments) {
  quorate::fuzz::initialize({*arguments, static_cast<std::size_t>(*count)});
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size > 0) {
    quorate::fuzz::chosen->run({reinterpret_cast<const char*>(data), size});
  }
  return 0;
}
