#include "library/state/group_files.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "library/state/group_number.h"
#include "library/state/real_files.h"

namespace quorate::library {
namespace {

constexpr std::string_view kUnfinishedEnding = "new";

std::vector<std::uint64_t> numbers_in_name(std::string_view name, std::string_view prefix) {
  std::vector<std::uint64_t> numbers;
  const char* const end = name.data() + name.size();
  const char* at = name.starts_with(prefix) ? name.data() + prefix.size() : end;
  while (at != end && *at == '-') {
    std::uint64_t number = 0;
    const auto [after, error] = std::from_chars(at + 1, end, number);
    if (error != std::errc()) {
      break;
    }
    numbers.push_back(number);
    at = after;
  }
  return numbers;
}

Status unless_code(Status status, ErrorCode harmless) {
  return status || status.error().code == harmless ? Status() : status;
}

}  // namespace

GroupFiles::GroupFiles(GroupId group, FileConfig config, env::FileSystem& files)
    : config_(std::move(config)),
      files_(files),
      directory_("group-" + std::to_string(number_of(group)) +
                 (timeline_of(group) == 0 ? "" : "." + std::to_string(timeline_of(group)))) {}

std::string GroupFiles::path_of(Generation generation, std::string_view ending) const {
  return directory_ + "/state-" + std::to_string(generation.value()) + "-" + std::string(ending);
}

std::filesystem::path GroupFiles::state_machine_directory(Generation generation) const {
  return config_.state_machine_root / directory_ / ("machine-" + std::to_string(generation.value()));
}

std::filesystem::path GroupFiles::copy_directory(std::uint64_t number) const {
  return config_.state_machine_root / directory_ / ("copy-" + std::to_string(number));
}

Result<std::unique_ptr<BlockWriter>> GroupFiles::begin_state(Generation generation) {
  if (!has_directory_) {
    QUORATE_TRY(unless_code(files_.make_directory(directory_), ErrorCode::already_exists));
    QUORATE_TRY(files_.sync_directory(""));
    has_directory_ = true;
  }
  const std::string path = path_of(generation, kUnfinishedEnding);
  QUORATE_TRY(unless_code(files_.remove(path), ErrorCode::not_found));
  Result<std::unique_ptr<env::File>> file = files_.open(path, env::OpenMode::create_new);
  QUORATE_TRY(file);
  return std::make_unique<BlockWriter>(std::move(*file), config_.block_bytes, is_cancelled_);
}

Status GroupFiles::finish_state(BlockWriter& file, StateName name) {
  QUORATE_TRY(file.finish());
  QUORATE_TRY(files_.rename(path_of(name.generation, kUnfinishedEnding),
                            path_of(name.generation, std::to_string(name.index.value()))));
  return files_.sync_directory(directory_);
}

Result<std::unique_ptr<BlockReader>> GroupFiles::open_state(StateName name) {
  const std::string path = path_of(name.generation, std::to_string(name.index.value()));
  Result<std::unique_ptr<env::File>> file = files_.open(path, env::OpenMode::existing);
  if (!file && file.error().code == ErrorCode::not_found) {
    return fail(ErrorCode::corrupt, "the saved state is damaged: '" + path + "' is missing");
  }
  QUORATE_TRY(file);
  return std::make_unique<BlockReader>(std::move(*file), path);
}

Result<std::vector<std::string>> GroupFiles::list() {
  Result<std::vector<std::string>> names = files_.list(directory_);
  return names || names.error().code != ErrorCode::not_found ? names : std::vector<std::string>();
}

Result<std::unique_ptr<env::File>> GroupFiles::open_journal(StateName name, env::OpenMode mode) {
  const std::string path = path_of(name.generation, std::to_string(name.index.value()) + "-journal");
  if (mode == env::OpenMode::existing) {
    return files_.open(path, mode);
  }
  QUORATE_TRY(unless_code(files_.remove(path), ErrorCode::not_found));
  Result<std::unique_ptr<env::File>> file = files_.open(path, mode);
  QUORATE_TRY(file);
  QUORATE_TRY(files_.sync_directory(directory_));
  return file;
}

Result<std::vector<LogIndex>> GroupFiles::bases_from(StateName name) {
  const Result<std::vector<std::string>> names = list();
  QUORATE_TRY(names);
  std::set<LogIndex, std::greater<>> indexes;
  for (const std::string& one : *names) {
    if (const Numbers numbers = numbers_in_name(one, "state");
        numbers.size() == 2 && numbers[0] == name.generation.value()) {
      indexes.emplace(numbers[1]);
    }
  }
  const auto oldest = indexes.lower_bound(name.index);
  return std::vector(indexes.begin(), oldest == indexes.end() ? oldest : std::next(oldest));
}

Status GroupFiles::remove_states(const Filter& is_removed) {
  const Result<std::vector<std::string>> names = list();
  QUORATE_TRY(names);
  for (const std::string& name : *names) {
    if (const Numbers numbers = numbers_in_name(name, "state"); !numbers.empty() && is_removed(numbers)) {
      QUORATE_TRY(unless_code(files_.remove(directory_ + "/" + name), ErrorCode::not_found));
    }
  }
  return {};
}

Status GroupFiles::remove_directories(std::string_view prefix, const Filter& is_removed) const {
  std::vector<std::filesystem::path> paths;
  std::error_code reason;
  for (std::filesystem::directory_iterator at(config_.state_machine_root / directory_, reason), end;
       !reason && at != end; at.increment(reason)) {
    const Numbers numbers = numbers_in_name(at->path().filename().string(), prefix);
    if (!numbers.empty() && is_removed(numbers)) {
      paths.push_back(at->path());
    }
  }
  if (reason && reason != std::errc::no_such_file_or_directory) {
    return file_error("list", config_.state_machine_root / directory_, reason);
  }
  for (const std::filesystem::path& path : paths) {
    QUORATE_TRY(remove_real(path));
  }
  return {};
}

Status GroupFiles::remove_states_before(StateName name) {
  const Result<std::vector<LogIndex>> kept = bases_from(name);
  QUORATE_TRY(kept);
  const LogIndex oldest = kept->empty() ? LogIndex() : kept->back();
  return remove_states([&](const Numbers& numbers) {
    return numbers.size() == 2 && numbers[0] == name.generation.value() && numbers[1] < oldest.value();
  });
}

Status GroupFiles::remove_states_after(StateName name) {
  return remove_states([name](const Numbers& numbers) {
    return numbers.size() == 2 && numbers[0] == name.generation.value() && numbers[1] > name.index.value();
  });
}

Status GroupFiles::remove_unfinished_state(Generation generation) {
  return unless_code(files_.remove(path_of(generation, kUnfinishedEnding)), ErrorCode::not_found);
}

Status GroupFiles::remove_generations(Generation first, Generation last) {
  const auto is_removed = [first, last](const Numbers& numbers) {
    return first.value() <= numbers[0] && numbers[0] <= last.value();
  };
  QUORATE_TRY(remove_states(is_removed));
  return remove_directories("machine", is_removed);
}

Status GroupFiles::remove_copies() {
  return remove_directories("copy", [](const Numbers&) { return true; });
}

Status GroupFiles::remove_all() {
  QUORATE_TRY(remove_states([](const Numbers&) { return true; }));
  return remove_real(config_.state_machine_root / directory_);
}

void remove_temporary_files(const std::filesystem::path& data_directory) {
  for (const std::filesystem::path& group : list_real_directory(data_directory)) {
    if (!group.filename().string().starts_with("group-")) {
      continue;
    }
    std::set<std::uint64_t> unfinished;
    std::set<std::uint64_t> finished;
    for (const std::filesystem::path& path : list_real_directory(group)) {
      const std::string name = path.filename().string();
      const std::vector<std::uint64_t> numbers = numbers_in_name(name, "state");
      const bool is_unfinished = numbers.size() == 1 && name.ends_with(kUnfinishedEnding);
      if (!numbers.empty()) {
        (is_unfinished ? unfinished : finished).insert(numbers.front());
      }
      if (!numbers_in_name(name, "copy").empty()) {
        std::ignore = remove_real(path);
      }
    }
    for (const std::uint64_t generation : unfinished) {
      const std::string number = std::to_string(generation);
      if (!finished.contains(generation)) {  // a snapshot was arriving, or the first commit has not happened
        std::ignore = remove_real(group / ("machine-" + number));
      }
      std::ignore = remove_real(group / ("state-" + number + "-" + std::string(kUnfinishedEnding)));
    }
  }
}

}  // namespace quorate::library
