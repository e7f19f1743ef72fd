quorate_library(quorate_rpc DEPS quorate_codec quorate_env quorate_base LIBS nghttp2::nghttp2 OpenSSL::Crypto ZLIB::ZLIB)
