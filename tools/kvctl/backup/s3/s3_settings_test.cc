#include "tools/kvctl/backup/s3/s3_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/s3/aws_credentials.h"

namespace quorate::kvctl {
namespace {

using Variables = std::map<std::string, std::string>;

absl::StatusOr<S3Settings> SettingsWith(const std::string& url, Variables variables) {
  variables.insert({{"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "secret\n"}});
  return S3SettingsOf(url, {}, [variables](const char* name) mutable { return variables[name]; });
}

absl::StatusOr<S3Keys> KeysOf(absl::StatusOr<S3Settings> settings) {
  if (!settings.ok()) {
    return settings.status();
  }
  AwsConnection unused(LoadLibcurl().value(), &*settings);
  return AwsCredentials(&*settings, &unused).Get();
}

// The example "Get Bucket (List Objects)" of the Amazon S3 API Reference.
TEST(S3Test, SignsAsTheReferenceDoes) {
  const S3Request list{.method = "GET",
                       .host = "examplebucket.s3.amazonaws.com",
                       .path = "/",
                       .query = {{"prefix", "J"}, {"max-keys", "2"}},
                       .region = "us-east-1"};
  const S3Keys keys{.key_id = "AKIAIOSFODNN7EXAMPLE",
                    .secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
  EXPECT_THAT(
      SignedHeaders(list, keys, TimeOfText("2013-05-24T00:00:00Z")).back(),
      ::testing::EndsWith("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST(S3Test, TakesServerAndKeysFromTheVariables) {
  const S3Settings amazon =
      SettingsWith("s3://b/x/y", {{"AWS_DEFAULT_REGION", "eu-west-1"}}).value();
  EXPECT_EQ(S3Endpoint(amazon, amazon.region).host, "s3.eu-west-1.amazonaws.com");
  EXPECT_TRUE(amazon.bucket_in_host);
  EXPECT_FALSE(SettingsWith("s3://a.b", {})->bucket_in_host);
  EXPECT_EQ(amazon.prefix, "x/y/");
  EXPECT_EQ(KeysOf(amazon)->secret, "secret");
  EXPECT_EQ(SettingsWith("s3://b", {{"AWS_ENDPOINT_URL", "http://store:9000/"}})
                ->s3.value_or(HttpEndpoint())
                .host,
            "store:9000");
}

TEST(S3Test, FindsAmazonsHostsForEachKindOfRegionAndEndpoint) {
  const auto hosts = [](const char* region, const char* fips, const char* dual_stack) {
    const S3Settings settings =
        SettingsWith("s3://b", {{"AWS_REGION", region},
                                {"AWS_USE_FIPS_ENDPOINT", fips},
                                {"AWS_USE_DUALSTACK_ENDPOINT", dual_stack},
                                {"AWS_ENDPOINT_URL", "http://ignored"},
                                {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true"}})
            .value();
    return S3Endpoint(settings, region).host + " " + StsEndpoint(settings).host;
  };
  EXPECT_EQ(hosts("eusc-de-east-1", "", ""),
            "s3.eusc-de-east-1.amazonaws.eu sts.eusc-de-east-1.amazonaws.eu");
  EXPECT_EQ(hosts("cn-north-1", "false", "true"),
            "s3.dualstack.cn-north-1.amazonaws.com.cn sts.cn-north-1.api.amazonwebservices.com.cn");
  EXPECT_EQ(hosts("us-east-2", "True", ""),
            "s3-fips.us-east-2.amazonaws.com sts-fips.us-east-2.amazonaws.com");
  EXPECT_EQ(hosts("us-east-2", "true", "true"),
            "s3-fips.dualstack.us-east-2.amazonaws.com sts-fips.us-east-2.api.aws");
  EXPECT_EQ(hosts("us-gov-west-1", "true", ""),
            "s3-fips.us-gov-west-1.amazonaws.com sts.us-gov-west-1.amazonaws.com");
}

TEST(S3Test, RefusesWhatWouldChangeTheRequest) {
  for (const char* url : {"s3://", "s3:///x", "s3://b/../x", "s3://b//x", "s3://b?x", "s3://.."}) {
    EXPECT_FALSE(SettingsWith(url, {}).ok()) << url;
  }
  for (const auto& variable :
       std::vector<Variables::value_type>{{"AWS_ENDPOINT_URL", "store"},
                                          {"AWS_ENDPOINT_URL", "file://store"},
                                          {"AWS_ENDPOINT_URL", "https://user@store"},
                                          {"AWS_REGION", "x/y"},
                                          {"AWS_USE_FIPS_ENDPOINT", "yes"},
                                          {"AWS_SESSION_TOKEN", "a\r\nHost: b"},
                                          {"AWS_SECRET_ACCESS_KEY", ""}}) {
    EXPECT_FALSE(KeysOf(SettingsWith("s3://b", {variable})).ok()) << variable.second;
  }
}

}  // namespace

}  // namespace quorate::kvctl
