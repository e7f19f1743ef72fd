#pragma once
// Hosts an ExtraService on a node.
//
// Owned by the node, on its loop.

#include <memory>

#include "server/extra_service.h"
#include "server/hosted_service.h"

namespace quorate::server {

class ExtraServiceHost final : public HostedService {
 public:
  ExtraServiceHost(const NodeContext& node, ExtraService service);
  ~ExtraServiceHost() override;
  ExtraServiceHost(const ExtraServiceHost&) = delete;
  ExtraServiceHost& operator=(const ExtraServiceHost&) = delete;

  [[nodiscard]] Status open_groups() override;
  [[nodiscard]] Status open_front_end() override;
  void start(std::function<void()> ready) override { ready(); }
  [[nodiscard]] std::vector<GroupId> groups() const override { return {extra_.group}; }

  void begin_to_stop() override;
  [[nodiscard]] bool is_answering() const override { return service_->pending() > 0; }
  [[nodiscard]] bool has_clients() const override;
  void shut_down() override { service_->shut_down(); }
  void close_front_end() override;

  void add_metrics(Metrics& metrics) const override;
  [[nodiscard]] health::ServiceReport health() const override;

 private:
  struct Listener;

  const NodeContext node_;
  const ExtraService extra_;
  quorum::PhaseSizes quorum_sizes_;
  std::unique_ptr<service::ReplicatedService> service_;
  std::unique_ptr<Listener> listener_;
};

}  // namespace quorate::server
