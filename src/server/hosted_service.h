#pragma once
// The server's view of a service: a node::Service (node/context/service.h) plus a frontend with ports, metrics and web
// UI handlers.
//
// Call order: open(), listen(), start(); then begin_graceful_stop(), shut_down() and close(), which destroys the
// frontend. Owned by the node; runs on its loop.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "admission/admission.h"
#include "admission/port/connection_limit.h"
#include "consensus/contract/protocol.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/server.h"
#include "node/node.h"
#include "server/config/options.h"
#include "server/logging/audit_log.h"
#include "server/logging/event_log.h"
#include "server/metrics/load_report.h"
#include "server/metrics/metrics.h"
#include "server/process/node_resources.h"
#include "server/ui/api.h"
#include "service/operator_call.h"

namespace quorate::server {

/// The dependencies that the server provides to its services. They outlive the services.
struct ServiceContext {
  node::Node& node;
  const consensus::Protocol& protocol;  ///< the cluster's protocol
  const MemberOptions& member;
  const PeerOptions& peers;
  const ClientOptions& clients;
  NodeResources& resources;
  EventLog& log;
  AuditLog& audit_log;  ///< writes to the server log, unless `is_audited`
  bool is_audited;      ///< --audit-log-output is set
  rpc::ClientMemory& client_memory;
  admission::ConnectionLimit& connections;
  admission::Admission& admission;
  std::function<std::string()> metrics;                    ///< the text of /metrics
  std::function<ui::ApiHandlers()> ui_handlers;            ///< the web UI handlers of all services
  std::function<service::OperatorCalls()> operator_calls;  ///< the operator calls of all services
  /// The gRPC API of the client URLs, for a service that offers it on its own port too. Valid from that service's
  /// listen() until its release_client_api().
  std::function<rpc::Handler*()> client_api;
  /// The product that has private data sets these in make_service(), even if its service does not run on this node.
  std::shared_ptr<service::OperatorRights> operator_rights = std::make_shared<service::OperatorRights>();
};

/// The client-facing side of a service.
class ServiceFrontend {
 public:
  virtual ~ServiceFrontend() = default;

  [[nodiscard]] virtual Status listen() = 0;
  /// Stops accepting connections, and asks connected clients to disconnect.
  virtual void begin_graceful_stop() = 0;
  [[nodiscard]] virtual bool has_clients() const = 0;
  virtual void add_metrics(Metrics& metrics) const = 0;
  virtual void add_load(std::vector<ServiceLoad>& /*services*/) const {}
  virtual void add_watches(admission::UsageTables& /*watches*/) const {}
  /// For a service that decides itself who may see its load. `login`: NAME:PASSWORD, or empty.
  virtual void add_usage_rights(const service::OperatorCaller& /*caller*/, ByteView /*login*/,
                                admission::UsageRights& /*rights*/) {}
  virtual void add_ui_handlers(ui::ApiHandlers& /*parts*/) const {}
  /// Adds this service's operator calls, which the member serves on its client port. Called after open().
  virtual void add_operator_calls(service::OperatorCalls& /*calls*/) {}
  /// See ServiceContext::client_api. Null unless this service listens on the client URLs.
  [[nodiscard]] virtual rpc::Handler* client_api() { return nullptr; }
  /// Called before any service is closed.
  virtual void release_client_api() {}
};

class HostedService : public node::Service, public ServiceFrontend {};

}  // namespace quorate::server
