"""Uses Django's cache and sessions through django-redis. The argument is a Redis port on loopback."""

import sys

import django
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache


def use_one_key() -> None:
    cache.set("visits", 1)
    assert cache.incr("visits") == 2
    assert not cache.add("visits", 3)
    assert cache.touch("visits", 3600)
    assert 3000 < cache.ttl("visits") <= 3600
    assert "visits" in cache


def use_many_keys() -> None:
    prices = {"price:tea": 1, "price:coffee": 2, "price:milk": 3}
    cache.set_many(prices)
    assert cache.get_many(list(prices)) == prices
    assert cache.delete_many(["price:tea", "price:milk"]) == 2
    with cache.lock("prices", timeout=600):
        assert not cache.lock("prices").acquire(blocking=False)
        assert cache.delete_pattern("price:*") == 1


def use_session() -> None:
    session = SessionStore()
    session["user"] = "anna"
    session.save()
    key = session.session_key
    assert SessionStore(key)["user"] == "anna"
    session.flush()
    assert "user" not in SessionStore(key)


if __name__ == "__main__":
    settings.configure(SECRET_KEY="test", CACHES={
        "default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://127.0.0.1:{sys.argv[1]}/0"}})
    django.setup()
    use_one_key()
    use_many_keys()
    use_session()
    cache.clear()
    assert "visits" not in cache
    print("ok")
