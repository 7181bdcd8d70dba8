"""Scripts get the same replies and error texts as from a real Redis."""

import resp_client
import served

SCRIPTS = r"""
x = 1
return x
redis.call = 1
return (
error('a')
error(7, 0)
error({err='MY error'})
local function f() return redis.call('get') end return f()
return {2^63, -1.9, 0/0, {err='a'}, {ok='a\0b\n'}, {ok=1}, {double=0.1}, type, cjson.null}
return {redis.pcall(), redis.pcall('get', {}), redis.pcall('none'), redis.pcall('multi')}
return {redis.pcall('select', 16), redis.pcall('select', 'x'), pcall(redis.call, 'incrby', 'k', 1.5)}
return {redis.call('echo', 1e17), redis.call('echo', 1e16), redis.call('echo', -1e-5), redis.call('echo', 1/0)}
return {redis.error_reply('a'), redis.error_reply('-A b\n'), redis.error_reply(''), redis.status_reply(1)}
return {xpcall(function() redis.call('none') end, type)}
return {redis.sha1hex(1), redis.REDIS_VERSION_NUM, redis.replicate_commands(), redis.log(0, 'a', 1)}
redis.setresp(4)
redis.log(9, 'a')
redis.set_repl()
math.randomseed(-5) return {math.random(1e6), math.random(-9, 9), tostring(math.random())}
math.random(0)
string.rep()
table.sort({1, 'a'})
table.sort({1, 2}, 3)
table.concat({1, {}})
local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) table.insert(t, 1, table.remove(t)) return t
local f = coroutine.wrap(function(a) return coroutine.yield(a, 2) end) return {{f(1)}, f(3), pcall(f)}
return {cjson.encode({{}, 2^53, 0.1, '/\0', {[3]=1}}), pcall(cjson.encode, {[99]=1})}
cjson.decode('{"a":')
return cmsgpack.pack(0.5, 0.1, 1/0, 2^40, -129, {}, {[2]=1}, ('x'):rep(40), type)
return {cmsgpack.unpack_limit('\1\147\1\192\3\160\4', 2, 1)}
cmsgpack.unpack('\146\1')
cmsgpack.unpack('\193')
return {struct.pack('!bdxh>fi3Lc2c0', 1, 0.1, -2, 1.5, -3, 2^63, 'abc', 'de'), struct.size('!2bic3')}
return {struct.unpack('>i3 s H x f', '.\255\0\1ab\0\255\1.\65\0\0\0', 2)}
struct.pack('z')
redis.call('rpush', 'l', 1, 2) return {redis.call('lmpop', 1, 'l', 'left'), redis.call('lpop', 'none', 1)}
return redis.call('hget', 'l', 'a')
redis.setresp(3) redis.call('hset', 'h', 'a', 1) return redis.call('hgetall', 'h').map.a
redis.setresp(3) redis.call('sadd', 's', 'a') return redis.call('smembers', 's').set.a
redis.setresp(3) redis.call('zadd', 'z', 0.1, 'a', '-inf', 'b') return redis.call('zrange', 'z', 0, 1, 'withscores')
""".strip().splitlines()
COMMANDS = (
    *(("EVAL", script, "0") for script in (*SCRIPTS, "", "#!lua", "#!x\n", "#!lua  a=b\n", "\x1bLua")),
    *(line.split() for line in ("EVAL a x", "EVAL a -1", "EVALSHA a 0", "SCRIPT x", "SCRIPT LOAD", "SCRIPT EXISTS",
                                "SCRIPT KILL", "SCRIPT FLUSH x", "SCRIPT LOAD return", "SCRIPT FLUSH ASYNC")))


class ScriptRepliesTest(served.ServedTest):

    def test_script_replies(self) -> None:
        with resp_client.Client(self.port) as ours, resp_client.Client(self.start_real_redis()) as real:
            for command in COMMANDS:
                with self.subTest(command=command):
                    self.assertEqual(ours.call(*command), real.call(*command))
