#include "zookeeper/hosting/kerberos_thread.h"

#include <string>
#include <utility>

namespace quorate::zookeeper {
namespace {

/// The state of one login, shared by the connection and the Kerberos thread. A step that has begun keeps it, even if
/// the connection closes meanwhile.
struct OneLogin {
  OneLogin(std::shared_ptr<const kerberos::ServiceKey> key, Callback<SaslStep> callback)
      : login(std::move(key)), done(callback) {}

  kerberos::Login login;    ///< used only by the thread
  Callback<SaslStep> done;  ///< used only on the loop; empty once the connection has closed
  std::string token;        ///< set on the loop before a step, and taken by that step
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
  ~Client() override { login_->done = {}; }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  void advance(std::string token) override {
    login_->token = std::move(token);
    thread_.worker_.add([waiting = std::weak_ptr(login_), names = thread_.names_, loop = thread_.loop_] {
      const std::shared_ptr<OneLogin> login = waiting.lock();
      if (login == nullptr) {
        return;
      }
      loop->post([login, step = take_step(login->login, std::exchange(login->token, {}), *names)] {
        if (login->done) {
          login->done(step);
        }
      });
    });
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
