#include "net/peer/mesh_context.h"

#include <utility>

namespace quorate::peer {

void MeshContext::destroy_later(std::unique_ptr<Connection> connection) {
  if (connection != nullptr) {
    connection->close();
    if (ended.empty()) {
      loop.defer(Callback<>::to<&MeshContext::clear_ended>(this));
    }
    ended.push_back(std::move(connection));
  }
}

void MeshContext::clear_ended(std::uint64_t /*token*/) { clear_in_order(ended); }

std::vector<SeenStart> MeshContext::lost_starts(const Hello& hello) const {
  if (!config.checks_history || !hello.history || hello.history->data_dir_id != config.instance.data_dir_id) {
    return {};
  }
  std::vector<SeenStart> lost = hello.history->seen;
  std::erase_if(lost, [this](const SeenStart& seen) { return !known_incarnations.own().ancestry.has_lost(seen); });
  return lost;
}

void MeshContext::check_ancestry(const Hello& hello) {
  for (const SeenStart& seen : lost_starts(hello)) {
    events.on_rolled_back(hello.from, seen);
  }
}

}  // namespace quorate::peer
