#include "cluster/wrong_port.h"

#include <array>
#include <memory>
#include <optional>
#include <string_view>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "net/client/http/http_client.h"
#include "net/client/tcp_connect.h"
#include "net/peer/framing/frame.h"
#include "net/peer/handshake.h"

namespace quorate {
namespace {

constexpr int kProbeTimeoutMs = 1000;

/// The first bytes that the port sends in response to `request`. Empty if it sends none.
std::string probe_port(const client::Endpoint& endpoint, std::string_view request) {
  const Result<client::Socket> socket = client::connect_to(endpoint, kProbeTimeoutMs);
  std::array<char, 4096> block{};
  const std::size_t size = socket && socket->send_all(request) ? socket->receive(block) : 0;
  return std::string(block.data(), size);
}

bool is_tls_port(client::Endpoint endpoint) {
  const auto security = std::make_shared<client::Security>();
  security->skip_verify = true;  // safe, because nothing is sent after the handshake
  endpoint.security = security;
  return client::connect_to(endpoint, kProbeTimeoutMs).has_value();
}

/// Detects a peer port by sending it a members request, as a joining node does.
bool is_peer_port(const client::Endpoint& endpoint) {
  const Buffer body = Buffer::adopt(peer::encode_members_request(""));
  peer::Frame frame;
  frame.type = peer::FrameType::members_request;
  frame.sender = Incarnation(1);
  peer::FrameBatch batch;
  batch.add(frame, {&body, 1});
  peer::FrameReader reader(1U << 20);
  reader.add(Buffer::adopt(probe_port(endpoint, batch.chunks().front().view())));
  return reader.next(frame) == peer::FrameReader::Found::frame;
}

/// Detects a ZooKeeper port by its response to `srvr`, which is either "Zookeeper version: ..." or "This ZooKeeper
/// instance is not currently serving requests".
bool is_zookeeper_port(const client::Endpoint& endpoint) { return probe_port(endpoint, "srvr").contains("eeper "); }

bool is_tikv_port(const client::Endpoint& endpoint) {
  const std::optional<client::HttpResult> response = client::http_get(endpoint, "/pd/api/v1/regions", kProbeTimeoutMs);
  return response && response->status == 200;
}

/// Why the port rejects this client's certificate; empty if it does not. In TLS 1.3 the server's alert arrives after
/// the handshake, so a call sees only a closed connection.
std::string probe_certificate(const client::Endpoint& endpoint) {
  const Result<client::Socket> socket = client::connect_to(endpoint, kProbeTimeoutMs);
  std::array<char, 1> byte{};
  ERR_clear_error();
  const bool has_failed = socket && socket->receive(byte) == 0;
  const int reason = has_failed ? ERR_GET_REASON(ERR_peek_last_error()) : 0;
  ERR_clear_error();
  const std::string certificate = "the client certificate '" + endpoint.security->cert_file + "'";
  switch (reason) {
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: return "requires a client certificate: give --cert and --key";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED: return "rejects " + certificate + ", which has expired: renew it";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return "rejects " + certificate + ": use one from a certificate authority in the member's --trusted-ca-file";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: return "rejects " + certificate + ": the member's log says why";
    default: return "";
  }
}

}  // namespace

std::optional<std::chrono::seconds> probe_certificate_validity(client::Endpoint endpoint) {
  if (endpoint.security == nullptr) {
    return std::nullopt;
  }
  const auto security = std::make_shared<client::Security>(*endpoint.security);
  security->skip_verify = true;  // safe, because nothing is sent after the handshake
  endpoint.security = security;
  const Result<client::Socket> socket = client::connect_to(endpoint, kProbeTimeoutMs);
  return socket ? socket->certificate_validity() : std::nullopt;
}

Error explain_wrong_port(const std::string& endpoint, const client::Security& security, Error error) {
  const Result<client::Endpoint> target = client::Endpoint::parse(endpoint, security);
  if (!target) {
    return error;
  }
  const auto wrong_port = [&endpoint](const char* kind) {
    return Error{ErrorCode::io, endpoint + " is " + kind}.with_advice(
        "--endpoints needs the client URL of a member, by default on port 2379");
  };
  const bool closes_plaintext = target->security == nullptr && error.code == ErrorCode::no_response;
  if (error.code == ErrorCode::unknown_service && is_tikv_port(*target)) {
    error = wrong_port("a port for TiKV clients");
  } else if (closes_plaintext && is_tls_port(*target)) {
    error = {ErrorCode::io,
             endpoint + " requires TLS: give --cacert, and --cert and --key if it requires a client certificate"};
  } else if (closes_plaintext && is_peer_port(*target)) {
    error = wrong_port("a peer port");
  } else if (closes_plaintext && is_zookeeper_port(*target)) {
    error = wrong_port("a port for ZooKeeper clients");
  } else if (target->security != nullptr && error.code == ErrorCode::no_response) {
    if (const std::string rejection = probe_certificate(*target); !rejection.empty()) {
      error = {ErrorCode::refused, endpoint + " " + rejection};
    }
  } else if (error.code == ErrorCode::io) {
    if (const auto validity = probe_certificate_validity(*target); validity && validity->count() <= 0) {
      error = Error{ErrorCode::io, endpoint + ": the server's certificate has expired"}.with_advice(
          "renew the files named by --cert-file and --key-file; no restart is needed");
    }
  }
  return error;
}

}  // namespace quorate
