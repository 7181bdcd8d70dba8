// Session: MULTI, and the commands that it does not queue.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/front/resp/error_replies.h"
#include "server/front/resp/session.h"
#include "server/front/resp/session_call.h"
#include "server/front/resp/session_commands.h"

namespace quorate::resp {

using redis::CommandSpec;

bool Session::TakeControl(const CommandSpec& spec) {
  const std::string_view name = spec.name;
  const bool in_multi = transaction_ != nullptr;
  if (name == "quit") {
    subscriber_.Leave();
    Answer(kOkReply);
    DropInput();
  } else if (name == "reset") {
    subscriber_.Leave();
    transaction_ = nullptr;
    Unwatch();
    client_ = {.id = client_.id,
               .since = client_.since,
               .caller = first_caller_,
               .keyspace = port_->options().keyspace,
               .kill = client_.kill,
               .unblock = client_.unblock};
    port_->Publish(client_);
    ReadView(port_->options().view().get());
    Answer("+RESET\r\n");
  } else if (in_multi && (name == "multi" || name == "watch")) {
    Answer(name == "multi" ? "-ERR MULTI calls can not be nested\r\n"
                           : "-ERR WATCH inside MULTI is not allowed\r\n");
  } else if (!in_multi && (name == "exec" || name == "discard")) {
    Answer(fmt::format("-ERR {} without MULTI\r\n", redis::UpperCase(name)));
  } else if (name == "multi") {
    // Only EXEC may fail. If MULTI did, the commands behind it would run one by one.
    transaction_ = std::make_unique<Transaction>();
    Answer(kOkReply);
  } else if (name == "exec") {
    const std::string refusal = RefusalOf(spec, 1);
    refusal.empty() ? Exec(spec) : Answer(EncodeError(refusal));
    transaction_ = nullptr;
    Unwatch();
  } else if (name == "discard" || (name == "unwatch" && !in_multi)) {
    transaction_ = nullptr;
    Unwatch();
    Answer(kOkReply);
  } else {
    return false;
  }
  return true;
}

void Session::Queue(const CommandSpec& spec, Command& command) {
  Transaction& transaction = *transaction_;
  std::unique_ptr<ClientState>& client = transaction.pending.client;
  if (transaction.failed) {
    Answer("+QUEUED\r\n");
    return;
  }
  Command* const queued = transaction.exec.add_queued();
  if (spec.Has(CommandSpec::kSession)) {
    const redis::ArgumentList arguments = redis::ArgumentsOf(command);
    if (IsOneOf(spec.name, {"auth", "hello"}) || spec.Has(CommandSpec::kSubscribes) ||
        (spec.name == "client" && IsOneOf(redis::LowerCase(arguments[1]), {"kill", "unblock"}))) {
      Reject("ERR Command not allowed inside a transaction");
      return;
    }
    if (client == nullptr) {
      client = std::make_unique<ClientState>(client_);
    }
    queued->set_reply(RunSessionCommand(spec, arguments, port_, client.get()));
  } else if (std::string reply = Prepare(spec, command, &transaction.bytes); !reply.empty()) {
    queued->set_reply(std::move(reply));
  } else {
    queued->Swap(&command);
    queued->set_database(client == nullptr ? client_.database : client->database);
    transaction.pending.access = std::max(transaction.pending.access, spec.access);
    transaction.runs_alone |= RunsAlone(spec);
  }
  transaction.bytes += kCommandOverheadBytes + parser_.bytes() + queued->reply().size();
  transaction.bytes > kCommandBytesMax
      ? Reject(fmt::format("ERR the commands since MULTI exceed {} bytes", kCommandBytesMax))
      : Answer("+QUEUED\r\n");
}

void Session::Exec(const CommandSpec& spec) {
  if (transaction_->failed) {
    Answer("-EXECABORT Transaction discarded because of previous errors.\r\n");
  } else if (watch_failed_) {
    Answer(client_.resp3 ? "_\r\n" : "*-1\r\n");
  } else {
    transaction_->exec.add_arguments("EXEC");
    *transaction_->exec.mutable_watched() = watched_;
    Submit(spec, transaction_->exec, std::move(transaction_->pending), transaction_->bytes);
  }
}

void Session::Unwatch() {
  WatchedKeys().Swap(&watched_);
  watched_slot_.reset();
  watch_failed_ = false;
}

}  // namespace quorate::resp
