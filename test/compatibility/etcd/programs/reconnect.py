"""reconnect.py ADDRESS: asks for the status on one channel of grpcio, and prints "up" or "down" whenever that changes."""

import sys
import time

import grpc

# The pauses between attempts are short, so that a long outage can only come from an attempt that hangs.
options = [("grpc.initial_reconnect_backoff_ms", 100), ("grpc.max_reconnect_backoff_ms", 100)]
channel = grpc.insecure_channel(sys.argv[1], [*options, ("grpc.enable_http_proxy", 0)])
paths = ["/lockkeeper.v1.Lockkeeper/GetStatus", "/etcdserverpb.Maintenance/Status"]
before = None
end = time.monotonic() + 120
while time.monotonic() < end:
    try:
        for path in paths:
            channel.unary_unary(path)(b"", timeout=5)
        state = "up"
    except grpc.RpcError:
        state = "down"
    if state != before:
        print(state, flush=True)
    before = state
    time.sleep(0.02)
