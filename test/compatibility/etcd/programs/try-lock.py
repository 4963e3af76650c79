"""try-lock.py ADDRESS: python-etcd3's lock, without waiting. A native client holds "python/native"."""
import sys

import etcd3

host, port = sys.argv[1].split(":")
client = etcd3.client(host, int(port))
first, second, excluded = (client.lock(name, ttl=60) for name in ("python", "python", "python/native"))

print(first.acquire(timeout=0), first.is_acquired(), first.refresh()[0].TTL)
print(second.acquire(timeout=0), second.is_acquired(), second.release())
print(first.release(), second.acquire(timeout=0), second.release())
print(excluded.acquire(timeout=0), excluded.is_acquired(), excluded.release())
