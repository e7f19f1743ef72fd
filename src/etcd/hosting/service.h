#pragma once
// etcd's API on a node: a key-value store in the node's first group.
//
// Owned by the node, on its loop.

#include <memory>
#include <vector>

#include "backup/source.h"
#include "etcd/api/server/api.h"
#include "etcd/hosting/corruption_check.h"
#include "etcd/hosting/flags.h"
#include "etcd/hosting/password_reset.h"
#include "etcd/hosting/usage_source.h"
#include "etcd/http/http_endpoints.h"
#include "etcd/service/auto_compaction.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/store_members.h"
#include "node/history/sent_messages.h"
#include "server/hosted_service.h"
#include "server/web_ui_context.h"
#include "usage/scanner.h"

namespace quorate::etcd {

class EtcdService final : public server::HostedService {
 public:
  /// `options` must be validated, and must outlive the service. `make_page` is null if the program has no web UI.
  EtcdService(const server::ServiceContext& context, const EtcdOptions& options, server::WebUiFactory make_page);
  ~EtcdService() override;
  EtcdService(const EtcdService&) = delete;
  EtcdService& operator=(const EtcdService&) = delete;

  [[nodiscard]] std::string name() const override { return "etcd"; }
  [[nodiscard]] bool owns_membership() const override { return true; }
  [[nodiscard]] Status open() override;
  void start(const std::function<void()>& ready) override;
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool has_pending_requests() const override;
  void shut_down() override;
  void close() override;

  [[nodiscard]] Status listen() override;
  void begin_graceful_stop() override;
  [[nodiscard]] bool has_clients() const override;
  [[nodiscard]] rpc::Handler* client_api() override;
  void add_operator_calls(service::OperatorCalls& calls) override;
  void add_metrics(server::Metrics& metrics) const override;
  void add_watches(admission::UsageTables& watches) const override;
  void add_load(std::vector<server::ServiceLoad>& services) const override;

 private:
  struct FrontEnd;

  [[nodiscard]] Status check_operator(const service::OperatorCaller& caller) const;
  [[nodiscard]] Result<ApiConfig> api_config();
  [[nodiscard]] Status open_ports(rpc::HttpHandler& http);
  [[nodiscard]] NodeReport report_node(std::uint64_t known_digest) const;
  [[nodiscard]] std::vector<http::ServiceCheck> check_other_services() const;
  void on_failed_save(std::uint64_t, const Error& error);
  void on_compacted(std::uint64_t, const AutoCompaction::Report& report);

  const server::ServiceContext context_;
  node::Node& node_;
  const EtcdOptions& options_;
  const server::WebUiFactory make_page_;
  /// File access for the directory of the saved key indexes; null if there is no such directory. This file system has
  /// its own I/O threads, so saving an index never delays the WAL.
  std::unique_ptr<env::FileSystem> index_files_;
  std::unique_ptr<history::SentMessages> sent_;
  std::unique_ptr<KvService> service_;
  std::unique_ptr<store::Store> store_;
  std::unique_ptr<AutoCompaction> compaction_;  ///< null without --auto-compaction-retention
  std::unique_ptr<CorruptionCheck> corruption_;
  std::unique_ptr<StoreMembers> members_;
  std::unique_ptr<FrontEnd> front_end_;
  std::unique_ptr<quorate::backup::Source> backup_source_;
  std::unique_ptr<UsageSource> usage_source_;
  std::unique_ptr<usage::Scanner> usage_scanner_;
  std::unique_ptr<PasswordReset> password_reset_;
};

}  // namespace quorate::etcd
