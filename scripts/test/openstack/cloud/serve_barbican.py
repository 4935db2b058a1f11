"""serve_barbican.py PORT: Barbican with its default policy. It reads barbican.conf in the home folder."""
import socketserver
import sys
import threading
from typing import Any
from wsgiref import simple_server


class Server(socketserver.ThreadingMixIn, simple_server.WSGIServer):
    daemon_threads = True
    request_queue_size = 128


def serve(port: int) -> None:
    from barbican.api import app  # it reads the arguments while it loads
    from barbican.api.middleware import context, microversion
    from barbican.common.config import CONF
    from keystonemiddleware import auth_token
    from paste import urlmap

    paths, versioned, turn = urlmap.URLMap(), microversion.MicroversionMiddleware.factory({}), threading.Lock()
    paths["/"] = versioned(app.create_version_app({}))
    paths["/v1"] = auth_token.AuthProtocol(context.ContextMiddleware(versioned(app.create_main_app({}))), {"oslo_config_config": CONF})

    def in_turn(environ: Any, start: Any) -> Any:
        with turn:  # for SQLite
            return paths(environ, start)
    simple_server.make_server("127.0.0.1", port, in_turn, Server).serve_forever()


serve(int(sys.argv.pop()))
