"""serve_placement.py PORT: Placement, with a thread for each connection."""
import socketserver
import sys
import threading
from typing import Any
from wsgiref import simple_server

from placement.wsgi import init_application

# A WSGI server limits the requests that one process works on. Placement depends on that: to retry an allocation, it holds
# one of its 15 database connections and waits for another. So 15 such requests block each other for 30 s.
MAX_REQUESTS = 10


class Server(socketserver.ThreadingMixIn, simple_server.WSGIServer):
    daemon_threads = True
    request_queue_size = 128


def limited_application(environment: dict[str, Any], start_response: Any) -> Any:
    with slots:
        return application(environment, start_response)


port = int(sys.argv.pop())
application = init_application()
slots = threading.Semaphore(MAX_REQUESTS)
simple_server.make_server("127.0.0.1", port, limited_application, Server).serve_forever()
