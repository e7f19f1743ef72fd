#include "library/service/state_machine_views.h"

#include <tuple>
#include <utility>
#include <vector>

#include "library/service/state_machine_exceptions.h"
#include "library/state/real_files.h"

namespace quorate::library {
namespace {

FileView::Entry entry_of(v1::FrozenFile file, const std::filesystem::path& directory) {
  const std::filesystem::path path = (directory / file.path).lexically_normal();
  FileView::Entry entry{.path = path.lexically_relative(directory.lexically_normal()).string(), .bytes = file.bytes};
  if (file.read) {
    entry.read = [read = std::move(file.read)](std::uint64_t offset, std::span<char> into) {
      return call_state_machine("the read of a frozen file", [&] { read(offset, into.data(), into.size()); });
    };
  }
  return entry;
}

Result<std::shared_ptr<FileView>> close_unless(const Status& filled, std::shared_ptr<FileView> view) {
  if (!filled) {
    view->close(filled.error().text);
    return std::unexpected(filled.error());
  }
  return view;
}

}  // namespace

Result<std::shared_ptr<FileView>> frozen_view_of(v1::detail::AnyStateMachine& state_machine,
                                                 const std::filesystem::path& directory, const FileConfig& config,
                                                 std::function<void(const Error&)> on_failed_release) {
  v1::FrozenView frozen;
  QUORATE_TRY(call_state_machine("freeze", [&] { frozen = state_machine.freeze_files(); }));
  auto view = std::make_shared<FileView>(
      directory, config, [release = std::move(frozen.release), on_failure = std::move(on_failed_release)] {
        if (const Status called = release ? call_state_machine("the release of a view", release) : Status(); !called) {
          on_failure(called.error());
        }
      });
  std::vector<FileView::Entry> entries;
  entries.reserve(frozen.files.size());
  for (v1::FrozenFile& file : frozen.files) {
    entries.push_back(entry_of(std::move(file), directory));
  }
  const Status filled = view->set_entries(std::move(entries));
  return close_unless(filled, std::move(view));
}

Result<std::shared_ptr<FileView>> copied_view_of(v1::detail::AnyStateMachine& state_machine,
                                                 const std::filesystem::path& copy, const FileConfig& config) {
  auto view = std::make_shared<FileView>(copy, config, [copy] { std::ignore = remove_real(copy); });
  const Status filled = [&]() -> Status {
    QUORATE_TRY(remove_real(copy));
    QUORATE_TRY(make_real_directory(copy, config));
    QUORATE_TRY(call_state_machine("copy_to", [&] { state_machine.copy_to(copy); }));
    return view->list_root();
  }();
  return close_unless(filled, std::move(view));
}

}  // namespace quorate::library
