#include "net/rpc/gzip.h"

#include <algorithm>
#include <array>
#include <string_view>

#define ZLIB_CONST
#include <zlib.h>

#include "base/assert.h"
#include "base/text.h"

namespace quorate::rpc {
namespace {

constexpr int kGzipFormat = MAX_WBITS + 16;  // selects the gzip header and checksum
constexpr int kMemoryLevel = 8;              // zlib's default
constexpr std::size_t kStepInputBytes = 1U << 10;
constexpr std::size_t kStepOutputBytes = 16U << 10;

/// True if Accept-Encoding allows gzip: "gzip" or "gzip;q=0.5", but not "gzip;q=0".
bool accepts_gzip(const HttpRequest& request) {
  return std::ranges::any_of(split_items(request.header("accept-encoding"), ','), [](std::string_view coding) {
    const std::vector<std::string_view> parts = split_items(coding, ';');
    if (parts.empty() || !equals_ignore_case(parts[0], "gzip")) {
      return false;
    }
    return parts.size() == 1 || parts[1].find_first_of("123456789") != std::string_view::npos;
  });
}

}  // namespace

Decompressor::Decompressor() : stream_(std::make_unique<z_stream>()) {
  QUORATE_ASSERT(inflateInit2(stream_.get(), kGzipFormat) == Z_OK, "there is memory for zlib");
}

Decompressor::~Decompressor() { inflateEnd(stream_.get()); }

bool Decompressor::step(ByteView& input, std::string& output) {
  if (is_complete_) {  // another gzip member follows; Go accepts that too
    inflateReset(stream_.get());
  }
  std::array<char, kStepOutputBytes> bytes;
  const std::size_t offered = std::min(input.size(), kStepInputBytes);
  stream_->next_in = reinterpret_cast<const Bytef*>(input.data());
  stream_->avail_in = static_cast<uInt>(offered);
  stream_->next_out = reinterpret_cast<Bytef*>(bytes.data());
  stream_->avail_out = static_cast<uInt>(bytes.size());
  const int result = inflate(stream_.get(), Z_NO_FLUSH);
  input.remove_prefix(offered - stream_->avail_in);
  output.append(bytes.data(), bytes.size() - stream_->avail_out);
  is_complete_ = result == Z_STREAM_END;
  return is_complete_ || result == Z_OK;
}

std::string gzip(ByteView bytes) {
  z_stream stream{};
  // Use the fastest compression level, because compressing blocks the loop.
  QUORATE_ASSERT(deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipFormat, kMemoryLevel, Z_DEFAULT_STRATEGY) == Z_OK,
                 "there is memory for zlib");
  std::string packed(deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = reinterpret_cast<const Bytef*>(bytes.data());
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  QUORATE_ASSERT(deflate(&stream, Z_FINISH) == Z_STREAM_END, "zlib's bound holds", bytes.size());
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

HttpResponse gzip_if_accepted(const HttpRequest& request, HttpResponse response) {
  if (accepts_gzip(request)) {
    response.body = gzip(response.body);
    response.headers.emplace_back("Content-Encoding", "gzip");
  }
  return response;
}

}  // namespace quorate::rpc
