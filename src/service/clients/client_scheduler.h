#pragma once
// The name under which ZooKeeper's frontend knows the admission. That frontend uses Admission::requests directly.

#include "service/clients/admission.h"

namespace quorate::service {

using ClientScheduler = Admission;

}  // namespace quorate::service
