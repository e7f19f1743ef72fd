"""TiKV's client for Python. It needs an event loop in the main thread, which Python does not create by itself."""

import asyncio

from tikv_client import RawClient, TransactionClient

__all__ = ["RawClient", "TransactionClient"]

asyncio.set_event_loop(asyncio.new_event_loop())
