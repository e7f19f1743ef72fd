#pragma once
// The register of write-once keys as a product of the server. It runs on clusters without a log, has its own gRPC
// service, and is ready once a majority has responded.

#include <memory>

#include "server/product.h"

namespace quorate::write_once {

[[nodiscard]] std::unique_ptr<server::Product> make_register_product();

}  // namespace quorate::write_once
