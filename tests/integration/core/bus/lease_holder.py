"""A lease holder in a process of its own; prints its name and changes, and releases on request."""

import asyncio
import json
import sys

from kilocam.core.bus import Bus, BusTarget, LeaseGranted, LeaseReturnRequested, LeaseRevoked


async def main() -> None:
    target = BusTarget(**json.loads(sys.argv[1]), ours=True)
    name, ttl_s, heir_of = sys.argv[2], float(sys.argv[3]), sys.argv[4]
    bus = Bus(target, [], name=name)
    leases = bus.leases("test", holder=name, predecessor=heir_of, ttl_s=ttl_s)
    print(json.dumps(leases.name), flush=True)
    async with bus, leases:
        while True:
            change = await leases.next()
            print(json.dumps([type(change).__name__, change.partition, change.epoch]), flush=True)
            match change:
                case LeaseReturnRequested():
                    await leases.release(change.partition)
                case LeaseGranted() | LeaseRevoked():
                    pass


asyncio.run(main())
