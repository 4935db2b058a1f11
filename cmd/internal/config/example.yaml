# Configuration of one Lockstep node. Required are node, deployment, data_dir, and
# either gossip.join or bootstrap_expect: 1. All other keys show their defaults,
# except for the backends. Unknown keys are errors.

node: node1                 # name of this node, unique in the deployment; never change it
deployment: example         # the same on all nodes; nodes of two deployments never connect
data_dir: /var/lib/lockstep # log, snapshots and identity of this node; never share it
log_level: info             # trace, debug, info, warning or error; 'lockstep node log-level set' changes it
log_format: text            # text or json; both have one line for each event

# Number of nodes that start the deployment together, 1 to 7 and at most voters. Set
# the same number on each of them. Prefer an odd number: 4 nodes survive the loss of
# one, as 3 do. 0 joins an existing deployment. A node with data ignores the key.
bootstrap_expect: 3
voters: 7                   # maximum number of voters, 1 to 7; further nodes serve without a vote
replace_voter_after: 10s    # a spare node takes the vote of a voter that is unreachable for this long; 1s to 24h
remove_node_after: 0s       # a node without a vote is removed after so much silence; 0s: never; or 1h to 8760h

# After an upgrade, the previous release can be started again until the new log format is
# finalized. The leader finalizes it when all nodes have run the new release for this long;
# 0s to 8760h; 0s: only 'lockstep upgrade finalize' does.
finalize_after: 72h

# true: a new deployment changes no storage and takes no writes until 'lockstep import
# finish'. Set it on every node before the first start. Afterwards it has no effect.
await_import: false

# Where this node stands, as in "berlin". If you name at least three sites, no site holds
# a majority of the voters. Without a name, the node counts as a site of its own.
site: ""

# Without tls, a node listens only on loopback addresses. true lifts that restriction.
insecure: false

# Certificates by which nodes authenticate each other; 'lockstep security tls' creates them.
# Without them, nothing is encrypted. Nodes reload changed files.
tls:
  ca: ""                    # certificates of the deployment's CA, as in /etc/lockstep/ca.pem
  cert: ""                  # certificate of this node, as in /etc/lockstep/node1.pem
  key: ""                   # private key of cert, as in /etc/lockstep/node1-key.pem; chmod 600

# How users of the API authenticate. noauth accepts every user, and is meant for
# loopback. tokens reads a file that 'lockstep security token create' helps to write. keystone
# validates tokens at Keystone (v3). Nodes reload changed files.
auth:
  mode: noauth              # noauth, tokens or keystone
  # With noauth, these users have the role admin, and all others have member. []: all
  # users have admin.
  admins: []
  tokens: ""                # token file, as in /etc/lockstep/tokens.yaml
  emergency_tokens: ""      # with keystone: token file that also works while Keystone is down
  policies: ""              # file of policies that replace some of 'lockstep security policy list'
  # That may be Cinder's policy.yaml or policy.json. The files of these directories follow it.
  policy_dirs: []           # as in [/etc/lockstep/policy.d]
  enforce_new_defaults: true  # false: as in older clouds, any role in a project may change its volumes
  keystone:
    auth_url: ""            # as in https://keystone.example.org:5000/v3
    public_url: ""          # URL that clients are told to use; default: auth_url
    ca: ""                  # CA of Keystone's certificate; default: the system's CAs
    username: lockstep      # service account that may validate tokens
    password_file: ""       # password of the service account; chmod 600
    user_domain: Default    # name of the service account's domain
    project: service        # name of the service account's project
    project_domain: Default # name of that project's domain
    user_id: ""             # wins over username and its domain
    user_domain_id: ""      # wins over user_domain
    project_id: ""          # wins over project and its domain
    project_domain_id: ""   # wins over project_domain
    application_credential_id: ""          # log in with this credential, without password_file and project
    application_credential_name: ""        # instead of the id; needs the user
    application_credential_secret_file: "" # secret of that credential; chmod 600
    cache_ttl: 1m           # how long a revoked token may still work; 0s to 1h
    cache_size: 4096        # maximum number of cached answers, 1 to 1000000
    roles: {}               # Lockstep roles for each Keystone role; {}: admin: [admin], member: [member],
                            # reader: [viewer], lockstep_operator: [operator], lockstep_reader: [reader]
    system_roles: {}        # the same for system-scoped tokens: [admin], [operator] or [reader]; {}: reject them
    # Keystone roles that make an X-Service-Token count. Give them to no user.
    service_token_roles: [service]

# The other services of a cloud; the same on all nodes. A node logs in to them with the
# account of auth.keystone, which then needs the roles admin and service.
openstack:
  glance: ""                # catalog, or a URL as in https://glance.example.org:9292; default: no images
  nova: ""                  # catalog, or a URL as in https://nova.example.org:8774/v2.1; default: no Nova
  placement: ""             # a URL as in https://placement.example.org:8778; default: from the catalog
  barbican: ""              # a URL as in https://barbican.example.org:9311; default: from the catalog
  neutron: ""               # a URL as in https://neutron.example.org:9696; default: from the catalog
  nova_disks: unknown       # where Nova keeps its own disks: files, rbd (a pool at each site), shared (by all sites) or unknown
  # Glance's store at each site, as in [ceph-a, ceph-b]. Each gets the images of shelved
  # instances. []: no image is copied.
  image_stores: []
  # IDs of the projects whose instances recover before all others, in this order. The other
  # projects take turns.
  priority_projects: []
  verify_signatures: true   # false: a signed image passes like any other
  check_catalog: true       # false: do not report that the catalog's volume endpoints lead elsewhere
  region: ""                # in Keystone's catalog; set it if there are several
  interface: internal       # in Keystone's catalog: internal, public or admin
  ca: ""                    # CA of their certificates; default: as for Keystone
  default_availability_zone: "" # of a volume that asks for none; default: any zone
  allow_availability_zone_fallback: false # true: a request for an unknown zone counts as one that asks for none
  staging:                  # where an image waits between Glance and a volume
    directory: ""           # of this node alone, best on a disk of its own; default: staging in data_dir
    size: 100               # GiB for all copies together; further copies wait; 1 to 1000000
    qemu_img: qemu-img      # name or path of the program; raw images do not need it
    raw_only: false         # true refuses to convert images, like Cinder's image_conversion_disable

# How the pool of a new volume is chosen, with the names and defaults of Cinder's scheduler.
# The node that gets a request decides, so give all nodes the same section.
placement:
  # A pool must pass each filter. There are also DriverFilter, SameBackendFilter,
  # DifferentBackendFilter, InstanceLocalityFilter and JsonFilter.
  filters: [AvailabilityZoneFilter, CapacityFilter, CapabilitiesFilter]
  # The pool with the greatest sum wins. There are also AllocatedCapacityWeigher,
  # VolumeNumberWeigher, GoodnessWeigher and ChanceWeigher.
  weighers: [CapacityWeigher]
  capacity_weight_multiplier: 1 # above 0 spreads volumes, below 0 fills one pool first; -1000000 to 1000000, like the next two
  allocated_capacity_weight_multiplier: -1 # below 0 prefers the pool with fewer GiB of volumes
  volume_number_multiplier: -1 # below 0 prefers the pool with fewer volumes

# advertise is the host:port by which other nodes reach a port. The default is listen.
api:
  listen: 127.0.0.1:9776    # HTTP; HTTPS with tls
  advertise: ""             # host:port for other nodes; default: listen
  cert: ""                  # certificate for users of the API; default: tls.cert
  key: ""                   # private key of cert; chmod 600
  # Addresses or networks of load balancers. Only their forwarded headers count.
  trusted_proxies: []
raft:
  listen: 127.0.0.1:9777    # TCP
  advertise: ""             # host:port for other nodes; default: listen
  log_store: wal            # wal or boltdb; boltdb is slower
  timing:                   # similar on all nodes
    heartbeat: 2s           # a follower without contact to the leader becomes a candidate after once to three times this; 50ms to 1m
    election: 2s            # how long a candidate waits for votes; slow disks and failed elections lengthen it; heartbeat to 1m
    leader_lease: 12s       # a leader without a majority steps down after this time; 10ms to 1m
    commit: 150ms           # the leader repeats a lost message after once to twice this; 1ms to 1s
    snapshot_interval: 30s  # how often a node checks whether to take a snapshot; 1s to 24h
    snapshot_threshold: 16384 # log entries after which it takes one, or 64 MiB of log; 1 to 4294967296
    trailing_logs: 16384    # log entries to keep after a snapshot, for nodes that were down; 1000 to 4294967296
    max_append_entries: 64  # maximum number of log entries in one message; 1 to 1024
    read_lease: 20ms        # how long a leader answers reads without asking the others again; 0 to 100ms; 0: ask for each read
gossip:
  listen: 127.0.0.1:9778    # TCP and UDP
  advertise: ""             # host:port for other nodes; default: listen
  key_file: ""              # keys that encrypt gossip, required with tls, as in /etc/lockstep/gossip.key; chmod 600
  join:                     # gossip addresses of some nodes of the deployment
    - 127.0.0.1:9788
    - 127.0.0.1:9798

# How long a service keeps serving without contact to the leader. A failover waits for
# the grace of a lost node. The defaults outlast a stall of 10s and the election after it.
lease:
  duration: 20s             # lifetime of a lease; the service stops when it expires; 100ms to 1m
  kill: 2s                  # maximum time to end the service's running calls; 10ms to 1m
  grace: 25s                # when the leader considers an unreachable service down; at least duration and kill, plus the clock error; the default grows with them
  clock_error: 0.001        # largest rate error of a clock; 0.001 is 1 ms per second; 0 to 0.1

# Time limits of a failover.
failover:
  drain: 30s                # for a member to end its running calls; 100ms to 1h
  promote: 10m              # how long a promotion may make no progress; 100ms to 24h
  switch: 1m                # for a member to switch its driver to the new site; 100ms to 1h
  backoff: 500ms            # pause before the second attempt; doubles with each one, up to 16 times; 1ms to 1m
  attempts: 8               # number of attempts after which the failover fails; 1 to 1000

# Limits for each project on this node. They do not apply to administrators and
# operators. Beyond them, the node answers 429 with Retry-After.
limits:
  writes_per_second: 50     # average; 0: unlimited
  write_burst: 200          # maximum burst; 1 to 1000000

# Files that record each change that a user asks this node for, and each refused user. Read
# and check them with 'lockstep security audit'.
audit:
  directory: ""             # default: audit in data_dir; elsewhere, it survives when you empty data_dir
  file_size: 64             # MiB after which a new file begins; 1 to 10000
  files: 10                 # number of files to keep; 0 to 1000; 0: only the node's log has the records

# Backups of what the nodes agree on, for 'lockstep state restore'. Each node saves
# its own. Choose a disk or a share that survives the nodes. This key may also be called snapshots.
state_backups:
  directory: ""             # default: the node saves none
  every: 1h                 # 1m to 720h; the node saves nothing while nothing changes
  keep: 48                  # number of state backups of this node to keep; 1 to 10000
  max_age: 0s               # older ones are removed, except the newest; 0s: none

# Backups of volumes, in Cinder's formats. Any member may continue a job, so give all
# nodes the same section.
volume_backups:
  bandwidth_mib: 0          # MiB/s of each backup or restore; 0: unlimited
  # Where backups are kept, at most 16. The end of this file has an example.
  stores: []

# Webhooks tell other systems what happens. The leader sends each event, in order, until
# the receiver accepts it. So give all nodes the same webhooks, at most 16. The end of
# this file has an example.
webhooks: {}

# Notifications in Cinder's form, for Ceilometer and billing. The leader sends them to
# RabbitMQ, so give all nodes the same section.
notifications:
  # The host:port of each node of RabbitMQ, at most 16; []: no notifications.
  brokers: []
  username: guest           # at the brokers
  password_file: ""         # file with that user's password; chmod 600
  virtual_host: /           # of the exchange
  tls: false                # true encrypts, and checks each broker's certificate
  ca: ""                    # CA of the brokers' certificates; default: the system's CAs
  cert: ""                  # certificate for brokers that ask for one
  key: ""                   # of cert; chmod 600
  insecure: false           # true allows brokers on other machines without tls
  exchange: openstack       # Cinder's control_exchange
  # Each topic gets all messages, in the queue TOPIC.info; at most 8.
  topics: [notifications]
  # The next four keys apply if the exchange or a queue is missing. They must be as the consumers have them.
  durable: false            # true: the exchange and the queues outlast a restart of the broker
  quorum: false             # true: quorum queues, which are durable
  auto_delete: false        # true: the broker deletes a queue after its last consumer
  queue_arguments: {}       # numbers, as in {x-delivery-limit: 20}
  audit_period: month       # of volume.exists: hour, day, month or year, as in day@6 for 06:00 UTC; none: no audit
  discard: false            # true, without brokers: stop recording notifications, and drop those not sent

# Hooks are your own programs, which run in this order around each failover of a cluster. One
# member runs each, and another repeats it if that member is lost. So give all nodes the same
# hooks, at most 16. The end of this file has an example. This key may also be called steps.
hooks: []

# Traces of failovers for a collector of OpenTelemetry, with one span for each phase and
# each driver call. Give all nodes the same collector. If it wants a token, set the
# variable OTEL_EXPORTER_OTLP_HEADERS for the node's service.
traces:
  url: ""                   # OTLP over HTTP, as in https://collector.example.org:4318/v1/traces; default: no traces
  ca: ""                    # CA of the collector's certificate; default: the system's CAs
  insecure: false           # true allows http to other machines

# Each backend is one volume service, here node1@files. Services with the same cluster
# on several nodes serve the same storage, and fail over together.
backends:
  - name: files             # part of the service's name; the same on all nodes of a cluster
    cluster: prod@files     # ANY@name; omit it for a service outside clusters
    driver: file            # file, or the absolute path of a driver program
    # Backend ids of a driver program's replication targets. The file driver takes them
    # from its sites.
    targets: []
    availability_zone: nova # of its volumes; the same on all nodes of a cluster
    target_zones: {}        # targets that are in another zone, as in site-b: az2; volumes take it in a failover
    compute_hosts: {}       # zones or aggregates of Nova at each site, as in default: [rack1, rack2]; default: the zone of the site
    replication_probe: ""   # absolute path of a program that measures the lag if the driver cannot
    image_cache:            # images that the backend keeps as volumes, to copy new volumes from
      images: 0             # how many; 0 to 100
      size: 0               # GiB for all together; 0: no limit
    reserved_percentage: 0  # share of each pool that stays free; 0 to 100; 0: as the driver reports
    max_over_subscription_ratio: "" # GiB of thin volumes for each GiB of a pool: 1 or more, or auto; default: as the driver reports, else no limit
    filter_function: ""     # for DriverFilter, as in "volume.size < 100"; default: as the driver reports
    goodness_function: ""   # for GoodnessWeigher, from 0 to 100; default: as the driver reports
    secrets: {}             # further options, with the files that hold their values, as in password: /etc/lockstep/array; chmod 600
    options:                # passed to the driver; these are the file driver's
      sites:                # directory of each backend id; "default" is the primary, the others are replication targets
        default: /srv/lockstep/default
        site-b: /srv/lockstep/site-b
      replication_interval: 1s # pause between two rounds of replication
      block_size: 65536     # unit of copying in bytes; a power of two, 4096 to 16777216
      last_sync_timeout: 5s # how long a forced failover tries to copy the latest changes from the former primary; 0s: it does not
      promote_delay: 0s     # pause before each promotion, to rehearse failures
  # A backend with a driver program:
  #
  # - name: array
  #   cluster: prod@array
  #   driver: /usr/libexec/lockstep/driver-array
  #   targets: [site-b]
  #   secrets: {password: /etc/lockstep/array}
  #   options: {address: 192.0.2.10}

# An entry of hooks:
#
#   - name: power-off       # its name in runs
#     when: fence           # before: ahead of a planned failover; fence: beside a forced one; after: following either; drill: on its copies
#     exec: /usr/local/bin/power-off # gets the run as JSON on its standard input
#     timeout: 5m           # 1s to 1h
#     repeatable: false     # true retries a failed hook until it succeeds; only with when: after
#     # Clusters that have the hook, as in prod@files; []: all.
#     clusters: []

# An entry of stores:
#
#     - name: vault         # its name in the records of backups
#       site: default       # backend id of the site where the store stands
#       # Sites whose volumes it takes; default: all but its own, so that backups go to another site.
#       for: [site-b]
#       availability_zone: offsite # a backup that names this zone goes to this store; default: none
#       compression: zlib   # zlib, zstd or none; omit it with ceph
#       # Keep exactly one of directory, s3, swift and ceph.
#       directory: /srv/lockstep/backups # must exist, and be shared by all nodes
#       nfs: false          # true: records name Cinder's NFS driver, and not its posix driver
#       s3:
#         url: https://s3.example.org # without a path
#         region: us-east-1 # of the buckets
#         bucket: volumebackups # for a backup that names no container
#         # Further buckets that a backup may name.
#         other_buckets: []
#         access_key: lockstep # id of the secret key
#         secret_key_file: /etc/lockstep/s3 # chmod 600
#         ca: ""            # CA of the server's certificate; default: the system's CAs
#         insecure: false   # true allows http to other machines
#       swift:
#         url: "https://swift.example.org/v1/AUTH_{project}" # without {project}, all backups share one account
#         interface: public # with url: catalog, which endpoint in Keystone's catalog has each project's account
#         region: ""        # with url: catalog, the region of that endpoint; needed if there are several
#         container: volumebackups # for a backup that names no container
#         ca: ""            # CA of Swift's and Keystone's certificates; default: the system's CAs
#         insecure: false   # true allows http to other machines
#         # Omit it for a Swift without authentication.
#         keystone:
#           url: https://keystone.example.org/v3 # where the user logs in
#           username: lockstep # with {project}, it needs Swift's reseller_admin_role
#           password_file: /etc/lockstep/swift # chmod 600
#           project: service # in which the user has that role
#           user_domain: Default # name of the user's domain
#           project_domain: Default # name of the project's domain
#       ceph:
#         conf: /etc/ceph/ceph.conf # of the cluster that keeps the backups
#         user: cinder-backup # without "client."
#         keyring: ""       # file with that user's key; default: as conf says
#         pool: backups     # must exist
#         program: /usr/libexec/lockstep/lockstep-driver-rbd # of the RBD driver

# An entry of webhooks:
#
#   pager:                  # its name in logs and metrics
#     url: https://alerts.example.org/lockstep
#     secret_file: /etc/lockstep/pager # key that signs each event, at least 16 bytes; chmod 600
#     events: []            # failover, run, drill, promise, auto, cluster, target or quorum; []: all
#     expiry: 24h           # age at which an event is given up; 1m to 720h
#     ca: ""                # CA of the receiver's certificate; default: the system's CAs
#     insecure: false       # true allows http to other machines
#   reattach:
#     exec: /usr/local/bin/reattach # instead of a URL: a program that gets each event on its standard input
