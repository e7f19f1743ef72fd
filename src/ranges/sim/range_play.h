#pragma once
// Five servers with one key space in ranges, and a client. A range splits after only a few keys, so that the user can
// watch it happen.
//
// Actions: put KEY.. (each key is one lower-case letter), crash N, restart N.
// Owned by the caller.

#include <memory>
#include <string>
#include <vector>

#include "simulator/play/service_play.h"

namespace quorate::play {

class RangePlay final : public ServicePlay {
 public:
  /// Runs until the first range has its replicas. The groups of `cores` must be able to quiesce.
  explicit RangePlay(const consensus::CoreFactory& cores);
  ~RangePlay() override;

 private:
  class Client;

  [[nodiscard]] std::string scene() override;
  [[nodiscard]] bool do_action(const std::vector<std::string>& tokens) override;
  void on_server_ends(const sim::Server& server) override;

  std::unique_ptr<Client> client_;
};

}  // namespace quorate::play
