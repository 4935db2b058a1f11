node: $node
deployment: lab
site: "$site"
data_dir: $dir/$node
bootstrap_expect: 3
auth:
  mode: keystone
  emergency_tokens: "$emergency_tokens"
  keystone: {auth_url: "http://127.0.0.1:$keystone_port/v3", username: services, password_file: "$dir/password"$token_cache}
openstack: {glance: catalog, nova: catalog, interface: public, nova_disks: $nova_disks, image_stores: $image_stores}
api: {listen: "127.0.0.1:$api"}
gossip:
  listen: 127.0.0.1:$gossip
  join: ["127.0.0.1:$node1_gossip_port", "127.0.0.1:$node2_gossip_port", "127.0.0.1:$node3_gossip_port"]
raft: {listen: "127.0.0.1:$raft"}
volume_backups: {stores: $stores}
backends: $backends
$more
