#include "tools/kvctl/data/data_line.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "tools/kvctl/admin/keyspace_line.h"

namespace quorate::kvctl {
namespace {

void AddRepeatFlags(CLI::App* command, DataFlags& flags) {
  command->add_option("--request-id", flags.request_id,
                      "repeats a write of unknown outcome, as printed then");
  command->add_flag("--receipt", flags.receipt, "say how it was served");
}

// Those that need the key to exist.
void AddConditionFlags(CLI::App* command, DataFlags& flags) {
  command->add_flag("--if-present", flags.if_present, "only when the key exists");
  OptionalText(command, "--if-value", flags.if_value,
               "only when the key has this value: text, @FILE, - for standard input")
      ->type_name("VALUE");
  NotEmpty(command->add_option("--if-version", flags.if_version,
                               "only when the key has this version (32 hexadecimal digits)"));
}

void AddWriteFlags(CLI::App* command, DataFlags& flags, bool is_put) {
  if (is_put) {
    command->add_flag("--if-absent", flags.if_absent, "only when the key does not exist");
  }
  AddConditionFlags(command, flags);
  command->add_option("--replaces", flags.context,
                      "quorum keyspaces: what was read, as the context that get printed");
  AddRepeatFlags(command, flags);
}

void AddSessionFlag(CLI::App* command, DataFlags& flags) {
  NotEmpty(
      command->add_option("--session-file", flags.session_file,
                          "keeps what was seen; reads with the same file never go back behind it"))
      ->type_name("FILE");
}

void AddPromiseFlags(CLI::App* command, DataFlags& flags, CommandLine& line) {
  AddSessionFlag(command, flags);
  OneOf(line,
        command->add_option("--quorum", flags.quorum,
                            "quorum keyspaces: more owners than the keyspace asks for"),
        QuorumNames());
}

template <class Flags>
void AddReadFlags(CLI::App* command, Flags& flags, CommandLine& line) {
  OneOf(
      line,
      command->add_option("--read", flags.read, "whose copy may answer, instead of the keyspace's"),
      ReadModeNames());
  command
      ->add_option("--staleness-bound", flags.staleness_bound,
                   "with --read bounded: how old the answer may be, such as 500ms")
      ->type_name("TIME");
}

// The parser takes "[a,b]" and "{}" in a list for lists of its own. No word has a NUL, so one in
// front keeps a key whole.
std::string Unguarded(std::string word) { return word.erase(0, word.starts_with('\0') ? 1 : 0); }

void AddMoreKeys(CLI::App* command, DataFlags& flags, CommandLine& line) {
  command->get_option("KEY")->transform(Unguarded);
  Meaning(line, command->add_option("KEYS", flags.more_keys, "more of them")->transform(Unguarded),
          "KEY");
}

void AddPrefixFlags(CLI::App* del, DataFlags& flags, CommandLine& line) {
  CLI::Option* prefix =
      OptionalText(del, "--prefix", flags.prefix, "all keys that begin so; counts them, and asks");
  NotFromEnvironment(line, prefix)->type_name("TEXT");
  for (const char* other : {"KEY", "--if-present", "--if-value", "--if-version", "--replaces",
                            "--request-id", "--session-file", "--quorum"}) {
    prefix->excludes(del->get_option(other));
  }
  NotFromEnvironment(line, del->add_flag("--yes", flags.yes, "do not ask for their number"))
      ->needs(prefix);
  del->add_flag("--dry-run", flags.dry_run, "only count them")->needs(prefix);
}

void AddKeyCommands(CLI::App& app, CommandLine& line) {
  DataFlags& flags = line.data;
  CLI::App* put = Command(app, line, "put", "Writes a value: text, @FILE, or - (standard input)",
                          [&flags](Context& context) { return RunPut(context, flags); });
  CLI::App* get = Command(app, line, "get", "Prints a key's value, or several keys with theirs",
                          [&flags](Context& context) { return RunGet(context, flags); });
  CLI::App* del = Command(app, line, "del", "Removes keys, or all with a prefix",
                          [&flags](Context& context) { return RunDelete(context, flags); });
  CLI::App* incr = Command(app, line, "incr", "Adds to the number that a key holds; absent is 0",
                           [&flags](Context& context) { return RunIncrement(context, flags); });
  CLI::App* touch = Command(app, line, "touch", "Sets when a key expires; value and version stay",
                            [&flags](Context& context) { return RunTouch(context, flags); });
  for (CLI::App* command : {put, get, del, incr, touch}) {
    command->add_option("KEYSPACE", flags.keyspace)->required();
    command->add_option("KEY", flags.key)->required();
  }
  put->add_option("VALUE", flags.value, "text, @FILE, - for standard input")->required();
  TtlOption(put, flags.ttl, "it expires after this time, such as 30m or 7d; else the keyspace's");
  AddWriteFlags(put, flags, /*is_put=*/true);
  NotFromEnvironment(line, get->add_flag("--ttl", flags.show_ttl,
                                         "print the time left instead; in JSON and CSV both"));
  AddReadFlags(get, flags, line);
  get->add_flag("--receipt", flags.receipt, "say how it was served");
  for (CLI::App* command : {put, get, del}) {
    AddPromiseFlags(command, flags, line);
  }
  AddWriteFlags(del, flags, /*is_put=*/false);
  AddMoreKeys(get, flags, line);
  AddMoreKeys(del, flags, line);
  AddPrefixFlags(del, flags, line);
  incr->add_option("--by", flags.delta, "what to add, perhaps negative")->default_str("1");
  TtlOption(incr, flags.ttl, "only where this creates the key: it expires after this time");
  AddRepeatFlags(incr, flags);
  AddSessionFlag(incr, flags);
  TtlOption(touch, flags.ttl, "it expires this time from now, such as 30m; else the keyspace's");
  AddConditionFlags(touch, flags);
  AddRepeatFlags(touch, flags);
  AddSessionFlag(touch, flags);
}

void AddBatchCommand(CLI::App& app, CommandLine& line) {
  BatchFlags& flags = line.batch;
  CLI::App* batch = Command(app, line, "batch",
                            "Many reads, writes and checks in one request, from lines of JSON",
                            [&line](Context& context) { return RunBatch(context, line.batch); });
  batch->add_option("KEYSPACE", flags.keyspace)->required();
  batch->add_option("FILE", flags.file, "or - for standard input")->required();
  batch->add_flag("--atomic", flags.atomic, "all or nothing; all keys have one hash tag");
  batch->add_option("--request-id", flags.request_id,
                    "repeats an atomic batch of unknown outcome, as printed then");
  batch->add_flag("--receipt", flags.receipt, "say how each was served");
}

void AddScanFlags(CLI::App* command, ScanFlags& flags, CommandLine& line) {
  command->add_option("KEYSPACE", flags.keyspace)->required();
  auto* prefix = command->add_option("--prefix", flags.prefix, "only keys with this prefix");
  command->add_option("--begin", flags.begin, "first key")->excludes(prefix);
  command->add_option("--end", flags.end, "first key no longer wanted")->excludes(prefix);
  AddReadFlags(command, flags, line);
}

void AddImportCommand(CLI::App& app, CommandLine& line) {
  ImportFlags& flags = line.import;
  CLI::App* import =
      Command(app, line, "import", "Writes the records of a file: JSON, CSV, .env, other stores",
              [&flags](Context& context) { return RunImport(context, flags); });
  import->add_option("KEYSPACE", flags.keyspace)->required();
  import->add_option("FILE", flags.file, "perhaps compressed; - for standard input")->required();
  import
      ->add_option_function<uint32_t>(
          "--inflight", [&flags](uint32_t given) { flags.inflight = given; },
          "requests on their way at once")
      ->check(CLI::Range(1, 65536))
      ->default_str("128");
  import->add_option("--batch", flags.batch, "records in a request: 1024; with --inflight 1")
      ->check(CLI::Range(1, 1024));
  // They tell of one file.
  const auto add = [&](const char* name, std::string& text, const char* help, const char* value) {
    return NotFromEnvironment(line, import->add_option(name, text, help))->type_name(value);
  };
  OneOf(line,
        add("--format", flags.format,
            "json, jsonl, map, csv, tsv, env, cqlsh, consul, etcd or redis; else as it looks", ""),
        {"json", "jsonl", "map", "csv", "tsv", "env", "cqlsh", "consul", "etcd", "redis"}, "FORM");
  add("--key-column", flags.key_column,
      "its name, its number from 1, or in JSON a path such as a.b", "COLUMN");
  add("--value-column", flags.value_column,
      "the same; else 'value', the other of two, or the row as JSON", "COLUMN");
  add("--delimiter", flags.delimiter, "between cells, where it cannot be seen", "CHAR");
  add("--encoding", flags.encoding, "such as windows-1252, or binary; else UTF-8 or by its BOM",
      "NAME");
  NotFromEnvironment(
      line, import->add_flag_function(
                "--header,!--no-header", [&flags](int64_t given) { flags.has_head = given > 0; },
                "the first row names the columns, or is a record"));
  NotFromEnvironment(line, import->add_flag("--no-quotes", flags.no_quotes,
                                            "a quote is a character like any other"));
  NotFromEnvironment(line, import->add_flag("--skip-headers", flags.skips_headers,
                                            "leave out rows that repeat the header"));
  add("--prefix", flags.prefix, "put this before every key", "TEXT");
  NotFromEnvironment(
      line, import->add_flag("--if-absent", flags.if_absent, "leave keys that exist as they are"));
  import->add_flag("--resume", flags.resume, "go on where a run with this file was broken off");
}

void AddBulkCommands(CLI::App& app, CommandLine& line) {
  CLI::App* scan = Command(app, line, "scan", "Prints keys and values in key order",
                           [&line](Context& context) { return RunScan(context, line.scan); });
  AddScanFlags(scan, line.scan, line);
  scan->add_option("--limit", line.scan.limit, "most entries");
  scan->add_flag("--keys-only", line.scan.keys_only, "leave values out");
  NotFromEnvironment(line, scan->add_flag("--ttl", line.scan.show_ttl, "also the time left"));
  scan->add_option("--routing-key", line.scan.routing_key,
                   "only the partition of this hash tag, including its other keys");
  scan->add_flag("--receipt", line.scan.receipt, "say how each page was served");
  scan->add_flag("--reverse", line.scan.reverse, "the last key first");
  CLI::App* count = Command(app, line, "count", "Counts keys, by reading each",
                            [&line](Context& context) { return RunCount(context, line.scan); });
  AddScanFlags(count, line.scan, line);
  count->add_option("--routing-key", line.scan.routing_key,
                    "only the partition of this hash tag, including its other keys");
  AddImportCommand(app, line);
  CLI::App* export_command =
      Command(app, line, "export", "Prints records as lines of JSON or as CSV, in key order",
              [&line](Context& context) { return RunExport(context, line.scan); });
  AddScanFlags(export_command, line.scan, line);
  auto* format = export_command->add_option("--format", line.scan.format, "import takes both back");
  OneOf(line, NotFromEnvironment(line, format), {"jsonl", "csv"})->default_str("jsonl");
  LoadFlags& load = line.load;
  CLI::App* command =
      Command(app, line, "load", "Writes unique keys for a while and counts what became of them",
              [&line](Context& context) { return RunLoad(context, line.load); });
  command->add_option("KEYSPACE", load.keyspace)->required();
  command->add_option("--prefix", load.prefix, "of the keys")->capture_default_str();
  command->add_option("--seconds", load.seconds, "how long")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command->add_option("--clients", load.clients, "writers, one write at a time each")
      ->check(CLI::Range(1, 65536))
      ->capture_default_str();
  AsSize(command->add_option("--value-bytes", load.value_bytes, "size of each value"))
      ->check(CLI::Range(0, 16 << 20))
      ->capture_default_str();
  command->add_option("--journal", load.journal, "file for one line of JSON a write");
}

// For help and completion only: TakeProgram keeps what stands behind -- from the parser.
CLI::Option* AddProgram(CLI::App* command, const std::string& help) {
  return command
      ->add_option_function<std::vector<std::string>>(
          "PROGRAM",
          [](const std::vector<std::string>& words) {
            throw CLI::ConversionError("'" + words.front() +
                                       "' is an argument too many; a command goes after --");
          },
          help)
      ->expected(1, 256);
}

void AddWatchCommand(CLI::App& app, CommandLine& line) {
  WatchFlags& flags = line.watch;
  CLI::App* watch =
      Command(app, line, "watch", "Prints what keys hold, then each change; piped as lines of JSON",
              [&flags](Context& context) { return RunWatch(context, flags); });
  watch->add_option("KEYSPACE", flags.keyspace)->required();
  auto* key = OptionalText(watch, "KEY", flags.key, "only this key");
  AddProgram(watch,
             "after --: run for each event but ready instead, with KVCTL_EVENT_KIND, _KEY and "
             "_VERSION set and the value as its input; one that fails ends the watch");
  auto* prefix = watch->add_option("--prefix", flags.prefix, "only keys with this prefix");
  auto* begin = watch->add_option("--begin", flags.begin, "first key")->excludes(prefix);
  auto* end = watch->add_option("--end", flags.end, "first key no longer wanted")->excludes(prefix);
  auto* tag = watch->add_option("--routing-key", flags.routing_key, "only keys of this hash tag");
  key->excludes(prefix, begin, end, tag);
  watch->add_flag("--from-now", flags.from_now, "begin without what the keys hold");
  watch->add_flag("--keys-only", flags.keys_only, "leave values out");
  watch->add_flag("--fail-on-gap", flags.fail_on_gap, "end with an error instead of a reset");
  watch
      ->add_option("--resume-file", flags.resume_file,
                   "keeps how far it has come, and goes on there; events may come twice")
      ->type_name("FILE");
  NotFromEnvironment(line, watch->add_option("--count", flags.count, "end after so many keys"))
      ->type_name("N")
      ->check(CLI::Range(int64_t{1}, std::numeric_limits<int64_t>::max()).description(""));
  watch->add_flag("--until-ready", flags.until_ready, "end after the current state");
}

void AddLockCommand(CLI::App& app, CommandLine& line) {
  LockFlags& flags = line.lock;
  CLI::App* lock = Command(app, line, "lock", "Runs a command while it holds a lock",
                           [&flags](Context& context) { return RunLock(context, flags); });
  lock->add_option("KEYSPACE", flags.keyspace)->required();
  lock->add_option("NAME", flags.name, "the lock's key")->required();
  AddProgram(lock,
             "after --: run with KVCTL_LOCK_KEY, _TOKEN and _PREFIX set, and stopped if the lock "
             "may be lost; its exit code is kvctl's")
      ->required();
  NotFromEnvironment(line, lock->add_option("--ttl", flags.ttl,
                                            "how long the lock outlasts a holder that has died"))
      ->type_name("TIME")
      ->capture_default_str();
  auto* wait = OptionalText(lock, "--wait", flags.wait, "give up after this time; else never");
  NotFromEnvironment(line, wait)->type_name("TIME");
  NotFromEnvironment(line, lock->add_flag("--no-wait", flags.no_wait, "try once"))->excludes(wait);
  OptionalText(lock, "--value", flags.value, "who holds it, as waiters see it; else HOST:PID")
      ->type_name("VALUE");
  lock->add_option("--kill-after", flags.kill_after,
                   "from SIGTERM to SIGKILL, when the command is stopped")
      ->type_name("TIME")
      ->capture_default_str();
}

}  // namespace

void PrepareKeys(CLI::App& app, const TypedLine& typed, std::vector<std::string>* words) {
  const std::string command = typed.command_name();
  if (command != "get" && command != "del") {
    return;
  }
  // Behind its last required argument the parser would end the command at "--".
  const bool drops_dashes = typed.flags_ended && typed.arguments.size() > 2;
  for (size_t i = 1; i < typed.argument_places.size(); ++i) {
    (*words)[typed.argument_places[i]].insert(0, 1, '\0');
  }
  if (drops_dashes) {
    words->erase(words->begin() + static_cast<ptrdiff_t>(typed.dashes_place));
  }
  if (std::find(words->begin(), words->end(), "--prefix=") != words->end()) {
    throw CLI::ConversionError("--prefix is empty");  // the parser would take the next word
  }
  if (command == "del" && typed.flags.contains("--prefix")) {
    app.get_subcommand("del")->get_option("KEY")->required(false);
  } else if (command == "del" && !typed.flags.contains("--dry-run")) {
    // KVCTL_DRY_RUN may be false. RunDelete refuses it if it is true.
    CLI::App* del = app.get_subcommand("del");
    del->get_option("--dry-run")->remove_needs(del->get_option("--prefix"));
  }
}

void AddDataCommands(CLI::App& app, CommandLine& line) {
  AddKeyCommands(app, line);
  AddBatchCommand(app, line);
  AddBulkCommands(app, line);
  AddWatchCommand(app, line);
  AddLockCommand(app, line);
}

}  // namespace quorate::kvctl
