#include "server/storage/value_record.h"

#include <gtest/gtest.h>

#include <random>

namespace quorate {
namespace {

ValueRecord SampleEnvelope() {
  return {.version = Version::Make(1, 2, 3),
          .expiry_us = 4,
          .key_hash = 5,
          .follows = {},
          .transaction = {},
          .value = "hi"};
}

TEST(EnvelopeTest, GivesBackWhatWasPutIn) {
  const Version followed = Version::Make(1, 1, 7);
  for (const std::string& value : {std::string(), std::string("x"), std::string(1 << 20, '\0')}) {
    ValueRecord envelope = SampleEnvelope();
    envelope.follows = followed;
    envelope.transaction = "txn";
    envelope.value = value;
    const std::string bytes = EncodeValueRecord(envelope);
    const auto decoded = DecodeValueRecord(bytes);
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    EXPECT_EQ(decoded->version, envelope.version);
    EXPECT_EQ(decoded->expiry_us, 4u);
    EXPECT_EQ(decoded->key_hash, 5u);
    EXPECT_EQ(decoded->follows, followed);
    EXPECT_EQ(decoded->transaction, "txn");
    EXPECT_EQ(decoded->value, value);
  }
}

// Stored data rests on it.
TEST(EnvelopeTest, BytesAreFixed) {
  std::string hex;
  for (const char byte : EncodeValueRecord(SampleEnvelope())) {
    constexpr char kDigits[] = "0123456789abcdef";
    hex += kDigits[(byte >> 4) & 15];
    hex += kDigits[byte & 15];
  }
  EXPECT_EQ(hex,
            "01"
            "00000100000000000000020000000003"
            "0000000000000004"
            "00"
            "0000000000000005"
            "00"
            "00"
            "6869"
            "22a7cc00");
}

TEST(EnvelopeTest, EveryFlippedBitIsNoticed) {
  const std::string good = EncodeValueRecord(SampleEnvelope());
  for (size_t bit = 0; bit < good.size() * 8; ++bit) {
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_EQ(DecodeValueRecord(bad).status().code(), absl::StatusCode::kDataLoss) << bit;
  }
}

TEST(EnvelopeTest, EveryTruncationIsNoticed) {
  const std::string good = EncodeValueRecord(SampleEnvelope());
  for (size_t size = 0; size < good.size(); ++size) {
    EXPECT_EQ(DecodeValueRecord(good.substr(0, size)).status().code(), absl::StatusCode::kDataLoss);
  }
}

TEST(EnvelopeTest, AnyBytesAreAnsweredWithoutACrash) {
  std::mt19937 random(1);
  for (int round = 0; round < 20000; ++round) {
    std::string bytes(random() % 80, '\0');
    for (char& byte : bytes) {
      byte = static_cast<char>(random());
    }
    EXPECT_FALSE(DecodeValueRecord(bytes).ok());
  }
}

TEST(EnvelopeTest, ThePartsAroundAValueGiveTheSameBytes) {
  for (const size_t size : {0, 100, 100'000}) {
    const std::string value(size, 'v');
    const auto [head, tail] = EncodeAroundValue({.expiry_us = 7, .value = value});
    EXPECT_EQ(head + value + tail, EncodeValueRecord({.expiry_us = 7, .value = value}));
  }
}

}  // namespace
}  // namespace quorate
