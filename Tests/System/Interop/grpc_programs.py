"""Programs with real grpcio. `serve NAME PORT [CERTIFICATE KEY]`, `call TARGET`, or
`hold TARGET PORT COUNT`, which opens so many streams to a server of its own.

A server returns its name, and any call with a body sets what its health service says. A caller
reads a count from each line, makes so many calls, and prints who has answered how often.
"""
import asyncio
import collections
import concurrent.futures
import json
import os
import sys
from pathlib import Path

import grpc


def serve(name, port, *files):
    health = [b"\x08\x01"]

    def who(request, context):
        health[0] = request or health[0]
        return name.encode()

    def check(request, context):
        if request not in (b"", b"\n\x04shop"):
            context.abort(grpc.StatusCode.NOT_FOUND, "unknown service")
        return health[0]

    services = {"demo.Hello": {"Who": who}, "grpc.health.v1.Health": {"Check": check}}
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [
        grpc.method_handlers_generic_handler(service, {
            method: grpc.unary_unary_rpc_method_handler(run) for method, run in methods.items()})
        for service, methods in services.items()])
    if files:
        chain, key = (Path(file).read_bytes() for file in files)
        server.add_secure_port(f"127.0.0.1:{port}", grpc.ssl_server_credentials([(key, chain)]))
    else:
        server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    print(flush=True)
    server.wait_for_termination()


def call(target):
    who = grpc.insecure_channel(target).unary_unary("/demo.Hello/Who")

    def once():
        try:
            return who(b"", timeout=5).decode()
        except grpc.RpcError as error:
            return f"{error.code().name}: {error.details()}"

    for line in sys.stdin:
        print(json.dumps(collections.Counter(once() for _ in range(int(line)))), flush=True)


def hold(target, port, count):
    async def follow(request, context):
        yield b"open"
        await asyncio.Event().wait()

    async def run():
        server = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler(
            "demo.Hello", {"Follow": grpc.unary_stream_rpc_method_handler(follow)})])
        server.add_insecure_port(f"127.0.0.1:{port}")
        await server.start()
        start = grpc.aio.insecure_channel(target).unary_stream("/demo.Hello/Follow")
        streams, results = [], collections.Counter()
        for _ in range(int(count)):
            streams.append(start(b""))
            try:
                results[(await streams[-1].read()).decode()] += 1
            except grpc.RpcError as error:
                results[error.details()] += 1
        print(json.dumps(results), flush=True)
        os._exit(0)

    asyncio.run(run())


if __name__ == "__main__":
    {"serve": serve, "call": call, "hold": hold}[sys.argv[1]](*sys.argv[2:])
