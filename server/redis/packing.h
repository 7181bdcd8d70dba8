// The numbers and strings within the records of collections.
#ifndef SERVER_REDIS_PACKING_H_
#define SERVER_REDIS_PACKING_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::redis {

// Appends a varint.
inline void PackNumber(uint64_t number, std::string* out) {
  for (; number >= 0x80; number >>= 7) {
    out->push_back(static_cast<char>(number | 0x80));
  }
  out->push_back(static_cast<char>(number));
}

// Appends the length and then the bytes.
inline void PackBytes(std::string_view bytes, std::string* out) {
  PackNumber(bytes.size(), out);
  out->append(bytes);
}

// Appends the number's low bytes in big-endian order, so that they sort as numbers do.
inline void PackOrdered(uint64_t number, std::string* out, size_t bytes = 8) {
  while (bytes-- > 0) {
    out->push_back(static_cast<char>(number >> (8 * bytes)));
  }
}

// Reads what was packed. Past the end it returns zeros and empty strings, and is no longer ok.
class Unpacker {
 public:
  explicit Unpacker(std::string_view packed) : rest_(packed) {}

  uint64_t Number() {
    uint64_t number = 0;
    for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      number |= uint64_t{byte & 0x7FU} << shift;
      if (byte < 0x80) {
        return number;
      }
    }
    ok_ = false;
    return 0;
  }
  std::string_view Bytes() { return Take(Number()); }
  uint64_t Ordered(size_t bytes = 8) {
    uint64_t number = 0;
    for (const char byte : Take(bytes)) {
      number = number << 8 | static_cast<uint8_t>(byte);
    }
    return number;
  }

  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  std::string_view Take(uint64_t bytes) {
    ok_ = ok_ && bytes <= rest_.size();
    const std::string_view taken = rest_.substr(0, ok_ ? bytes : 0);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_PACKING_H_
