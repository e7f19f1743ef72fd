#include "zookeeper/hosting/kerberos_thread.h"

#include <atomic>
#include <string>
#include <utility>

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kJobBytes = 1024;  // approximate memory of a queued step, excluding its token

/// The state of one login, shared by the connection and the Kerberos thread. It lives until the thread has finished its
/// last step, even if the connection closes earlier.
struct OneLogin {
  OneLogin(std::shared_ptr<const kerberos::ServiceKey> key, Callback<SaslStep> callback)
      : login(std::move(key)), done(callback) {}

  kerberos::Login login;    ///< used only by the thread
  Callback<SaslStep> done;  ///< used only on the loop; empty once the connection has closed
  std::atomic<bool> is_abandoned = false;
};

SaslStep take_step(kerberos::Login& login, const std::string& token, const KerberosNames& names) {
  Result<std::optional<std::string>> response = login.respond(token);
  if (!response) {
    return {.failure = response.error().text.empty() ? "no reason" : response.error().text};
  }
  if (*response) {
    return {.response = std::move(*response)};
  }
  return {.user = names.user_of(login.client(), login.own_realm())};
}

}  // namespace

class KerberosThread::Client final : public KerberosLogin {
 public:
  Client(KerberosThread& thread, Callback<SaslStep> done)
      : thread_(thread), login_(std::make_shared<OneLogin>(thread.key_, done)) {}
  ~Client() override {
    login_->done = {};
    login_->is_abandoned = true;
  }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  bool advance(std::string token) override {
    const std::size_t bytes = token.size() + kJobBytes;
    if (*thread_.waiting_bytes_ + bytes > kMaxWaitingBytes) {
      return false;
    }
    *thread_.waiting_bytes_ += bytes;
    thread_.worker_.add([login = login_, token = std::move(token), names = thread_.names_, loop = thread_.loop_,
                         waiting_bytes = thread_.waiting_bytes_, bytes] {
      SaslStep step;
      if (!login->is_abandoned) {
        step = take_step(login->login, token, *names);
      }
      loop->post([login, step = std::move(step), bytes, waiting_bytes] {
        *waiting_bytes -= bytes;
        if (login->done) {
          login->done(step);
        }
      });
    });
    return true;
  }

 private:
  KerberosThread& thread_;
  const std::shared_ptr<OneLogin> login_;
};

KerberosThread::KerberosThread(std::shared_ptr<const kerberos::ServiceKey> key, KerberosNames names,
                               std::shared_ptr<posix::TaskRunner> loop)
    : key_(std::move(key)),
      names_(std::make_shared<const KerberosNames>(std::move(names))),
      loop_(std::move(loop)),
      worker_("kerberos") {}

std::unique_ptr<KerberosLogin> KerberosThread::begin(Callback<SaslStep> done) {
  return std::make_unique<Client>(*this, done);
}

}  // namespace quorate::zookeeper
