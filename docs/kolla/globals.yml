---
# Copy this file to /etc/kolla/globals.d/lockstep.yml, and edit the node list.

# Keep both enabled. They configure Nova, Glance, Horizon and libvirt for volumes.
enable_cinder: true
cinder_backend_ceph: true

# All nodes, including the witness. Use IP addresses: HAProxy does not start
# if a name does not resolve, and it serves every API of the cloud.
lockstep_nodes:
  node1: 192.0.2.21:9776
  node2: 198.51.100.21:9776
  node3: 203.0.113.21:9776

# Only HAProxy gets Lockstep's CA. If globals.yml sets haproxy_extra_volumes
# or default_extra_volumes, repeat those entries here.
haproxy_extra_volumes:
  - /etc/kolla/lockstep-ca.pem:/etc/haproxy/lockstep-ca.pem:ro

# While a cell is down, Nova answers after more than a minute, which is the default.
haproxy_server_timeout: "2m"
