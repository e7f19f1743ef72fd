#include "net/tls/allowed_names.h"

#include <utility>

namespace quorate::tls {

AllowedNames ReloadableNames::get() const {
  const std::lock_guard lock(mutex_);
  return names_;
}

void ReloadableNames::replace(AllowedNames names) {
  const std::lock_guard lock(mutex_);
  if (names == names_) {
    return;
  }
  names_ = std::move(names);
  for (const std::weak_ptr<const Subscriber>& subscription : subscribers_) {
    if (const std::shared_ptr<const Subscriber> subscriber = subscription.lock()) {
      (*subscriber)();
    }
  }
}

void ReloadableNames::subscribe(const std::shared_ptr<const Subscriber>& subscriber) {
  const std::lock_guard lock(mutex_);
  std::erase_if(subscribers_, [](const auto& subscription) { return subscription.expired(); });
  subscribers_.emplace_back(subscriber);
}

AllowedNames allowed_names_of(const Settings& settings) {
  return settings.reloadable_names != nullptr ? settings.reloadable_names->get()
                                              : AllowedNames{settings.allowed_cns, settings.allowed_hostnames};
}

void make_names_reloadable(Settings& settings) {
  settings.reloadable_names = std::make_shared<ReloadableNames>(allowed_names_of(settings));
}

Settings with_fixed_names(Settings settings, AllowedNames names) {
  settings.allowed_cns = std::move(names.common_names);
  settings.allowed_hostnames = std::move(names.hostnames);
  settings.reloadable_names = nullptr;
  return settings;
}

}  // namespace quorate::tls
