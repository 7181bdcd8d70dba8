#include "server/front/http/http_answer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/error_detail.h"

namespace quorate {
namespace {

kv::v1::GetResponse PageAsValue() {
  kv::v1::GetResponse response;
  response.set_value("<html>");
  response.mutable_header()->set_version("1");
  return response;
}

TEST(HttpAnswerTest, OnlyWhatMayHaveBeenDoneIs504AndItAsksForNoRetry) {
  for (int number = 1; number < kv::v1::Reason_ARRAYSIZE; ++number) {
    const auto reason = static_cast<kv::v1::Reason>(number);
    const HttpAnswer refused =
        HttpErrorAnswer(MakeError(reason, kv::v1::OUTCOME_NOT_DONE, "why"), /*writes=*/true);
    EXPECT_EQ(refused.headers.at("Quorate-Outcome"), "not-done");
    EXPECT_TRUE(refused.status >= 400 && refused.status != 504) << number;
    const HttpAnswer unknown =
        HttpErrorAnswer(MakeError(reason, kv::v1::OUTCOME_UNKNOWN, "why"), /*writes=*/true);
    EXPECT_EQ(unknown.headers.at("Quorate-Outcome"), "unknown");
    EXPECT_EQ(unknown.status, 504);
    EXPECT_FALSE(unknown.headers.contains("Retry-After"));
  }
  EXPECT_EQ(HttpErrorAnswer(absl::UnavailableError("no detail"), /*writes=*/true).status, 504);
  EXPECT_EQ(HttpErrorAnswer(absl::UnavailableError("no detail"), /*writes=*/false).status, 503);
}

TEST(HttpAnswerTest, ARefusalSaysWhyAndWhenToComeBack) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_QUEUE_FULL);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_retry_delay_ms(1001);
  const HttpAnswer answer = HttpErrorAnswer(MakeError(detail, "\"full\""), /*writes=*/true);
  EXPECT_EQ(answer.status, 429);
  EXPECT_EQ(answer.headers.at("Retry-After"), "2");
  EXPECT_EQ(answer.body, R"({"reason":"QUEUE_FULL","outcome":"not-done","message":"\"full\"",)"
                         R"("retry_delay_ms":1001})"
                         "\n");
}

TEST(HttpAnswerTest, ConditionsOfAGetAreJudgedByWhatItRead) {
  const HttpTags same{.any = false, .versions = {"0", "1"}};
  const HttpTags other{.any = false, .versions = {"2"}};
  const auto status = [](std::optional<HttpTags> if_match, std::optional<HttpTags> if_none_match) {
    const HttpAnswer answer = HttpGetAnswer({if_match, if_none_match}, PageAsValue());
    EXPECT_EQ(answer.headers.at("ETag"), "\"31\"");
    EXPECT_EQ(answer.body == "<html>", answer.status == 200);
    return answer.status;
  };
  EXPECT_EQ(status(same, other), 200);
  EXPECT_EQ(status(std::nullopt, same), 304);
  EXPECT_EQ(status(other, same), 412);
  EXPECT_EQ(status(HttpTags{.any = true, .versions = {}}, std::nullopt), 200);
}

TEST(HttpAnswerTest, AFalseConditionShowsTheValueThatItMet) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_CONDITION_FALSE);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  const auto body = [&] { return HttpErrorAnswer(MakeError(detail, "no"), /*writes=*/true).body; };
  EXPECT_THAT(body(), testing::EndsWith("\"no\"}\n"));
  detail.set_current_value("");
  EXPECT_THAT(body(), testing::EndsWith("\"no\",\"current_value\":\"\"}\n"));
  detail.set_current_value("\xff");
  EXPECT_THAT(body(), testing::EndsWith("\"no\",\"current_value_b64\":\"/w==\"}\n"));
}

TEST(HttpAnswerTest, OnlyAKeyThatExpiresTellsItsTimeLeft) {
  kv::v1::GetResponse response = PageAsValue();
  EXPECT_FALSE(HttpGetAnswer({}, response).headers.contains("Quorate-Ttl-Ms"));
  response.set_ttl_ms(5'000'000'000);
  EXPECT_EQ(HttpGetAnswer({}, response).headers.at("Quorate-Ttl-Ms"), "5000000000");
  kv::v1::ScanResponse page;
  page.add_entries()->set_ttl_ms(7);
  page.add_entries();
  EXPECT_EQ(HttpScanLines(page, /*keys_only=*/true),
            "{\"key\":\"\",\"ttl_ms\":7,\"version\":\"\"}\n{\"key\":\"\",\"version\":\"\"}\n");
}

TEST(HttpAnswerTest, AValueIsNeverAPage) {
  const HttpAnswer answer = HttpGetAnswer({}, PageAsValue());
  EXPECT_EQ(answer.headers.at("Content-Type"), "application/octet-stream");
  EXPECT_EQ(answer.headers.at("X-Content-Type-Options"), "nosniff");
}

TEST(HttpAnswerTest, SiblingsAreNeitherOneValueNorUnchanged) {
  kv::v1::GetResponse response = PageAsValue();
  response.add_siblings("\xff");
  response.set_context("c");
  const HttpAnswer answer =
      HttpGetAnswer({std::nullopt, HttpTags{.any = false, .versions = {"1"}}}, response);
  EXPECT_EQ(answer.status, 409);
  EXPECT_FALSE(answer.headers.contains("ETag"));
  EXPECT_EQ(answer.headers.at("Quorate-Context"), "63");
  EXPECT_THAT(answer.body,
              testing::HasSubstr(R"("value":"<html>","siblings":[{"value_b64":"/w=="}]})"));
}

}  // namespace
}  // namespace quorate
