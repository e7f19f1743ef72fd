#pragma once
// Checks whether missing peers accept connections, to explain a slow start to the operator.
//
// A probe opens a connection and sends nothing. Its result is used only for logging. At most one probe for each peer is
// open at a time, until the next start_probe() or end(). Owned by the publisher, on the loop; the transport must
// outlive it.

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "env/transport.h"
#include "group/host/member_url_table.h"

namespace quorate::cluster {

class PeerProbes {
 public:
  explicit PeerProbes(env::Transport& transport);
  ~PeerProbes();
  PeerProbes(const PeerProbes&) = delete;
  PeerProbes& operator=(const PeerProbes&) = delete;

  /// Begins to probe `member` and forgets the result of an earlier probe.
  void start_probe(const consensus::MemberUrls& member);
  /// The probe's result, such as "refused" or "does not resolve"; "timed out" if there is no result yet.
  [[nodiscard]] std::string_view found(NodeId node) const;
  /// Ends all probes.
  void end();

 private:
  class Probe;

  env::Transport& transport_;
  std::map<NodeId, std::unique_ptr<Probe>> probes_;
};

}  // namespace quorate::cluster
