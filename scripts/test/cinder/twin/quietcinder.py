#!/usr/bin/python3
"""quietcinder.py CONF PORT is realcinder.py, but answers a request only when its services have done the work.

So the twins need not poll Cinder, and can copy its database between two requests.
"""
import gc
import sys
import threading
import types
from collections.abc import Callable
from typing import Any

import eventlet


def answer_when_quiet() -> None:
    import realcinder
    import webob
    from oslo_messaging._drivers import impl_fake
    from oslo_messaging.rpc import dispatcher

    changed, unhandled = threading.Condition(), []
    deliver, dispatch, with_tokens = impl_fake.FakeExchange.deliver_message, dispatcher.RPCDispatcher.dispatch, realcinder.with_tokens

    def delivered(exchange: Any, topic: str, context: Any, message: dict[str, Any], **more: Any) -> None:
        deliver(exchange, topic, context, message, **more)
        with changed:
            if not more.get("fanout"):  # only reports of capacity, which the bus drops while the scheduler starts
                unhandled.append(message["method"])
            changed.notify_all()

    def handled(server: Any, incoming: Any) -> Any:
        try:
            return dispatch(server, incoming)
        finally:
            with changed:
                if incoming.message["method"] in unhandled:
                    unhandled.remove(incoming.message["method"])
                changed.notify_all()

    def await_message(_: float) -> None:
        with changed:
            changed.wait(1)

    def patient(app: Callable[..., Any]) -> Callable[..., Any]:
        def call(environ: dict[str, Any], start: Any) -> Any:
            answer = webob.Request(environ).get_response(app)
            with changed:
                changed.wait_for(lambda: not unhandled)  # the client has the deadline
            return answer(environ, start)
        return with_tokens(call)

    impl_fake.FakeExchange.deliver_message, dispatcher.RPCDispatcher.dispatch = delivered, handled
    impl_fake.time = types.SimpleNamespace(time=impl_fake.time.time, sleep=await_message)  # the bus would poll its queues
    realcinder.with_tokens = patient


def main(conf: str, port: int) -> None:
    import realcinder
    from cinder import objects
    objects.register_all()  # the other modules need it when they load
    from cinder.compute import nova

    gc.set_threshold(100_000)
    nova.API._send_events = lambda *_, **__: None  # there is no Nova
    answer_when_quiet()
    realcinder.serve(conf, port)


if __name__ == "__main__":
    eventlet.monkey_patch()  # before Cinder loads
    main(sys.argv[1], int(sys.argv[2]))
