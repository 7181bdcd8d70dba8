#include "server/redis/scripts/lua_runner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "server/redis/scripts/lua_context.h"
#include "server/redis/test_records.h"

namespace quorate::redis {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kShaOfReturn1[] = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
constexpr int64_t kHourUs = int64_t{3600} * 1'000'000;

// A keyspace with scripts.
class LuaRunnerTest : public ::testing::Test {
 protected:
  LuaRunnerTest() { Use(NewLuaRunner()); }

  void Use(std::unique_ptr<ScriptRunner> runner) {
    runner_ = std::move(runner);
    records_.environment.scripts = runner_.get();
  }
  void Restrict(internal::v1::RedisAccess access, std::string_view refusal) {
    records_.environment.access = access;
    records_.environment.refusal = refusal;
  }
  std::string Eval(const std::string& script) { return records_.Run({"EVAL", script, "0"}); }
  bool IsKnown() { return records_.Run({"EVALSHA", kShaOfReturn1, "0"}) == ":1\r\n"; }
  void ExpectTrue(const std::vector<std::string>& expressions) {
    for (const std::string& expression : expressions) {
      EXPECT_EQ(Eval("return " + expression), ":1\r\n") << expression;
    }
  }
  void ExpectUndone(const std::string& limit, const std::vector<std::string>& scripts) {
    for (const std::string& script : scripts) {
      EXPECT_THAT(Eval("redis.call('set', 'k', 1) " + script).substr(0, 200),
                  HasSubstr(limit + ", and was undone"))
          << script;
      EXPECT_EQ(Eval("return redis.call('del', 'k')"), ":0\r\n") << script;
    }
  }

  TestRecords records_;
  std::unique_ptr<ScriptRunner> runner_;
};

TEST_F(LuaRunnerTest, ConvertsValuesForBothProtocols) {
  EXPECT_EQ(
      records_.Run({"EVAL", "return {KEYS[1], ARGV[1], 3.9, true, false, nil, 1}", "1", "k", "a"}),
      "*5\r\n$1\r\nk\r\n$1\r\na\r\n:3\r\n:1\r\n$-1\r\n");
  const std::string script =
      "redis.setresp(3) return {{map={a=false}}, {set={b=1}}, {double=1.5}, {big_number='1\\n'}, "
      "{verbatim_string={format='md', string='x'}}}";
  EXPECT_EQ(Eval(script),
            "*5\r\n*2\r\n$1\r\na\r\n:0\r\n*1\r\n$1\r\nb\r\n$3\r\n1.5\r\n$2\r\n1 \r\n$1\r\nx\r\n");
  records_.resp3 = true;
  EXPECT_EQ(Eval(script),
            "*5\r\n%1\r\n$1\r\na\r\n#f\r\n~1\r\n$1\r\nb\r\n,1.5\r\n(1 \r\n=5\r\nmd :x\r\n");
  EXPECT_EQ(Eval("redis.setresp(3) return redis.call('get', 'k') == nil"), "#t\r\n");
  ExpectTrue({"redis.call('get', 'k') == false", "redis.call('set', 'k', 2^53).ok == 'OK'",
              "redis.call('mget', 'x', 'k')[2] == '9007199254740992'",
              "redis.call('echo', 0.1) == '0.10000000000000001'"});
}

TEST_F(LuaRunnerTest, ErrorNamesItsLineAndUndoesNothing) {
  const std::string error = Eval("#!lua\nredis.call('set', 'k', 'v')\nredis.call('incr', 'k')");
  EXPECT_THAT(error, StartsWith("-ERR value is not an integer or out of range script: "));
  EXPECT_THAT(error, EndsWith(", on @user_script:3.\r\n"));
  EXPECT_EQ(records_.Run({"GET", "k"}), "$1\r\nv\r\n");
  EXPECT_THAT(Eval("error({})"), StartsWith("-ERR unknown error"));
  EXPECT_THAT(Eval("error()"), StartsWith("-ERR nil"));
  EXPECT_THAT(Eval("return ("), StartsWith("-ERR Error compiling script"));
  EXPECT_THAT(Eval("\033Lua"), HasSubstr("unexpected symbol"));
  EXPECT_THAT(Eval("#!lua flags=x\n"), HasSubstr("Unexpected flag"));
  EXPECT_THAT(Eval("redis.call('eval', '', 0)"), HasSubstr("not allowed from script"));
  EXPECT_THAT(records_.Run({"EVAL", "", "1"}), HasSubstr("greater than number of args"));
  ExpectTrue({"select(2, pcall(redis.call, 'x')) == redis.pcall('x').err"});
}

TEST_F(LuaRunnerTest, SelectLastsForOneRun) {
  Eval("redis.call('select', 3) redis.call('set', 'k', 1)");
  EXPECT_EQ(Eval("return redis.call('exists', 'k')"), ":0\r\n");
  EXPECT_EQ(records_.Run({"EVAL", "return redis.call('exists', 'k')", "0"}, 3), ":1\r\n");
}

TEST_F(LuaRunnerTest, ReadOnlyScriptsCannotWrite) {
  EXPECT_THAT(records_.Run({"EVAL_RO", "redis.call('del', 'k')", "0"}), HasSubstr("read-only"));
  EXPECT_THAT(Eval("#!lua flags=no-writes\nredis.call('del', 'k')"), HasSubstr("read-only"));
  EXPECT_THAT(records_.Run({"EVAL_RO", "#!lua\n", "0"}), HasSubstr("with write flag"));
  Restrict(internal::v1::REDIS_ACCESS_READ, "NOPERM no grant");
  EXPECT_THAT(Eval("redis.call('del', 'k')"), StartsWith("-NOPERM"));
  EXPECT_THAT(records_.Run({"SCRIPT", "FLUSH"}), StartsWith("-NOPERM"));
}

TEST_F(LuaRunnerTest, FullKeyspaceCutsNoScriptInHalf) {
  records_.Run({"SET", "from", "job"});
  Restrict(internal::v1::REDIS_ACCESS_WRITE, "OOM full");
  EXPECT_EQ(Eval("redis.pcall('set', 'to', redis.call('getdel', 'from'))"), "-OOM full\r\n");
  EXPECT_EQ(Eval("#!lua\nreturn 1"), "-OOM full\r\n");
  ExpectTrue({"redis.pcall('set', 'to', 1).err == 'OOM full'"});
  EXPECT_EQ(Eval("#!lua flags=allow-oom\nreturn redis.call('del', 'from')"), ":1\r\n");
}

TEST_F(LuaRunnerTest, ScriptOfEvalExpiresUnlessItIsUsedOrLoaded) {
  Eval("return 1");
  Use(NewLuaRunner());
  for (int i = 0; i < 5; ++i) {
    records_.AdvanceUs(11 * kHourUs);
    EXPECT_TRUE(IsKnown());
  }
  records_.AdvanceUs(24 * kHourUs);
  EXPECT_FALSE(IsKnown());
  Eval("return 1");
  EXPECT_THAT(records_.Run({"SCRIPT", "LOAD", "return 1"}), HasSubstr(kShaOfReturn1));
  Eval("return 1");
  records_.AdvanceUs(1000 * kHourUs);
  EXPECT_EQ(records_.Run({"SCRIPT", "EXISTS", kShaOfReturn1, "x"}), "*2\r\n:1\r\n:0\r\n");
}

TEST_F(LuaRunnerTest, KeepsOnlyTheLastScriptsThatItMayNotStore) {
  Restrict(internal::v1::REDIS_ACCESS_READ, "NOPERM no grant");
  records_.Run({"SCRIPT", "LOAD", "return 1"});
  EXPECT_TRUE(IsKnown());
  for (int i = 2; i < 5000; ++i) {
    ASSERT_EQ(Eval("return " + std::to_string(i)), ":" + std::to_string(i) + "\r\n");
  }
  EXPECT_FALSE(IsKnown());
  EXPECT_TRUE(records_.stored.empty());
  ExpectTrue({"collectgarbage() and collectgarbage('count') < 500"});
}

TEST_F(LuaRunnerTest, FreeMemoryKeepsOnlyAFewTextsThatAreNotStored) {
  Restrict(internal::v1::REDIS_ACCESS_READ, "NOPERM no grant");
  Eval("return 1");
  runner_->FreeMemory();
  EXPECT_TRUE(IsKnown());
  Eval("return #'" + std::string(600'000, 'x') + "'");
  runner_->FreeMemory();
  EXPECT_FALSE(IsKnown());
  ExpectTrue({"collectgarbage('count') < 500"});
}

TEST_F(LuaRunnerTest, FlushDeletesAllScriptsPageByPage) {
  Eval("redis.call('set', 'k', 1)");
  Eval("return 2");
  Restrict(internal::v1::REDIS_ACCESS_WRITE, "OOM full");
  Eval("return 1");
  records_.page_records_max = 1;
  std::string cursor;
  EXPECT_EQ(records_.RunMessage(TestRecords::Message({"SCRIPT", "FLUSH"}), &cursor), "");
  EXPECT_EQ(records_.RunMessage(TestRecords::Message({"SCRIPT", "FLUSH"}), &cursor), "+OK\r\n");
  EXPECT_EQ(cursor, "");
  EXPECT_EQ(records_.stored.size(), 1);
  EXPECT_FALSE(IsKnown());
}

TEST_F(LuaRunnerTest, NothingLeaksIntoTheNextRun) {
  for (const char* script :
       {"x = 1", "redis = 1", "string.len = 1", "rawset(_G, 'x', 1)", "table.insert(math, 1)",
        "setmetatable(cjson, nil)", "getmetatable(_G).__index = 1",
        "getmetatable('').__index.len = 1", "select(2, pairs(bit)).x = 1", "rawget(_G, '_G').x = 1",
        "coroutine.wrap(function() x = 1 end)()"}) {
    EXPECT_THAT(Eval(script), HasSubstr("Attempt to modify a readonly table")) << script;
  }
  for (const std::string name : {"os", "io", "debug", "package", "require", "load", "loadstring",
                                 "loadfile", "dofile", "getfenv", "setfenv", "newproxy", "print"}) {
    EXPECT_THAT(Eval("return " + name), HasSubstr("nonexistent global variable"));
  }
  EXPECT_THAT(Eval("KEYS.x = 1 cjson.encode_number_precision(2) error(cjson.encode(1.25))"),
              HasSubstr(" 1.2 "));
  ExpectTrue({"cjson.encode(1.25) == '1.25'", "KEYS.x == nil", "pairs(bit)(bit) ~= nil"});
}

TEST_F(LuaRunnerTest, RandomNumbersComeFromTheEnvironmentOrASeed) {
  const std::string script = "return math.random(1e9)";
  const std::string first = Eval(script);
  EXPECT_NE(Eval(script), first);
  EXPECT_EQ(Eval("math.randomseed(7) " + script), Eval("math.randomseed(7) " + script));
  records_.random = SeededRandom(1);
  EXPECT_EQ(Eval(script), first);
}

TEST_F(LuaRunnerTest, HasTheLibrariesOfRedis) {
  ExpectTrue({"cjson.decode(cjson.encode({a={1, cjson.null}})).a[2] == cjson.null",
              R"(cmsgpack.pack({1, 'a', {b=true}}, -1) == '\147\1\161a\129\161b\195\255')",
              "cmsgpack.unpack(cmsgpack.pack({{}, {x={0.1}}}))[2].x[1] == 0.1",
              R"(table.concat({cmsgpack.unpack_one('\1\2\3', 1)}, ' ') == '2 2')",
              R"(not pcall(cmsgpack.unpack, '\221\255\255\255\255'))",
              R"(struct.pack('>!4bi4s', -1, 258, 'a') == '\255\0\0\0\0\0\1\2a\0')",
              R"(table.concat({struct.unpack('<hBc0', '\254\255\2abc')}, ' ') == '-2 ab 6')",
              "not pcall(struct.unpack, 'i', 'abcd', 2)", "bit.tohex(255, -2^31) == '000000FF'",
              "not pcall(unpack, {}, 0, 2^31 - 1)",
              "('ab'):rep(3) .. (''):rep(2^31 - 1) == 'ababab'"});
}

TEST_F(LuaRunnerTest, NothingEscapesTheLimitOfSteps) {
  Use(NewLuaRunnerWithSteps(200'000));
  const std::string loop = "local function f() for i = 1, 1e6 do end end ";
  const std::string often = "local s = ('1'):rep(1e5) for i = 1, 1000 do ";
  ExpectUndone(
      "steps",
      {loop + "f()",
       loop + "while true do pcall(f) end",
       loop + "xpcall(f, function() while true do end end)",
       loop + "xpcall(error, f)",
       loop + "while true do coroutine.resume(coroutine.create(f)) end",
       loop + "pcall(coroutine.wrap(f))",
       "for i = 1, 500 do coroutine.wrap(function() for j = 1, 900 do end end)() end",
       often + "s:upper() end",
       often + "s:sub(1) end",
       often + "s:find('2') end",
       often + "tonumber(s) end",
       often + "redis.sha1hex(s) end",
       often + "table.sort({s, s}) end",
       often + "collectgarbage() end",
       "redis.call('setrange', 'k', 1e5, 1) for i = 1, 200 do redis.call('strlen', 'k') end",
       "table.insert({}, -2^31, 1)",
       "string.find(('a'):rep(50), ('a*'):rep(20) .. 'b')",
       "local t = {} for i = 1, 99 do t = {t, t} end cjson.encode(t)",
       "local t = {} for i = 1, 99 do t[i] = t end cmsgpack.pack(t)",
       "cjson.encode_sparse_array(false, 0) cjson.encode({[2^30] = 1})"});
}

TEST_F(LuaRunnerTest, RunMayStopAtAnyAllocation) {
  const std::string script = R"lua(
    local t = cjson.decode(cjson.encode(cmsgpack.unpack(cmsgpack.pack({a = {1, 'b'}}))))
    local f = coroutine.wrap(function(...) return redis.call('mget', ('ab'):gsub('.', '%0c')) end)
    return {f(unpack(t, 1, 300)), {map = t}})lua";
  std::string reply = "-";
  for (uint64_t steps = 0; steps < 10'000 && reply[0] == '-'; steps += 10) {
    Use(NewLuaRunnerWithSteps(steps));
    reply = Eval(script);
    ASSERT_THAT(reply, ::testing::AnyOf(HasSubstr("steps, and was undone"), StartsWith("*2")));
  }
  EXPECT_THAT(reply, StartsWith("*2"));
}

TEST_F(LuaRunnerTest, FailureOfACommandStopsTheRunAtOnce) {
  records_.Run({"SET", "k", std::string(1'000'000, 'x')});
  EXPECT_THAT(Eval("local t = {} for i = 1, 20 do t[i] = 'k' end redis.call('set', 'x', 1) "
                   "pcall(redis.pcall, 'mget', unpack(t)) math.random()"),
              StartsWith("-ERR"));
  EXPECT_EQ(records_.random.Next(), SeededRandom(1).Next());
  EXPECT_EQ(records_.Run({"EXISTS", "x"}), ":0\r\n");
}

TEST_F(LuaRunnerTest, RunEndsWhenItsCallerHasGone) {
  const std::string start =
      "local s = '' local function grow() s = ('x'):rep(4e6) end "
      "local function loop() for i = 1, 500 do local less = s < 'a' end end ";
  for (const char* script : {"grow() pcall(loop)", "coroutine.wrap(grow)() loop()",
                             "coroutine.wrap(function() grow() loop() end)()",
                             "local c = coroutine.create(loop) grow() coroutine.resume(c)",
                             "table.sort({('x'):rep(5000):byte(1, -1)})"}) {
    records_.checks_until_caller_goes = 50;
    EXPECT_EQ(Eval(start + "loop() return 1"), ":1\r\n");
    EXPECT_THAT(Eval(start + script), HasSubstr("the caller has gone")) << script;
  }
}

TEST_F(LuaRunnerTest, LimitsMemoryAndReplies) {
  const std::string many = "local s, t = ('\\1'):rep(1e6), {} for i = 1, 200 do t[i] = s end ";
  ExpectUndone("of memory",
               {"pcall(string.rep, 'x', 2^40)", many + "for i = 1, 200 do t[i] = s .. i end",
                many + "pcall(cjson.new().encode, t)", many + "pcall(cmsgpack.pack, t)",
                "pcall(cjson.decode, '[' .. ('[],'):rep(3e6))"});
  ExpectUndone("for a reply", {many + "return t"});
  EXPECT_EQ(Eval(many + "for i = 1, 200 do local garbage = s .. i end return 1"), ":1\r\n");
  EXPECT_THAT(Eval(std::string(2 << 20, ' ')), HasSubstr("the limit is 1048576"));
}

TEST_F(LuaRunnerTest, LimitsNesting) {
  ExpectUndone("in a pattern", {"pcall(string.find, ('a'):rep(3e5), ('a?'):rep(3e5))"});
  EXPECT_THAT(Eval("local t = {} t[1] = t return t"), EndsWith("-ERR reached lua stack limit\r\n"));
  EXPECT_THAT(Eval("local t = {} t[1] = t cjson.encode(t)"), HasSubstr("excessive nesting"));
  EXPECT_THAT(Eval("cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e5))"),
              HasSubstr("nested"));
  for (const char* script :
       {"local function f() f() end f()", "local function f() ('a'):gsub('.', f) end f()",
        "local function f() coroutine.wrap(f)() end f()", "cmsgpack.unpack(('\\145'):rep(1e5))"}) {
    EXPECT_THAT(Eval(script), HasSubstr("stack overflow")) << script;
  }
}

TEST_F(LuaRunnerTest, OrdinaryPatternsWorkOnLargeStrings) {
  EXPECT_EQ(Eval(R"lua(
    local s, words = ('some text '):rep(1e5), 0
    for word in s:gmatch('[^ ]+') do words = words + 1 end
    return {words, #s:gsub('%s+', ''), #s:match('^%s*(.-)%s*$')})lua"),
            "*3\r\n:200000\r\n:800000\r\n:999999\r\n");
}

TEST_F(LuaRunnerTest, RandomPatternsMatchAsInLua) {
  const std::string script = R"lua(
    local seed, out = 1, {}
    local function draw(n) seed = seed * 16807 % 2147483647 return seed % n + 1 end
    local function some(parts, most)
      local s = ''
      for i = 2, draw(most) do s = s .. parts[draw(#parts)] end
      return s
    end
    local function note(...)
      for i = 1, select('#', ...) do out[#out + 1] = tostring((select(i, ...))) end
    end
    for i = 1, 4000 do
      local s = some({'a', 'a', 'b', '1', ' ', '(', ')', ']', '-', '^', '\0', '\200'}, 10)
      local p = some({'a', 'b', '.', '.', '*', '+', '-', '?', '(', ')', '(.)', '(a*)', '()', '^',
                      '$', '%', '%a', '%D', '%z', '%1', '%b()', '%f[%w]', '[', ']', '[^a]', '[a-c]',
                      '[]%s-]', '\0'}, 6)
      note('\n', s, p, pcall(string.find, s, p, draw(9) - 4))
      note(pcall(string.match, s, p))
      note(pcall(string.gsub, s, p, some({'x', '%0', '%1', '%2', '%'}, 4), draw(9) - 1))
      note(pcall(string.gsub, s, p, draw(2) == 1 and {a = 1, b = {}} or note))
      local matches = s:gmatch(p)
      for j = 1, 3 do note(pcall(matches)) end
    end
    return table.concat(out, '|'))lua";
  const std::unique_ptr<lua_State, decltype(&lua_close)> plain(luaL_newstate(), lua_close);
  luaL_openlibs(plain.get());
  ASSERT_EQ(luaL_dostring(plain.get(), script.c_str()), 0);
  std::string expected;
  ReplyWriter(&expected, /*resp3=*/false).Bulk(scripts::StringAt(plain.get(), -1));
  EXPECT_EQ(Eval(script), expected);
}

TEST_F(LuaRunnerTest, InAClusterKeepsToOneSlotAndStoresNoScript) {
  records_.environment.slots = {0, kRedisSlots};
  EXPECT_THAT(records_.Run({"SCRIPT", "LOAD", "return 1"}), HasSubstr(kShaOfReturn1));
  EXPECT_FALSE(IsKnown());
  const std::string script = "redis.call('incr', KEYS[1]) return redis.pcall('incr', ARGV[1])";
  EXPECT_THAT(records_.Run({"EVAL", script, "1", "a", "b"}), StartsWith("-CROSSSLOT"));
  EXPECT_THAT(Eval("redis.call('select', 1)"), HasSubstr("cluster mode"));
  EXPECT_THAT(Eval("redis.call('keys', '*')"), HasSubstr("in a cluster"));
  EXPECT_TRUE(records_.stored.empty());
  EXPECT_EQ(records_.Run({"EVAL", script, "1", "a", "{a}b"}), ":1\r\n");
}

}  // namespace
}  // namespace quorate::redis
