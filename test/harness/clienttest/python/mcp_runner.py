"""Runs an MCP server with nacos-mcp-wrapper-python. See ../mcp.go for its operations."""
import asyncio
import json
import os
import sys
from importlib import metadata

from mcp import ClientSession
from mcp.client.streamable_http import streamablehttp_client
from nacos_mcp_wrapper.server.nacos_mcp import NacosMCP
from nacos_mcp_wrapper.server.nacos_settings import NacosSettings

state = {}


def add(a: int, b: int | None = None) -> int:
    """Adds two numbers."""
    return a + (b or 0)


async def run(op, args):
    if op == "create":
        os.environ["HOME"] = args["dir"]  # the SDK's logs and cache
        state["settings"] = NacosSettings(SERVER_ADDR=args["servers"], NAMESPACE=args.get("namespace", ""), SERVICE_IP="127.0.0.1",
                                          USERNAME=args.get("user"), PASSWORD=args.get("password"))
    elif op == "serve":
        server = NacosMCP(args["service"], version=args["text"], nacos_settings=state["settings"], port=args["port"], log_level="WARNING")
        server.add_tool(add)
        state["task"] = asyncio.create_task(server.run_streamable_http_async())
    elif op == "call":
        async with streamablehttp_client(f"http://{args['ip']}:{args['port']}/mcp") as (read, write, _), ClientSession(read, write) as session:
            await session.initialize()
            return {"text": (await session.call_tool("add", {"a": 40, "b": 2})).content[0].text}
    return {}


async def main():
    while line := await asyncio.to_thread(sys.stdin.readline):
        request = json.loads(line)
        try:
            reply = {"ok": {"sdk": metadata.version("nacos-mcp-wrapper-python"), **await run(request["op"], request["args"])}}
        except Exception as e:
            reply = {"error": repr(e)}
        print(json.dumps({"id": request["id"], **reply}), flush=True)
    os._exit(0)


asyncio.run(main())
