#include "server/health/peer_probes.h"

#include <algorithm>

namespace quorate::server {

class PeerProbes::Probe : public env::StreamEvents {
 public:
  void begin(env::Transport& transport, std::string_view address) { stream_ = transport.connect(address, *this); }
  [[nodiscard]] std::string_view found() const { return found_; }

  void on_opened() override {
    found_ = "accepts connections, but has not connected yet";
    opened_ = true;
  }
  void on_bytes(Buffer) override {}
  void on_drained() override {}
  void on_closed(env::CloseReason reason, std::string_view detail) override {
    if (!opened_) {  // after it was open, its end means nothing: the peer closed it because no hello came
      found_ = reason == env::CloseReason::refused ? "refused" : detail;
    }
  }

 private:
  std::unique_ptr<env::Stream> stream_;
  std::string found_ = "timed out";
  bool opened_ = false;
};

PeerProbes::PeerProbes(env::Transport& transport, MemberUrlList member_urls)
    : transport_(transport), member_urls_(std::move(member_urls)) {}

PeerProbes::~PeerProbes() = default;

void PeerProbes::ask(NodeId node) {
  const std::vector<consensus::MemberUrls> member_urls = member_urls_();
  const auto known = std::ranges::find(member_urls, node, &consensus::MemberUrls::node);
  if (known == member_urls.end()) {
    return;
  }
  std::unique_ptr<Probe>& probe = probes_[node];
  probe = std::make_unique<Probe>();
  probe->begin(transport_, group::address_of(*known));
}

std::string_view PeerProbes::found(NodeId node) const {
  const auto probe = probes_.find(node);
  return probe == probes_.end() ? "has not connected yet" : probe->second->found();
}

void PeerProbes::end() { probes_.clear(); }

}  // namespace quorate::server
