host: $host
deployment: lab
nodes: ["127.0.0.1:$node1_port", "127.0.0.1:$node2_port", "127.0.0.1:$node3_port"]
insecure: true
on_readmit: [sh, -c, "pgrep -f '[n]ova.cmd.compute' || kill -USR1 1"] # see stack_host
on_fence: [sh, -c, "pkill -KILL -f '[n]ova.cmd.compute' || [ $$? = 1 ]"]
