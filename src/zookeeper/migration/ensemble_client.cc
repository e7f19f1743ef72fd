#include "zookeeper/migration/ensemble_client.h"

#include <array>
#include <charconv>
#include <utility>

#include "base/text.h"
#include "env/address.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper::migration {
namespace {

constexpr std::int32_t kSessionTimeoutMs = 10'000;

Result<client::Socket> connect(const std::string& server, int timeout_ms) {
  const Result<client::Endpoint> endpoint = client::Endpoint::parse(server);
  QUORATE_TRY(endpoint);
  return client::connect_to(*endpoint, timeout_ms);
}

std::string receive_all(const client::Socket& socket) {
  std::string text;
  std::array<char, 4096> part{};
  while (const std::size_t size = socket.receive(part)) {
    text.append(part.data(), size);
  }
  return text;
}

}  // namespace

Result<EnsembleClient> EnsembleClient::open(std::vector<std::string>& servers, int timeout_ms) {
  Error reason{ErrorCode::io, "no server specified"};
  for (auto server = servers.begin(); server != servers.end(); ++server) {
    Result<client::Socket> socket = connect(*server, timeout_ms);
    if (!socket) {
      reason = socket.error();
      continue;
    }
    EnsembleClient link(std::move(*socket), *server);
    tree::JuteWriter request;
    request.int32(0);
    request.int64(0);
    request.int32(kSessionTimeoutMs);
    request.int64(0);
    request.buffer(std::string(tree::kPasswordBytes, '\0'));
    request.boolean(false);
    const Status sent = link.send(request.view());
    const Result<std::string> opened = sent ? link.receive() : std::unexpected(sent.error());
    if (opened) {
      std::rotate(servers.begin(), server, server + 1);
      return link;
    }
    reason = opened.error();
  }
  return std::unexpected(reason);
}

EnsembleClient::~EnsembleClient() {
  if (socket_.get() >= 0) {
    static_cast<void>(send_request(std::to_underlying(tree::Operation::close_session), {}));
  }
}

Status EnsembleClient::send(std::string_view frame) {
  tree::JuteWriter out;
  out.buffer(frame);
  return socket_.send_all(out.view()) ? Status() : fail(ErrorCode::io, server_ + " has closed the connection");
}

Result<std::string> EnsembleClient::receive() {
  const auto exactly = [this](std::size_t size) {
    std::string bytes(size, '\0');
    std::size_t got = 0;
    while (got < size) {
      const std::size_t more = socket_.receive(std::span(bytes).subspan(got));
      if (more == 0) {
        return std::string();
      }
      got += more;
    }
    return bytes;
  };
  const std::string head = exactly(4);
  const std::int32_t size = tree::JuteReader(head).int32();
  std::string frame = size > 0 ? exactly(static_cast<std::size_t>(size)) : std::string();
  return frame.empty() ? Result<std::string>(fail(ErrorCode::io, server_ + " does not respond"))
                       : Result<std::string>(std::move(frame));
}

Result<EnsembleClient::Response> EnsembleClient::send_request(std::int32_t operation, std::string_view body) {
  tree::JuteWriter request;
  request.int32(++last_xid_);
  request.int32(operation);
  request.encoded(body);
  QUORATE_TRY(send(request.view()));
  const Result<std::string> frame = receive();
  QUORATE_TRY(frame);
  tree::JuteReader in(*frame);
  static_cast<void>(in.int32());
  static_cast<void>(in.int64());
  const std::int32_t error = in.int32();
  return Response{error, std::string(in.rest())};
}

namespace {

Status refused(std::string_view what, std::string_view path, std::int32_t error) {
  const std::string reason = error == std::to_underlying(tree::ErrorCode::no_auth)
                                 ? "NoAuth. Create /quorate-move yourself, with all permissions for world:anyone"
                                 : "error " + std::to_string(error);
  return fail(ErrorCode::invalid,
              "ZooKeeper refuses to " + std::string(what) + " " + std::string(path) + ": " + reason);
}

}  // namespace

Result<std::optional<std::string>> EnsembleClient::get(std::string_view path) {
  tree::JuteWriter body;
  body.string(path);
  body.boolean(false);
  const Result<Response> response = send_request(std::to_underlying(tree::Operation::get_data), body.view());
  QUORATE_TRY(response);
  if (response->error == std::to_underlying(tree::ErrorCode::no_node)) {
    return std::nullopt;
  }
  if (response->error != 0) {
    return std::unexpected(refused("read", path, response->error).error());
  }
  return std::string(tree::JuteReader(response->body).string());
}

Result<std::vector<std::string>> EnsembleClient::children(std::string_view path) {
  tree::JuteWriter body;
  body.string(path);
  body.boolean(false);
  const Result<Response> response = send_request(std::to_underlying(tree::Operation::get_children), body.view());
  QUORATE_TRY(response);
  std::vector<std::string> names;
  tree::JuteReader in(response->body);
  for (std::size_t left = response->error == 0 ? in.count(4) : 0; left > 0; --left) {
    names.emplace_back(in.string());
  }
  return names;
}

Status EnsembleClient::put(std::string_view path, std::string_view data) {
  tree::JuteWriter change;
  change.string(path);
  change.buffer(data);
  change.int32(-1);
  const Result<Response> changed = send_request(std::to_underlying(tree::Operation::set_data), change.view());
  QUORATE_TRY(changed);
  if (changed->error != std::to_underlying(tree::ErrorCode::no_node)) {
    return changed->error == 0 ? Status() : refused("write", path, changed->error);
  }
  tree::JuteWriter creation;
  creation.string(path);
  creation.buffer(data);
  creation.encoded(tree::encode_acl({{std::to_underlying(tree::Permission::all), {"world", "anyone"}}}));
  creation.int32(0);
  const Result<Response> created = send_request(std::to_underlying(tree::Operation::create), creation.view());
  QUORATE_TRY(created);
  if (created->error == std::to_underlying(tree::ErrorCode::node_exists)) {
    return put(path, data);  // another member has created it meanwhile
  }
  return created->error == 0 ? Status() : refused("create", path, created->error);
}

Status EnsembleClient::replace(std::string_view path, std::string_view before, std::string_view data) {
  tree::JuteWriter question;
  question.string(path);
  question.boolean(false);
  const Result<Response> response = send_request(std::to_underlying(tree::Operation::get_data), question.view());
  QUORATE_TRY(response);
  tree::JuteReader in(response->body);
  if (response->error != 0 || in.string() != before) {
    return fail(ErrorCode::busy, std::string(path) + " has changed");
  }
  for (int i = 0; i < 4; ++i) {
    static_cast<void>(in.int64());  // skip the Stat's czxid, mzxid, ctime and mtime
  }
  tree::JuteWriter change;
  change.string(path);
  change.buffer(data);
  change.int32(in.int32());  // the znode's version
  const Result<Response> changed = send_request(std::to_underlying(tree::Operation::set_data), change.view());
  QUORATE_TRY(changed);
  return changed->error == 0 ? Status() : fail(ErrorCode::busy, std::string(path) + " has changed");
}

Result<std::size_t> connections_of(const std::string& server, int timeout_ms) {
  const Result<client::Socket> socket = connect(server, timeout_ms);
  if (!socket && socket.error().code != ErrorCode::connection_refused) {
    return fail(ErrorCode::io, socket.error().text + ": if it is permanently down, remove it from --from");
  }
  if (!socket) {
    return 0;
  }
  const std::string text = socket->send_all("srvr") ? receive_all(*socket) : "";
  if (text.empty()) {
    return fail(ErrorCode::io,
                server + " is running but does not respond, so it may have clients: try again, or stop it");
  }
  constexpr std::string_view kLabel = "Connections: ";
  const std::size_t found = text.find(kLabel);
  if (found == std::string::npos) {
    return text.contains("not currently serving")
               ? Result<std::size_t>(0)
               : fail(ErrorCode::invalid, server +
                                              " does not report its connections: srvr must be in its "
                                              "4lw.commands.whitelist");
  }
  std::size_t count = 0;
  std::from_chars(text.data() + found + kLabel.size(), text.data() + text.size(), count);
  return count == 0 ? 0 : count - 1;
}

std::vector<std::string> quorum_addresses(std::string_view config) {
  std::vector<std::string> addresses;
  for (const std::string_view line : split(config, '\n')) {
    const std::size_t equals = line.find('=');
    if (!line.starts_with("server.") || equals == std::string_view::npos) {
      continue;
    }
    const std::string_view value = line.substr(equals + 1);
    if (const std::string_view address = env::leading_address(value); address != value) {
      addresses.emplace_back(address);
    }
  }
  return addresses;
}

}  // namespace quorate::zookeeper::migration
