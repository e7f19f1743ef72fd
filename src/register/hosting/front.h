#pragma once
// The register of write-once keys on a node: for protocols without a log, with a gRPC service of its own.
//
// The node is "ready" when a majority has answered once. Owned by the node, on its loop.

#include <memory>

#include "register/service/register_service.h"
#include "server/hosted_service.h"

namespace quorate::server {

class RegisterFront final : public HostedService {
 public:
  explicit RegisterFront(const NodeContext& node);
  ~RegisterFront() override;
  RegisterFront(const RegisterFront&) = delete;
  RegisterFront& operator=(const RegisterFront&) = delete;

  [[nodiscard]] Status open_groups() override;
  [[nodiscard]] Status open_front_end() override;
  void start(std::function<void()> ready) override;
  [[nodiscard]] std::vector<GroupId> groups() const override;

  void begin_to_stop() override;
  [[nodiscard]] bool is_answering() const override { return service_->pending() > 0; }
  [[nodiscard]] bool has_clients() const override;
  void shut_down() override {}
  void close_front_end() override;

  void add_metrics(Metrics& metrics) const override;
  [[nodiscard]] health::ServiceReport health() const override;

 private:
  [[nodiscard]] Version cluster_version() const;
  /// An encoded quorate.v1.DescribeResponse (proto/quorate/membership.proto).
  [[nodiscard]] std::string describe() const;
  struct FrontEnd;

  void ask_majority(std::uint64_t);
  void on_majority(std::uint64_t, const service::RegisterAnswer& answer);

  const NodeContext node_;
  std::unique_ptr<service::RegisterService> service_;
  std::unique_ptr<write_once::Register> keys_;
  std::unique_ptr<FrontEnd> front_end_;
  std::function<void()> ready_;
  env::TimerId retry_timer_ = 0;
};

}  // namespace quorate::server
