#pragma once
// A user name and password, and the auth token that the cluster issued for them.
//
// All connections of a command share it, so that the command logs in once. May be used by several threads.

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace quorate::client {

/// The client on whose behalf a program calls, as that program has seen it.
struct ForwardedClient {
  std::string remote{};
  std::string common_name{};  ///< of its certificate
};

class Login {
 public:
  Login(std::string user, std::string password) : user_(std::move(user)), password_(std::move(password)) {}

  /// Creates a Login for requests on behalf of another user. `token` is that user's token, or empty if the user has not
  /// logged in. Such requests never authenticate with the program's own certificate. After a login without a quorum,
  /// `member_tokens` replaces `token`: each member gets only its own, by Endpoint::authority().
  [[nodiscard]] static std::shared_ptr<Login> forwarded(std::string token, ForwardedClient client = {},
                                                        std::map<std::string, std::string> member_tokens = {}) {
    auto login = std::make_shared<Login>("", "");
    login->token_ = std::move(token);
    login->member_tokens_ = std::move(member_tokens);
    login->forward_for(std::move(client));
    return login;
  }
  /// Makes all requests count as those of `client`. Call it before the first request.
  void forward_for(ForwardedClient client) {
    is_forwarded_ = true;
    forwarded_client_ = std::move(client);
  }
  /// The token that a forwarded request to this member carries.
  [[nodiscard]] std::string forwarded_token(const std::string& authority) const;
  [[nodiscard]] bool is_forwarded() const { return is_forwarded_; }
  [[nodiscard]] const ForwardedClient& forwarded_client() const { return forwarded_client_; }

  /// The same user, for another cluster.
  [[nodiscard]] std::shared_ptr<Login> without_token() const { return std::make_shared<Login>(user_, password_); }
  [[nodiscard]] const std::string& user() const { return user_; }
  [[nodiscard]] std::string user_and_password() const { return user_ + ":" + password_; }
  /// Returns the login request, an encoded etcdserverpb.AuthenticateRequest.
  [[nodiscard]] std::string request() const;

  /// The auth token; empty until a login has succeeded.
  [[nodiscard]] std::string token() const {
    const std::scoped_lock lock(mutex_);
    return token_;
  }
  /// Stores the auth token from `response`, an encoded etcdserverpb.AuthenticateResponse.
  void handle_response(std::string_view response);
  [[nodiscard]] static std::string token_in(std::string_view response);

 private:
  const std::string user_;
  const std::string password_;
  bool is_forwarded_ = false;
  ForwardedClient forwarded_client_;
  std::map<std::string, std::string> member_tokens_;
  mutable std::mutex mutex_;
  std::string token_;
};

}  // namespace quorate::client
