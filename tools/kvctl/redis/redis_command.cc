#include <algorithm>
#include <csignal>
#include <string>

#include "common/tls/tls_material.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/process/signals.h"
#include "tools/kvctl/redis/copy_run.h"

namespace quorate::kvctl {
namespace {

struct RedisEndFlags {
  std::string url;
  std::string password_file;
  TlsPaths tls;
};

struct RedisCopyFlags {
  RedisEndFlags from;
  RedisEndFlags to;
  RedisCopyPlan plan;
};

// It never uses --token-file, which would send Quorate's token to the other server too.
absl::StatusOr<RedisUrl> ResolveRedisEnd(const Context& context, const std::string& name,
                                         const RedisEndFlags& flags) {
  auto url = ParseRedisUrl(flags.url);
  if (!url.ok()) {
    return UsageError(name + ": " + std::string(url.status().message()));
  }
  if (!flags.tls.empty() && !url->options.tls) {
    return UsageError(name + " has flags for TLS, so it must begin with rediss://");
  }
  const client::Credentials& own = context.options().credentials;
  url->options.tls_paths =
      flags.tls.empty() ? TlsPaths{own.ca_file, own.cert_file, own.key_file} : flags.tls;
  if (!flags.password_file.empty()) {
    ASSIGN_OR_RETURN(const std::string text, ReadSmallFile(flags.password_file));
    url->options.password = text.substr(0, text.find_first_of("\r\n"));
  }
  return url;
}

absl::Status RunRedisCopy(Context& context, const RedisCopyFlags& flags) {
  RedisCopyPlan plan = flags.plan;
  ASSIGN_OR_RETURN(plan.from, ResolveRedisEnd(context, "FROM_URL", flags.from));
  ASSIGN_OR_RETURN(plan.to, ResolveRedisEnd(context, "TO_URL", flags.to));
  if (!plan.to.names_database) {
    plan.to.options.database = plan.from.options.database;
  } else if (!plan.from.names_database) {
    return UsageError("TO_URL names a database, so FROM_URL must name one too, such as /0");
  }
  // The usual timeout is meant for one request, and is shorter than a failover of Redis.
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(context.options().timeout);
  plan.patience = context.options().typed_flags.contains("--timeout")
                      ? timeout
                      : std::max(timeout, plan.patience);
  plan.from.options.timeout = plan.to.options.timeout = plan.patience / 3;
  if (!CatchSignals({SIGINT, SIGTERM, SIGHUP})) {
    return absl::ResourceExhaustedError("no file descriptors are left");
  }
  RedisCopyRun run(&context, plan);
  absl::Status status = run.Run();
  const std::string message(status.message());
  switch (IsCommandError(status) ? absl::StatusCode::kOk : status.code()) {
    case absl::StatusCode::kUnavailable:
      return CommandError(kExitUnreachable, ReasonName(client::Reason::kUnreachable), message);
    case absl::StatusCode::kUnauthenticated:
      return CommandError(kExitNotAuthorised, ReasonName(client::Reason::kNotAuthorised), message);
    case absl::StatusCode::kCancelled:
      context.Notify("interrupted", message);
      EndBySignal(run.last_signal());
    default:
      return status;
  }
}

void AddRedisEndFlags(Command& command, const std::string& prefix, const char* end,
                      RedisEndFlags& flags) {
  command.Flag(prefix + "password-file FILE", &flags.password_file,
               fmt::format("the password or token for the {}", end));
  command.Flag(prefix + "cacert FILE", &flags.tls.ca,
               fmt::format("--cacert for the {} alone", end));
  command.Flag(prefix + "key FILE", &flags.tls.key, fmt::format("--key for the {} alone", end));
  command.Flag(prefix + "cert FILE", &flags.tls.cert, fmt::format("--cert for the {} alone", end))
      .Needs(prefix + "key");
}

}  // namespace

void AddRedisCommand(Command& parent) {
  Command& redis = parent.Add("redis", "Move data from and to Redis");
  auto& flags = redis.NewFlags<RedisCopyFlags>();
  Command& copy =
      redis.Add("copy", "Copy keys between Redis servers or Redis keyspaces", RunRedisCopy, flags);
  copy.Argument("FROM_URL", &flags.from.url,
                "the source: redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]");
  copy.Argument("TO_URL", &flags.to.url, "the target; for Quorate, USER is the keyspace");
  copy.Flag("--match PATTERN", &flags.plan.pattern, "only the keys that match, as in SCAN")
      .NotEmpty()
      .NoEnvironment();
  copy.Flag("--follow", &flags.plan.follows, "keep copying the keys that change, until Ctrl-C")
      .NoEnvironment();
  copy.Flag("--delete", &flags.plan.deletes, "delete the target's keys that the source lacks")
      .NoEnvironment();
  copy.Flag("--verify", &flags.plan.verifies, "copy nothing, and list the keys that differ")
      .Excludes({"--follow", "--delete"})
      .NoEnvironment();
  AddRedisEndFlags(copy, "--from-", "source", flags.from);
  AddRedisEndFlags(copy, "--to-", "target", flags.to);
  copy.examples = {
      {"kvctl redis copy redis://old redis://jobs:@node1",
       "copy all databases into the keyspace jobs"},
      {"kvctl redis copy redis://old redis://jobs:@node1 --follow", "also copy later changes"},
      {"kvctl redis copy redis://old redis://jobs:@node1 --verify", "check the copy"}};
}

}  // namespace quorate::kvctl
