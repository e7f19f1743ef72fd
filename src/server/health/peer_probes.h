#pragma once
// Checks whether missing peers answer at their addresses, for an operator who waits during the start.
//
// Only one member of each pair opens the connection. So a node may know nothing about a peer except that it has not
// connected. A probe opens a TCP connection and sends nothing. Its result appears only in a log line. Owned by the
// node, on the loop; the transport must outlive it. At most one probe for each peer is open at a time, until the next
// ask() or end().

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "env/transport.h"
#include "group/host/member_url_book.h"

namespace quorate::server {

class PeerProbes {
 public:
  using MemberUrlList = std::function<std::vector<consensus::MemberUrls>()>;

  PeerProbes(env::Transport& transport, MemberUrlList member_urls);
  ~PeerProbes();
  PeerProbes(const PeerProbes&) = delete;
  PeerProbes& operator=(const PeerProbes&) = delete;

  /// Begins to probe `node` and forgets the result of an earlier probe.
  void ask(NodeId node);
  /// "refused", "does not resolve", "answers, but has not connected yet"; "timed out" if there is no answer yet.
  [[nodiscard]] std::string_view found(NodeId node) const;
  /// Ends all probes.
  void end();

 private:
  class Probe;

  env::Transport& transport_;
  MemberUrlList member_urls_;
  std::map<NodeId, std::unique_ptr<Probe>> probes_;
};

}  // namespace quorate::server
