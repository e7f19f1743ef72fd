#include "etcd/hosting/product.h"

#include <algorithm>
#include <utility>

#include "env/posix/loop.h"
#include "etcd/files/member_folder_import.h"
#include "etcd/files/member_folder_removal.h"
#include "etcd/files/old_data.h"
#include "etcd/hosting/jwt.h"
#include "etcd/hosting/log_retention_limit.h"
#include "etcd/hosting/service.h"

namespace quorate::etcd {
namespace {

class EtcdProduct final : public server::Product {
 public:
  explicit EtcdProduct(server::WebUiFactory make_page) : make_page_(std::move(make_page)) {}

  [[nodiscard]] server::Flags flags(server::ServerOptions& /*server*/) override { return etcd_flags(options_); }

  [[nodiscard]] Status complete(server::ServerOptions& server, server::EventLog& log) override {
    server.replication.log_catch_up_bytes = log_retention_limit(options_.quota_bytes());
    server.member.has_restored_data = has_restored_folder(server.member.data_dir);
    QUORATE_TRY(options_.auto_compaction());
    const DiscoveryOptions& discovery = options_.discovery;
    if (server.is_dry_run && !discovery.token.empty() && !discovery.endpoints.empty()) {
      log.warn("--check does not register with the discovery service, so it does not know the other members");
      return {};
    }
    return discover_members(discovery, server.member, log);
  }

  [[nodiscard]] Status check_files(const server::ServerOptions& server) const override {
    QUORATE_TRY(check_restored_folder(server.member));
    const Result<AuthTokenOptions> tokens = parse_auth_token(options_.auth_token);
    QUORATE_TRY(tokens);
    if (tokens->is_jwt) {
      const Result<std::unique_ptr<posix::EventLoop>> clock = posix::EventLoop::make();
      QUORATE_TRY(clock);
      QUORATE_TRY(Jwt::open(*tokens, **clock));
    }
    return {};
  }

  [[nodiscard]] std::vector<std::string> without_effect() const override {
    const std::string gates = options_.features.without_effect();
    return gates.empty() ? std::vector<std::string>() : std::vector{"--feature-gates: " + gates};
  }

  [[nodiscard]] std::string stored_peer_urls(const server::StoppedMember& stopped, NodeId member) const override {
    return read_peer_urls(stopped, member);
  }

  [[nodiscard]] Status migrate(const server::ServerOptions& server, migration::Peers& peers,
                               server::EventLog& log) override {
    return merge_multiple_stores(server.member, peers, log);
  }

  [[nodiscard]] Status prepare(const server::ServerOptions& server, std::span<server::Product* const> all,
                               server::EventLog& log) override {
    const OtherServices others{.are_wanted = std::ranges::any_of(all, &server::Product::is_wanted),
                               .name_of = [all](GroupId group) {
                                 return server::describe(group, all).value_or(health::ServiceReport()).name;
                               }};
    QUORATE_TRY(set_aside_if_removed(server.member, others, log));
    return take_over_restored_folder(server.member, others, log);
  }

  [[nodiscard]] Result<std::unique_ptr<server::HostedService>> make_service(
      const server::ServiceContext& context) override {
    if (context.protocol.keeps_log()) {
      return std::make_unique<EtcdService>(context, options_, make_page_);
    }
    return nullptr;
  }

 private:
  const server::WebUiFactory make_page_;
  EtcdOptions options_;
};

}  // namespace

std::unique_ptr<server::Product> make_etcd_product(server::WebUiFactory make_page) {
  return std::make_unique<EtcdProduct>(std::move(make_page));
}

}  // namespace quorate::etcd
