#pragma once
// Makes a FileView of an on-disk state machine, from its freeze() or its copy_to().
//
// Invariant: a failure leaves no file and no frozen view behind, and does not harm the state machine.
// The functions run on the apply worker, right after a commit.

#include <filesystem>
#include <functional>
#include <memory>

#include "library/state/file_view.h"
#include "quorate/state_machine.h"

namespace quorate::library {

/// `directory` is that of the state machine. Close the view on the apply worker, before the state machine is destroyed.
/// `on_failed_release` is called if the user's function throws then.
[[nodiscard]] Result<std::shared_ptr<FileView>> frozen_view_of(v1::detail::AnyStateMachine& state_machine,
                                                               const std::filesystem::path& directory,
                                                               const FileConfig& config,
                                                               std::function<void(const Error&)> on_failed_release);

/// Creates the directory `copy`. Closing the view removes it.
[[nodiscard]] Result<std::shared_ptr<FileView>> copied_view_of(v1::detail::AnyStateMachine& state_machine,
                                                               const std::filesystem::path& copy,
                                                               const FileConfig& config);

}  // namespace quorate::library
