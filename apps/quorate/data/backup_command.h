#pragma once
// `quorate backup`: saves the data of several services in a new folder, and deletes old folders. It is meant for
// schedulers that have no shell, such as a CronJob with the container image.

#include <span>
#include <string>

namespace quorate {

int backup_command(std::span<const std::string> arguments);

}  // namespace quorate
