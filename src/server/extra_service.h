#pragma once
// The interface for programs with a service of their own: a replicated state, a front end for
// its clients, flags and metrics. docs/library/services.md explains it. examples/counter speaks HTTP, examples/tickets
// a protocol of its own.
//
// The product adds the flag --NAME-url, where the service listens.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "env/clock.h"
#include "net/rpc/server.h"
#include "server/product.h"
#include "service/replicated_service.h"

namespace quorate::server {

/// Lower numbers belong to the node and to Quorate's products.
inline constexpr GroupId kFirstExtraGroup{1'000'000};

/// Serves the clients of a service. It overrides on_request() for HTTP, or accept() for another protocol.
/// Owned by the node, on its loop.
class FrontEnd : public rpc::HttpHandler {
 public:
  void on_request(rpc::HttpRequest /*request*/, std::shared_ptr<rpc::HttpResponder> responder) override {
    responder->respond({.status = 404, .body = "this service has no pages\n"});
  }
  /// A client has connected. Returns the server's side of its connection, which gets the client's bytes and writes to
  /// `output`. Null if the client speaks HTTP.
  [[nodiscard]] virtual std::unique_ptr<rpc::Connection> accept(rpc::Output& /*output*/) { return nullptr; }
  /// Adds the service's own metrics, each time somebody reads /metrics.
  virtual void add_metrics(Metrics& /*metrics*/) const {}
};

struct ExtraService {
  std::string name;         ///< lower-case letters and hyphens
  std::string default_url;  ///< "http://127.0.0.1:8080"
  /// The same on all members, and never used for anything else; at least kFirstExtraGroup.
  GroupId group;
  /// The consensus protocol of the group: any that keeps a log. Empty: that of the cluster. A group keeps its protocol,
  /// so another one needs another group.
  std::string protocol{};
  service::ServiceMaker make;
  std::function<std::unique_ptr<FrontEnd>(service::ReplicatedService& service, const env::Clock& clock)> make_front_end;
  /// The names of these flags begin with the service's name. They are parsed before the service is created.
  Flags flags{};
};

[[nodiscard]] std::unique_ptr<Product> product_of(ExtraService service);

}  // namespace quorate::server
