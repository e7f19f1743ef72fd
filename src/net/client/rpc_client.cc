#include "net/client/rpc_client.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <vector>

#include "base/text.h"

namespace quorate::client {
namespace {

constexpr std::size_t kPrefixBytes = 5;  // a gRPC message begins with a compression flag and its length
constexpr std::uint32_t kStreamWindowBytes = 1U << 20;
constexpr std::int32_t kConnectionWindowBytes = 4 << 20;

constexpr std::string_view kStatusOk = "0";
constexpr std::string_view kStatusPermissionDenied = "7";
constexpr std::string_view kStatusUnimplemented = "12";
constexpr std::string_view kStatusUnauthenticated = "16";

/// etcd and gRPC use one status for many errors, so their texts are part of their interface.
constexpr std::pair<std::string_view, ErrorCode> kEtcdRefusals[] = {
    {"unknown service ", ErrorCode::unknown_service},
    {"user name is empty", ErrorCode::login_required},
    {"invalid auth token", ErrorCode::login_expired},
    {"revision of auth store is old", ErrorCode::login_expired},
    {"authentication failed", ErrorCode::wrong_password},
    {"permission denied", ErrorCode::permission_denied},
    {"authentication is not enabled", ErrorCode::auth_disabled},
    {"user name already exists", ErrorCode::name_taken},
    {"role name already exists", ErrorCode::name_taken},
    {"too many learner", ErrorCode::too_many_learners},
};

/// They have the same status as refusals that come before a change, such as "no leader".
constexpr std::string_view kEtcdUnknownOutcomes[] = {"etcdserver: request timed out", "etcdserver: server stopped"};

/// These do not say which permission is missing. Quorate's own denials do.
constexpr std::string_view kEtcdDenials[] = {"etcdserver: permission denied", "auth: permission denied"};

constexpr std::string_view kDescribePath = "/quorate.v1.Membership/Describe";

/// True for the methods that a member serves from its own state, even without a quorum.
bool takes_local_token(std::string_view path) {
  return path == kDescribePath || path == "/quorate.v1.Operator/Inspect" ||
         path == "/etcdserverpb.Maintenance/Snapshot";
}

/// Returns the message preceded by gRPC's five-byte prefix.
std::string framed(std::string_view message) {
  std::string result(1, '\0');
  for (int shift = 24; shift >= 0; shift -= 8) {
    result.push_back(static_cast<char>((message.size() >> shift) & 0xFF));
  }
  return result.append(message);
}

nghttp2_nv field(std::string_view name, std::string_view value) {
  // nghttp2 only reads the bytes, although its type is not const.
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

ErrorCode code_of_refusal(std::string_view status, std::string_view message) {
  for (const std::string_view package : {"etcdserver: ", "auth: ", "membership: "}) {
    message.remove_prefix(message.starts_with(package) ? package.size() : 0);
  }
  for (const auto& [begins, code] : kEtcdRefusals) {
    if (message.starts_with(begins)) {
      return code;
    }
  }
  if (status == kStatusPermissionDenied) {
    return ErrorCode::permission_denied;
  }
  if (status == kStatusUnauthenticated) {
    return ErrorCode::login_expired;
  }
  return ErrorCode::refused;
}

bool may_take_effect(const Error& error) {
  const auto matches = [message = error.cause()](std::string_view begins) { return message.starts_with(begins); };
  return error.code == ErrorCode::no_response || std::ranges::any_of(kEtcdUnknownOutcomes, matches);
}

RpcClient::RpcClient(Socket socket, const Endpoint& endpoint)
    : socket_(std::move(socket)),
      authority_(endpoint.authority()),
      scheme_(endpoint.security == nullptr ? "http" : "https"),
      login_(endpoint.login),
      operator_login_(bytes_to_hex(endpoint.operator_login)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_closed);
  nghttp2_session_client_new(&session_, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
}

RpcClient::~RpcClient() { nghttp2_session_del(session_); }

Status RpcClient::call(std::string_view path, std::string_view message, const OnMessage& on_message) {
  if (login_ == nullptr) {
    return call_with({}, path, message, on_message);
  }
  if (login_->is_forwarded()) {
    return call_with(login_->forwarded_token(authority_), path, message, on_message);
  }
  const std::string known = token_for(path);
  if (known.empty()) {
    QUORATE_TRY(log_in_for(path));
  }
  Status done = call_with(token_for(path), path, message, on_message);
  // A token becomes invalid when it was not used for some minutes, or when users have changed.
  if (!done && !known.empty() && done.error().code == ErrorCode::login_expired) {
    QUORATE_TRY(log_in_for(path));
    done = call_with(token_for(path), path, message, on_message);
  }
  return done;
}

Result<std::string> RpcClient::log_in() {
  QUORATE_TRY(log_in_for(kDescribePath));
  return token_for(kDescribePath);
}

std::string RpcClient::token_for(std::string_view path) const {
  return takes_local_token(path) && !local_token_.empty() ? local_token_ : login_->token();
}

Status RpcClient::log_in_for(std::string_view path) {
  local_token_.clear();
  if (!takes_local_token(path)) {
    return log_in_to_cluster(QuorumWait::usual);
  }
  if (Status done = log_in_to_cluster(QuorumWait::brief); done || done.error().code != ErrorCode::refused) {
    return done;
  }
  if (Status done = log_in_to_member(); done || status_ != kStatusUnimplemented) {
    return done;
  }
  // The server is etcd.
  Status done = log_in_to_cluster(QuorumWait::usual);
  if (!done && !done.error().lacks_rights()) {
    return fail(ErrorCode::refused, authority_ + " is running, but cannot log anyone in without a quorum",
                "see docs/operating/disaster-recovery.md#quorum-loss");
  }
  return done;
}

Status RpcClient::log_in_to_member() {
  const Status done = call_with({}, "/quorate.v1.Operator/Login", login_->request(), [this](std::string_view response) {
    local_token_ = Login::token_in(response);
    return Status();
  });
  if (done || done.error().code == ErrorCode::auth_disabled) {
    return {};
  }
  if (done.error().code == ErrorCode::wrong_password) {
    return std::unexpected(
        done.error().with_advice("the member checked this without a quorum, and may not know a new password"));
  }
  return done;
}

Status RpcClient::log_in_to_cluster(QuorumWait wait) {
  const auto keep_token = [this](std::string_view response) {
    login_->handle_response(response);
    return Status();
  };
  const Status done = call_with({}, "/etcdserverpb.Auth/Authenticate", login_->request(), keep_token, wait);
  if (done || done.error().code != ErrorCode::auth_disabled) {
    return done;
  }
  login_->handle_response({});  // etcd 3.4 refuses an old token even while authentication is disabled
  return {};
}

Status RpcClient::call_with(std::string_view token, std::string_view path, std::string_view message,
                            const OnMessage& on_message, QuorumWait wait) {
  body_ = framed(message);
  sent_ = 0;
  on_message_ = &on_message;
  received_.clear();
  taken_ = {};
  status_.clear();
  text_.clear();
  has_response_ = false;
  std::vector<nghttp2_nv> headers = {field(":method", "POST"),
                                     field(":scheme", scheme_),
                                     field(":path", path),
                                     field(":authority", authority_),
                                     field("content-type", "application/grpc"),
                                     field("te", "trailers")};
  if (!token.empty()) {
    headers.push_back(field("token", token));
  }
  if (wait == QuorumWait::brief) {
    headers.push_back(field("hasleader", "true"));
    headers.push_back(field("grpc-timeout", "2S"));
    headers.push_back(field("quorate-stays", "true"));  // a member that is behind would close the connection
  }
  std::string forwarded_name;
  if (login_ != nullptr && login_->is_forwarded()) {
    forwarded_name = bytes_to_hex(login_->forwarded_client().common_name);
    headers.push_back(field("quorate-forwarded-for", login_->forwarded_client().remote));
    headers.push_back(field("quorate-forwarded-certificate", forwarded_name));
    // Mark the request as etcd's gateway does, so that the node does not use our client certificate as the user's
    // identity.
    headers.push_back(field("grpcgateway-accept", "application/json"));
  } else if (!operator_login_.empty()) {
    headers.push_back(field("quorate-login", operator_login_));
  }
  nghttp2_data_provider body{};
  body.read_callback = read_body;
  if (nghttp2_submit_request(session_, nullptr, headers.data(), headers.size(), &body, nullptr) < 0) {
    return fail(ErrorCode::io, authority_ + " accepts no more requests on this connection");
  }
  while (!has_response_ && taken_) {
    if (!send_pending() || !receive_some()) {
      return taken_ ? fail(ErrorCode::no_response, authority_ + " closed the connection or did not respond") : taken_;
    }
  }
  if (taken_ && status_ != kStatusOk) {
    const Error refusal{code_of_refusal(status_, text_), status_.empty() ? "no status" : text_};
    return std::unexpected(refusal.with_context(authority_ + " refused").with_advice(advice_for(refusal.code, path)));
  }
  return taken_;
}

std::string RpcClient::advice_for(ErrorCode code, std::string_view path) const {
  if (code == ErrorCode::unknown_service) {
    return "its cluster uses a different --consensus, or it is not Quorate";
  }
  if (code == ErrorCode::login_required) {
    return "authentication is enabled: log in with --user NAME:PASSWORD, or set ETCDCTL_USER";
  }
  const bool is_denied = std::ranges::count(kEtcdDenials, text_) != 0;
  if (is_denied && path == kDescribePath && login_ == nullptr) {
    return "the certificate's common name is not a user. Any user will do: create it with `etcdctl user add NAME "
           "--no-password`, or log in with --user NAME:PASSWORD";
  }
  if (is_denied && !path.starts_with("/etcdserverpb.KV/")) {
    return (login_ == nullptr ? "the certificate's user" : "user " + login_->user()) +
           " needs the root role for this operation";
  }
  return "";
}

bool RpcClient::send_pending() {
  std::string bytes;
  const std::uint8_t* part = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &part)) > 0;) {
    bytes.append(reinterpret_cast<const char*>(part), static_cast<std::size_t>(size));
  }
  return socket_.send_all(bytes);
}

bool RpcClient::receive_some() {
  std::array<char, 65536> block;
  const std::size_t got = socket_.receive(block);
  return got > 0 && nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(block.data()), got) ==
                        static_cast<ssize_t>(got);
}

/// Passes every complete message to on_message.
Status RpcClient::deliver_messages() {
  std::string_view rest = received_;
  while (rest.size() >= kPrefixBytes) {
    std::size_t size = 0;
    for (std::size_t i = 1; i < kPrefixBytes; ++i) {
      size = size << 8 | static_cast<unsigned char>(rest[i]);
    }
    if (rest[0] != 0 || size > max_message_bytes_) {
      return fail(ErrorCode::invalid, authority_ + " sent a message of " + std::to_string(size) +
                                          " bytes, or a compressed one; the limit is " +
                                          std::to_string(max_message_bytes_));
    }
    if (rest.size() < kPrefixBytes + size) {
      break;
    }
    QUORATE_TRY((*on_message_)(rest.substr(kPrefixBytes, size)));
    rest.remove_prefix(kPrefixBytes + size);
  }
  received_.erase(0, received_.size() - rest.size());
  return {};
}

int RpcClient::on_header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name, std::size_t name_size,
                         const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* self) {
  const std::string_view key(reinterpret_cast<const char*>(name), name_size);
  const std::string_view text(reinterpret_cast<const char*>(value), value_size);
  auto& client = *static_cast<RpcClient*>(self);
  if (key == "grpc-status") {
    client.status_ = text;
  } else if (key == "grpc-message") {
    client.text_ = text;
  }
  return 0;
}

int RpcClient::on_data(nghttp2_session*, std::uint8_t, std::int32_t, const std::uint8_t* bytes, std::size_t size,
                       void* self) {
  auto& client = *static_cast<RpcClient*>(self);
  client.received_.append(reinterpret_cast<const char*>(bytes), size);
  client.taken_ = client.deliver_messages();
  return client.taken_ ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

int RpcClient::on_closed(nghttp2_session*, std::int32_t, std::uint32_t, void* self) {
  static_cast<RpcClient*>(self)->has_response_ = true;
  return 0;
}

ssize_t RpcClient::read_body(nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t room, std::uint32_t* flags,
                             nghttp2_data_source*, void* self) {
  auto& client = *static_cast<RpcClient*>(self);
  const std::size_t size = std::min(room, client.body_.size() - client.sent_);
  std::memcpy(to, client.body_.data() + client.sent_, size);
  client.sent_ += size;
  if (client.sent_ == client.body_.size()) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
  }
  return static_cast<ssize_t>(size);
}

Result<std::string> call_node(const std::string& endpoint, std::string_view path, std::string_view message,
                              int timeout_ms, const Security& security) {
  const Result<Endpoint> where = Endpoint::parse(endpoint, security);
  QUORATE_TRY(where);
  Result<Socket> socket = connect_to(*where, timeout_ms);
  QUORATE_TRY(socket);
  std::string response;
  const Status done = RpcClient(std::move(*socket), *where).call(path, message, [&response](std::string_view one) {
    response = one;
    return Status();
  });
  return done ? Result<std::string>(std::move(response)) : std::unexpected(done.error());
}

}  // namespace quorate::client
