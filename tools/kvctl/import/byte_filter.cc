#include "tools/kvctl/import/byte_filter.h"

#include <bzlib.h>
#include <iconv.h>
#include <lzma.h>
#include <zlib.h>
#include <zstd.h>

#include <cerrno>
#include <cstdint>
#include <utility>

#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

constexpr uint64_t kXzMemoryMax = uint64_t{1} << 30;

absl::Status CannotUnpack(std::string_view kind) {
  return absl::InvalidArgumentError(fmt::format("the {} data is damaged", kind));
}

// The streams of zlib, bzip2 and xz name their buffers alike.
template <class Stream, class Run>
auto RunOn(Stream* stream, std::string_view* in, std::span<char>* out, Run run) {
  stream->next_in = reinterpret_cast<decltype(stream->next_in)>(const_cast<char*>(in->data()));
  stream->avail_in = static_cast<unsigned>(in->size());
  stream->next_out = reinterpret_cast<decltype(stream->next_out)>(out->data());
  stream->avail_out = static_cast<unsigned>(out->size());
  const auto result = run();
  in->remove_prefix(in->size() - stream->avail_in);
  *out = out->last(stream->avail_out);
  return result;
}

// Each filter continues after the end of a stream: compressed files may be joined by `cat`.
class GzipFilter final : public ByteFilter {
 public:
  GzipFilter() { inflateInit2(&stream_, MAX_WBITS + 16); }
  ~GzipFilter() override { inflateEnd(&stream_); }

  absl::StatusOr<bool> Step(std::string_view* in, std::span<char>* out) override {
    const int result = RunOn(&stream_, in, out, [this] { return inflate(&stream_, Z_NO_FLUSH); });
    if (result == Z_STREAM_END) {
      inflateReset(&stream_);
    } else if (result != Z_OK && result != Z_BUF_ERROR) {
      return CannotUnpack("gzip");
    }
    return result == Z_STREAM_END;
  }

 private:
  z_stream stream_{};
};

class Bzip2Filter final : public ByteFilter {
 public:
  Bzip2Filter() { BZ2_bzDecompressInit(&stream_, 0, 0); }
  ~Bzip2Filter() override { BZ2_bzDecompressEnd(&stream_); }

  absl::StatusOr<bool> Step(std::string_view* in, std::span<char>* out) override {
    const int result = RunOn(&stream_, in, out, [this] { return BZ2_bzDecompress(&stream_); });
    if (result == BZ_STREAM_END) {
      BZ2_bzDecompressEnd(&stream_);
      BZ2_bzDecompressInit(&stream_, 0, 0);
    } else if (result != BZ_OK) {
      return CannotUnpack("bzip2");
    }
    return result == BZ_STREAM_END;
  }

 private:
  bz_stream stream_{};
};

class XzFilter final : public ByteFilter {
 public:
  XzFilter() { Begin(); }
  ~XzFilter() override { lzma_end(&stream_); }

  absl::StatusOr<bool> Step(std::string_view* in, std::span<char>* out) override {
    const lzma_ret result =
        RunOn(&stream_, in, out, [this] { return lzma_code(&stream_, LZMA_RUN); });
    if (result == LZMA_STREAM_END) {
      Begin();
    } else if (result != LZMA_OK && result != LZMA_BUF_ERROR) {
      return CannotUnpack("xz");
    }
    return result == LZMA_STREAM_END;
  }

 private:
  // The next Step reports a failure.
  void Begin() {
    [[maybe_unused]] const lzma_ret begun = lzma_stream_decoder(&stream_, kXzMemoryMax, 0);
  }

  lzma_stream stream_{};
};

class ZstdFilter final : public ByteFilter {
 public:
  ~ZstdFilter() override { ZSTD_freeDStream(stream_); }

  absl::StatusOr<bool> Step(std::string_view* in, std::span<char>* out) override {
    ZSTD_inBuffer from{.src = in->data(), .size = in->size(), .pos = 0};
    ZSTD_outBuffer to{.dst = out->data(), .size = out->size(), .pos = 0};
    const size_t result = ZSTD_decompressStream(stream_, &to, &from);
    if (ZSTD_isError(result) != 0) {
      return absl::InvalidArgumentError(
          fmt::format("the zstd data cannot be unpacked: {}", ZSTD_getErrorName(result)));
    }
    in->remove_prefix(from.pos);
    *out = out->subspan(to.pos);
    return result == 0;
  }

 private:
  ZSTD_DStream* const stream_ = ZSTD_createDStream();
};

class IconvFilter final : public ByteFilter {
 public:
  IconvFilter(iconv_t converter, std::string encoding)
      : converter_(converter), encoding_(std::move(encoding)) {}
  ~IconvFilter() override { iconv_close(converter_); }

  absl::StatusOr<bool> Step(std::string_view* in, std::span<char>* out) override {
    char* from = const_cast<char*>(in->data());
    size_t from_left = in->size();
    char* to = out->data();
    size_t to_left = out->size();
    if (from_left > 0 &&
        iconv(converter_, &from, &from_left, &to, &to_left) == static_cast<size_t>(-1) &&
        errno == EILSEQ && from_left == in->size()) {
      return absl::InvalidArgumentError(fmt::format("it has bytes that are not {}", encoding_));
    }
    in->remove_prefix(in->size() - from_left);
    *out = out->last(to_left);
    return true;
  }

 private:
  iconv_t converter_;
  const std::string encoding_;
};

}  // namespace

std::unique_ptr<ByteFilter> UnpackerFor(std::string_view beginning) {
  if (beginning.starts_with("\x1f\x8b")) {
    return std::make_unique<GzipFilter>();
  }
  // A table may begin with "BZh", so the mark of the first block, or of the end, counts too.
  if (beginning.starts_with("BZh") && beginning.size() >= 8 &&
      (beginning.substr(4, 4) == "1AY&" || beginning.substr(4, 4) == "\x17rE8")) {
    return std::make_unique<Bzip2Filter>();
  }
  if (beginning.starts_with("\xfd\x37zXZ")) {
    return std::make_unique<XzFilter>();
  }
  if (beginning.starts_with("\x28\xb5\x2f\xfd") || beginning.starts_with("P*M\x18")) {
    return std::make_unique<ZstdFilter>();
  }
  return nullptr;
}

std::unique_ptr<ByteFilter> DecoderFor(const std::string& encoding) {
  iconv_t converter = iconv_open("UTF-8", encoding.c_str());
  return reinterpret_cast<intptr_t>(converter) == -1
             ? nullptr
             : std::make_unique<IconvFilter>(converter, encoding);
}

}  // namespace quorate::kvctl
