#include "cluster/discovery/peer_probes.h"

namespace quorate::cluster {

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
    // A close after the connection has opened is not an error: a probe sends no hello, so the peer hangs up.
    if (!opened_) {
      found_ = reason == env::CloseReason::refused ? "refused" : detail;
    }
  }

 private:
  std::unique_ptr<env::Stream> stream_;
  std::string found_ = "timed out";
  bool opened_ = false;
};

PeerProbes::PeerProbes(env::Transport& transport) : transport_(transport) {}

PeerProbes::~PeerProbes() { end(); }

void PeerProbes::start_probe(const consensus::MemberUrls& member) {
  std::unique_ptr<Probe>& probe = probes_[member.node];
  probe = std::make_unique<Probe>();
  probe->begin(transport_, group::address_of(member));
}

std::string_view PeerProbes::found(NodeId node) const {
  const auto probe = probes_.find(node);
  return probe == probes_.end() ? "has not connected yet" : probe->second->found();
}

void PeerProbes::end() {
  while (!probes_.empty()) {  // the order of clear() depends on the standard library, and a simulated run must not
    probes_.erase(probes_.rbegin()->first);
  }
}

}  // namespace quorate::cluster
