#include "server/front/http/http_request.h"

#include <gtest/gtest.h>

#include <chrono>
#include <utility>

#include "proto/error_detail.h"

namespace quorate {
namespace {

constexpr char kTagOfOnes[] = "\"31313131313131313131313131313131\"";
constexpr char kTagOfTwos[] = "\"32323232323232323232323232323232\"";

absl::StatusOr<HttpRequest> Translated(const std::string& method, const std::string& behind_keys,
                                       const std::string& headers = "") {
  return TranslateHttpRequest(*ParseHttpHead(method + " /v1/keyspaces/orders/keys" + behind_keys +
                                             " HTTP/1.1\r\n" + headers + "\r\n\r\n"));
}

template <class Call>
Call CallOf(const std::string& method, const std::string& behind_keys,
            const std::string& headers = "") {
  const auto request = Translated(method, behind_keys, headers);
  EXPECT_TRUE(request.ok()) << request.status();
  return request.ok() ? std::get<Call>(request->call) : Call();
}

std::string RefusedField(const std::string& method, const std::string& behind_keys,
                         const std::string& headers = "") {
  const auto request = Translated(method, behind_keys, headers);
  return request.ok() ? "none" : DetailOf(request.status())->field();
}

absl::StatusOr<HttpRequest> TranslatedWatch(const std::string& query,
                                            const std::string& headers = "",
                                            const std::string& method = "GET") {
  return TranslateHttpRequest(*ParseHttpHead(method + " /v1/keyspaces/orders/watch" + query +
                                             " HTTP/1.1\r\n" + headers + "\r\n\r\n"));
}

TEST(HttpRequestTest, AWatchTakesItsParametersAndTheLastEventIdBeforeResume) {
  const std::string query =
      "?key=k&prefix=p&begin=b&end=e&routing_key=r&from=now&fail_on_gap&keys_only&resume=31";
  const auto watch = std::get<kv::v1::WatchRequest>(TranslatedWatch(query)->call);
  EXPECT_EQ(watch.header().keyspace(), "orders");
  EXPECT_EQ(watch.key() + watch.prefix() + watch.begin() + watch.end() + watch.routing_key() +
                watch.resume_token(),
            "kpber1");
  EXPECT_TRUE(watch.from_now() && watch.fail_on_gap() && watch.keys_only());
  EXPECT_EQ(std::get<kv::v1::WatchRequest>(TranslatedWatch(query, "Last-Event-ID: 32")->call)
                .resume_token(),
            "2");
}

TEST(HttpRequestTest, AWatchRefusesWhatWouldMakeItAnotherOne) {
  const auto field = [](const absl::StatusOr<HttpRequest>& request) {
    return DetailOf(request.status()).value_or(kv::v1::ErrorDetail()).field();
  };
  EXPECT_EQ(field(TranslatedWatch("?key=")), "key");
  EXPECT_EQ(field(TranslatedWatch("?resume=")), "resume");
  EXPECT_EQ(field(TranslatedWatch("?resume=31", "Last-Event-ID: 3")), "Last-Event-ID");
  EXPECT_EQ(field(TranslatedWatch("?from=then")), "from");
  EXPECT_EQ(field(TranslatedWatch("?timeout=1s")), "query");
  EXPECT_EQ(field(TranslatedWatch("/k")), "path");
  EXPECT_EQ(field(TranslatedWatch("", "", "HEAD")), "method");
}

TEST(HttpRequestTest, AllBehindKeysIsTheKey) {
  const auto get = CallOf<kv::v1::GetRequest>("HEAD", "/a/keys/%2F+%00%3F/");
  EXPECT_EQ(get.key(), std::string("a/keys//+\0?/", 12));
  EXPECT_EQ(get.header().keyspace(), "orders");
  EXPECT_EQ(get.header().placement_epoch(), 0U);
  EXPECT_EQ(CallOf<kv::v1::GetRequest>("GET", "/").key(), "");  // and no scan
  EXPECT_EQ(RefusedField("GET", "/100%"), "key");
  EXPECT_EQ(RefusedField("GET", "et"), "path");
  EXPECT_EQ(RefusedField("POST", "/k"), "method");
  EXPECT_EQ(RefusedField("DELETE", ""), "method");
}

TEST(HttpRequestTest, TakesTheParametersOfItsKindAndNoOthers) {
  const auto request = Translated("GET", "/k?read=bounded&staleness_bound=2s&quorum=3&timeout=1m");
  ASSERT_TRUE(request.ok()) << request.status();
  const kv::v1::RequestHeader& header = std::get<kv::v1::GetRequest>(request->call).header();
  EXPECT_EQ(header.read_mode(), kv::v1::READ_MODE_BOUNDED);
  EXPECT_EQ(header.staleness_bound_ms(), 2000U);
  EXPECT_EQ(header.quorum(), kv::v1::QUORUM_SIZE_THREE);
  EXPECT_TRUE(request->timeout == std::chrono::minutes(1));
  for (const char* query : {"expires=5s", "read=any", "limit=1", "timeout=1s&timeout=1s", "a=%"}) {
    EXPECT_EQ(RefusedField("PUT", std::string("/k?") + query), "query") << query;
  }
  for (const char* time : {"", "5", "0s", "-1s", "61m", "18446744073709552s"}) {
    EXPECT_EQ(RefusedField("GET", std::string("/k?timeout=") + time), "timeout") << time;
  }
  EXPECT_EQ(RefusedField("GET", "/k?read=fast"), "read");
  EXPECT_EQ(RefusedField("GET", "?limit=0"), "limit");
  EXPECT_EQ(RefusedField("GET", "?prefix=a&end=b&after=a"), "prefix");
}

TEST(HttpRequestTest, ConditionsOfWritesGoIntoTheLog) {
  const auto condition = [](const std::string& header) {
    return CallOf<kv::v1::PutRequest>("PUT", "/k", header).condition();
  };
  const std::string ones = kTagOfOnes;
  EXPECT_TRUE(condition("If-None-Match: *").if_absent());
  EXPECT_EQ(condition("If-Match: " + ones).if_version(), std::string(16, '1'));
  EXPECT_EQ(condition("If-Match: \"a,b\", " + ones).if_version(), std::string(16, '1'));
  // Neither can ever match.
  EXPECT_EQ(condition("If-Match: W/" + ones).if_version(), std::string(16, '\xff'));
  EXPECT_EQ(condition("If-Match: \"other\"").if_version(), std::string(16, '\xff'));
  EXPECT_EQ(
      CallOf<kv::v1::DeleteRequest>("DELETE", "/k", "If-Match: " + ones).condition().if_version(),
      std::string(16, '1'));
}

TEST(HttpRequestTest, IfMatchWithAStarAsksThatTheKeyIsThere) {
  const auto asks = [](const auto& write) { return write.condition().if_present(); };
  EXPECT_TRUE(asks(CallOf<kv::v1::PutRequest>("PUT", "/k", "If-Match: *")));
  EXPECT_TRUE(asks(CallOf<kv::v1::DeleteRequest>("DELETE", "/k", "If-Match: *")));
  EXPECT_TRUE(asks(CallOf<kv::v1::TouchRequest>("PATCH", "/k", "If-Match: *")));
}

TEST(HttpRequestTest, ATtlIsATimeWithItsUnitOrNever) {
  const std::pair<std::string, uint64_t> times[] = {
      {"1ms", 1},          {"30s", 30'000},     {"30m", 1'800'000},
      {"12h", 43'200'000}, {"7d", 604'800'000}, {"36525d", 3'155'760'000'000},
      {"never", 0}};
  for (const auto& [text, ttl_ms] : times) {
    const auto put = CallOf<kv::v1::PutRequest>("PUT", "/k?ttl=" + text);
    EXPECT_TRUE(put.has_ttl_ms()) << text;
    EXPECT_EQ(put.ttl_ms(), ttl_ms);
  }
  const auto plain = CallOf<kv::v1::PutRequest>("PUT", "/k");
  EXPECT_FALSE(plain.has_ttl_ms());
  for (const char* text : {"", "0", "0s", "30", "-1s", "1.5h", "1h30m", "s", "soon", "36526d",
                           "18446744073709552s", "99999999999999999999ms"}) {
    EXPECT_EQ(RefusedField("PUT", std::string("/k?ttl=") + text), "ttl") << text;
    EXPECT_EQ(RefusedField("PATCH", std::string("/k?ttl=") + text), "ttl") << text;
  }
  EXPECT_EQ(RefusedField("GET", "/k?ttl=5s"), "query");
  EXPECT_EQ(RefusedField("DELETE", "/k?ttl=5s"), "query");
}

TEST(HttpRequestTest, APatchIsATouch) {
  const auto touch =
      CallOf<kv::v1::TouchRequest>("PATCH", "/k?ttl=2s", std::string("If-Match: ") + kTagOfOnes);
  EXPECT_EQ(touch.key(), "k");
  EXPECT_EQ(touch.ttl_ms(), 2000U);
  EXPECT_EQ(touch.condition().if_version(), std::string(16, '1'));
  const auto by_keyspace = CallOf<kv::v1::TouchRequest>("PATCH", "/k");
  EXPECT_FALSE(by_keyspace.has_ttl_ms());
  EXPECT_EQ(RefusedField("PATCH", "?ttl=2s"), "method");
  EXPECT_EQ(RefusedField("PATCH", "/k?ttl=2s", "Content-Length: 1"), "body");
  EXPECT_EQ(RefusedField("PATCH", "/k?ttl=2s", "If-None-Match: *"), "If-None-Match");
  EXPECT_EQ(RefusedField("PATCH", "/k?ttl=2s", "Quorate-Context: 63"), "quorate-context");
}

TEST(HttpRequestTest, OnLoopbackOnlyHostsThatDnsHasNoSayInAreServed) {
  const auto served = [](const std::string& host, const std::string& listen_address) {
    HttpHead head;
    head.headers["host"] = host;
    return CheckHttpHost(head, listen_address).ok();
  };
  for (const char* address : {"127.0.0.1:7403", "127.1.2.3:1", "localhost:7403", "[::1]:7403"}) {
    for (const char* host : {"127.0.0.1:7403", "10.0.0.1", "LocalHost:9", "[::1]", "[::1]:7403"}) {
      EXPECT_TRUE(served(host, address)) << host << " at " << address;
    }
    for (const char* host : {"a.example", "a.example:7403", "127.0.0.1.example:7403",
                             "localhost.example", "notlocalhost"}) {
      EXPECT_FALSE(served(host, address)) << host << " at " << address;
    }
    EXPECT_TRUE(CheckHttpHost(HttpHead(), address).ok());
  }
  EXPECT_TRUE(served("a.example", "0.0.0.0:7403"));
  EXPECT_TRUE(served("a.example", "[::]:7403"));
}

TEST(HttpRequestTest, WhatCannotBeHonouredIsRefused) {
  const std::string ones = kTagOfOnes;
  for (const std::string& tags : {std::string(), std::string(","), ones.substr(1, 32), ones + ones,
                                  ones + "," + kTagOfTwos}) {
    EXPECT_EQ(RefusedField("PUT", "/k", "If-Match: " + tags), "If-Match") << tags;
  }
  EXPECT_EQ(RefusedField("PUT", "/k", "If-None-Match: " + ones), "If-None-Match");
  EXPECT_EQ(RefusedField("PUT", "/k", "If-None-Match: *\r\nIf-Match: " + ones), "If-None-Match");
  EXPECT_EQ(RefusedField("DELETE", "/k", "If-None-Match: *"), "If-None-Match");
  EXPECT_EQ(RefusedField("GET", "", "If-Match: " + ones), "if-match");
  EXPECT_EQ(RefusedField("PUT", "/k", "If-Unmodified-Since: x"), "If-Unmodified-Since");
  EXPECT_EQ(RefusedField("PUT", "/k", "Content-Range: bytes 0-1/4"), "Content-Range");
  EXPECT_EQ(RefusedField("PUT", "/k", "Content-Length: 1\r\nContent-Encoding: gzip"),
            "Content-Encoding");
  EXPECT_EQ(RefusedField("PUT", "/k", "Quorate-Ttl: 5s"), "quorate-ttl");
  EXPECT_EQ(RefusedField("DELETE", "/k", "Quorate-Context:"), "Quorate-Context");
  EXPECT_EQ(RefusedField("GET", "/k", "Quorate-Session:"), "Quorate-Session");
  EXPECT_EQ(RefusedField("GET", "/k?read=session"), "Quorate-Session");
  EXPECT_EQ(RefusedField("GET", "/k?read=session", "Quorate-Session: new"), "none");
  EXPECT_EQ(RefusedField("GET", "/k?read=session", "Quorate-Session: linearizable"), "none");
  EXPECT_EQ(RefusedField("GET", "", "Content-Length: 1"), "body");
  EXPECT_EQ(RefusedField("PUT", "/k", "Content-Length: 16777216"), "none");
  EXPECT_EQ(RefusedField("PUT", "/k", "Content-Length: 16777217"), "value");
}

TEST(HttpRequestTest, AScanGoesOnBehindAKeyWithinItsBounds) {
  const auto bounds = [](const std::string& query) {
    const auto scan = CallOf<kv::v1::ScanRequest>("GET", "?" + query);
    return scan.prefix() + "|" + scan.begin() + "|" + scan.end();
  };
  const std::string zero(1, '\0');
  EXPECT_EQ(bounds("prefix=a+b%2B&after="), "a b+||");
  EXPECT_EQ(bounds("prefix=a%FF&after=a%FF1"),
            "|a\xff"
            "1" +
                zero + "|b");
  EXPECT_EQ(bounds("begin=m&end=p&after=a"), "|m|p");
  EXPECT_EQ(bounds("begin=m&end=p&after=z"), "|p|p");
  EXPECT_EQ(
      CallOf<kv::v1::ScanRequest>("GET", "?prefix={a}&after={a}1&routing_key=a").routing_key(),
      "a");
  // Behind a key of the greatest length there is none that begins with it.
  const std::string most(4095, 'k');
  EXPECT_EQ(bounds("after=" + most + "a"), "|" + most + "b|");
  const std::string last(4096, '\xff');
  EXPECT_EQ(bounds("after=" + last), "|" + last + "|" + last);
}

}  // namespace
}  // namespace quorate
