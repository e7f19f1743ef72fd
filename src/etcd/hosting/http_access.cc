#include "etcd/hosting/http_access.h"

#include <cerrno>
#include <string>
#include <string_view>
#include <utility>

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include "env/posix/system_error.h"
#include "env/posix/unix_socket.h"
#include "etcd/api/grpc_errors.h"
#include "etcd/api/operator_check.h"
#include "etcd/api/token_user.h"
#include "net/rpc/http_target.h"
#include "net/tls/certificate_files.h"

namespace quorate::etcd {
namespace {

bool is_only_for_servers(const std::string& certificate_file) {
  // An unreadable file is reported when the listener starts.
  const Result<std::vector<tls::Certificate>> chain = tls::read_authorities(certificate_file, "");
  return chain && (X509_get_extended_key_usage(chain->front().get()) & (XKU_SSL_CLIENT | XKU_ANYEKU)) == 0;
}

}  // namespace

void MonitoringEndpoints::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  if (quorate::http::parse_target(request.target).path.starts_with("/debug/")) {
    responder->respond({.status = 404, .body = "404 page not found\n"});
  } else {
    pages_.on_request(std::move(request), std::move(responder));
  }
}

void ZnodeUiAccess::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  if (quorate::http::is_for_web_ui(request.target) &&
      quorate::http::parse_target(request.target).path == "/ui/data/znode") {
    const std::string token = sessions_->credentials_of(request).token;
    const Client visitor = client_of_token(token, service_, token_signer_, clock_.now(), Instant::max());
    const service::Response auth_result = authorizer_.check(Authorizer::Subject::maintenance, visitor);
    if (auth_result.outcome != service::Outcome::ok) {
      const bool is_denied = auth_result.outcome == service::Outcome::failed;
      const std::string_view reason = is_denied ? "only a user with the root role may view znodes here"
                                                : status_of(auth_result.outcome, store::Failure::none).text;
      responder->respond({.status = is_denied ? 403 : 503, .body = std::string(reason) + "\n"});
      return;
    }
    const service::OperatorCaller caller{.is_local_root = true,
                                         .user = service_.store().auth().is_enabled() ? visitor.user.view() : "",
                                         .remote = request.remote,
                                         .login = login_in_token(token)};
    if (!check_operator_(caller)) {
      responder->respond({.status = 403,
                          .body = "to view znodes here, log in as ZooKeeper's superuser, or with a login from the "
                                  "members' --zookeeper-backup-users\n"});
      return;
    }
  }
  page_.on_request(std::move(request), std::move(responder));
}

std::optional<server::Url> avoid_server_certificate(const tls::Settings& clients, const tls::Settings& peer,
                                                    const std::string& data_dir, server::EventLog& log,
                                                    server::WebUiContext& place) {
  if (!clients.needs_client_certificate() || !is_only_for_servers(place.security.cert_file)) {
    return std::nullopt;
  }
  if (peer.has_certificate()) {
    const bool has_own = !peer.client_cert_file.empty();
    place.security.cert_file = has_own ? peer.client_cert_file : peer.cert_file;
    place.security.key_file = has_own ? peer.client_key_file : peer.key_file;
  }
  const server::Url socket{"unix", data_dir + "/page.sock"};
  if (socket.host.size() > posix::kMaxSocketPathBytes) {
    log.warn("the web UI may show no data: the certificate in --cert-file is valid only for servers",
             {{"next", "use a certificate that is valid for clients too, or a shorter --data-dir"}});
    return std::nullopt;
  }
  place.endpoint = socket.address();
  return socket;
}

Status keep_private(const server::Url& socket) {
  return ::chmod(socket.host.c_str(), 0600) == 0
             ? Status()
             : std::unexpected(posix::system_error("restrict '" + socket.host + "'", errno));
}

}  // namespace quorate::etcd
