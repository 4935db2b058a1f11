#!/usr/bin/python3
"""tellingcinder.py CONF PORT is quietcinder.py, with a mend that lets it send notifications."""
import sys

import eventlet

if __name__ == "__main__":
    eventlet.monkey_patch()  # before Cinder loads
    import quietcinder
    from cinder import context

    # Debian 12's oslo.messaging drops read_deleted from a context, and its Cinder then fails at each notification.
    from_dict = context.RequestContext.from_dict
    context.RequestContext.from_dict = staticmethod(lambda values: from_dict({"read_deleted": "no", **values}))
    if sys.argv[2] == "audit":
        from cinder.cmd import volume_usage_audit
        sys.argv[1:] = ["--config-file", sys.argv[1], *sys.argv[3:]]
        volume_usage_audit.main()
    else:
        quietcinder.main(sys.argv[1], int(sys.argv[2]))
