#pragma once
// The HTTP endpoints of the port: the part of PD's HTTP API that only reads, and TiKV's /status and /config.
//
// The JSON has PD's field names. It omits statistics that this server does not keep.
// Owned by the Api, on the loop.

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "net/rpc/server.h"
#include "ranges/tikv/pd_responses.h"

namespace quorate::ranges::tikv {

class HttpApi final : public rpc::HttpHandler {
 public:
  HttpApi(Context& context, const PdResponses& pd);
  ~HttpApi() override;
  HttpApi(const HttpApi&) = delete;
  HttpApi& operator=(const HttpApi&) = delete;

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  class RegionList;

  /// `path` is relative to /pd/api/v1. Returns nullopt if there is no such endpoint.
  [[nodiscard]] std::optional<rpc::HttpResponse> get(std::string_view path, bool is_hex) const;
  [[nodiscard]] rpc::HttpResponse leader() const;
  [[nodiscard]] std::string safe_timestamps() const;
  [[nodiscard]] std::string members() const;
  [[nodiscard]] std::string health() const;
  /// All stores, or the one with the id `only`.
  [[nodiscard]] rpc::HttpResponse stores(std::optional<NodeId> only) const;
  [[nodiscard]] rpc::HttpResponse region(const std::optional<RangeView>& view) const;
  [[nodiscard]] std::string replication() const;
  [[nodiscard]] std::string config() const;

  Context& context_;
  const PdResponses& pd_;
  std::list<RegionList> lists_;
};

}  // namespace quorate::ranges::tikv
