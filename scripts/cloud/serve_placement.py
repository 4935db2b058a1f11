"""serve_placement.py PORT: Placement, with a thread for each connection."""
import socketserver
import sys
from wsgiref import simple_server

from placement.wsgi import init_application


class Server(socketserver.ThreadingMixIn, simple_server.WSGIServer):
    daemon_threads = True
    request_queue_size = 128


port = int(sys.argv.pop())
simple_server.make_server("127.0.0.1", port, init_application(), Server).serve_forever()
