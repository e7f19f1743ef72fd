#pragma once
// The state that the mesh shares with its links and detours. Owned by the mesh, on the loop.

#include <cstdint>
#include <memory>
#include <vector>

#include "net/peer/adaptive_timeout.h"
#include "net/peer/connection.h"
#include "net/peer/mesh.h"

namespace quorate::peer {

class Detours;

/// Destroys the elements from first to last. The order of vector::clear() differs between standard libraries. Peers see
/// connections close in that order, so it would make a simulator run depend on the library.
template <class Element>
void clear_in_order(std::vector<std::unique_ptr<Element>>& list) {
  for (std::unique_ptr<Element>& element : list) {
    element.reset();
  }
  list.clear();
}

/// The state and dependencies that all links of a node share.
struct MeshContext {
  const MeshConfig config;
  env::Loop& loop;
  const env::Clock& clock;
  env::Entropy& entropy;
  env::Transport& transport;
  KnownIncarnations& known_incarnations;
  MeshEvents& events;
  TraceSink& traces;
  std::vector<std::unique_ptr<Connection>> ended;  ///< closed connections, destroyed at the end of the loop iteration
  Version cluster_version = 0;                     ///< peers with an older running version are refused
  Instant last_heard{};                            ///< when any link last received bytes
  RecentMaximum wrong_suspicions{AdaptiveTimeout::kMistakeWindow * config.silence_limit};
  Callback<> revalidate_held{};        ///< resumes the handshakes that wait for the outcome of a Link::challenge()
  Callback<> gossip_changed{};         ///< sends this node's gossip to all peers at the end of the loop iteration
  Callback<NodeId> gossip_received{};  ///< passes the addresses in this peer's gossip to the links
  const Mesh* mesh = nullptr;
  Detours* detours = nullptr;
  /// Gossip lists all links, and goes to all peers. A node with many peers therefore sends it less often, so that its
  /// traffic grows only linearly: its intervals are multiplied by this.
  Duration::rep gossip_slowdown = 1;

  /// Keeps a closed connection, which may still be running its own callback, until the end of the loop iteration.
  void destroy_later(std::unique_ptr<Connection> connection);
  void clear_ended(std::uint64_t token);
  /// The starts of this disk that the sender has seen, and that this disk has lost.
  [[nodiscard]] std::vector<SeenStart> lost_starts(const Hello& hello) const;
  /// Compares the starts that the sender has seen with this disk's ancestry, and reports a rollback.
  void check_ancestry(const Hello& hello);
};

}  // namespace quorate::peer
