#pragma once
// Lets a long command clean up after Ctrl-C. Any thread may ask.

namespace quorate {

/// From now on SIGINT, SIGTERM and SIGHUP only set is_interrupted(). A second signal of the same kind terminates the
/// process.
void catch_interruptions();
[[nodiscard]] bool is_interrupted();

}  // namespace quorate
