#pragma once
// The large commands of sessions that go on after their call has timed out. On a slow link, such a command may need
// longer than any timeout. Its retry then waits for the reply, instead of sending the bytes again.
//
// Owned by Calls, on the loop. The callback that add() returns may run on any worker.

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "library/service/group_service.h"
#include "service/response.h"

namespace quorate::library {

class ContinuedCommands {
 public:
  /// The session, and the command's number in it.
  using Key = std::pair<std::uint64_t, std::uint64_t>;

  struct Command {
    Ticket batch = 0;  ///< the batch that continues it
    std::optional<v1::Result<std::string>> result{};
  };

  /// Returns the completion callback of `batch`. A result is forgotten at `expires`, unless a retry renews it.
  [[nodiscard]] Done<std::string> add(Key key, Ticket batch, Instant now, Instant expires) {
    std::erase_if(commands_, [now](const auto& one) { return one.second->expires < now; });
    const auto added = std::make_shared<Shared>();
    added->command.batch = batch;
    added->expires = expires;
    commands_[key] = added;
    return [added](v1::Result<std::string> result) {
      const std::scoped_lock lock(added->mutex);
      added->command.result = std::move(result);
    };
  }

  /// Renews and returns the command. Once it has its result, it is forgotten.
  [[nodiscard]] std::optional<Command> poll(Key key, Instant expires) {
    const auto found = commands_.find(key);
    if (found == commands_.end()) {
      return std::nullopt;
    }
    const std::shared_ptr<Shared> shared = found->second;
    const std::scoped_lock lock(shared->mutex);
    shared->expires = expires;
    if (shared->command.result) {
      commands_.erase(found);
    }
    return shared->command;
  }

  [[nodiscard]] bool contains(Key key) const { return commands_.contains(key); }

 private:
  struct Shared {
    std::mutex mutex;  ///< guards the result
    Command command;
    Instant expires;
  };

  std::map<Key, std::shared_ptr<Shared>> commands_;
};

}  // namespace quorate::library
